"""Rules for a round to which too few peers come, so that clusters are merged, or that its organiser starts early.

Whatever the learner does, no peer accepts a roster of several clusters unless its own record has allowed that. If no
party is Byzantine, these rules hold too:

* No peer is in two rosters.
* A merged roster has the minimum size, lists only peers that have allowed it, and is not the only usable roster.
* The willing peers that are left in small rosters beside a usable one are too few for a roster of their own.
* Rosters that are signed at the moment of an early start include a usable one.
"""

from collections import Counter
from collections.abc import Iterable, Mapping, Set

from p2p_labeldp.events import Joined, Name, Signed
from p2p_labeldp.optional.fault_search.checks.witnessed import RosterSeen, Witnessed


def violations(seen: Witnessed, *, willing: Set[Name], started_at: float | None) -> Iterable[str]:
    """Yields a line for each broken rule. ``willing`` are the peers that allow merging."""
    cluster_of = {event.peer: event.cluster for event in seen.honest(Joined)}
    for peer, roster in seen.commitments.items():
        if peer not in willing | seen.liars and _is_merged(roster, cluster_of):
            yield f"{peer} accepted a merged roster, which it had not allowed"
    if seen.honest_learner and not seen.liars:
        yield from _check_rosters(seen, cluster_of, willing=willing, started_at=started_at)


def _check_rosters(
    seen: Witnessed, cluster_of: Mapping[Name, int], *, willing: Set[Name], started_at: float | None
) -> Iterable[str]:
    minimum = seen.rules.minimum_size
    listings = Counter(member for roster in seen.rosters.values() for member in roster.members)
    yield from (f"{peer} is in {count} rosters" for peer, count in listings.items() if count > 1)
    usable = [roster for roster in seen.rosters.values() if len(roster.members) >= minimum]
    for cluster, roster in seen.rosters.items():
        if not _is_merged(roster, cluster_of):
            continue
        if not willing >= set(roster.members):
            yield f"the merged roster {cluster} lists a peer that has not allowed that"
        if roster not in usable or len(usable) < 2:
            yield f"the merged roster {cluster} is too small, or the only usable one"
    stranded = (listings.keys() & willing).difference(*(roster.members for roster in usable))
    if usable and len(stranded) >= minimum:
        yield f"{len(stranded)} peers are left in small rosters, although they could have been merged"
    if not usable and any(event.at == started_at for event in seen.honest(Signed)):
        yield "the round was started early without a usable roster"


def _is_merged(roster: RosterSeen, cluster_of: Mapping[Name, int]) -> bool:
    return len({cluster_of[member] for member in roster.members if member in cluster_of}) > 1
