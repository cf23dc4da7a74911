"""A round on the virtual network with state files, crashes and restarts."""

import random
from collections import Counter, defaultdict
from dataclasses import replace
from functools import partial
from typing import Any, Self

from p2p_labeldp import randomness
from p2p_labeldp.engines.interface import LocalRound
from p2p_labeldp.engines.virtual import Killed, VirtualNetwork, transparent_keys
from p2p_labeldp.events import Ended, Event, Flipped
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.optional.fault_search.checks.no_repeats import violations
from p2p_labeldp.protocol.manifest import GRACE_SECONDS
from p2p_labeldp.protocol.messages import GetPool
from p2p_labeldp.protocol.peer.checks.label_ledger import Ledger
from p2p_labeldp.protocol.round_outcome import Collected, collected
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.effects import Send
from p2p_labeldp.runtime.virtual.network import VirtualParty
from support.rounds.faulty_peers import local_setups, start_time
from support.rounds.round_setup import Ending, sign_manifest

LEARNER = "learner"
type Name = int | str  # the ordinal of a peer, or LEARNER


class Disk:
    """Stored events of one party. A restart does not find those of the classes in ``loses``."""

    state_id = "5a" * 16

    def __init__(self, loses: tuple[type, ...]) -> None:
        self.written: list[Event] = []
        self._loses = loses

    def facts(self) -> list[Event]:
        return [event for event in self.written if not isinstance(event, self._loses)]

    def ledger(self) -> Ledger:
        return Ledger(event for event in self.facts() if isinstance(event, Flipped))

    def __call__(self, event: Event) -> None:
        self.written.append(event)


class RecordingNetwork(VirtualNetwork):
    """Records each peer's endorsements."""

    def __init__(self, rng: random.Random) -> None:
        super().__init__(rng=rng)
        self.endorsements: dict[bytes, set[bytes]] = defaultdict(set)

    def _send(self, process: Any, send: Send) -> None:
        sender = process.address.peer_id
        if isinstance(send.message, GetPool) and send.message.endorsement:
            self.endorsements[sender].add(send.message.endorsement)
        super()._send(process, send)


class RestartingRound:
    """One local round, in which a party can crash and restart.

    Args:
        local_round: As for ``virtual.play``. Its ``terms.adversary`` selects the rule.
        kill: Index of the stored event that crashes its party, among all stored events of the round.
        before: Whether the party crashes before the event is stored. Otherwise it crashes before the next effect.
        away: Seconds until it is started again; None for never.
        moved: Whether it restarts with another address, and a clock that was set back.
        loses: Classes of events that a restart does not find. This switches the defence off.
        fresh_randomness: Whether a restart has new randomness, so that only stored events repeat a choice.

    Attributes:
        keys: The learner's keys.
        stored: The events that the parties tried to store, in order.
        victim: The party that has crashed.
        fatal: The event at which it crashed.
    """

    def __init__(
        self,
        local_round: LocalRound,
        *,
        kill: int | None = None,
        before: bool = False,
        away: float | None = 0.3,
        moved: bool = False,
        loses: tuple[type, ...] = (),
        fresh_randomness: bool = False,
    ) -> None:
        self.local_round = local_round
        self.moved = moved
        self._fatal_index = kill
        self._crashes_before_write = before
        self._away = away
        self._fresh_randomness = fresh_randomness
        self.stored: list[Event] = []
        self.victim: Name | None = None
        self.fatal: Event | None = None

        self.keys = transparent_keys(b"learner")
        self._manifest = sign_manifest(local_round.terms, keys=self.keys, round_keys=transparent_keys(b"round"))
        self._learner_address = Address(self.keys.peer_id, "learner", 1)
        ordinals = range(len(local_round))
        setups = local_setups(local_round, self._learner_address, transparent_keys)
        self.disks = {name: Disk(loses) for name in (*ordinals, LEARNER)}
        self.parties = [replace(setups[ordinal], store=self.disks[ordinal], sequence=7) for ordinal in ordinals]
        self.machines: dict[Name, Any] = {}
        self._starts: Counter[int] = Counter()

        self.network = RecordingNetwork(random.Random(local_round.seed))
        self.start(LEARNER)
        for ordinal in ordinals:
            self.network.at(start_time(local_round, ordinal), self.start, ordinal)

    def start(self, name: Name) -> None:
        """Starts a party from its stored state. A peer retries until the learner replies."""
        if name == LEARNER:
            log = self.disks[LEARNER].facts()
            learner = self._manifest.new_learner(self.local_round.terms.adversary, log, seed=self.local_round.seed + 1)
            self._begin(name, learner, self._learner_address)
            return
        setup = self._next_setup(name)
        address = Address(setup.keys.peer_id, setup.host, setup.port)
        if self.network.reached(self._learner_address.peer_id, setup.manifest_request(), address.peer_id) is None:
            self.network.at(self.network.now + 0.5, self.start, name)
            return
        self._starts[name] += 1
        self._begin(name, setup.peer(self._manifest.opened), address)

    def _next_setup(self, ordinal: int) -> PeerSetup:
        setup = self.parties[ordinal]
        earlier_starts = self._starts[ordinal]
        if earlier_starts and self.moved:
            setup = replace(setup, host=f"elsewhere-{ordinal}", sequence=3)
        if earlier_starts and self._fresh_randomness:
            seed = 1000 * (earlier_starts + 1) + self.local_round.seed
            setup = replace(setup, coins=randomness.replay(seed, ordinal))
        return setup

    def _begin(self, name: Name, machine: VirtualParty, address: Address) -> None:
        self.machines[name] = machine
        self.network.begin(machine, address, store=partial(self._store_or_crash, name))

    def _store_or_crash(self, name: Name, event: Event) -> None:
        is_fatal = len(self.stored) == self._fatal_index
        self.stored.append(event)
        if not (is_fatal and self._crashes_before_write):
            self.disks[name](event)
        if is_fatal:
            self.victim = name
            self.fatal = event
            if self._away is not None:
                self.network.at(self.network.now + self._away, self.start, name)
            raise Killed

    def play(self) -> Self:
        """Runs the round to its end, and a minute longer for parties that restart late."""
        self.network.run(self.local_round.terms.deadlines.report + GRACE_SECONDS + 60)
        return self

    # -- what happened ----------------------------------------------------------------------------------------------

    @property
    def collected(self) -> Collected:
        return collected(self.machines[LEARNER])

    @property
    def facts(self) -> list[Event]:
        """The events on the disks of all parties."""
        return [event for disk in self.disks.values() for event in disk.written]

    def ends(self) -> dict[int, Ending]:
        return {event.peer: Ending(event.outcome, event.reason) for event in self.facts if isinstance(event, Ended)}

    def violations(self) -> list[str]:
        """Describes all that a party has done twice, although it may happen only once."""
        reports = {report.peer: report.label for report in self.collected.reports}
        descriptions = violations(self.facts, reports=reports)
        if any(len(endorsements) > 1 for endorsements in self.network.endorsements.values()):
            descriptions.append("a peer endorsed a second pool")
        return descriptions
