"""Small real rounds on the in-memory network, in which parties restart after any effects.

A *moment* is an effect of any party, or a reply that it has sent. A round is played once without a restart to count its
moments, and then once for each of them. The parties behave like their commands: a peer asks for the manifest until the
learner replies and exits with its outcome, and the learner exits a few seconds after the last report. So nobody can get
from a finished party what it has forgotten.
"""

import random
from abc import ABC, abstractmethod
from collections import Counter, defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Self

from msgspec.structs import replace

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data.labels import Example, LabelSpace
from p2p_labeldp.events import Away, Ended, Event, Outcome
from p2p_labeldp.network.collector_host import LINGER_SECONDS
from p2p_labeldp.network.manifest_request import RETRY_SECONDS
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.optional.fault_search.checks.no_repeats import violations
from p2p_labeldp.optional.fault_search.memory_store import MemoryStore
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.messages import Contribute, GetPool, ManifestReply, Report
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.protocol.peer.checks.update_ledger import UpdateLedger
from p2p_labeldp.protocol.round_parameters import RoundParameters
from p2p_labeldp.protocol.stored_events import Checkpoint, ContributedAs
from p2p_labeldp.randomness import Secret
from p2p_labeldp.runtime.address import NOWHERE, Address
from p2p_labeldp.runtime.effects import Effect, Notify, Send
from p2p_labeldp.runtime.virtual.network import VirtualNetwork
from p2p_labeldp.runtime.waiting import PATIENCE_SECONDS, retry_backoff
from support.rounds import hand_driven_updates as updates
from support.rounds.mail_round import Choices
from support.rounds.one_cluster import FixedChoices
from support.rounds.recorded_round import THE_LEARNER, Moment, Party
from support.rounds.round_setup import CLASSES, LEARNER_ADDRESS, clusters_on_a_line, sign_manifest

SIZE = 4
PEERS = range(SIZE)
LONGEST_SECONDS = 3600.0  # every round here needs less than a quarter of that
VISIT_PAUSE_SECONDS = 20.0
PARAMETERS = RoundParameters(
    classes=CLASSES,
    clustering=clusters_on_a_line(1),
    target_epsilon=None,
    flip_probability=0.25,
    tolerated_loss=0.25,
    minimum_size=3,
    deadlines=Deadlines(join=30.0, exchange=60.0, closing=80.0, report=100.0),
    gossip_period=1.0,
    study=False,
    quorum=SIZE,
)

type Restart = Callable[[Party], dict[Party, float]]
"""Gets the party whose moment it is. It returns who is killed then, and for how many seconds."""


def parameters(patience: int = PATIENCE_SECONDS, **changes: Any) -> RoundParameters:
    return replace(PARAMETERS, **changes).with_grace_period(patience, keep_join=False)


@dataclass(frozen=True, slots=True)
class Step:
    """What has happened at a moment."""

    party: Party
    what: str


class RepeatableSecret(Secret):
    """The choices of a deployed peer, but with the same gossip in every run, so that a moment keeps its index."""

    def gossip(self) -> random.Random:
        return random.Random(self.identity())


