"""How long the parties of a patient round wait for each other, and how they keep that cheap.

A label can be released only once. If a cluster gave up because some of its members, or the learner, were frozen for a
few minutes, all its labels would be spent for nothing. So a manifest can have a *patience*: a number of seconds by
which the round may outlast its deadlines. Phases then end when they are done, and only that far limit ends the round.

Three times decide how a party waits. Each counts from the last progress that the party has seen:

    after             a waiting peer                                       the learner
    QUIET_SECONDS     begins to make longer pauses between its requests    goes on without a few missing members
    SLOW_SECONDS      sends at most two requests a minute                  says for whom it waits
    GONE_SECONDS      -                                                    goes on without many, where it can

Long pauses would make the end of the wait slow too, if the waiting side had to notice it. So a party that comes back
speaks first, and those who hear it return to their short pauses.

No guarantee depends on these times. They depend only on what the learner could see anyway, and never on a selection.
"""

QUIET_SECONDS = 30.0  # a busy computer can be silent for this long; it is also the longest pause between two requests
SLOW_SECONDS = 120.0  # until then, a request over a link that loses 40 % of its messages has had about twenty tries
GONE_SECONDS = 900.0  # enough to replace a container, or to start the next one by hand
PATIENCE_SECONDS = 86_400  # of real parties by default, so that a person can repair what has failed overnight

FIRST_PAUSE_SECONDS = 0.25
PAUSE_SECONDS = 4.0
"""Shortest and longest pause between two calls or polls, until pauses grow and in a round without patience."""
MIN_POLLS_LEFT = 4
"""Polls that must fit into the time that is left, because a peer needs three replies after the pool is fixed."""


def idle_backoff(waited: float, *, kinds: int = 1) -> float:
    """Returns the shortest pause between two requests, after ``waited`` seconds without progress.

    A peer that repeats several ``kinds`` of requests, such as polls and calls, divides its requests among them.
    """
    grown = (waited - QUIET_SECONDS) / (SLOW_SECONDS - QUIET_SECONDS)
    return kinds * QUIET_SECONDS * min(max(grown, 0.0), 1.0)


def quiet_timeout(waited: float) -> float:
    """Returns how long the learner waits for further news, if the last ones came after ``waited`` seconds.

    After a long wait, the peers need longer to notice that something has changed.
    """
    return QUIET_SECONDS + idle_backoff(waited)


def late_timeout(told: float) -> float:
    """Returns the seconds after which a peer is late, if it was ``told`` to return within so many.

    A peer that stays online ignores that time, and can make its longest pause between two requests.
    """
    return max(told, 2 * QUIET_SECONDS + PAUSE_SECONDS)


def gone_timeout(patience: float) -> float:
    """Returns the seconds without news after which missing peers count as gone. The rest still need time to report."""
    return min(GONE_SECONDS, patience / 2)
