"""Checks the cover traffic of real peers: the dummy calls that hide whom a peer has selected.

No report shows whether these calls were made. But a learner that watches the network and sees a peer call only one
member knows whose flipped label that peer reports. The check ``dummy_calls`` therefore reads the requests of a seeded
round, and fails in four cases:

- A peer has reported although it called too few members of its pool. Under the malicious rule it must call all of them.
  Under the curious rule, a peer that has selected itself must call ceil(log2 s) decoys.
- The calls do not all have one length.
- A dummy call was answered with anything but 0. A member that helps the learner could have that answer opened.
- A call or its reply is not what the protocol prescribes, for example because it is not encrypted.

Only the virtual network shows the last two (``engines.opened_answers``). There an ``eavesdropper`` can fail it too.

A correct peer reports only after all the members of the pool that it calls have answered. So none of these cases
occurs, whatever the network loses and whoever leaves.
"""

import math
from collections import defaultdict
from collections.abc import Iterable

from p2p_labeldp import events
from p2p_labeldp.events import Adversary, Event, Name

_CALL = "Call"  # the kind of request, as ``Exchanged`` names it


class OpenedAnswer(Event, frozen=True):
    """The peer answered a call of ``asker`` with ``label``. Only an audit knows this, and it never saves it."""

    asker: Name
    label: int


class WrongTraffic(Event, frozen=True):
    """An audit has seen a call or reply at this peer that breaks the protocol. It never saves this event either."""

    problem: str


def were_seen(round_events: Iterable[Event]) -> bool:
    """Returns whether any peer has reported after a dummy call within its pool. Otherwise there is nothing to check."""
    seen = _AuditedRound(round_events)
    return any(seen.has_made_a_dummy_call(report.peer, report.cluster) for report in seen.reports)


def are_correct(round_events: Iterable[Event], adversary: Adversary) -> bool:
    """Returns whether the dummy calls of one seeded round, and those answers that were opened, follow the rule."""
    seen = _AuditedRound(round_events)
    if seen.has_wrong_traffic or len(seen.call_lengths) > 1:
        return False
    if any(answer.label != 0 for answer in seen.answers_to_dummy_calls()):
        return False
    return all(seen.has_called_enough(report.peer, report.cluster, adversary) for report in seen.reports)


class _AuditedRound:
    """The rosters, pools, selections, calls and reports of a round."""

    def __init__(self, round_events: Iterable[Event]) -> None:
        self.reports: list[events.Accepted] = []
        self.call_lengths: set[int] = set()
        self.has_wrong_traffic = False
        self._answers: list[OpenedAnswer] = []
        self._ids: dict[Name, str] = {}
        self._rosters: dict[int, list[Name]] = defaultdict(list)
        self._pools: dict[int, bytes] = {}
        self._selected: dict[Name, Name] = {}
        self._called_ids: dict[Name, set[str]] = defaultdict(set)
        for event in round_events:
            match event:
                case events.Exchanged() if event.about == _CALL:
                    self._called_ids[event.peer].add(event.to)
                    self.call_lengths.add(event.sent)
                case OpenedAnswer():
                    self._answers.append(event)
                case WrongTraffic():
                    self.has_wrong_traffic = True
                case events.Joined():
                    self._ids[event.peer] = event.id
                case events.Listed():
                    self._rosters[event.cluster].append(event.peer)
                case events.Pooled():
                    self._pools[event.cluster] = event.pool
                case events.Asked():
                    self._selected[event.peer] = event.mate
                case events.Accepted():
                    self.reports.append(event)

    def answers_to_dummy_calls(self) -> list[OpenedAnswer]:
        return [answer for answer in self._answers if self._selected.get(answer.asker) != answer.peer]

    def has_made_a_dummy_call(self, peer: Name, cluster: int) -> bool:
        return any(member != self._selected.get(peer) for member in self._called_among(self._pool(cluster), peer))

    def has_called_enough(self, peer: Name, cluster: int, adversary: Adversary) -> bool:
        """Returns whether a peer has called as many members of the pool as the rule demands before a report."""
        roster = self._rosters[cluster]
        pool = self._pool(cluster)
        if not pool:  # without these events, no call would seem to be due
            return False
        if adversary == "malicious":
            due = len(roster) - 1
        elif self._selected.get(peer) == peer:
            due = math.ceil(math.log2(len(roster)))
        else:
            due = 1
        missing_members = len(roster) - len(pool)  # a call to one of them may never end, and then has no event
        return len(self._called_among(pool, peer)) >= due - missing_members

    def _pool(self, cluster: int) -> list[Name]:
        return events.members_in(self._pools.get(cluster, b""), sorted(self._rosters[cluster]))

    def _called_among(self, members: list[Name], peer: Name) -> list[Name]:
        return [member for member in members if self._ids[member] in self._called_ids[peer]]