class RestartedRound(ABC):
    """Runs the parties of a round, and applies each of ``restarts`` after the moment with its index.

    Args:
        moved: Whether a peer with a port comes back with another one, as a new container does.
    """

    def __init__(
        self, ids: dict[Party, bytes], restarts: Mapping[int, Restart] | None = None, *, moved: bool = False
    ) -> None:
        self.ids = ids
        self.steps: list[Step] = []
        self.events: list[Event] = []
        self.sent_once: dict[tuple[Party, object], set[bytes]] = defaultdict(set)  # each must have a single value
        self.starts: Counter[Party] = Counter()
        self.moved = moved
        self._parties = {peer_id: party for party, peer_id in ids.items()}
        self._restarts = restarts or {}
        self._lives: Counter[Party] = Counter()  # a kill cancels what a process had planned
        self._waiting_since: dict[Party, float] = {}  # for the manifest
        self._finished: set[Party] = set()
        self.network = VirtualNetwork(rng=random.Random(0), watcher=self, traced=False)
        self.network.needs_addresses = True

    @abstractmethod
    def start_learner(self) -> None: ...

    @abstractmethod
    def start_peer(self, peer: int) -> bool:
        """Starts a peer from what it has stored. Returns False if the learner has sent no manifest."""

    @abstractmethod
    def learner_needs(self) -> float | None:
        """Returns the seconds for which the learner stays from now on, or None if it waits for more."""

    @abstractmethod
    def faults(self) -> list[str]:
        """Describes each report that is missing, and all that has happened twice."""

    def play(self) -> Self:
        self._later(THE_LEARNER, 0.0, self._start)
        for peer in PEERS:
            self._later(peer, 0.1 * (peer + 1), self._start)
        while THE_LEARNER not in self._finished and self.network.now < LONGEST_SECONDS:
            until = self.network.now + 5.0
            self.network.run(until)
            self.network.now = until
        return self

    def _later(self, party: Party, seconds: float, action: Callable[[Party], None]) -> None:
        life = self._lives[party]
        self.network.at(self.network.now + seconds, lambda: life == self._lives[party] and action(party))

    def _start(self, party: Party) -> None:
        self.starts[party] += 1
        life = self._lives[party]
        if party is THE_LEARNER:
            self.start_learner()
            if life == self._lives[party]:
                self._watch_learner(party)
        elif not self.start_peer(party) and life == self._lives[party]:
            waited = self.network.now - self._waiting_since.setdefault(party, self.network.now)
            self._later(party, min(1.0 + waited / 10, RETRY_SECONDS[1]) + retry_backoff(waited), self._start)

    def _watch_learner(self, party: Party) -> None:
        seconds = self.learner_needs()
        self._later(party, 1.0 if seconds is None else seconds, self._watch_learner if seconds is None else self._close)

    def _close(self, party: Party) -> None:
        self._later(party, 0.0, self._exit)
        self.network.close(self.ids[party])

    def _exit(self, party: Party) -> None:
        self._finished.add(party)
        self.network.kill(self.ids[party])

    def _end_visit(self, party: Party) -> None:
        self.network.kill(self.ids[party])
        self._later(party, VISIT_PAUSE_SECONDS, self._start)

    def _reach_moment(self, party: Party, what: str) -> bool:
        """Kills the parties that restart at this moment. Returns whether ``party`` must be killed too."""
        self.steps.append(Step(party, what))
        restart = self._restarts.get(len(self.steps) - 1)
        return restart is not None and party in self.restart(restart(party), spared=[party])

    def restart(self, away: dict[Party, float], *, spared: Sequence[Party] = ()) -> list[Party]:
        """Kills parties for so many seconds each, and returns them. The caller kills those that are ``spared``."""
        victims = [victim for victim in away if victim not in self._finished]
        for victim in victims:
            self._lives[victim] += 1
            self._later(victim, away[victim], self._start)
            if victim not in spared:
                self.network.kill(self.ids[victim])
        return victims

    # -- called by the network -------------------------------------------------------------------------------------

    def dies(self, party_id: bytes, effect: Effect) -> Moment | None:
        party = self._parties[party_id]
        match effect:
            case Send(message=content) | Notify(reply=content):
                pass
            case _:
                content = effect.event
        if isinstance(content, Ended | Away):
            self._later(party, 0.0, self._exit if isinstance(content, Ended) else self._end_visit)
        return "after" if self._reach_moment(party, f"{type(effect).__name__} {type(content).__name__}") else None

    def replied(self, party_id: bytes, _to: bytes, _message: Any, reply: Any, _now: float) -> None:
        self._note(self._parties[party_id], reply)
        if self._reach_moment(self._parties[party_id], f"Reply {type(reply).__name__}"):
            self.network.kill(party_id)

    def sent(self, party_id: bytes, _to: bytes, message: Any, _now: float) -> None:
        self._note(self._parties[party_id], message)

    def _note(self, party: Party, message: Any) -> None:
        match message:
            case Report():
                self.sent_once[party, "report"].add(message.sealed)
            case GetPool() if message.endorsement:
                self.sent_once[party, "vote"].add(message.endorsement)
            case Contribute():
                self.sent_once[party, message.round_id].add(message.sealed)

    def happened(self, _party_id: bytes, event: Event) -> None:
        self.events.append(event)

    def died(self, party_id: bytes) -> None:
        self._waiting_since.pop(self._parties[party_id], None)

    def repeats(self) -> list[str]:
        return [f"{party} sent two of {what!r}" for (party, what), sent in self.sent_once.items() if len(sent) > 1]


KEYS = sorted((Keys(bytes([number]) * 32) for number in PEERS), key=lambda keys: keys.peer_id)
TRUSTING = Policy(trust_learner=True)


