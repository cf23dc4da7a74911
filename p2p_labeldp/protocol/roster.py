"""The roster: members of a cluster and the parameters of their guarantee. The learner signs it at the join deadline.

For a cluster of s members it contains delta = 1/s^2, the flip probability and the minimum pool size h
(``holding_minimum``): no member reports from a smaller pool (``pool``). Peers do not trust these values: they recompute
the guarantee for this flip probability. They do not check whether a smaller one would be enough.

A roster for secure aggregation (a masked sum) has delta = 0, and the smallest number of summed members in place of h.
No label is flipped, so its flip probability is the one at which a flipped label would be pure noise.
"""

import hashlib
from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass, field, replace
from functools import lru_cache
from typing import Annotated, Protocol

import msgspec
from msgspec import Meta

from p2p_labeldp.accounting import planning
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.crypto.envelope import VerifiedEnvelope
from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.errors import (
    AuthenticationFailed,
    ClusterTooSmall,
    ConfigurationError,
    MalformedMessage,
    PrivacyError,
    RosterMismatch,
)
from p2p_labeldp.events import Adversary
from p2p_labeldp.mechanisms.randomized_response import largest_flip
from p2p_labeldp.protocol import flip_limits
from p2p_labeldp.protocol.manifest import Masking, OpenedManifest
from p2p_labeldp.protocol.messages import (
    DIGEST_BYTES,
    MAX_CLUSTER_SIZE,
    MAX_ENVELOPE_BYTES,
    MAX_OFFER_RECORDS,
    STATE_BYTES,
    Cluster,
    FlipLimits,
    Hash,
)
from p2p_labeldp.protocol.wire import decode_payload

KIND = "roster"
MAX_CERTIFIABLE_SIZE = 2 * MAX_OFFER_RECORDS - 1  # members of a roster against a malicious learner
KEPT_ROSTERS = 256  # verified rosters that a process keeps, one for each cluster of its peers


class Roster(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True, omit_defaults=True):
    """Signed content of a roster.

    ``members`` contains the ids, 32 bytes each, sorted by the peers' indices in a local run and then by id. A peer
    selects a member by its position in this list.

    ``adversary`` names the threat model for this cluster. Only a masked sum has none. A roster against a malicious
    learner has the ``states`` of its members in the same order: the first bytes of the random id of each state file, so
    that a member that has lost its state refuses it.
    """

    round_id: Hash
    cluster: Cluster
    members: Annotated[bytes, Meta(max_length=DIGEST_BYTES * MAX_CLUSTER_SIZE)]
    delta: float
    holding_minimum: Annotated[int, Meta(ge=1)]
    flip_probability: Annotated[float, Meta(ge=0, le=1)]
    adversary: Adversary | None = None
    states: Annotated[bytes, Meta(max_length=STATE_BYTES * MAX_CLUSTER_SIZE)] = b""

    @property
    def is_for_sum(self) -> bool:
        """Whether the members add up masked values instead of exchanging labels."""
        return self.delta == 0

    @property
    def is_retired(self) -> bool:
        """Whether it is for the protocol of version 0.2.0, in which the members agreed on no pool.

        Its epsilon fails against a learner that deviates, so no peer accepts such a roster. One in a state file opens,
        but neither its members nor its learner go on with it.
        """
        return self.adversary is None and not self.is_for_sum


_decoder = msgspec.msgpack.Decoder(Roster)


@dataclass(frozen=True, slots=True, kw_only=True)
class OpenedRoster:
    """A verified roster. Calls, votes and reports name it by ``digest``, the envelope's SHA-256.

    ``roster`` is the signed content. The properties are shortcuts to its fields.
    """

    envelope: bytes
    digest: bytes
    roster: Roster
    members: tuple[bytes, ...]  # their ids, in the roster's order
    member_set: frozenset[bytes]
    places: dict[bytes, int] = field(init=False, compare=False, repr=False)  # index of each member

    def __post_init__(self) -> None:
        object.__setattr__(self, "places", {member: place for place, member in enumerate(self.members)})

    @property
    def round_id(self) -> bytes:
        return self.roster.round_id

    @property
    def cluster(self) -> int:
        return self.roster.cluster

    @property
    def delta(self) -> float:
        return self.roster.delta

    @property
    def holding_minimum(self) -> int:
        return self.roster.holding_minimum

    @property
    def flip_probability(self) -> float:
        return self.roster.flip_probability

    @property
    def adversary(self) -> Adversary | None:
        return self.roster.adversary

    @property
    def is_for_sum(self) -> bool:
        return self.roster.is_for_sum

    def listed_state_id(self, member: bytes) -> bytes:
        """Returns the state id that the roster lists for a member; empty if the roster lists none."""
        start = STATE_BYTES * self.places[member]
        return self.roster.states[start : start + STATE_BYTES]


