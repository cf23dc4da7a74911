"""Simulates a round with injected faults, and checks the protocol's invariants."""

import itertools
import random
from collections import Counter
from dataclasses import replace

from p2p_labeldp import randomness
from p2p_labeldp.engines.interface import local_peer_setup
from p2p_labeldp.engines.virtual import cast, joins_at
from p2p_labeldp.errors import LabelDPError
from p2p_labeldp.events import Ended, Event, Flipped, Name, Outcome, Reason
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.optional.fault_search import accidents, made_up_members, misbehaviour, splitting, storms
from p2p_labeldp.optional.fault_search.checks import invariants
from p2p_labeldp.optional.fault_search.checks.witnessed import RosterSeen, Rules, Witnessed
from p2p_labeldp.optional.fault_search.gossip_check import GossipCheck
from p2p_labeldp.optional.fault_search.memory_store import MemoryStore
from p2p_labeldp.optional.fault_search.pool_witness import PoolWitness
from p2p_labeldp.optional.fault_search.scenario import (
    COINS,
    COLLECTOR,
    LIARS,
    NETWORK,
    Scenario,
    ScenarioResult,
    generator,
    outcome_name,
)
from p2p_labeldp.protocol import report, roster, stored_events
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.learner.context import LearnerRoundContext
from p2p_labeldp.protocol.manifest import GRACE_SECONDS
from p2p_labeldp.protocol.messages import AnyMessage, ManifestReply, Receipt, Report
from p2p_labeldp.protocol.parties import collector_for
from p2p_labeldp.protocol.roster import OpenedRoster
from p2p_labeldp.protocol.round_outcome import collected
from p2p_labeldp.randomness import MAX_SEED, Stream
from p2p_labeldp.runtime import waiting
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.effects import Effect, Persist
from p2p_labeldp.runtime.machine import StateMachine
from p2p_labeldp.runtime.virtual.faults import LEARNER, STRANGER, Crash, Lie, Partition, Skew, Sleep, SlowDisk, Stop
from p2p_labeldp.runtime.virtual.network import VirtualNetwork

AFTERWARDS = 60.0  # seconds after the round, for parties that restart late
TO_FINISH = 300.0  # seconds before the end of the grace period, by which a party must be back
AGAIN_SECONDS = 0.5  # after which a peer requests the manifest again
BUGS = LabelDPError, ArithmeticError, AssertionError, AttributeError, LookupError, TypeError, ValueError


