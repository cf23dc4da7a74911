"""One cluster of deployed peers on the in-memory network, with real keys and selections that a test chooses."""

import random
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, NamedTuple, Self

from msgspec.structs import replace

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data.labels import Example, LabelSpace
from p2p_labeldp.events import Adversary, Event, exported
from p2p_labeldp.mechanisms.resampling import mate_index
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.optional.fault_search.memory_store import MemoryStore
from p2p_labeldp.protocol import stored_events, wire
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.messages import Report
from p2p_labeldp.protocol.peer import public_events
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.protocol.peer.peer import Peer
from p2p_labeldp.protocol.round_parameters import RoundParameters
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.codec import Message
from p2p_labeldp.runtime.effects import Effect, Notify, Send
from p2p_labeldp.runtime.virtual.faults import LEARNER as LEARNER_PLACE
from p2p_labeldp.runtime.virtual.faults import LinkFault
from p2p_labeldp.runtime.virtual.network import VirtualNetwork
from support.rounds.recorded_round import (
    THE_LEARNER,
    CrashRule,
    Kind,
    Moment,
    Party,
    RecordedRound,
    Transmission,
    crash_at_write,
    is_write,
    never_crash,
)
from support.rounds.round_setup import CLASSES, LEARNER, LEARNER_ADDRESS, clusters_on_a_line, sign_manifest

SIZE = 8
LAST = SIZE - 1
MIN_POOL_SIZE = 6
KEYS = sorted((Keys(bytes([i]) * 32) for i in range(SIZE)), key=lambda keys: keys.peer_id)  # in the roster's order
IDS = [keys.peer_id for keys in KEYS]
ADDRESSES = tuple(Address(peer_id, f"peer-{i}", 1) for i, peer_id in enumerate(IDS))
NEXT = [(i + 1) % SIZE for i in range(SIZE)]  # each peer selects the member after it
SELF = list(range(SIZE))  # each peer selects itself
DEADLINES = Deadlines(join=8.0, exchange=20.0, closing=32.0, report=44.0)
PARAMETERS = RoundParameters(
    classes=CLASSES,
    clustering=clusters_on_a_line(1),
    target_epsilon=None,
    flip_probability=0.25,
    tolerated_loss=0.25,
    minimum_size=3,
    deadlines=DEADLINES,
    gossip_period=1.0,
    study=False,
)


class FixedChoices:
    """Replaces the randomness of a deployed peer, so that it selects a given member and does not flip its label."""

    def __init__(self, number: int, selected: int, *, size: int = SIZE) -> None:
        self._number = number
        evenly_spaced_words = range(2**60, 2**64, 2**60 + 1)
        self._word = next(word for word in evenly_spaced_words if mate_index(word, size) == selected)

    def flip_word(self, **_: object) -> int:
        return 2**64 - 1

    def mate_word(self, **_: object) -> int:
        return self._word

    def gossip(self) -> random.Random:
        return random.Random(self._number)

    def probes(self, **_: object) -> random.Random:
        return self.gossip()


def member_setup(peer: int, *, selections: Sequence[int] = NEXT, label: int = 0, **changes: Any) -> PeerSetup:
    """Returns the setup of one of the eight peers. ``changes`` replaces its fields."""
    fields = {
        "keys": KEYS[peer],
        "coins": FixedChoices(peer, selections[peer]),
        "example": Example(features=(float(peer),), label=label),
        "label_space": LabelSpace(classes=CLASSES),
        "host": ADDRESSES[peer].host,
        "port": ADDRESSES[peer].port,
        "learner": LEARNER_ADDRESS,
        "contacts": ADDRESSES,
    }
    return PeerSetup(**fields | changes)


def public_form(event: Event) -> Event | None:
    """Returns what a real peer's program gets of one of its events, or None."""
    public_event = exported(event)
    if public_event is None:
        return None
    return public_events.redact_selection(public_event)


class SeenMessage(NamedTuple):
    """What the network shows of a message."""

    at: float
    sender: Party
    to: Party
    kind: type
    length: int


class SeenCount(NamedTuple):
    """What a party's metrics show of one of its requests, and for how long its recipient may hold it."""

    at: float
    party: Party
    is_counted: bool
    hold: int


class SeenEvent(NamedTuple):
    """What a party's log and the size of its state file show of an event."""

    at: float
    party: Party
    kind: type
    is_stored: bool
    length: int
    public: Event | None


