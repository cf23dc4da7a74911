"""State machine of the learner in a run of private updates: it opens rounds, averages contributions and updates the
model.

How it works. A round stays open until every expected peer has answered, at most ``round_seconds``. At first as many
peers are expected as the population has. After a round that some peers missed, only those that answered are expected,
and those that ask for a round later. A peer that misses ``MAX_MISSES`` rounds in a row is no longer expected when it
asks. So a peer that is gone delays one round, and the run never stops.

Outages. Living peers ask every few seconds. So if a deployed learner has heard none of them for longer, it was frozen
or restarted, or it is cut off, and its peers have slowed down. A round that ended now would add noise to few reports,
and could never be repeated. The learner therefore postpones the deadline once, by its ``patience`` or at least until
every peer has had time to ask again. The first request after an outage leaves the others that time too. Peers ask
whether or not they are sampled, so these decisions reveal nothing about the sampling.

Admission. The run has ``population`` places, because the average is divided by that number. The first peers that ask
get them, and if the manifest names an enrolment key, only peers with its enrolment. Each place is saved before the peer
gets a reply, so that nobody else can take it after a restart.

    state     until                      accepted requests
    OPEN      the last round is over     GetManifest, GetRound, Contribute
    SERVING   every peer has the model   GetManifest, GetRound
    ENDED     the host closes            GetManifest, GetRound

No peer acknowledges the trained model, so the learner cannot know whether that reply has arrived. Usually it ends when
every peer has asked for it. But once a peer has asked twice for the same opening, messages seem to get lost. The
learner then waits until nobody has asked for as long as a peer can take to retry, at most for ``round_seconds``.
However the run ends, the last reply can be the first that is lost. So an ended learner still sends the model, and a
deployed one stays until each peer has had the time for one retry (``needed_until``).

At the end of a round its updates are clipped to norm rho, added up, divided by the *expected* cohort, and get noise
(``noisy_average``), even if there are none. The new model is signed as the opening of the next round and saved before
it is sent. This is the checkpoint. A learner that crashes during a round has released nothing of it. After a restart it
opens the same round again with the same bytes, and peers whose contribution was lost send it again. A learner that
crashes later continues from the checkpoint. So the noise of a round is only released once.

The learner counts each peer's updates for the local guarantee, which covers all that it can decrypt. An update counts
when it arrives, even if it is too late for the average or if its round never ends. A late update is saved immediately,
because its peer does not send it again. If the learner crashes during a round, its updates count when they arrive
again. If an update never arrives again, or belonged to a round that was over before the crash, only the peer's own
ledger contains it.
"""

import contextlib
import hashlib
import math
from collections import Counter
from collections.abc import Iterable
from enum import Enum, auto

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.errors import LocalProtocolError, ProtocolError, RemoteProtocolError, cause
from p2p_labeldp.events import SHORT_ID, Averaged, Event, Name, Opened
from p2p_labeldp.optional.updates.mechanisms.norms import Vector
from p2p_labeldp.optional.updates.protocol.contributor import SEND_SECONDS, WAITING_PAUSE_SECONDS, answer_delay
from p2p_labeldp.optional.updates.protocol.manifest import OpenedFederation, open_contribution, open_round, sign_round
from p2p_labeldp.protocol import admission
from p2p_labeldp.protocol.messages import (
    AnyMessage,
    Contribute,
    Done,
    GetManifest,
    GetRound,
    ManifestReply,
    Message,
    Refusal,
    RoundReply,
)
from p2p_labeldp.protocol.stored_events import Admitted, Checkpoint, RunClosed
from p2p_labeldp.randomness import RoundRandomness
from p2p_labeldp.runtime.machine import StateMachine
from p2p_labeldp.runtime.transitions import PhaseTracker

MAX_MISSES = 2
MAX_AWAITED_RETRIES = 3  # of one peer for the trained model; a peer that keeps asking must not hold the learner
_RETRY_MARGIN_SECONDS = 2.0  # for the way of a retry, and for a busy peer


class AggregatorState(Enum):
    """Stage of the learner: running rounds, serving the trained model, or ended."""

    OPEN = auto()
    SERVING = auto()
    ENDED = auto()


TRANSITIONS = {
    (AggregatorState.OPEN, "round over"): AggregatorState.OPEN,
    (AggregatorState.OPEN, "last round over"): AggregatorState.SERVING,
    **{(state, "end"): AggregatorState.ENDED for state in (AggregatorState.OPEN, AggregatorState.SERVING)},
}