def make(
    opened: OpenedManifest,
    *,
    cluster: int,
    members: list[bytes],
    keys: KeyRing,
    adversary: Adversary | None,
    states: bytes = b"",
    limits: Collection[FlipLimits] = (),
    least_flip: float = 0.0,
) -> tuple[bytes, planning.RosterPlan]:
    """Computes a cluster's privacy parameters and signs its roster. ``roster_members.in_order`` sorts ``members``.

    ``limits`` has what the members have sent about the flips that they accept (``flip_limits``). With a target epsilon,
    the flip probability is at least ``least_flip``.

    Raises:
        ClusterTooSmall: The cluster has only one member.
        ConfigurationError: The cluster is too large for a quorum certificate.
    """
    assert (adversary is None) == (opened.manifest.masking is not None)
    check_size(len(members), adversary)
    plan = plan_for(len(members), opened.manifest, rule=None if adversary is None else Rule(adversary))
    target_epsilon = opened.manifest.target_epsilon
    if target_epsilon is not None:
        flip_probability = flip_limits.choose_flip_probability(plan, target_epsilon, limits)
        plan = replace(plan, flip_probability=max(flip_probability, least_flip))
    roster = Roster(
        round_id=opened.round_id,
        cluster=cluster,
        members=b"".join(members),
        delta=plan.delta,
        holding_minimum=plan.holding_minimum,
        flip_probability=plan.flip_probability,
        adversary=adversary,
        states=states,
    )
    envelope = keys.sign(KIND, msgspec.msgpack.encode(roster))
    return envelope, plan


def check_size(size: int, adversary: Adversary | None, *, remedy: str = "use smaller clusters") -> None:
    """Raises ``ConfigurationError`` if the quorum certificate of so many members would not fit in a message."""
    if adversary == "malicious" and size > MAX_CERTIFIABLE_SIZE:
        raise ConfigurationError(
            f"'malicious' allows clusters of at most {MAX_CERTIFIABLE_SIZE} members, but one has {size}; " + remedy,
            field="exchange.adversary",
        )


class RosterParameters(Protocol):
    """The fields of a manifest that, with a cluster's size, determine the privacy parameters of its roster."""

    @property
    def classes(self) -> tuple[str, ...]: ...
    @property
    def target_epsilon(self) -> float | None: ...
    @property
    def flip_probability(self) -> float | None: ...
    @property
    def tolerated_loss(self) -> float: ...
    @property
    def masking(self) -> Masking | None: ...


def plan_for(size: int, terms: RosterParameters, *, rule: Rule | None = None) -> planning.RosterPlan:
    """Returns the privacy parameters of a cluster. The flip probability is the smallest that meets the target epsilon,
    or the value that ``terms`` fixes. For masked counts with K classes it is (K - 1)/K.

    The default ``rule`` is that of the adversary in the learner's ``RoundParameters``. A manifest names none, so its
    default is the malicious learner of a real round.
    """
    num_classes = len(terms.classes)
    if terms.masking is not None:
        return planning.RosterPlan(
            size=size,
            delta=0.0,
            holding_minimum=planning.holding_minimum(size, terms.tolerated_loss),
            flip_probability=largest_flip(num_classes),
            num_classes=num_classes,
            rule=Rule.of(None),  # as in a restored roster; no epsilon of a sum depends on it
        )
    rule = rule or _default_rule(terms)
    return _plan(size, terms.target_epsilon, terms.flip_probability, terms.tolerated_loss, num_classes, rule)


def plan_together(sizes: Iterable[int], terms: RosterParameters) -> None:
    """Computes the privacy parameters for many cluster sizes in one much faster batch. ``plan_for`` reuses them."""
    if terms.target_epsilon is not None and terms.masking is None:
        planning.plan_rosters(
            sorted(set(sizes)),
            terms.target_epsilon,
            terms.tolerated_loss,
            num_classes=len(terms.classes),
            rule=_default_rule(terms),
        )


def _default_rule(parameters: RosterParameters) -> Rule:
    return Rule(getattr(parameters, "adversary", Rule.MALICIOUS))


@lru_cache(maxsize=4096)
def _plan(
    size: int,
    target_epsilon: float | None,
    flip_probability: float | None,
    tolerated_loss: float,
    num_classes: int,
    rule: Rule,
) -> planning.RosterPlan:
    if target_epsilon is not None:
        return planning.plan_rosters([size], target_epsilon, tolerated_loss, num_classes=num_classes, rule=rule)[0]
    assert flip_probability is not None  # the manifest gives one of the two
    return planning.RosterPlan(
        size=size,
        delta=planning.roster_delta(size),
        holding_minimum=planning.holding_minimum(size, tolerated_loss),
        flip_probability=flip_probability,
        num_classes=num_classes,
        rule=rule,
    )