class Cluster(RecordedRound):
    """A round of eight peers. The number of a peer is its place in the roster.

    Args:
        selections: The member that each peer selects.
        policies: Limits by peer.
        crash: Decides at which effects a party crashes.
        away: Seconds after which a crashed party restarts. By default it never does.
        patience: Seconds by which the round can outlast its deadlines. With a quorum, joining then lasts long too.
        terms: The parameters of the round.

    Attributes:
        view: All that a learner or the operator of a peer can see until the first peer is cleared to report.
    """

    def __init__(
        self,
        adversary: Adversary = "malicious",
        *,
        selections: Sequence[int] = NEXT,
        labels: Sequence[int] = (0,) * SIZE,
        faults: Iterable[LinkFault] = (),
        policies: Mapping[int, Policy] | None = None,
        crash: CrashRule = never_crash,
        away: float | None = None,
        quorum: int = 0,
        seed: int = 0,
        patience: int = 0,
        terms: RoundParameters = PARAMETERS,
    ) -> None:
        super().__init__(IDS)
        self.terms = terms
        self.adversary = adversary
        self.selections = selections
        self.labels = labels
        self.policies = policies or {}
        self.crash = crash
        self.away = away

        parameters = replace(terms, quorum=quorum).with_grace_period(patience, keep_join=False)
        self._manifest = sign_manifest(parameters)
        self.opened = self._manifest.opened
        self.stores = {party: MemoryStore(f"{party or 0:02}" * 16) for party in self.ids}
        self.peers: dict[int, Peer] = {}
        self.view: list[SeenMessage | SeenCount | SeenEvent] = []
        self._is_any_peer_cleared = False

        places = dict(enumerate(IDS)) | {LEARNER_PLACE: LEARNER.peer_id}
        self.network = VirtualNetwork(rng=random.Random(seed), faults=faults, places=places, watcher=self)
        self.start(THE_LEARNER)
        for peer in range(SIZE):
            self.network.at(0.1 * peer, self.start, peer)

    def start(self, party: Party) -> None:
        """Starts a new process of a party from its stored state. A peer retries until the learner replies."""
        store = self.stores[party]
        if party is THE_LEARNER:
            self.learner = self._manifest.new_learner(self.adversary, store.facts())
            self.network.begin(self.learner, LEARNER_ADDRESS, store=store)
            return
        setup = self.setup(party)
        if self.network.reached(LEARNER.peer_id, setup.manifest_request(), IDS[party]) is None:
            self.network.at(self.network.now + 0.5, self.start, party)
            return
        self.peers[party] = setup.peer(self.opened)
        self.network.begin(self.peers[party], ADDRESSES[party], store=store)

    def setup(self, peer: int) -> PeerSetup:
        return member_setup(
            peer,
            selections=self.selections,
            label=self.labels[peer],
            label_space=LabelSpace(classes=self.terms.classes),
            policy=self.policies.get(peer),
            store=self.stores[peer],
        )

    def play(self, until: float = DEADLINES.report + 10) -> Self:
        """Runs the round up to this time. A later call continues it."""
        self.network.run(until)
        return self

    def change_replies(self, party: Party, change: Callable[[Any, Party, Any], Message | None]) -> Self:
        """Replaces each reply of a party by ``change(request, sender, reply)``. None drops the reply."""

        def tamper(request: Message, sender_id: bytes, reply: Message | None) -> Message | None:
            return change(request, self.numbers[sender_id], reply)

        self.network.tampers[self.ids[party]] = tamper
        return self

    @property
    def roster_digest(self) -> bytes:
        return self.learner.rosters[0].digest

    @property
    def reports(self) -> dict[int, int]:
        """The accepted label of each peer."""
        return {self.numbers[peer_id]: report.label for peer_id, report in self.learner.reports.items()}

    def messages_in_view(self, kind: type) -> list[SeenMessage]:
        return [seen for seen in self.view if isinstance(seen, SeenMessage) and seen.kind is kind]

    # -- called by the network -------------------------------------------------------------------------------------

    def dies(self, peer_id: bytes, effect: Effect) -> Moment | None:
        party = self.numbers[peer_id]
        if isinstance(effect, Notify):  # ``replied`` sees it
            return self.crash(party, effect)
        if _shows_clearance(effect):
            self._is_any_peer_cleared = True
        if not self._is_any_peer_cleared:
            self.view.append(_visible_part(effect, party, self.network.now))
        return self.crash(party, effect)

    def died(self, peer_id: bytes) -> None:
        if self.away is not None:
            self.network.at(self.network.now + self.away, self.start, self.numbers[peer_id])

    def sent(self, sender_id: bytes, to_id: bytes, message: Message, _now: float) -> None:
        sender = self.numbers[sender_id]
        to = self.numbers[to_id]
        self.messages.append(Transmission(self.network.now, sender, to, message))
        if not self._is_any_peer_cleared:
            self.view.append(SeenMessage(self.network.now, sender, to, type(message), len(wire.encode(message))))

    def replied(self, sender_id: bytes, to_id: bytes, _request: Message, reply: Message, now: float) -> None:
        self.sent(sender_id, to_id, reply, now)


def _shows_clearance(effect: Effect) -> bool:
    if isinstance(effect, Send):
        return isinstance(effect.message, Report)
    return isinstance(effect.event, stored_events.ReportedAs)


def _visible_part(effect: Effect, party: Party, now: float) -> SeenCount | SeenEvent:
    if isinstance(effect, Send):
        return SeenCount(now, party, effect.counted, effect.hold)
    event = effect.event
    length = len(stored_events.encode(event))
    return SeenEvent(now, party, type(event), is_write(effect), length, public_form(event))


def crash_once(party: Party, kind: Kind, when: Moment = "after") -> CrashRule:
    """Returns the rule by which the party crashes at its first write of this kind."""
    return crash_at_write(party, 0, when, kind)


def crash_after_roster(*peers: int) -> CrashRule:
    """Returns the rule by which these peers crash when they have stored their roster."""

    def crash(party: Party, effect: Effect) -> Moment | None:
        if party in peers and is_write(effect, stored_events.CommittedTo):
            return "after"
        return None

    return crash
