"""What a Byzantine learner or relay does in a simulated study. Both can sign only with their own keys.

The learner's state machine still follows the protocol; its attacks (*lies*) change what comes out, and what sites are
given.

    two_pools           gives one half of the sites another pool than the other half, and shows everyone all votes
    changes_the_pool    restarts a site as soon as it has voted, and then gives it another pool
    forged_votes        adds repeated votes, votes of outsiders and votes of other rounds to the votes for two pools
    false_void          lets just under half of the sites vote against the round, and adds such votes for them
    other_encodings     signs the same rosters in other bytes for some sites, and again when a site restarts
    second_round        opens a further round for sites that are still in one
    wrong_clocks        tells the sites different times, some of them after the end of the study
    blocks              blocks all requests or all replies between some parties for some time
    restarts            restarts sites at random times
    erases_state        restarts sites without their logs after they have voted, and gives them another pool

A relay carries the calls between sites. A real one sees only authenticated envelopes, which already protect against
replay and tampering. This one gets the messages of the state machines, so it can do more.

    drops       drops all calls or all replies between some sites for some time
    replays     replays calls, also later and to other sites, and returns earlier replies of any site
    alters      modifies or truncates the encrypted part of calls and replies
"""

import random
from collections import defaultdict
from collections.abc import Collection
from typing import Protocol

import msgspec

from p2p_labeldp.optional.fault_search.studies.rounds import SimulatedRound, id_of, keys_of
from p2p_labeldp.optional.fault_search.studies.scenario import ABOUT_VOTES, PHASE_SECONDS, STUDY_SECONDS
from p2p_labeldp.optional.sites.protocol import votes
from p2p_labeldp.optional.sites.protocol.rosters import SiteRosters
from p2p_labeldp.protocol import pool
from p2p_labeldp.protocol.messages import (
    AnyMessage,
    GetPool,
    Message,
    PoolReply,
    Refusal,
    SiteCall,
    SiteCallReply,
    SiteReceipts,
    SiteReports,
)
from p2p_labeldp.runtime.virtual.faults import LEARNER, STRANGER
from p2p_labeldp.runtime.virtual.network import VirtualNetwork

_TAKES_OVER = (*ABOUT_VOTES, "other_encodings", "erases_state")  # attacks in which the learner answers all polls itself
_PATIENCE_SECONDS = 5.0  # for which it waits until a site has reached its pool
_REPLAYED_SHARE = 0.3
_ALTERED_SHARE = 0.2


class RunningStudy(Protocol):
    """The running study, as far as the attacks use it."""

    network: VirtualNetwork
    clocks: dict[int, float]
    encodings: dict[int, int]

    def round_of(self, site: int) -> tuple[SimulatedRound, SiteRosters]:
        """Returns the round that a site is in, with the rosters that it was given."""

    def restart(self, site: int, *, erase: bool = False) -> None:
        """Crashes a site, and starts it again a moment later. With ``erase`` it loses its log."""

    def open_round(self, *, for_all: bool = False) -> None:
        """Opens a round for the waiting sites, or also for those that are in a round."""