def open_roster(
    envelope: bytes, *, keys: KeyRing, opened: OpenedManifest, cluster: int, or_union: bool = False
) -> OpenedRoster:
    """Verifies a roster of this round and cluster, signed by the round's learner.

    With ``or_union`` it can also be that of merged clusters, whose number is beyond those of the manifest.

    Raises:
        AuthenticationFailed: The learner did not sign it.
        MalformedMessage: The learner signed it, but its content is invalid.
        RosterMismatch: It is for another round or cluster, or lists a member twice.
    """
    opened_roster = _verify_and_decode(envelope, opened.learner, keys.verify)
    roster = opened_roster.roster
    size = len(opened_roster.members)
    is_union = roster.cluster >= opened.clustering.count
    is_for_cluster = roster.cluster == cluster or (or_union and is_union)
    if roster.round_id != opened.round_id or not is_for_cluster:
        raise RosterMismatch("the roster is for another round or cluster")
    if roster.flip_probability > largest_flip(len(opened.label_space)):
        raise MalformedMessage("flip probability above (K - 1)/K: the true label would be the least likely output")
    if len(opened_roster.member_set) != size:
        raise RosterMismatch("a member is listed twice")
    if roster.adversary is not None and opened.manifest.masking is not None:
        raise MalformedMessage("the roster of a masked sum names an adversary")
    expected_state_bytes = STATE_BYTES * size if roster.adversary == "malicious" else 0
    if len(roster.states) != expected_state_bytes:
        raise MalformedMessage("the state ids do not fit the members and the adversary of the roster")
    return opened_roster


@lru_cache(maxsize=KEPT_ROSTERS)
def _verify_and_decode(envelope: bytes, learner: bytes, verify: Callable[..., VerifiedEnvelope]) -> OpenedRoster:
    """Verifies and decodes a roster, once for all members in a process."""
    signed = verify(KIND, envelope, max_bytes=MAX_ENVELOPE_BYTES)
    if signed.peer_id != learner:
        raise AuthenticationFailed("the roster is not signed by the learner")
    return _decode(envelope, signed)


def _decode(envelope: bytes, signed: VerifiedEnvelope) -> OpenedRoster:
    roster = decode_payload(signed.payload, _decoder)
    if len(roster.members) % DIGEST_BYTES:
        raise MalformedMessage(
            f"the member list has {len(roster.members)} bytes; a multiple of {DIGEST_BYTES} is needed"
        )
    starts = range(0, len(roster.members), DIGEST_BYTES)
    members = tuple(roster.members[start : start + DIGEST_BYTES] for start in starts)
    return OpenedRoster(
        envelope=envelope,
        digest=hashlib.sha256(envelope).digest(),
        roster=roster,
        members=members,
        member_set=frozenset(members),
    )


def reopen(envelope: bytes, *, keys: KeyRing) -> OpenedRoster:
    """Returns a roster that this party has verified or signed before. Raises ``ProtocolError`` if it is damaged."""
    signed = keys.verify(KIND, envelope, max_bytes=MAX_ENVELOPE_BYTES)
    return _decode(envelope, signed)


def check_guarantee(roster: Roster, size: int, opened: OpenedManifest) -> None:
    """Checks the parameters of a roster by computing them again from its size and flip probability.

    Raises:
        ClusterTooSmall: The roster has fewer members than the manifest's minimum.
        PrivacyError: The roster names no adversary, delta or the minimum pool size does not fit the size, or the flip
            probability is too small for the target epsilon.
        ConfigurationError: The roster is too large for a quorum certificate.
    """
    manifest = opened.manifest
    if roster.adversary is None:
        raise PrivacyError("the roster names no adversary; ask the learner's operator to update it")
    check_size(size, roster.adversary)
    if size < manifest.minimum_size:
        raise ClusterTooSmall(f"{size} members; the round needs {manifest.minimum_size}")
    if roster.delta != planning.roster_delta(size):
        raise PrivacyError("the roster's delta is not 1/s^2")
    if roster.holding_minimum != planning.holding_minimum(size, manifest.tolerated_loss):
        raise PrivacyError("the roster's minimum pool size is wrong for its size")
    if manifest.flip_probability is not None:
        if roster.flip_probability != manifest.flip_probability:
            raise PrivacyError("the roster's flip probability is not the manifest's")
        return
    assert manifest.target_epsilon is not None  # the manifest gives one of the two
    num_classes = len(opened.label_space)
    rule = Rule(roster.adversary)
    if not fits(size, roster.holding_minimum, roster.flip_probability, manifest.target_epsilon, num_classes, rule):
        raise PrivacyError("the roster's flip probability is too small for the target epsilon")


@lru_cache(maxsize=4096)
def fits(
    size: int,
    holding_minimum: int,
    flip_probability: float,
    epsilon: float,
    num_classes: int,
    rule: Rule,
) -> bool:
    """Whether a roster meets a manifest's ``epsilon`` at delta = 1/size^2. Cached."""
    delta = planning.roster_delta(size)
    return planning.roster_fits(
        size, holding_minimum, flip_probability, epsilon, delta, num_classes=num_classes, rule=rule
    )
