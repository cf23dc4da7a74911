"""The rounds of ``tests/protocol/transcripts/``. Run this module, or ``make generated``, to write them again.

The name of a function is that of its file, and its docstring is the file's heading.
"""

import inspect
import textwrap
from collections.abc import Callable
from pathlib import Path
from typing import Any

from p2p_labeldp.events import Flipped, Pooled
from p2p_labeldp.protocol.stored_events import AskedFor, CommittedTo
from support.rounds.recorded_round import THE_LEARNER, Kind, Party, crash_at_write
from support.rounds.transcript import TranscribedRound

FOLDER = Path(__file__).parents[2] / "protocol" / "transcripts"
SECRET = 1  # decides the labels, flips and selections
A, B, C, D = range(4)


def _direct_round(adversary: str, size: int = 3, **terms: Any) -> TranscribedRound:
    """Returns a round in which all peers have a port, and which ends at its deadlines at the latest."""
    return TranscribedRound(
        size,
        secret=SECRET,
        adversary=adversary,
        join=10.0,
        mail=0,
        patience=0,
        quorum=0,
        flip_probability=0.25,
        **terms,
    )


def _restart_after(played: TranscribedRound, party: Party, kind: Kind, *, seconds: float = 2.0) -> None:
    played.crash = crash_at_write(party, 0, "after", kind)
    played.on_crash = lambda crashed: played.network.at(played.network.now + seconds, played.start, crashed)


def curious_learner() -> TranscribedRound:
    """Against a curious learner, each peer calls only the member that it selected."""
    return _direct_round("curious").play()


def malicious_learner() -> TranscribedRound:
    """Against a malicious learner, each peer calls all others, so that nobody sees which one it selected. It reports
    only when a majority has voted for the pool."""
    return _direct_round("malicious").play()


def curious_crashed_member() -> TranscribedRound:
    """D crashes when it has its roster. The pool has the members that were ready. A peer that selected D abstains."""
    played = _direct_round("curious", size=4)
    played.crash = crash_at_write(D, 0, "after", CommittedTo)
    return played.play()


def curious_repeated_exchange() -> TranscribedRound:
    """B is down during the calls, and says so when it is back. All repeat the exchange, so that nobody sees that only
    the calls of A and C were missing."""
    played = _direct_round("curious")
    _restart_after(played, B, AskedFor, seconds=7.0)
    return played.play()


def malicious_crashed_member() -> TranscribedRound:
    """D crashes when it has its roster. All others behave alike until the pool is certified. Only then does a peer
    that selected D abstain."""
    played = _direct_round("malicious", size=4)
    played.crash = crash_at_write(D, 0, "after", CommittedTo)
    return played.play()


def restart_after_flip() -> TranscribedRound:
    """A crashes when it has stored its flipped label. After its restart, it does not flip the label again."""
    played = _direct_round("malicious")
    _restart_after(played, A, Flipped)
    return played.play()


def restarted_learner() -> TranscribedRound:
    """The learner crashes when it has stored the pool. After its restart, it sends that pool and fixes no other."""
    played = _direct_round("malicious")
    _restart_after(played, THE_LEARNER, Pooled)
    return played.play()


def relaying() -> TranscribedRound:
    """A has no open port, so its calls and answers travel with the polls (Post) and their replies (Mail)."""
    return TranscribedRound(3, without_port=1, secret=SECRET, flip_probability=0.25).play()


def visits() -> TranscribedRound:
    """No peer has an open port, and each connects only briefly. No two are ever online at the same time."""
    played = TranscribedRound(3, without_port=3, secret=SECRET, flip_probability=0.25)
    while len(played.reports) < played.size:
        assert played.network.now < 600, "the round does not end"
        for peer in (A, B, C):
            if peer not in played.reports:
                played.visit(peer)
    return played


ROUNDS = (
    curious_learner,
    malicious_learner,
    curious_crashed_member,
    curious_repeated_exchange,
    malicious_crashed_member,
    restart_after_flip,
    restarted_learner,
    relaying,
    visits,
)


def path_of(play: Callable[[], TranscribedRound]) -> Path:
    return FOLDER / f"{play.__name__}.txt"


def transcribe(play: Callable[[], TranscribedRound]) -> str:
    """Plays a round, and returns the content of its file."""
    heading = textwrap.fill(inspect.getdoc(play), width=80, initial_indent="# ", subsequent_indent="# ")
    return f"{heading}\n{play().transcript()}"


def write_all() -> None:
    for play in ROUNDS:
        path_of(play).write_bytes(transcribe(play).encode())


if __name__ == "__main__":
    write_all()
