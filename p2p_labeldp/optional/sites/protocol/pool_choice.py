"""Chooses the pool of a round among sites from the reachable sets (*reaches*) that the sites claim.

The search is that of ``protocol.learner.pool_choice``, with sites weighted by their rows. It starts with all sites.
Each site divides as many votes as it has rows among the sites of the pool that it has not reached. The site with the
most votes is removed, and so on. The pool with the most expected reports on the way wins, among those for which more
than half of the sites would vote.

The guarantee does not depend on this choice, because it holds for every pool.
"""

from collections import defaultdict
from collections.abc import Mapping
from typing import NamedTuple

from p2p_labeldp.optional.sites.protocol.rosters import SiteRosters
from p2p_labeldp.protocol import pool


class SiteChoice(NamedTuple):
    """A pool, whether it keeps enough rows of every cluster, and its expected number of reports.

    ``able`` has the sites of the pool that reach all of it.
    """

    whole: bool
    reports: float
    sites: int
    able: int


def best_pool(rosters: SiteRosters, reaches: Mapping[int, int], *, present: int) -> SiteChoice | None:
    """Returns the best pool that the search finds, or None if a majority would vote for none.

    ``reaches`` has each site's reachable set, by its index. Only the sites in ``present`` are expected to vote.
    """
    size = len(rosters.sites)
    choices = []
    sites = pool.everyone(size)
    while sites.bit_count() >= pool.majority(size):
        gaps = {place: sites & ~reach for place, reach in reaches.items() if sites >> place & 1}
        able = sum(1 << place for place, gap in gaps.items() if not gap)
        kept = rosters.kept(sites)
        if (able & present & rosters.sites_in(kept)).bit_count() >= pool.majority(size):
            shares = {
                cluster: rosters.count(cluster, sites) / len(rosters.rosters[cluster].members) for cluster in kept
            }
            reports = sum(share * rosters.count(cluster, able) for cluster, share in shares.items())
            choices.append(SiteChoice(len(kept) == len(rosters.rosters), reports, sites, able))
        votes: dict[int, float] = defaultdict(float)
        for place, gap in gaps.items():
            for missed in (other for other in range(size) if gap >> other & 1):
                votes[missed] += len(rosters.rows[place]) / gap.bit_count()
        if not votes:
            break
        sites &= ~(1 << max(votes, key=lambda place: (votes[place], -len(rosters.rows[place]))))
    return max(choices, default=None)