class ScenarioRun:
    """Simulates a scenario. It is also the network's ``FaultWatcher``, and records data for the invariant checks."""

    def __init__(self, scenario: Scenario) -> None:
        self._splitting = [fault.how for fault in scenario.faults if splitting.is_splitting(fault)]
        self._inventing = [fault.how for fault in scenario.faults if made_up_members.is_such_a_lie(fault)]
        local = made_up_members.as_opened(scenario.study, self._inventing, scenario.seed)
        self.study = local = splitting.as_opened(local, self._splitting)
        self.cast = cast(local)
        # A splitting learner moves the deadlines within those of the scenario.
        self._ends = scenario.study.terms.deadlines
        self._limit = self._ends.report + GRACE_SECONDS + scenario.study.terms.patience
        self._first_asked: dict[int, float] = {}  # since when each peer has been asking for the manifest
        self.overheard: list[tuple[bytes, AnyMessage]] = []
        self._scenario = scenario
        self._ids = {i: ring.peer_id for i, ring in enumerate(self.cast.rings)}
        self._ids |= {LEARNER: self.cast.learner.peer_id, STRANGER: self.cast.stranger.peer_id}
        self._parties = {peer_id: party for party, peer_id in self._ids.items()}
        self._malicious = {fault.party for fault in scenario.faults if isinstance(fault, Lie)}
        self._crashes = [(fault, itertools.count()) for fault in scenario.faults if isinstance(fault, Crash)]
        self._next_start: dict[int, tuple[float | None, bool]] = {}  # seconds until then, and whether it has moved
        self._clocks: dict[int, float] = {}  # seconds by which the learner sets each peer's clock ahead
        self._erased: dict[int, int] = {}  # the start whose randomness a peer without its state repeats
        self._flipped_in: dict[int, int] = {}  # the start in which each peer flipped its label
        self._disks = {party: MemoryStore() for party in (LEARNER, *range(len(local)))}
        self._starts = dict.fromkeys(self._disks, 0)
        self._moves = dict.fromkeys(self._disks, 0)
        self._machines: dict[int, StateMachine] = {}
        self._events: list[Event] = []
        self._reports: list[tuple[Name, bytes]] = []
        self._receipts: list[tuple[Name, bytes]] = []
        self._commitments: dict[Name, OpenedRoster] = {}
        self._left_joining: set[Name] = set()
        self._left_roster: set[Name] = set()
        self._known: dict[Name, frozenset[Name]] = {}
        self.network = VirtualNetwork(
            rng=generator(scenario.seed, NETWORK), faults=scenario.faults, places=self._ids, watcher=self
        )
        storms.watch(self.network, parties=len(self._disks))
        self._witness = PoolWitness(self.cast, self._name)
        self._gossip = GossipCheck(
            self.network, local=local, faults=scenario.faults, ids=self._ids, machines=self._machines
        )

    @property
    def collector(self) -> Collector:
        """The learner's state machine, since its last start."""
        machine = self._machines[LEARNER]
        assert isinstance(machine, Collector)
        return machine

    def verdict(self) -> ScenarioResult:
        """Runs the round and returns the result."""
        raised = []
        rng = generator(self._scenario.seed, LIARS)
        try:
            self._start(LEARNER)
            for fault in self._scenario.faults:
                if isinstance(fault, Lie) and fault.how not in (*self._splitting, *self._inventing):
                    misbehaviour.arrange(self, fault, random.Random(rng.getrandbits(64)))  # noqa: S311  replayable
                elif isinstance(fault, Stop):
                    self.network.at(fault.start, self.network.stop, self._ids[fault.party], fault.seconds)
            if self.study.terms.patience:
                accidents.arrange(self.network, self._scenario.faults, self._ids, self._machines, self._interrupt)
            splitting.arrange(self, self._splitting, self._scenario.seed)
            made_up_members.arrange(self, self._inventing, self._scenario.seed)
            self.network.taps.append(self._witness.delivered)  # the last tap, so it sees what really arrives
            for i in range(len(self.study)):
                self.network.at(joins_at(self.study.seed, i), self._start, i)
            # A Byzantine learner can set a peer's clock back by as much as the round has waited.
            self.network.run(self._limit + self.study.terms.patience + AFTERWARDS)
        except BUGS as exc:
            raised = [f"raised {type(exc).__name__}: {exc}"]
        reports, broken, shifts = self._check_invariants()
        ends = {event.peer: event for event in self._events if isinstance(event, Ended)}
        outcomes = Counter(outcome_name(end.outcome, end.reason) for end in ends.values())
        return ScenarioResult(
            seed=self._scenario.seed,
            peers=len(self.study),
            clusters=self.cast.opened.clustering.count,
            faults=self._scenario.faults,
            trace_hash=self.network.trace_hash,
            messages=self.network.messages,
            outcomes=dict(sorted(outcomes.items())),
            reports=reports,
            broken=raised or [*broken, *self._gossip.violations],
            shifts=shifts,
            adversary=self.study.terms.adversary,
        )

    # -- starts and restarts ---------------------------------------------------------------------------------------

    def set_clock(self, peer: int, ahead: float) -> None:
        """Makes the learner tell a peer a time that is ``ahead`` by some seconds, whenever the peer starts."""
        self._clocks[peer] = ahead

    def restart(self, peer: int, *, away: float, erase: bool = False) -> None:
        """Crashes a running peer, and starts it again after ``away`` seconds. With ``erase`` it loses its state."""
        if not self.network.alive(self._ids[peer]):
            return
        if erase:
            self._disks[peer] = MemoryStore(state_id=f"{self._starts[peer]:02x}" * 16)
            self._erased[peer] = self._flipped_in.get(peer, self._starts[peer])
            self._events = [event for event in self._events if event.peer != peer or not isinstance(event, Ended)]
        self._interrupt(peer, away, moved=False)

    def _interrupt(self, party: int, away: float, moved: bool) -> None:
        if self.network.alive(self._ids[party]):
            self._next_start[party] = away, moved
            self.network.kill(self._ids[party])

    def _start(self, party: int) -> None:
        starts = self._starts[party] + 1
        machine: StateMachine
        late = 0.0
        if party == LEARNER:
            machine = self._restore_collector()
            address = self.cast.learner
        else:
            setup = self._peer_setup(party, starts)
            if left := setup.left_behind(self.network.now):
                for event in left:
                    self._disks[party](event)
                    self.happened(self._ids[party], event)
                crashed = Ended(peer=party, at=self.network.now, outcome=Outcome.FAILED, reason=Reason.CRASHED)
                self.happened(self._ids[party], crashed)
                self.network.unable_until[self._ids[party]] = self.network.now
                return
            reply = self.network.reached(self._ids[LEARNER], setup.manifest_request(), self._ids[party])
            if reply is None:
                self._ask_again(party)
                return
            self._first_asked.pop(party, None)
            assert isinstance(reply, ManifestReply)
            if self.network.now < self._ends.join <= reply.elapsed:
                late = reply.elapsed - self.network.now  # the rosters are signed, without this peer
            machine = setup.peer(self.cast.opened, fan_out=reply.fan_out)
            address = Address(self._ids[party], setup.host, setup.port)
            self._witness.started(self._ids[party])
        self._starts[party] = starts
        self._gossip.note_disturbance()
        self._machines[party] = machine
        faults = self._scenario.faults
        self.network.begin(
            machine,
            address,
            store=self._disks[party],
            skew=late + self._skew(self._ids[party]),
            disk_seconds=sum(fault.seconds for fault in faults if isinstance(fault, SlowDisk) and fault.party == party),
        )

    def _ask_again(self, peer: int) -> None:
        """Repeats the start of a peer that has got no manifest."""
        waited = self.network.now - self._first_asked.setdefault(peer, self.network.now)
        rest = waiting.retry_backoff(waited, kinds=bool(self.study.terms.patience))
        self.network.at(self.network.now + max(AGAIN_SECONDS, rest), self._start, peer)

    def _peer_setup(self, party: int, starts: int) -> PeerSetup:
        """Returns the setup of a peer. A restart changes its randomness, so it repeats only the choices it stored.

        A peer that lost its state repeats its choices, as a deployed peer does, which derives them from its key.
        """
        starts = self._erased.get(party, starts)
        setup = local_peer_setup(self.cast.specs[party], self.cast.rings[party])
        setup = replace(setup, store=self._disks[party], sequence=7)  # type: ignore[arg-type]  # a store in memory
        if self._scenario.study.terms.enrolment_key is not None:
            setup = made_up_members.enrolled(setup)
        if starts > 1:
            other = randomness.draw_word(self.study.seed, Stream.FAULTS, COINS, min(starts - 1, 3)) % MAX_SEED
            setup = replace(setup, coins=randomness.replay(other, party))
        if self._moves[party]:
            setup = replace(setup, host=f"elsewhere-{party}-{self._moves[party]}", sequence=3)
        return setup

    def _restore_collector(self) -> Collector:
        context = LearnerRoundContext(
            envelope=self.cast.envelope,
            opened=self.cast.opened,
            keys=self.cast.learner_keys,
            adversary=self.study.terms.adversary,
            fan_out=self.study.terms.fan_out,
            ends_joining=self.study.terms.ends_joining,
        )
        return collector_for(self.cast.opened)(
            context,
            round_keys=self.cast.round_keys,
            rng=generator(self._scenario.seed, COLLECTOR),
            log=self._disks[LEARNER].facts(),
        )

    # -- called by the network -------------------------------------------------------------------------------------

    def dies(self, party: bytes, effect: Effect) -> str | None:
        """Returns ``before`` or ``after`` if the scenario lets the party crash at this effect, otherwise None."""
        number = self._parties[party]
        about = type(effect.event).__name__ if isinstance(effect, Persist) else ""
        for crash, effect_numbers in self._crashes:
            if crash.party == number and crash.about in ("", about) and next(effect_numbers) == crash.effect:
                self._next_start[number] = crash.away, crash.moved
                return "before" if crash.before else "after"
        return None

    def died(self, party: bytes) -> None:
        """Schedules the restart of a crashed party, unless its crash is permanent."""
        number = self._parties[party]
        away, moved = self._next_start[number]
        self._moves[number] += moved
        self._gossip.note_disturbance()
        if away is not None:
            self.network.at(self.network.now + away, self._start, number)

    def happened(self, party: bytes, event: Event) -> None:
        """Records a party's event for the invariant checks."""
        name = self._name(party)
        self._events.append(event)
        self._gossip.note(event)
        if isinstance(event, Flipped):
            self._flipped_in.setdefault(self._parties[party], self._starts[self._parties[party]])
        elif isinstance(event, stored_events.JoinedAs):  # a peer that joins again gets a new outcome
            self._events = [
                earlier
                for earlier in self._events
                if earlier.peer != name or type(earlier) is not stored_events.SteppedOut
            ]
        elif isinstance(event, stored_events.Departed) and not event.is_back:
            is_signed = any(isinstance(earlier, stored_events.Rostered) for earlier in self._events)
            (self._left_roster if is_signed else self._left_joining).add(self._name(event.member))
        elif isinstance(event, stored_events.Claimed):
            self._witness.stored_claim(party)
        elif isinstance(event, stored_events.TookPool):
            self._witness.took_pool(party)
        elif isinstance(event, stored_events.CommittedTo):
            self._commitments[name] = roster.reopen(event.roster, keys=self.cast.learner_keys)
        elif isinstance(event, stored_events.GatheredThese) and name not in self._commitments:
            self._known[name] = frozenset(map(self._name, event.signers))

    def sent(self, party: bytes, to: bytes, message: AnyMessage, now: float) -> None:
        """Records label requests and reports."""
        self.overheard.append((to, message))
        self._witness.sent(party, to, message)
        if isinstance(message, Report):
            self._reports.append((self._name(party), report.digest(message)))

    def replied(self, party: bytes, to: bytes, message: AnyMessage, reply: AnyMessage, now: float) -> None:
        """Records answers and receipts."""
        self._witness.replied(party, to, message, reply)
        if isinstance(reply, Receipt) and self._parties[party] == LEARNER:
            self._receipts.append((self._name(to), report.receipted(reply.receipt, keys=self.cast.learner_keys)))

    def _name(self, party: bytes) -> Name:
        number = self._parties.get(party)
        if number is None:
            return party.hex()
        return {LEARNER: "learner", STRANGER: "stranger"}.get(number, number)

    # -- after the round -------------------------------------------------------------------------------------------

    def _check_invariants(self) -> tuple[int, list[str], list[tuple[int, int]]]:
        """Returns the fields ``reports``, ``broken`` and ``shifts`` of the ``ScenarioResult``."""
        witnessed = self._collect_observations()
        return len(witnessed.reports), invariants.broken(witnessed), list(invariants.mate_shifts(witnessed))

    def _final_learner(self) -> Collector:
        learner = self.collector
        if not self.network.alive(self._ids[LEARNER]):
            learner = self._restore_collector()  # a crashed learner has what its store contains
            learner.start(self._limit)
        return learner

    def _collect_observations(self) -> Witnessed:
        learner = self._final_learner()
        parameters = self.study.terms
        assert parameters.flip_probability is not None
        assert parameters.adversary is not None
        running = {party for party in self._disks if self.network.alive(self._ids[party])}
        names = {party: self._name(self._ids[party]) for party in self._disks}
        # A peer that has excluded a malicious member from its directory no longer knows its index, and names it by id.
        liars = [self._ids[party] for party in self._malicious if party != LEARNER]
        return Witnessed(
            rules=Rules(
                end=self._limit,
                flip_probability=parameters.flip_probability,
                tolerated_loss=parameters.tolerated_loss,
                minimum_size=parameters.minimum_size,
                adversary=parameters.adversary,
            ),
            facts=self._events,
            reports={accepted.peer: accepted.label for accepted in collected(learner).reports},
            rosters={
                cluster: self._roster_as_seen(roster.reopen(signed.envelope, keys=self.cast.learner_keys))
                for cluster, signed in learner.rosters.items()
            },
            liars=frozenset(name for peer_id in liars for name in (self._name(peer_id), peer_id.hex())),
            honest_learner=LEARNER not in self._malicious,
            running=frozenset(names[party] for party in running),
            unfinished=frozenset(names[party] for party in running if not self._machines[party].over),
            unable_until={
                self._name(party): until + max(0.0, self._skew(party))
                for party, until in self.network.unable_until.items()
            },
            known=self._known,
            commitments={name: self._roster_as_seen(accepted) for name, accepted in self._commitments.items()},
            sent_reports=self._reports,
            receipts=self._receipts,
            conduct=self._witness.conduct,
            erased=frozenset(self._erased),
            all_came_back=self._all_came_back(),
            left_joining=frozenset(self._left_joining),
            left_roster=frozenset(self._left_roster),
            made_up=frozenset(self._name(keys.peer_id) for keys in made_up_members.KEYS),
        )

    def _all_came_back(self) -> bool:
        """Whether the round has a grace period, nobody was Byzantine, and all were back in time to finish."""
        faults = self._scenario.faults
        if not self.study.terms.patience or any(isinstance(fault, Lie) for fault in faults):
            return False
        joined_again = (fault.start + fault.seconds for fault in faults if isinstance(fault, Partition))
        back = max((*self.network.unable_until.values(), *joined_again))
        slept = {fault.start: fault.seconds for fault in faults if isinstance(fault, Sleep)}
        back += sum(slept.values())  # a party whose clock has stood still reaches each deadline that much later
        return all(self.network.alive(self._ids[party]) for party in self._disks) and back < self._limit - TO_FINISH

    def _skew(self, party: bytes) -> float:
        number = self._parties[party]
        own = sum(fault.seconds for fault in self._scenario.faults if isinstance(fault, Skew) and fault.party == number)
        return own + self._clocks.get(number, 0.0)

    def _roster_as_seen(self, accepted: OpenedRoster) -> RosterSeen:
        return RosterSeen(
            members=tuple(map(self._name, accepted.members)),
            flip_probability=accepted.flip_probability,
            delta=accepted.delta,
            holding_minimum=accepted.holding_minimum,
            digest=accepted.digest,
        )


def play(scenario: Scenario) -> ScenarioResult:
    """Simulates a scenario. The same scenario gives the same result in any process."""
    return ScenarioRun(scenario).verdict()
