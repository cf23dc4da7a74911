"""Decides whether a peer accepts the roster that the learner has signed for its cluster.

A peer accepts a roster under these conditions:

* The roster lists the right members, by ``roster_members``.
* In a round with relaying, the roster is one against a malicious learner, and is within the size limit of ``letters``.
* The roster names its adversary, and its guarantee, computed again by the peer, is the one of the manifest.
* The peer's own limits and its ledger allow it.
"""

from typing import NamedTuple

from p2p_labeldp.errors import ClusterTooSmall, ConfigurationError, PrivacyError, RosterMismatch
from p2p_labeldp.events import Reason
from p2p_labeldp.mechanisms import randomized_response
from p2p_labeldp.protocol import letters, roster, roster_members
from p2p_labeldp.protocol.gossip.directory import PeerRecord
from p2p_labeldp.protocol.gossip.record_set import GossipSet
from p2p_labeldp.protocol.peer.checks.label_ledger import Ledger, Spent
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.protocol.peer.context import PeerRoundContext
from p2p_labeldp.protocol.roster import OpenedRoster
from p2p_labeldp.user_io.objections import unfit


class Objection(NamedTuple):
    """Why a peer does not accept a roster. ``about`` says it in words."""

    reason: Reason
    about: str


class Approval(NamedTuple):
    """What a roster costs a peer that accepts it. ``spent`` is this release together with all earlier ones."""

    spent: Spent
    local_epsilon: float
    colluders: int = 0


class RosterCheck:
    """The conditions of one peer. It changes nothing, and knows only the id of the label."""

    def __init__(
        self, context: PeerRoundContext, *, policy: Policy, ledger: Ledger, label_id: str, state_id: bytes
    ) -> None:
        self._context = context
        self._opened = context.opened
        self._me = context.keys.peer_id
        self._policy = policy
        self._ledger = ledger
        self._label_id = label_id
        self._state_id = state_id

    def verdict(
        self, pending: OpenedRoster, *, known: GossipSet[PeerRecord], must_list: frozenset[bytes]
    ) -> Approval | Objection | None:
        """Checks a signed roster against the ``known`` records. Returns None while that of a member is missing."""
        if self._opened.manifest.mail and pending.adversary != "malicious":
            # Against a curious learner a peer calls only its selected member, and relaying would show whom.
            return Objection(Reason.ROSTER_MISMATCH, "roster: a round with mail needs the adversary malicious")
        try:
            roster_members.check_members(
                pending, me=self._me, state_id=self._state_id, known=known, must_list=must_list
            )
        except roster_members.RecordMissing:
            return None
        except RosterMismatch as exc:
            return Objection(Reason.ROSTER_MISMATCH, str(exc))
        if len(pending.members) > letters.MAX_MEMBERS and any(map(self._context.needs_relay_to, pending.members)):
            about = f"roster: it has members without a port, and more than {letters.MAX_MEMBERS} members"
            return Objection(Reason.ROSTER_MISMATCH, about)
        try:
            self._check_guarantee(pending)
        except ClusterTooSmall as exc:
            return Objection(Reason.CLUSTER_TOO_SMALL, str(exc))
        except (PrivacyError, ConfigurationError) as exc:
            return Objection(Reason.POLICY, unfit(f"{exc}"))
        return self.check_limits(pending)

    def _check_guarantee(self, pending: OpenedRoster) -> None:
        roster.check_guarantee(pending.roster, len(pending.members), self._opened)

    def check_limits(self, pending: OpenedRoster) -> Approval | Objection:
        """Checks the roster against the peer's privacy limits and the earlier releases of its label."""
        ledger = self._ledger
        label_id = self._label_id
        signed = pending.roster
        place = {"round_id": self._opened.round_id, "roster": pending.digest}
        assert signed.adversary is not None  # ``check_guarantee`` has refused a roster without one
        flip_probability = signed.flip_probability
        num_classes = len(self._opened.label_space)
        about = self._policy.against_roster(
            size=len(pending.members),
            holding_minimum=signed.holding_minimum,
            flip_probability=flip_probability,
            num_classes=num_classes,
            again=ledger.elsewhere(label_id, **place),
            adversary=signed.adversary,
        )
        if about is not None:
            return Objection(Reason.POLICY, about)
        about = ledger.against_roster(label_id, flip_probability=flip_probability, num_classes=num_classes, **place)
        if ledger.has_roster(pending.digest):
            # A restart resumes a stored roster without this check. So the log is gone, and with it the peer's vote. A
            # vote names no label, so it does not matter with which label the peer was in the roster.
            about = "label spent: this peer has been in the same roster before"
        if about is not None:
            return Objection(Reason.LABEL_SPENT, about)
        unrecorded_flip = None if ledger.holds(label_id, **place) else flip_probability
        spent = ledger.spent(label_id, num_classes=num_classes, flip_probability=unrecorded_flip)
        local_epsilon = randomized_response.local_epsilon(flip_probability, num_classes)
        return self._check_total_epsilon(Approval(spent, local_epsilon))

    def _check_total_epsilon(self, approval: Approval) -> Approval | Objection:
        """Returns the approval, unless this release together with all earlier ones exceeds a limit."""
        spent = approval.spent
        if spent.releases <= 1:
            return approval
        about = self._policy.against_all_releases(spent.local_epsilon)
        if about is not None:
            return Objection(Reason.POLICY, about)
        return approval

    def restore_approval(self, accepted: OpenedRoster) -> Approval:
        """Returns what a roster of resampling has cost, whose release is in the ledger already."""
        num_classes = len(self._opened.label_space)
        local_epsilon = randomized_response.local_epsilon(accepted.flip_probability, num_classes)
        return Approval(self._ledger.spent(self._label_id, num_classes=num_classes), local_epsilon)
