"""How a round has ended for a peer of ``take_part``, from the events that the peer has published."""

import asyncio
import time
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta
from typing import Any

from p2p_labeldp.api import array_warnings
from p2p_labeldp.events import Adversary, Away, Ended, Event, Explained, Guaranteed, Outcome, Reason
from p2p_labeldp.network import deployed_peers
from p2p_labeldp.network.peer_causes import explain_outcome, objection_in
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.results import epsilon_scale, peer_guarantee
from p2p_labeldp.results.peer_guarantee import PeerGuarantee
from p2p_labeldp.user_io.added_fields import fills_added_fields
from p2p_labeldp.user_io.objections import as_argument
from p2p_labeldp.user_io.remedies import for_python
from p2p_labeldp.user_io.wording import in_utc


@fills_added_fields
@dataclass(frozen=True, slots=True, kw_only=True)
class PeerOutcome:
    """How a round ended for a peer. The guarantees are None if it had no roster, or if a visit failed before using it.

    If ``open_to_all`` is true, the learner could have added members of its own, and against them only ``local_epsilon``
    holds.

    For private updates, ``epsilon`` is that of one report, and ``local_epsilon`` the total of all the peer's reports in
    all runs. Both hold against the learner and everyone else.

    Args:
        outcome: Equals a string such as ``reported``, ``abstained`` or ``refused``. It is ``waiting`` after a visit
            with ``once``, unless the peer knows that its round is over.
        reason: Why there is no report, such as ``policy`` or ``label_spent``.
        spent: Whether the label has been released, in this round or an earlier one.
        epsilon: Epsilon against the learner alone. If labels were exchanged under another rule than ``malicious``, a
            learner could exceed the roster's epsilon. This is then the local epsilon, unless ``trust_learner`` was set.
        delta: Delta of that guarantee; 0 for the local epsilon.
        local_epsilon: Epsilon against the learner with all other members.
        cause: Why there is no report, in words, such as the limit or the feature that did not fit; otherwise empty.
        adversary: The roster's threat model: ``malicious`` or ``curious``. None where no labels are exchanged,
            and for a stored roster of the rule ``0.2.0``.
        open_to_all: Whether the learner could let anyone join the round of labels.
        mechanism: ``resampling`` or ``masked_counts``, as the learner has chosen; None for private updates.
        return_by: The time by which to call ``take_part`` again, if the outcome is ``waiting`` or the peer could not
            store its state; otherwise None. After a failure it is the present time, and ``cause`` says what failed.
        by_letter: Number of members whose encrypted messages with this peer the learner relays, because one of the two
            is outbound-only. The guarantee assumes that this timing side channel reveals nothing to the learner.
        over_by: After a failed visit, the time at which the round ends at the latest. It can be over already.
        earlier: Whether a visit only repeats the stored outcome of its last round, because the learner did not answer.

    Example:
        >>> import asyncio
        >>> from p2p_labeldp import open_round, take_part
        >>> rows, listen = [[age] for age in range(40, 60)], "127.0.0.1:0"
        >>> async def main():  # the peer expects other classes than the round has
        ...     async with open_round(rows, classes=[0, 1], epsilon=1.0, listen=listen) as learner:
        ...         own = {"classes": ["no", "yes"], "key": "peer.key", "listen": listen}
        ...         return await take_part([45], "yes", learner=learner.address, **own)
        >>> ended = asyncio.run(main())
        >>> print(ended.outcome, ended.reason, ended.spent)
        refused policy False
    """

    outcome: Outcome
    reason: Reason | None
    spent: bool
    epsilon: float | None = None
    delta: float | None = None
    local_epsilon: float | None = None
    cause: str = field(default="", compare=False)
    adversary: Adversary | None = None
    open_to_all: bool | None = None
    mechanism: str | None = None
    return_by: datetime | None = None
    by_letter: int = 0
    over_by: datetime | None = field(default=None, compare=False)
    earlier: bool = field(default=False, compare=False)


@dataclass(slots=True)
class Course:
    """What a peer has published that its outcome depends on. Call it with each event."""

    ended: Ended | None = None
    guarantee: Guaranteed | None = None
    away: Away | None = None
    objection: str = ""
    explained: Explained | None = None

    def __call__(self, event: Event) -> None:
        if isinstance(event, Guaranteed):
            self.guarantee = event
        elif isinstance(event, Away):
            self.away = self.away or event
        elif isinstance(event, Explained):
            self.explained = event
        self.objection = objection_in(event) or self.objection

    def end(self, ended: Ended) -> None:
        """Notes the peer's outcome."""
        self.ended = ended

    def outcome(self, *, spent: bool, **guarantee: Any) -> PeerOutcome:
        """Returns the outcome, with the given fields of a guarantee."""
        ended = self.ended
        assert ended is not None
        explained = self.explained or Explained(peer=ended.peer)
        cause = "" if ended.outcome is Outcome.REPORTED else explain_outcome(ended, self.objection, explained)
        return PeerOutcome(
            outcome=ended.outcome,
            reason=ended.reason,
            spent=spent,
            cause=for_python(cause),
            return_by=in_utc(time.time()) if explained.is_fault else None,
            earlier=explained.is_earlier,
            **guarantee,
        )

    async def of_labels(self, policy: Policy, *, spent: bool) -> PeerOutcome:
        """Returns the outcome of a round of labels, or of a visit to one."""
        ended_at = datetime.fromtimestamp(time.time(), UTC)
        stated = {}
        if (accepted := self.guarantee) is not None:
            held = peer_guarantee.of_event(accepted, await asyncio.to_thread(deployed_peers.epsilon_of, accepted))
            stated = _fields_of(held, policy) | {"by_letter": accepted.by_letter}
        outcome = self.outcome(spent=spent, **stated)
        if self.away is None:
            return outcome
        return_by = ended_at + timedelta(seconds=self.away.seconds)
        over_by = None if self.away.over_by is None else in_utc(self.away.over_by)
        return replace(outcome, return_by=return_by, over_by=over_by, cause=self.away.python_cause or self.away.cause)


def _fields_of(held: PeerGuarantee, policy: Policy) -> dict[str, Any]:
    """Returns a guarantee as fields of an outcome, and warns if it is weaker than its owner may think."""
    epsilon, delta = held.relied_on(trust_learner=policy.trust_learner)
    if warning := epsilon_scale.delta_warning(delta, as_argument):
        array_warnings.warn([warning], UserWarning)
    return {
        "epsilon": epsilon,
        "delta": delta,
        "local_epsilon": held.local_epsilon,
        "adversary": held.adversary,
        "open_to_all": held.open_to_all,
        "mechanism": "resampling" if held.exchange else "masked_counts",
    }