class Aggregator(StateMachine):
    """State machine of the learner in a run of private updates.

    Args:
        envelope: Signed manifest, as sent to peers.
        opened: The same manifest, verified.
        initial: Model before the first round, shape (dimension,).
        keys: Keys of the learner, which sign each round's model.
        run_keys: Keys for this run only, which decrypt contributions.
        randomness: Source of the noise.
        log: Events that were saved in this run before, the oldest first.
        join_seconds: How long the first round waits for missing peers, if that is longer than ``round_seconds``.
        patience: How long a deployed learner keeps a round open after its deadline while no peer is heard at all.
    """

    def __init__(
        self,
        *,
        envelope: bytes,
        opened: OpenedFederation,
        initial: Vector,
        keys: KeyRing,
        run_keys: KeyRing,
        randomness: RoundRandomness,
        log: Iterable[Event] = (),
        join_seconds: float = 0.0,
        patience: float = 0.0,
    ) -> None:
        super().__init__()
        self._phase: PhaseTracker[AggregatorState, str] = PhaseTracker(AggregatorState.OPEN, TRANSITIONS)
        self.name: Name = "learner"
        self.envelope = envelope
        self.opened = opened
        self.parameters = initial
        self.number = 0
        self.opening = b""
        self.cohorts: tuple[int, ...] = ()
        self.participations: dict[str, int] = {}
        self._keys = keys
        self._run_keys: KeyRing | None = run_keys
        self._randomness = randomness
        self._average = opened.manifest.average
        self._round_id = b""
        self._answers: dict[bytes, tuple[int, Vector | None]] = {}  # sender -> its number and its update
        self._digests: dict[bytes, bytes] = {}  # sender -> digest of its contribution
        self._rounds: set[bytes] = set()  # ids of the rounds since the last start
        self._counted: set[tuple[bytes, bytes]] = set()  # round and sender of each update that arrived
        self._known: set[bytes] = set()
        self._expected: set[bytes] | None = None  # None: all peers of the population
        self._misses: dict[bytes, int] = {}  # consecutive rounds that a peer has missed
        self._informed: Counter[bytes] = Counter()  # how often each peer was sent the trained model
        self._polled_at: dict[bytes, float] = {}
        self._retries_due = 0.0
        self._sent_opening: set[bytes] = set()  # peers that were sent the opening of this round
        self._has_seen_loss = False
        self._started = False
        self._handlers = {"deadline": self._on_deadline, "end": self._on_end}
        self._log = list(log)
        self._join_seconds = join_seconds
        self._patience = patience
        self._deadline = 0.0  # of the round or of serving the model, without a postponement
        self._heard_at = -math.inf  # when a peer last sent a request
        self.waits_until: float | None = None  # the postponed deadline, during an outage
        # Longest time between two requests of a peer whose requests succeed, and of one that has slowed down.
        self._usual_gap = 1.5 * opened.manifest.poll_seconds + answer_delay(opened.manifest) + SEND_SECONDS
        self._waiting_gap = self._usual_gap + WAITING_PAUSE_SECONDS[1]

    # -- interface for the host -------------------------------------------------------------------------------------

    @property
    def state(self) -> AggregatorState:
        """The phase that the run is in."""
        return self._phase.state

    @property
    def over(self) -> bool:
        return self.state is AggregatorState.ENDED

    @property
    def records(self) -> int:
        """Number of admitted peers."""
        return len(self._known)

    @property
    def complete(self) -> bool:
        """Whether all rounds have finished."""
        return self.number == self.opened.manifest.rounds

    @property
    def needed_until(self) -> float:
        """Time until which a deployed peer may ask again, because the reply with the trained model was lost."""
        return self._retries_due

    def start(self, now: float) -> None:
        """Opens the first round, or continues an interrupted run."""
        if self._started:
            raise LocalProtocolError("start() was called twice; create another Aggregator for another run")
        self._started = True
        self.observe(Opened(peer=self.name, at=now, id=self._keys.peer_id.hex()[:SHORT_ID]))
        checkpoint = next((event for event in reversed(self._log) if isinstance(event, Checkpoint)), None)
        was_closed = any(isinstance(event, RunClosed) for event in self._log)
        self._known = {event.sender for event in self._log if isinstance(event, Admitted)}
        self._log = []
        if checkpoint is None:
            self._open_next_round(now)
        else:
            current = open_round(checkpoint.opening, of=self.opened, keys=self._keys)
            self.parameters = current.parameters
            self.number = current.number
            self.cohorts = checkpoint.cohorts
            self.participations = dict(checkpoint.participations)
            self._enter_round(checkpoint.opening, now)
        if was_closed:
            self._phase.go("end")
            self._run_keys = None
        elif self.complete:
            self._serve_trained_model(now)

    def receive(self, message: AnyMessage, sender: bytes, now: float) -> Message:
        self.wake(now)  # a message can arrive before a timer that is already due
        match message:
            case GetManifest():
                return ManifestReply(self.envelope, now)
            case GetRound(run_id=run_id) if run_id != self.opened.run_id:
                return Refusal("another_run")
            case GetRound():
                return self._admit(sender, message.enrolment, now) or self._on_get_round(sender, now)
            case Contribute():
                return self._admit(sender, b"", now) or self._on_contribute(message, sender, now)
            case _:
                return Refusal("not_for_a_learner")

    def close(self, now: float) -> None:
        """Ends the run. The model is that of the last finished round."""
        if not self.over:
            self._on_end(now)

    # -- rounds ----------------------------------------------------------------------------------------------------

    def _open_next_round(self, now: float) -> None:
        self._enter_round(sign_round(self.number, self.parameters, run_id=self.opened.run_id, keys=self._keys), now)
        self._save_checkpoint(now)

    def _enter_round(self, opening: bytes, now: float) -> None:
        self.opening = opening
        self._round_id = hashlib.sha256(opening).digest()
        self._rounds.add(self._round_id)
        self._answers = {}
        self._digests = {}
        self._sent_opening = set()
        joining = self._join_seconds if self.number == 0 else 0.0
        self._set_deadline(now + max(self.opened.manifest.round_seconds, joining))

    def _save_checkpoint(self, now: float) -> None:
        self.persist(
            Checkpoint(
                peer=self.name,
                at=now,
                opening=self.opening,
                cohorts=self.cohorts,
                participations=dict(self.participations),
            )
        )

    def _on_get_round(self, sender: bytes, now: float) -> Message:
        if self._expected is not None and self._misses.get(sender, 0) < MAX_MISSES:
            self._expected.add(sender)
        answered = sender in self._answers
        if not answered:
            self._has_seen_loss |= sender in self._sent_opening
            self._sent_opening.add(sender)
        if self.state is not AggregatorState.OPEN:
            self._informed[sender] += 1
            self._await_retry(sender, now)
            if self._all_were_sent_the_model:
                self.set_alarm("end", now + self._waiting_gap if self._has_seen_loss else now)
        self._polled_at[sender] = now
        return RoundReply(b"" if answered else self.opening, answered)  # short if it has the model

    def _await_retry(self, sender: bytes, now: float) -> None:
        """Leaves a peer the time to ask again for the model that it is sent now. After a failure it has slowed down."""
        if self.opened.manifest.study or self._informed[sender] > MAX_AWAITED_RETRIES:
            return
        longest_pause = self._usual_gap - SEND_SECONDS + _RETRY_MARGIN_SECONDS
        was_away = now - self._polled_at.get(sender, -math.inf) > max(longest_pause, SEND_SECONDS)
        gap = self._waiting_gap if was_away or self._informed[sender] > 1 else self._usual_gap
        self._retries_due = max(self._retries_due, now + gap + _RETRY_MARGIN_SECONDS)

    @property
    def _all_were_sent_the_model(self) -> bool:
        return self.state is AggregatorState.SERVING and self._informed.keys() >= (self._expected or self._known)

    def _admit(self, sender: bytes, enrolment: bytes, now: float) -> Refusal | None:
        """Gives a new sender one of the places, or returns why it gets none."""
        if sender in self._known:
            self._note_request(sender, now)
            return None
        manifest = self.opened.manifest
        if admission.why_not(enrolment, peer_id=sender, enrolment_key=manifest.enrolment_key, keys=self._keys):
            return Refusal("not_admitted")
        if len(self._known) >= manifest.population:
            return Refusal("population_complete")
        self._note_request(sender, now)
        self._known.add(sender)
        if not self.over:
            self.persist(Admitted(peer=self.name, at=now, sender=sender))
        return None

    def _on_contribute(self, message: Contribute, sender: bytes, now: float) -> Message:
        digest = hashlib.sha256(message.sealed).digest()
        if message.round_id != self._round_id or self.state is not AggregatorState.OPEN:
            self._count_late(message, sender, now)
            return Refusal("round_over")
        if sender in self._digests:
            if self._digests[sender] == digest:
                return Done()
            self.reject(f"{sender.hex()[:SHORT_ID]} answered round {self.number} twice", now)
            return Refusal("answered_before")
        try:
            answer = self._open_contribution(message, sender)
        except ProtocolError as exc:
            self.reject(f"{sender.hex()[:SHORT_ID]}: {cause(exc)}", now)
            return Refusal("bad_box")
        self._digests[sender] = digest
        self._answers[sender] = answer
        self._count_participation(answer, message.round_id, sender)
        self._misses.pop(sender, None)
        if self._all_answered():
            self._average_round(now)
        return Done()

    def _open_contribution(self, message: Contribute, sender: bytes) -> tuple[int, Vector | None]:
        assert self._run_keys is not None
        return open_contribution(
            message.sealed,
            peer_id=sender,
            dimension=self.opened.manifest.dimension,
            round_id=message.round_id,
            keys=self._run_keys,
        )

    def _count_participation(self, answer: tuple[int, Vector | None], round_id: bytes, sender: bytes) -> bool:
        ordinal, update = answer
        if update is None or (round_id, sender) in self._counted:
            return False
        self._counted.add((round_id, sender))
        name = str(ordinal) if self.opened.manifest.study else sender.hex()
        self.participations[name] = self.participations.get(name, 0) + 1
        return True

    def _count_late(self, message: Contribute, sender: bytes, now: float) -> None:
        """Counts an update that is too late for the average. The learner can read it, so it still costs privacy."""
        if self._run_keys is None or message.round_id not in self._rounds:
            return
        with contextlib.suppress(RemoteProtocolError):
            if self._count_participation(self._open_contribution(message, sender), message.round_id, sender):
                self._save_checkpoint(now)

    def _all_answered(self) -> bool:
        if self._expected is None:
            return len(self._answers) == self.opened.manifest.population
        return self._expected <= self._answers.keys()

    def _on_deadline(self, now: float) -> None:
        serving = self.state is AggregatorState.SERVING
        if self.waits_until is None and self._has_outage(now) and not self._all_were_sent_the_model:
            self.waits_until = now + max(self._waiting_gap, 0.0 if serving else self._patience)
            self.set_alarm("deadline", self.waits_until)
            return
        if serving:
            self._on_end(now)
            return
        for sender in (self._known if self._expected is None else self._expected) - self._answers.keys():
            self._misses[sender] = self._misses.get(sender, 0) + 1
        self._expected = set(self._answers) or None
        self._average_round(now)

    def _average_round(self, now: float) -> None:
        cohort = sorted(
            ((ordinal, sender, update) for sender, (ordinal, update) in self._answers.items() if update is not None),
            key=lambda entry: entry[:2],  # without noise the sum depends on the order
        )
        total = self._average.total(update for _, _, update in cohort)
        noise = self._randomness.noise_generator(
            round_id=self._round_id, number=self.number, reports=hashlib.sha256(total.tobytes()).digest()
        )
        average = self._average.add_noise(total, noise)
        self.parameters = self.opened.manifest.step(self.parameters, average)
        self.cohorts = (*self.cohorts, len(cohort))
        averaged = Averaged(peer=self.name, at=now, round=self.number, answers=len(self._answers))
        self.number += 1
        self._open_next_round(now)
        self.observe(averaged)
        if self.complete:
            self._serve_trained_model(now)
        else:
            self._phase.go("round over")

    # -- outages ---------------------------------------------------------------------------------------------------

    def _set_deadline(self, at: float) -> None:
        self._deadline = at
        self.set_alarm("deadline", at)

    def _has_outage(self, now: float) -> bool:
        """Whether no peer has been heard for longer than living peers pause, and the learner has reason to wait."""
        waits = not self.opened.manifest.study and (bool(self._known) or self._patience > 0)
        return waits and now - self._heard_at > self._usual_gap

    def _note_request(self, sender: bytes, now: float) -> None:
        """Ends an outage, if there is one, and leaves the other peers the time to come back."""
        if sender in self._informed:  # it has the trained model, and must not keep the learner from ending
            return
        if self._has_outage(now):
            joining = 0.0 if self._known else self._join_seconds
            self._set_deadline(max(self._deadline, now + self._waiting_gap, now + joining))
        self._heard_at = now
        self.waits_until = None

    # -- the end ---------------------------------------------------------------------------------------------------

    def _serve_trained_model(self, now: float) -> None:
        """Serves the trained model until every peer has it, at most for the length of a round."""
        self._phase.go("last round over")
        self._set_deadline(now + self.opened.manifest.round_seconds)

    def _on_end(self, now: float) -> None:
        self._phase.go("end")
        self._run_keys = None
        self.persist(RunClosed(peer=self.name, at=now, manifest=self.envelope))
