"""The public description of a round among sites: which sites take part, with which rows, in which rosters."""

import hashlib
from collections.abc import Mapping
from functools import cached_property

from p2p_labeldp.protocol.manifest import OpenedManifest
from p2p_labeldp.protocol.roster import OpenedRoster


class SiteRosters:
    """The sites and rosters of one round. Sets of sites are integers, in which bit i is the site at index i.

    Args:
        opened: The round's verified manifest.
        rosters: Its verified rosters, by cluster.
        site_of: Id of the site of each row. It can have further rows.
        sealing_keys: Public encryption key of each site.

    Attributes:
        sites: Sorted ids of the sites that have a row in a roster.
        rows: Sorted ids of each site's rows, by the site's index (*place*).
        location: Index of each row's site, and the row's index among the rows of this site.
    """

    def __init__(
        self,
        opened: OpenedManifest,
        rosters: Mapping[int, OpenedRoster],
        *,
        site_of: Mapping[bytes, bytes],
        sealing_keys: Mapping[bytes, bytes],
    ) -> None:
        self.opened = opened
        self.sealing_keys = sealing_keys
        self.rosters = dict(sorted(rosters.items()))
        self.roster_of = {row: roster for roster in rosters.values() for row in roster.members}
        self.sites = tuple(sorted({site_of[row] for row in self.roster_of}))
        self.places = {site: place for place, site in enumerate(self.sites)}

        self.rows: list[list[bytes]] = [[] for _ in self.sites]
        self.location: dict[bytes, tuple[int, int]] = {}
        self._counts = {cluster: [0] * len(self.sites) for cluster in self.rosters}
        for row, roster in sorted(self.roster_of.items()):
            place = self.places[site_of[row]]
            self.location[row] = place, len(self.rows[place])
            self.rows[place].append(row)
            self._counts[roster.cluster][place] += 1

    @cached_property
    def digest(self) -> bytes:
        """Hash of the round, its sites, and the signed bytes of all its rosters. Calls and votes name it.

        It is not enough that sites have rosters with the same content. A learner can sign the same content in many
        ways, and give each site another envelope. A label is sealed under the digest of the answering site's envelope,
        so the learner would see where a label came from by trying which digest opens it.
        """
        envelopes = (roster.digest for roster in self.rosters.values())
        return hashlib.sha256(b"".join([b"p2p-labeldp sites", self.opened.round_id, *envelopes, *self.sites])).digest()

    def ids(self, sites: int) -> frozenset[bytes]:
        """Returns the ids of a set of sites."""
        return frozenset(site for place, site in enumerate(self.sites) if sites >> place & 1)

    def members(self, cluster: int, sites: int) -> int:
        """Returns the members of a cluster's roster that belong to these sites, as a set in the roster's order."""
        members = enumerate(self.rosters[cluster].members)
        return sum(1 << place for place, row in members if sites >> self.location[row][0] & 1)

    def count(self, cluster: int, sites: int) -> int:
        """Returns how many members of a cluster's roster belong to these sites."""
        return sum(count for place, count in enumerate(self._counts[cluster]) if sites >> place & 1)

    def kept(self, pool: int) -> list[int]:
        """Returns the clusters of which the sites of ``pool`` have enough rows to report."""
        return [
            cluster for cluster, roster in self.rosters.items() if self.count(cluster, pool) >= roster.holding_minimum
        ]

    def sites_in(self, clusters: list[int]) -> int:
        """Returns the sites that have a row in one of these clusters."""
        return sum(
            1 << place for place in range(len(self.sites)) if any(self._counts[cluster][place] for cluster in clusters)
        )
