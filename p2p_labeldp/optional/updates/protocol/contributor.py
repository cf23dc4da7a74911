"""State machine of a peer in a run of private updates: it polls, computes, privatises, encrypts and sends.

How it works. The peer asks the learner which round is open. It answers each new round once, with an encrypted
contribution: its privatised update if its own random choice selects it, otherwise zeros of the same length. Then it
asks again until the learner sends the trained model. An *opening* is the learner's signed message with a round's number
and model.

    state      event      next
    WAITING    opening    ANSWERING   a round is open for which this peer has sent no contribution
    ANSWERING  settled    WAITING     the contribution was accepted, refused or lost; the next poll shows which
    WAITING    trained    ENDED       the opening contains the trained model
    any        outcome    ENDED       the learner did not answer, the policy refuses the run, or the peer is closed

Waiting. No guarantee depends on how long a run takes, so a deployed peer waits for a learner that is away. It retries
with backoff, and gives up only when its requests have failed for the whole grace period (``patience``).

Sampling. The peer itself decides whether it takes part, by a random choice with the probability that is accounted for.
A learner that decided could select the same peer in every round. The learner only learns of the decision when it
decrypts the contribution. A peer that uses another probability harms only its own privacy.

Data. Only a report, which the ledger pays for, may depend on the data. A learner chooses the model and the scales, and
can choose them so that the update of certain peers is zero, overflows, or takes longer. Three rules keep that from
showing. A peer that is not selected, or has spent its budget, does the same work on a dummy row and never reads its
own. An update that is not finite becomes zeros without any event, because logs and metrics count events. And a deployed
peer sends its contribution a fixed time after it got the model, however long it has computed.

Random choices. A deployed peer draws a new secret for each round and forgets it. Choices that derived from its key
would repeat after it lost its state, and the noise would cancel in the difference of two reports. Whoever stole the key
later could also remove the noise from past reports. A restart needs no repeated choices, because the encrypted
contribution is saved before it is sent. The ledger refuses a second model for one round (``update_ledger``).
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from enum import Enum, auto
from functools import partial
from typing import Protocol

import numpy as np

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.errors import ConfigurationError, LocalProtocolError, ProtocolError, cause
from p2p_labeldp.events import Ended, Name, Outcome, Reason
from p2p_labeldp.optional.updates.mechanisms.norms import Vector
from p2p_labeldp.optional.updates.protocol.manifest import (
    FederationManifest,
    OpenedFederation,
    OpenedRound,
    open_round,
    seal_contribution,
)
from p2p_labeldp.optional.updates.protocol.policy import UpdatePolicy
from p2p_labeldp.protocol import admission
from p2p_labeldp.protocol.messages import AnyMessage, Contribute, GetRound, Message, Refusal, RoundReply
from p2p_labeldp.protocol.peer import restart
from p2p_labeldp.protocol.peer.checks.update_ledger import UpdateLedger
from p2p_labeldp.protocol.stored_events import ContributedAs
from p2p_labeldp.randomness import Randomness, RoundRandomness, Secret, secure
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.machine import StateMachine
from p2p_labeldp.runtime.transitions import PhaseTracker

PATIENCE_ROUNDS = 5.0
"""A peer of a local run gives up on the learner after this many round lengths without an answer."""
LEAST_PATIENCE_SECONDS = 60.0  # long enough for a learner to restart
SEND_SECONDS = 10.0
WAITING_PAUSE_SECONDS = 30.0, 40.0
"""Range of the pause to which a deployed peer slows down while the learner is away: at most two requests a minute."""
_DELAY_SECONDS = 0.25
_SECONDS_A_STEP = 1e-3
_SECONDS_A_PARAMETER = 1e-6
_FINAL_REFUSALS = {
    "not_admitted": (Outcome.REFUSED, Reason.NOT_ADMITTED),
    "population_complete": (Outcome.LATE, None),
    "another_run": (Outcome.LATE, None),
}
"""Refusals of a poll after which the peer can never take part in the run, with its outcome."""

Compute = Callable[[Vector], Vector]
"""Computes this peer's clipped update from a model. Raises ``ConfigurationError`` if the update is not finite."""


def answer_delay(manifest: FederationManifest) -> float:
    """Returns the seconds between a deployed peer's receipt of a model and its contribution.

    The time follows from public numbers only. It is far longer than computing and saving an update usually take.
    """
    return _DELAY_SECONDS + manifest.local_steps * (_SECONDS_A_STEP + _SECONDS_A_PARAMETER * manifest.dimension)


class PeerRandomness(Randomness, RoundRandomness, Protocol):
    """Source of a peer's random choices: when it polls, whether it takes part in a round, and its noise."""


class ContributorState(Enum):
    """State of a peer in the run."""

    WAITING = auto()
    ANSWERING = auto()
    ENDED = auto()