class Lies:
    """Sets up the attacks with these ``names`` in a study of so many ``sites``."""

    def __init__(self, study: RunningStudy, names: Collection[str], rng: random.Random, *, sites: int) -> None:
        self._study = study
        self._names = names
        self._rng = rng
        self._sites = range(sites)
        self._numbers = {id_of(site): site for site in self._sites}
        self._order = rng.sample(self._sites, sites)
        self._votes: dict[int, dict[bytes, None]] = defaultdict(dict)  # by round
        self._given_other_pool: set[tuple[int, int]] = set()  # rounds and sites that get the other pool now
        self._replies: list[SiteCallReply] = []

        network = study.network
        if "wrong_clocks" in names:
            study.clocks = {site: rng.choice((0, 0, 1, 4, -1, 20)) * PHASE_SECONDS for site in self._sites}
        if "other_encodings" in names:
            kinds = rng.choice((2, sites))
            study.encodings = {site: rng.randrange(kinds) for site in self._sites}
        if "restarts" in names or "other_encodings" in names:
            for site in self._some():
                network.at(self._soon(), self._restart, site)
        if "second_round" in names:
            network.at(self._soon(), lambda: study.open_round(for_all=True))
        for name in ("blocks", "drops"):
            if name in names:
                self._block(among_sites=name == "drops")
        if "replays" in names:
            network.taps.append(self._replay)
        if "alters" in names:
            network.taps.append(self._alter)

    def _some(self) -> list[int]:
        return self._rng.sample(self._sites, self._rng.randint(1, len(self._sites) // 2 + 1))

    def _soon(self) -> float:
        return self._rng.uniform(0.0, self._rng.choice((2.0, PHASE_SECONDS)))

    def _restart(self, site: int) -> None:
        if "other_encodings" in self._names:
            self._study.encodings[site] += 1
        self._study.restart(site)

    # -- the network -----------------------------------------------------------------------------------------------

    def _block(self, *, among_sites: bool) -> None:
        rng = self._rng
        network = self._study.network
        senders, recipients = ({id_of(site) for site in self._some()} for _ in range(2))
        kinds: tuple[type, ...] = rng.choice(((SiteCall,), (SiteCallReply,), (SiteCall, SiteCallReply)))
        if not among_sites and rng.random() < 0.5:
            senders = senders | {id_of(LEARNER)}
            recipients = recipients | {id_of(LEARNER)}
            kinds = (Message,)
        until = rng.choice((0.5, 2.0, 4.0, STUDY_SECONDS)) * PHASE_SECONDS

        def tap(sender: bytes, to: bytes, message: AnyMessage) -> AnyMessage | None:
            blocked = network.now < until and sender in senders and to in recipients and isinstance(message, kinds)
            return None if blocked else message

        network.taps.append(tap)

    def _replay(self, sender: bytes, to: bytes, message: AnyMessage) -> AnyMessage:
        rng = self._rng
        network = self._study.network
        if isinstance(message, SiteCall) and rng.random() < _REPLAYED_SHARE:
            recipient = rng.choice((to, to, id_of(rng.choice(self._sites))))
            network.at(network.now + rng.choice((0.1, 1.0, 40.0)), network.inject, sender, recipient, message)
        elif isinstance(message, SiteCallReply):
            self._replies.append(message)
            return rng.choice(self._replies) if rng.random() < _REPLAYED_SHARE else message
        return message

    def _alter(self, _sender: bytes, _to: bytes, message: AnyMessage) -> AnyMessage:
        if not isinstance(message, SiteCall | SiteCallReply) or self._rng.random() > _ALTERED_SHARE:
            return message
        name = "wanted" if isinstance(message, SiteCall) else "sealed_labels"
        data = getattr(message, name)
        return msgspec.structs.replace(
            message, **{name: self._rng.choice((data[:-1], bytes([data[0] ^ 1]) + data[1:]))}
        )

    # -- pools and votes -------------------------------------------------------------------------------------------

    def reply(self, message: AnyMessage, sender: bytes, honest: Message | None) -> Message | None:
        """Returns the learner's reply in place of the ``honest`` one."""
        if not any(name in self._names for name in _TAKES_OVER):
            return honest
        if isinstance(message, SiteReports):
            return SiteReceipts(()) if isinstance(honest, Refusal) else honest
        if not isinstance(message, GetPool):
            return honest
        site = self._numbers[sender]
        current, rosters = self._study.round_of(site)
        if message.endorsement:
            self._votes[current.number][message.endorsement] = None
            self._after_its_vote(current, site)
        sites = self._pool_for(current, rosters, site)
        reach = int.from_bytes(message.reach, "little")
        if sites & ~reach and self._study.network.now < current.opened_at + _PATIENCE_SECONDS:
            return PoolReply(0.0)
        shown_votes = [*self._forge_votes(current, rosters, sites), *self._votes[current.number]]
        if self._rng.random() < 0.5:  # a site ignores a reply with an invalid vote, so half of the replies have none
            named = {
                vote: pool.open_endorsement(vote, verify=current.keys.verify)[1] for vote in self._votes[current.number]
            }
            shown_votes = [vote for vote, content in named.items() if content.roster == message.roster]
        return PoolReply(0.0, pool.bitmap(sites, len(rosters.sites)), tuple(shown_votes))

    def _after_its_vote(self, current: SimulatedRound, site: int) -> None:
        erase = "erases_state" in self._names
        network = self._study.network
        chosen = site in self._order[::2] and (current.number, site) not in self._given_other_pool
        if chosen and (erase or "changes_the_pool" in self._names):
            self._given_other_pool.add((current.number, site))
            network.at(network.now, lambda: self._study.restart(site, erase=erase))

    def _pool_for(self, current: SimulatedRound, rosters: SiteRosters, site: int) -> int:
        """Returns all sites, all but the smallest, or none."""
        order = [other for other in self._order if other in current.sites]
        size = len(rosters.sites)
        smallest = min(range(size), key=lambda place: len(rosters.rows[place]))
        if "false_void" in self._names and site in order[: (size - 1) // 2]:
            return 0
        halved = bool({"two_pools", "forged_votes"} & {*self._names}) and site in order[: size // 2]
        other = halved != ((current.number, site) in self._given_other_pool)
        return pool.everyone(size) & ~(other << smallest)

    def _forge_votes(self, current: SimulatedRound, rosters: SiteRosters, sites: int) -> list[bytes]:
        if not {"forged_votes", "false_void"} & {*self._names}:
            return []
        outsiders = [votes.sign(rosters, sites, keys=keys_of(party)) for party in (LEARNER, STRANGER)]
        earlier = [vote for number, cast in self._votes.items() if number != current.number for vote in cast]
        wanted = pool.digest_of(pool.bitmap(sites, len(rosters.sites)))
        cast = self._votes[current.number]
        repeated = [vote for vote in cast if pool.open_endorsement(vote, verify=current.keys.verify)[1].pool == wanted]
        return self._rng.choice((outsiders, earlier, repeated[:1] * 2))
