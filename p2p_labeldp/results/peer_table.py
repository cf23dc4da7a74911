"""``peers.csv``: what each peer of a seeded simulation did, from the events of its round.

The traffic and the times of one peer can show whom it called, so only a run with a seed may have this table. Its seed
shows all selections anyway. docs/reference/files.md explains the columns.
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from statistics import median

from msgspec import UNSET

from p2p_labeldp import events
from p2p_labeldp.events import Event, Name
from p2p_labeldp.results.result import Result
from p2p_labeldp.results.run_files import PEERS
from p2p_labeldp.results.spreadsheet_text import as_csv

_TIMES: dict[str, type[Event]] = {
    "joined_at": events.Joined,
    "roster_at": events.Committed,
    "pool_at": events.Took,
    "reported_at": events.Reported,
    "ended_at": events.Ended,
}
"""The columns with times, each with the event that ends its phase."""
_DECIMALS = 6  # of seconds


def files(result: Result, happened: Iterable[Event]) -> dict[str, str]:
    """Returns the table by its file name; nothing unless the run is a simulation with messages and a seed."""
    if result.seed is None or result.messages is None:
        return {}
    by_peer: dict[Name, list[Event]] = defaultdict(list)
    for event in happened:
        by_peer[event.peer].append(event)
    return {PEERS: as_csv([_row(peer, by_peer[peer]) for peer in range(result.peers)])}


def _row(peer: int, own: Sequence[Event]) -> dict[str, object]:
    def last[Kind: Event](kind: type[Kind]) -> Kind | None:
        return next((event for event in reversed(own) if isinstance(event, kind)), None)

    member = last(events.Accepted) or last(events.Listed) or last(events.Joined)  # the learner can merge clusters
    ended = last(events.Ended)
    traffic = last(events.Traffic)
    times = {column: event and round(event.at, _DECIMALS) for column, kind in _TIMES.items() for event in [last(kind)]}
    if traffic is None:  # its process has died, at an unknown time
        times["ended_at"] = None
    return {
        "peer": peer,
        "cluster": member and member.cluster,
        "outcome": ended and ended.outcome.value,
        "reason": "left" if last(events.Left) else ended and ended.reason and ended.reason.value,
        "messages": traffic and traffic.messages,
        "bytes": traffic and traffic.bytes,
        **times,
        "median_latency": _median_latency(own),
    }


def _median_latency(own: Sequence[Event]) -> float | None:
    """Returns the median time from a request to its reply; None if no request was answered."""
    answered = [event for event in own if isinstance(event, events.Exchanged) and event.received]
    seconds = [event.end - event.at for event in answered if event.end is not UNSET]
    return round(median(seconds), _DECIMALS) if seconds else None
