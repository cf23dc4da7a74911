"""The roll call, a connectivity test before the rosters: every site pings all others, and signs whom it reached.

The members of a round follow from these answers, and the learner and every site compute them:

1. A pair of sites fails if one of them reached the other neither directly nor through a relay.
2. While pairs fail, the sites with the most failed pairs are left out.
3. A cluster has a roster if the remaining sites have enough rows in it, and these rows come from enough sites.

So all members of a roster reach each other. If a member reached a site in the lobby, but that site's answer is missing,
the roll call is incomplete: the learner cannot leave a site out by dropping its answer.
"""

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from enum import IntEnum
from typing import Annotated

from msgspec import Meta

from p2p_labeldp.errors import MalformedMessage
from p2p_labeldp.optional.sites import messages
from p2p_labeldp.optional.sites.limits import MAX_SITES
from p2p_labeldp.optional.sites.messages import Nonce, Record, Time
from p2p_labeldp.optional.sites.site_list import SiteList
from p2p_labeldp.protocol.messages import STATE_BYTES, Hash
from p2p_labeldp.runtime.address import format_place


class Direct(IntEnum):
    """Result of one site's attempt to reach another site without a relay."""

    ANSWERED = 0
    NO_PORT = 1
    REFUSED = 2
    SILENT = 3
    UNSIGNED = 4
    FORBIDDEN = 5
    UNKNOWN_NAME = 6
    CLOCK = 7
    REJECTED = 8


SEEN = {
    Direct.ANSWERED: "were told that it does not wait in the lobby",
    Direct.NO_PORT: "cannot call it directly (no --listen)",
    Direct.REFUSED: "found that nothing listens on {}",
    Direct.SILENT: "had no answer from {} (firewall?)",
    Direct.UNSIGNED: "were answered at {} by another computer, study or proxy",
    Direct.FORBIDDEN: "may not call {}, which is neither public nor in the invitation's networks",
    Direct.UNKNOWN_NAME: "found no address for {} (DNS)",
    Direct.CLOCK: "have a clock that differs too much from that of {}",
    Direct.REJECTED: "were refused at {} (does a proxy change the field Host?)",
}


class Reach(Record, frozen=True):
    """A site's answer to a roll call, with the version number and digest of its site list.

    ``results`` has an item for each site of that list: whether it was reached on any route and waits in the lobby, and
    the result of the direct call. ``state`` is the start of the random id of the site's state file, for the rosters.
    """

    call: Nonce
    number: Annotated[int, Meta(ge=0)]
    digest: Hash
    at: Time
    results: Annotated[tuple[tuple[bool, Direct], ...], Meta(max_length=MAX_SITES)]
    state: Annotated[bytes, Meta(max_length=STATE_BYTES)] = b""


@dataclass(frozen=True, slots=True, kw_only=True)
class LineUp:
    """Sites and rosters of a round, as determined by a roll call, in which all sites try to reach each other.

    Args:
        sites: The site list that the roll call used.
        members: Sites with a row in a roster.
        rosters: Sorted ids of peers, by cluster.
        left_out: Sites that answered and are not members, each with the reason.
        relayed: Members that have an address and that most sites reach only through a relay, each with the reason.
        unexplained: Waiting sites that a member reached, and whose answer is missing.
    """

    sites: SiteList
    members: frozenset[bytes]
    rosters: dict[int, list[bytes]]
    left_out: dict[bytes, str]
    relayed: dict[bytes, str]
    unexplained: frozenset[bytes]


def open_reaches(envelopes: Iterable[bytes], sites: SiteList, call: bytes) -> dict[bytes, Reach]:
    """Verifies the sites' signed answers to a roll call, and returns them by site id.

    Raises ``RemoteProtocolError`` unless all belong to this site list and to the roll call with the nonce ``call``.
    """
    reaches = dict(messages.verify(envelope, Reach) for envelope in envelopes)
    expected = (call, sites.number, sites.digest, len(sites.sites))
    for signer, reach in reaches.items():
        if signer not in sites.sites or (reach.call, reach.number, reach.digest, len(reach.results)) != expected:
            raise MalformedMessage("an answer belongs to another roll call or site list")
    return reaches


def line_up(sites: SiteList, reaches: Mapping[bytes, Reach]) -> LineUp:
    """Determines the members and rosters of a round from the sites' answers to a roll call."""
    study = sites.invitation.study
    # Both are indexed by the ids of the calling and the called site.
    reached = {}
    direct = {}
    for caller, reach in reaches.items():
        for called, result in zip(sites.sites, reach.results, strict=True):
            reached[caller, called], direct[caller, called] = result
    remaining = set(reaches)
    left_out = {}

    def commonest(site: bytes, failures: list[Direct]) -> str:
        [(failure, count)] = Counter(sorted(failures)).most_common(1)
        place = sites.sites[site].place
        return f"{count} of {len(remaining) - 1} sites " + SEEN[failure].format(
            place and format_place(place.host, place.port)
        )

    while failed := Counter(a for a in remaining for b in remaining - {a} if not (reached[a, b] and reached[b, a])):
        for site in (site for site, count in failed.items() if count == max(failed.values())):
            if failures := [direct[other, site] for other in remaining - {site} if not reached[other, site]]:
                relay = "no relay brought an answer" if study.relays else "the study has no relay"
                left_out[site] = f"{commonest(site, failures)}, and {relay}"
            else:
                missed = sites.names({other for other in remaining - {site} if not reached[site, other]})
                left_out[site] = f"its own calls do not reach {missed}"
        remaining -= left_out.keys()

    relayed = {}
    for site in remaining:
        failures = [direct[other, site] for other in remaining - {site} if direct[other, site] > Direct.NO_PORT]
        if 2 * len(failures) >= len(remaining):
            relayed[site] = commonest(site, failures)
    rosters = _rosters(sites, remaining)
    members = frozenset(sites.site_of[peer] for peers in rosters.values() for peer in peers)
    if len(remaining) >= study.start.least:
        small = f"no cluster of its rows has {study.minimum_size} rows from {study.start.least} sites"
        left_out |= dict.fromkeys(remaining - members, small)
    unexplained = frozenset(b for a in members for b in sites.sites if reached[a, b] and b not in reaches)
    return LineUp(
        sites=sites, members=members, rosters=rosters, left_out=left_out, relayed=relayed, unexplained=unexplained
    )


def _rosters(sites: SiteList, present: set[bytes]) -> dict[int, list[bytes]]:
    study = sites.invitation.study
    clusters: dict[int, list[bytes]] = {}
    for site in present:
        for peer, cluster in sites.sites[site].peers:
            clusters.setdefault(cluster, []).append(peer)
    return {
        cluster: sorted(peers)
        for cluster, peers in sorted(clusters.items())
        if len(peers) >= study.minimum_size and len({sites.site_of[peer] for peer in peers}) >= study.start.least
    }
