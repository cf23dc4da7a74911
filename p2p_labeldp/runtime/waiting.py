"""Failure detection and backoff in a round with a grace period: how long parties wait, and how they keep that cheap.

By default, a label is used once. If a cluster gave up because some of its members, or the learner, were suspended for
a few minutes, all its labels would be spent for nothing. So a manifest can have a *grace period*: a number of
seconds by which the round may outlast its deadlines. Users set it with the key ``exchange.patience``. Phases then end
when they are done, and only that hard limit ends the round.

Three timeouts decide how a party waits. Each counts from the last progress that the party has seen:

    after             a waiting peer                                       the learner
    QUIET_SECONDS     begins to back off, so its requests become rarer     goes on without a few missing members
    SLOW_SECONDS      sends at most two requests a minute                  says for whom it waits
    GONE_SECONDS      -                                                    goes on without many, where it can

That backoff is for asking again after a reply without news. A request without any reply is a different matter, because
the news may be there already. **All retries follow one rule, and back off only by the silence of their recipient**
(``retry_backoff``). So a lost request is repeated soon, however long its sender has waited before.

In a round with relaying, a member may be away for ``mail`` seconds, which can be days. Two requests a minute would then
be tens of thousands, and would save hardly any time. So after ``GONE_SECONDS`` the interval grows further, up to a
fixed fraction of ``mail`` (``long_backoff``). Peers that are all online never wait that long between two steps.

A long backoff would also delay the recovery, if the waiting side had to notice it. So a party that comes back sends
first, and its recipients reset their backoff.

No guarantee depends on these timeouts. They depend only on what the learner could see anyway, and never on a selection.
"""

QUIET_SECONDS = 30.0  # a busy computer can stall this long; also the longest mean interval between requests
LOSS_SECONDS = 60.0  # about 15 attempts; where 40 % of the messages are lost, one request in 1,000 needs more
SLOW_SECONDS = 120.0  # time for about twenty attempts over a link that loses 40 % of its messages
REBOOT_SECONDS = 600.0  # a server can take several minutes to restart
GONE_SECONDS = 900.0  # enough to replace a container, or to start the next one by hand
PATIENCE_SECONDS = 86_400  # of real parties by default, so that a person can repair what has failed overnight

FIRST_PAUSE_SECONDS = 0.25
PAUSE_SECONDS = 4.0
"""Shortest and longest interval between two calls or polls, apart from the idle backoff."""
HOLD_SECONDS = 10
"""Longest time for which a poll waits at the learner for news. A lost one is noticed only after that time, and its
retries must still arrive within ``QUIET_SECONDS``."""
MIN_POLLS_LEFT = 4
"""Polls that must fit into the time that is left, because a peer needs three replies after the pool is fixed."""
POLLS_IN_AN_ABSENCE = 200
"""Requests of a waiting peer in the time for which a member may be away. If that is two days, it asks every quarter of
an hour, which leaves room for all steps of a round in one working day."""
_LONG_BACKOFF_GROWTH = 0.25  # of the time waited; the learner takes a peer for closed if an interval more than doubles


def idle_backoff(waited: float, *, kinds: int = 1) -> float:
    """Returns the minimum interval between two requests, after ``waited`` seconds without progress.

    A peer that retries several ``kinds`` of requests, such as polls and calls, divides its request rate among them.
    """
    grown = (waited - QUIET_SECONDS) / (SLOW_SECONDS - QUIET_SECONDS)
    return kinds * QUIET_SECONDS * min(max(grown, 0.0), 1.0)


def long_backoff(waited: float, *, mail: float, after: float = GONE_SECONDS) -> float:
    """Returns the minimum interval between two requests, if a peer has ``waited`` for longer than ``after`` seconds.

    It is 0 in a round without relaying.
    """
    return min(max(waited - after, 0.0) * _LONG_BACKOFF_GROWTH, mail / POLLS_IN_AN_ABSENCE)


def backoff(waited: float, *, kinds: int = 1, mail: float = 0.0) -> float:
    """Returns the longer of ``idle_backoff`` and ``long_backoff``."""
    return max(idle_backoff(waited, kinds=kinds), long_backoff(waited, mail=mail))


def retry_backoff(silence: float, *, kinds: int = 1, mail: float = 0.0) -> float:
    """Returns the minimum interval between two attempts of a request whose recipient has been silent for so long.

    The silence counts from the first attempt without a reply. It means nothing until loss no longer explains it.
    """
    return backoff(silence, kinds=kinds, mail=mail) if silence >= LOSS_SECONDS else 0.0


def quiet_timeout(waited: float) -> float:
    """Returns how long the learner waits for further progress, if the last progress came after ``waited`` seconds.

    After a long wait, the peers need longer to notice that something has changed.
    """
    return QUIET_SECONDS + idle_backoff(waited)


def late_timeout(told: float) -> float:
    """Returns the seconds after which a peer is late, if it was ``told`` to return within so many.

    A peer that stays online ignores that time, and may have backed off to its longest interval.
    """
    return max(told, 2 * QUIET_SECONDS + PAUSE_SECONDS)


def gone_timeout(grace_period: float) -> float:
    """Returns the seconds without progress after which missing peers count as gone. The rest need time to report."""
    return min(GONE_SECONDS, grace_period / 2)