class LabelRound(RestartedRound):
    """A round of resampling or of masked counts.

    Args:
        without_port: The number of outbound-only peers.
        once: Whether these only visit.
        selections: The member that each peer selects.
    """

    def __init__(
        self,
        parameters: RoundParameters,
        *restart: Any,
        without_port: int = 0,
        once: bool = False,
        moved: bool = False,
        selections: Sequence[int] | None = None,
    ) -> None:
        ids = {THE_LEARNER: LEARNER_ADDRESS.peer_id} | {peer: KEYS[peer].peer_id for peer in PEERS}
        super().__init__(ids, *restart, moved=moved)
        self.parameters = parameters
        self.manifest = sign_manifest(parameters)
        self.stores = {party: MemoryStore() for party in ids}
        self._without_port = without_port
        self._once = once
        self.selections = selections
        self.labels = [peer % 2 for peer in PEERS]

    def start_learner(self) -> None:
        store = self.stores[THE_LEARNER]
        options = {"fan_out": 1, "ends_joining": self.parameters.ends_joining}
        self.learner = self.manifest.new_learner(self.parameters.adversary, store.facts(), **options)
        self.network.begin(self.learner, LEARNER_ADDRESS, store=store)

    def start_peer(self, peer: int) -> bool:
        setup = self._setup(peer)
        reply = self.network.reached(LEARNER_ADDRESS.peer_id, setup.manifest_request(), self.ids[peer])
        if not isinstance(reply, ManifestReply) or not self.network.alive(LEARNER_ADDRESS.peer_id):
            return False
        machine = setup.peer(self.manifest.opened, fan_out=reply.fan_out)
        self.network.begin(machine, Address(self.ids[peer], setup.host, setup.port), store=self.stores[peer])
        return True

    def _setup(self, peer: int) -> PeerSetup:
        has_port = peer >= self._without_port
        port = self.starts[peer] if self.moved else 1
        host, port = (f"peer-{peer}", port) if has_port else NOWHERE
        # Each start would flip and select differently, so only what is stored can repeat a choice.
        choices = Choices(0, self.starts[peer], peer)
        if self.selections is not None:
            choices.mate_word = FixedChoices(peer, self.selections[peer], size=SIZE).mate_word
        return PeerSetup(
            keys=KEYS[peer],
            coins=RepeatableSecret(bytes([peer]) * 32) if self.parameters.masking else choices,
            example=Example(features=(0.0,), label=self.labels[peer]),
            label_space=LabelSpace(classes=self.parameters.classes),
            host=host,
            port=port,
            learner=LEARNER_ADDRESS,
            contacts=(),
            store=self.stores[peer],
            sequence=int(1000 * self.network.now),
            once=self._once and not has_port,
            policy=TRUSTING,
        )

    def learner_needs(self) -> float | None:
        return LINGER_SECONDS if self.learner.complete or self.learner.over else None

    def faults(self) -> list[str]:
        outcomes = {event.peer: event.reason or event.outcome for event in self.events if isinstance(event, Ended)}
        faults = self.repeats()
        for peer in PEERS:
            outcome = outcomes.get(self.ids[peer].hex())  # None if the learner has left before a receipt was repeated
            if self.ids[peer] not in self.learner.reports or outcome not in (Outcome.REPORTED, None):
                label = "spent" if self.stores[peer].ledger().rounds("label") else "free"
                faults.append(f"{peer} has no report: {outcome}, label {label}")
        if self.parameters.masking is None:
            reports = {report.peer: report.label for report in self.learner.reports.values()}
            faults += violations(self.events, reports=reports)
        return faults


class UpdateRun(RestartedRound):
    """A run of private updates with two rounds, in which every peer is sampled."""

    MANIFEST = updates.manifest_with(study=False, population=SIZE, rounds=2, sampling_rate=1.0, round_seconds=61.2)

    def __init__(self, *restart: Any, moved: bool = False) -> None:
        ids = {THE_LEARNER: updates.LEARNER_ADDRESS.peer_id} | {peer: updates.keys(peer).peer_id for peer in PEERS}
        super().__init__(ids, *restart, moved=moved)
        self.disks = {party: updates.Disk() for party in ids}

    def start_learner(self) -> None:
        disk = self.disks[THE_LEARNER]
        self.learner = updates.new_aggregator(self.MANIFEST, log=disk.events, join_seconds=300.0, patience=86_400.0)
        self.network.begin(self.learner, updates.LEARNER_ADDRESS, store=disk)

    def start_peer(self, peer: int) -> bool:
        if not self.network.alive(updates.LEARNER_ADDRESS.peer_id):
            return False
        choices = RepeatableSecret(bytes([peer]) * 32)
        machine = updates.new_contributor(
            peer, self.MANIFEST, ledger=UpdateLedger(self.disks[peer].events), choices=choices
        )
        self.network.begin(machine, Address(self.ids[peer], *NOWHERE), store=self.disks[peer])
        return True

    def learner_needs(self) -> float | None:
        return max(self.learner.needed_until - self.network.now, 0.0) if self.learner.over else None

    def faults(self) -> list[str]:
        rounds = self.MANIFEST.rounds
        faults = self.repeats()
        if self.learner.cohorts != (SIZE,) * rounds:
            faults.append(f"the rounds have averaged {self.learner.cohorts} updates")
        openings = {(len(event.cohorts), event.opening) for event in self.events if isinstance(event, Checkpoint)}
        if len(openings) != rounds + 1:
            faults.append(f"the learner has signed {len(openings)} models")
        for peer in PEERS:
            paid = sum(isinstance(event, ContributedAs) for event in self.disks[peer].events)
            counted = self.learner.participations.get(self.ids[peer].hex())
            if not paid == counted == rounds:
                faults.append(f"{peer} has paid for {paid} updates, and the learner has counted {counted}")
        return faults