TRANSITIONS = {
    (ContributorState.WAITING, "opening"): ContributorState.ANSWERING,
    (ContributorState.ANSWERING, "settled"): ContributorState.WAITING,
    (ContributorState.WAITING, "trained"): ContributorState.ENDED,
    **{(state, "outcome"): ContributorState.ENDED for state in (ContributorState.WAITING, ContributorState.ANSWERING)},
}


@dataclass(frozen=True, slots=True, kw_only=True)
class ContributorSettings:
    """What a peer brings to any run of private updates, apart from its data.

    Args:
        name: Name of the peer in events.
        data_id: Names the peer's data in the ledger. It must not be derived from the data.
        ordinal: Number of the peer in a seeded run, 0 in a deployment.
        is_local: Whether the peer takes part in local runs only.
        policy: Its privacy limits.
        enrolment: The peer's permission to join, if the run admits only enrolled peers.
    """

    keys: KeyRing
    randomness: PeerRandomness
    learner: Address
    name: Name
    data_id: str = "data"
    ordinal: int = 0
    is_local: bool = False
    policy: UpdatePolicy = field(default_factory=UpdatePolicy)
    enrolment: bytes = b""


class Contributor(StateMachine):
    """State machine of a peer in a run of private updates.

    Args:
        compute: Computes the update of the peer's own data. It is called only for a report.
        dummy: Does the same work on a row that belongs to nobody. Default: an update of zeros.
        ledger: Earlier releases of the peer's data.
    """

    def __init__(
        self,
        settings: ContributorSettings,
        opened: OpenedFederation,
        *,
        compute: Compute,
        dummy: Compute = np.zeros_like,
        ledger: UpdateLedger | None = None,
    ) -> None:
        super().__init__()
        self._phase: PhaseTracker[ContributorState, str] = PhaseTracker(ContributorState.WAITING, TRANSITIONS)
        self.name = settings.name
        self.opened = opened
        self.ledger = ledger or UpdateLedger()
        self.outcome: Ended | None = None
        self.model: Vector | None = None  # the trained model
        self._settings = settings
        self._compute = compute
        self._dummy = dummy
        self._rng = settings.randomness.gossip()
        self._failing_since: float | None = None  # the first failed request since the learner's last valid reply
        patience = PATIENCE_ROUNDS * opened.manifest.round_seconds if settings.is_local else opened.manifest.patience
        self._patience = max(patience, LEAST_PATIENCE_SECONDS)
        self._started = False
        self._handlers = {"poll": self._on_poll}

    # -- interface for the host -------------------------------------------------------------------------------------

    @property
    def state(self) -> ContributorState:
        """The phase that the peer is in."""
        return self._phase.state

    @property
    def over(self) -> bool:
        return self.state is ContributorState.ENDED

    def start(self, now: float) -> None:
        """Asks for the open round, unless the peer's policy refuses the run.

        Raises:
            ConfigurationError: The peer has answered rounds of this run before a restart, with other options. It has
                no outcome then, because it can continue with the right ones.
        """
        if self._started:
            raise LocalProtocolError("start() was called twice; create another Contributor for another run")
        self._started = True
        objection = self._settings.policy.against(self.opened, study=self._settings.is_local)
        exclusion = admission.why_not(
            self._settings.enrolment,
            peer_id=self._settings.keys.peer_id,
            enrolment_key=self.opened.manifest.enrolment_key,
            keys=self._settings.keys,
        )
        refusal = objection or exclusion

        earlier = self.ledger.entries(self.opened.run_id)
        if earlier and refusal:
            raise restart.conflict_error(refusal)
        if earlier and earlier[-1].data_id != self._settings.data_id:  # a new name would begin with a new budget
            raise restart.conflict_error(f"the example was called {earlier[-1].data_id[:64]!r}", field="--label-id")
        if refusal:
            self.reject(refusal, now)
            self._end(Outcome.REFUSED, Reason.POLICY if objection else Reason.NOT_ADMITTED, now)
            return
        self.set_alarm("poll", now)

    def receive(self, message: AnyMessage, sender: bytes, now: float) -> Message:
        """Refuses every request, because these peers only send requests."""
        return Refusal("not_for_a_peer")

    def close(self, now: float) -> None:
        """Ends the peer's participation early."""
        if not self.over:
            self._end(Outcome.ABSTAINED, Reason.NOT_READY, now)

    # -- polling ---------------------------------------------------------------------------------------------------

    def _end(self, outcome: Outcome, reason: Reason | None, now: float, *, event: str = "outcome") -> None:
        self._phase.go(event)
        self.outcome = Ended(peer=self.name, at=now, outcome=outcome, reason=reason)
        self.observe(self.outcome)

    def _poll_later(self, now: float) -> None:
        spread = self._rng.random()
        pause = self.opened.manifest.poll_seconds * (0.5 + spread)
        if self._failing_since is not None and not self._settings.is_local:
            shortest, longest = WAITING_PAUSE_SECONDS
            grown = min((now - self._failing_since) / shortest, 1.0)  # so each pause about doubles the time waited
            pause = max(pause, grown * (shortest + spread * (longest - shortest)))
        self.set_alarm("poll", now + pause)

    def _poll_failed(self, now: float) -> None:
        """Asks again after a request that got no valid reply, or gives up."""
        if self._failing_since is None:
            self._failing_since = now
        if now - self._failing_since > self._patience:
            self._end(Outcome.UNREACHABLE, None, now)
        else:
            self._poll_later(now)

    def _on_poll(self, now: float) -> None:
        poll = GetRound(self.opened.run_id, self._settings.enrolment)
        self.send(self._settings.learner, poll, self._on_opening, now, now + SEND_SECONDS)

    def _on_opening(self, reply: AnyMessage | None, _reason: str, now: float) -> None:
        """Handles the learner's answer about the open round."""
        if self.over:
            return
        if isinstance(reply, Refusal) and reply.reason in _FINAL_REFUSALS:
            self._end(*_FINAL_REFUSALS[reply.reason], now)
            return
        if not isinstance(reply, RoundReply):
            self._poll_failed(now)
            return
        if reply.answered:
            self._failing_since = None
            self._poll_later(now)
            return
        try:
            current = open_round(reply.opening, of=self.opened, keys=self._settings.keys)
        except ProtocolError as exc:
            self.reject(cause(exc), now)
            self._poll_failed(now)
            return
        self._failing_since = None
        if current.number == self.opened.manifest.rounds:
            self.model = current.parameters
            answered = self.ledger.last(self.opened.run_id) >= 0
            self._end(Outcome.REPORTED if answered else Outcome.LATE, None, now, event="trained")
        else:
            self._answer_round(current, now)

    # -- answering -------------------------------------------------------------------------------------------------

    def _answer_round(self, current: OpenedRound, now: float) -> None:
        sealed = self._contribution(current, now)
        if sealed is None:
            self._poll_later(now)
            return
        self._phase.go("opening")
        send = partial(self._send_contribution, Contribute(current.round_id, sealed))
        if self._settings.is_local:  # whoever starts a local run has all rows anyway
            send(now)
        else:
            self.set_alarm("contribute", now + answer_delay(self.opened.manifest), send)

    def _send_contribution(self, contribution: Contribute, now: float) -> None:
        self.send(self._settings.learner, contribution, self._on_reply, now, now + SEND_SECONDS)

    def _on_reply(self, reply: AnyMessage | None, _reason: str, now: float) -> None:
        if self.over:
            return
        self._phase.go("settled")
        if isinstance(reply, Refusal):
            self.reject(f"contribution refused: {reply.reason}", now)
        self._poll_later(now)

    def _contribution(self, current: OpenedRound, now: float) -> bytes | None:
        """Returns the saved contribution of a restarted peer, or a new one, which is saved before it is sent."""
        run_id = self.opened.run_id
        earlier = self.ledger.find(run_id, current.number)
        if earlier is not None and earlier.round_id == current.round_id:
            return earlier.box or None
        if current.number <= self.ledger.last(run_id):
            self.reject(f"a second model for round {current.number}, or a round that was over", now)
            return None
        epsilon = self.opened.mechanism.epsilon
        choices = secure() if isinstance(self._settings.randomness, Secret) else self._settings.randomness
        word = choices.sampling_word(round_id=current.round_id, number=current.number)
        affordable = self._can_afford(epsilon)
        takes_part = self.opened.manifest.takes_part(word) and affordable
        privatised = self._compute_private_update(self._compute if takes_part else self._dummy, current, choices)
        entry = ContributedAs(
            peer=self.name,
            at=now,
            round=current.number,
            run_id=run_id,
            round_id=current.round_id,
            data_id=self._settings.data_id,
            epsilon=epsilon if takes_part else 0.0,
            box=seal_contribution(
                privatised if takes_part else None,
                ordinal=self._settings.ordinal,
                dimension=self.opened.manifest.dimension,
                run_key=self.opened.manifest.run_key,
                round_id=current.round_id,
                keys=self._settings.keys,
            ),
        )
        self.ledger.enter(entry)
        self.persist(entry)
        return entry.box

    def _can_afford(self, epsilon: float) -> bool:
        """Whether one more report stays within the peer's own budget, and within the one that the run announces."""
        of_run = UpdateLedger(self.ledger.entries(self.opened.run_id), budget=self.opened.manifest.budget)
        return self.ledger.affords(self._settings.data_id, epsilon) and of_run.affords(self._settings.data_id, epsilon)

    def _compute_private_update(self, compute: Compute, current: OpenedRound, choices: RoundRandomness) -> Vector:
        try:
            update = compute(current.parameters)
        except ConfigurationError:
            update = np.zeros_like(current.parameters)
        rng = choices.update_generator(round_id=current.round_id, number=current.number)
        return self.opened.mechanism.privatise(np.where(np.isfinite(update).all(), update, 0.0), rng)
