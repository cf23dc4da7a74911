"""Liveness with peers that connect only now and then: if all are honest and return on time, no label is wasted.

In a *visit*, an outbound-only peer starts, polls the learner, prints a deadline for its return, and exits. The learner
waits ``mail`` seconds for a peer that is away. A label is wasted if it is released but no report follows.

* A cluster loses no report if all its members return by their deadlines. A visit that does not get through counts
  as a return, because the owner could do no more.
* A roster lists no peer that had stayed away for more than twice ``mail`` seconds when it was signed.
* A roster lists every peer whose deadline had not passed then.
* The rosters are signed as soon as all expected peers have joined, if none of their deadlines has passed.

The same holds for a peer that stays online and is closed. Each of its requests counts as a visit.
"""

import math
from collections.abc import Iterable, Mapping, Sequence
from itertools import pairwise
from typing import NamedTuple

from p2p_labeldp.events import Ended, Joined, Name, Signed
from p2p_labeldp.optional.fault_search.checks.witnessed import Witnessed

_SIGNING_SECONDS = 60.0  # more than a visit takes, with its retries


class WitnessedVisit(NamedTuple):
    """A start of a peer. ``return_by`` is its printed deadline, or None if it failed or had its outcome."""

    at: float
    return_by: float | None


def violations(
    seen: Witnessed, visits: Mapping[Name, Sequence[WitnessedVisit]], *, mail: float, quorum: int
) -> Iterable[str]:
    """Yields a line for each invariant that the simulated round ``seen`` violates.

    ``visits`` has the visits of each peer, the earliest first.
    """
    first_signed_at = min((event.at for event in seen.honest(Signed)), default=math.inf)
    if quorum and first_signed_at > _find_time_of_quorum(visits, quorum) + _SIGNING_SECONDS:
        yield "the rosters were put off, although all expected peers had joined and still had time to return"

    ended = {event.peer for event in seen.honest(Ended)}
    cluster_of = {event.peer: event.cluster for event in seen.honest(Joined)}
    for cluster, signed_at in {event.cluster: event.at for event in seen.honest(Signed)}.items():
        members = seen.rosters[cluster].members
        for peer in (peer for peer, own in cluster_of.items() if own == cluster):
            before = [visit for visit in visits[peer] if visit.at <= signed_at]
            if peer in members and signed_at > before[-1].at + 2 * mail:
                yield f"the roster of cluster {cluster} lists {peer}, which had stopped coming"
            if peer not in members and any(signed_at <= (visit.return_by or 0.0) for visit in before):
                yield f"the roster of cluster {cluster} leaves out {peer}, which still had time to return"
        all_returned = all(peer in ended and _is_punctual(visits[peer], mail) for peer in members)
        if all_returned and len(members) >= seen.rules.minimum_size and (lost := set(members) - seen.reports.keys()):
            yield f"cluster {cluster} lost {len(lost)} of its reports, although all members returned in time"


def _find_time_of_quorum(visits: Mapping[Name, Sequence[WitnessedVisit]], quorum: int) -> float:
    """Returns when ``quorum`` peers had first joined, of which none was overdue; inf if that never happened."""
    in_order = sorted((visit.at, visit.return_by, peer) for peer in visits for visit in visits[peer] if visit.return_by)
    return_by: dict[Name, float] = {}
    for at, deadline, peer in in_order:
        return_by[peer] = deadline
        if len(return_by) >= quorum and min(return_by.values()) > at + _SIGNING_SECONDS:
            return at
    return math.inf


def _is_punctual(visits: Sequence[WitnessedVisit], mail: float) -> bool:
    return all(later.at <= (earlier.return_by or earlier.at + mail) for earlier, later in pairwise(visits))
