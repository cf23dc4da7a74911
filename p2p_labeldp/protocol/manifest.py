"""The manifest: the public parameters of a round, signed by the learner. Its digest is the round's id.

A learner that equivocates, by sending different manifests to different peers, only splits them into several smaller
rounds.

The round's grace period (see ``runtime.waiting``) is signed as a part of the ``nonce``. A peer may ignore these bytes
and follow the deadlines, whereas it must refuse a manifest with a field that it does not know. TLS 1.3 uses the random
bytes of its first message in the same way (RFC 8446, section 4.1.3). The nonce also has the tag of ``question``.
"""

import hashlib
import math
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import lru_cache
from itertools import pairwise
from typing import Annotated, Any

import msgspec
from msgspec import Meta

from p2p_labeldp.crypto.envelope import VerifiedEnvelope
from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.crypto.sealing import check_public
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.data.labels import MAX_CLASSES, LabelSpace
from p2p_labeldp.errors import AuthenticationFailed, ConfigurationError, MalformedMessage
from p2p_labeldp.mechanisms.randomized_response import check_flip_probability
from p2p_labeldp.protocol.admission import Admission
from p2p_labeldp.protocol.letters import VISITS
from p2p_labeldp.protocol.messages import MAX_ENVELOPE_BYTES, Hash
from p2p_labeldp.protocol.question import tag_in
from p2p_labeldp.protocol.wire import decode_payload

KIND = "manifest"
UPDATES_KIND = "federation"  # of the manifest of private updates; a signature for one kind is invalid for the other
# Peers must join at least this many gossip periods before the join deadline. A later record could reach some members
# but not the learner, and these members would have to refuse the roster.
NEWCOMER_PERIODS = 2
MIN_GOSSIP_SECONDS = 0.001  # with a period below the resolution of the clock, a peer would gossip in an endless loop
MAX_GOSSIP_SECONDS = 86_400.0
GRACE_SECONDS = 5.0  # after the report deadline, for the last receipts; then the round is over in any case
MAX_OPENED = 253_402_300_799.0  # end of the year 9999
_KEPT_MANIFESTS = 4  # by a process, whose peers are nearly always in one round
_GRACE_PREFIX = b"patience"  # begins the nonce if there is a grace period; four bytes with the seconds follow


class Deadlines(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """Ends of the phases, in seconds since the round opened. Each one is later than the one before."""

    join: float
    exchange: float
    closing: float
    report: float

    def __post_init__(self) -> None:
        ends = (0.0, self.join, self.exchange, self.closing, self.report)
        if not all(math.isfinite(end) for end in ends) or any(b <= a for a, b in pairwise(ends)):
            raise ConfigurationError(
                f"{ends[1:]} given; four increasing numbers of seconds are needed", field="exchange.deadlines"
            )

    def lengths(self) -> dict[str, float]:
        """Returns the length of each phase, by its name."""
        lengths = self.join, self.exchange - self.join, self.closing - self.exchange, self.report - self.closing
        return dict(zip(("join", "exchange", "closing", "report"), lengths, strict=True))


class Masking(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True, omit_defaults=True):
    """Parameters of a round of masked counts; ``mechanisms.masked_counts`` explains them.

    ``colluders`` is a corruption threshold. It is left out of the encoding if it is 0.
    """

    colluding_share: Annotated[float, Meta(ge=0, lt=1)]
    one_group: bool
    colluders: Annotated[int, Meta(ge=0)] = 0


class Manifest(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """Signed content of a manifest.

    ``clustering`` has the public scaling of features, the centroids and their clusters. ``opened`` (Unix seconds) and
    ``nonce`` distinguish rounds with the same settings. With an allowlist, ``enrolment_key`` is the id of the key with
    which the operator enrols peers. Once ``quorum`` peers in total have joined, the phases can end before their
    deadlines; a quorum of 0 disables this. With ``masking``, peers sum noisy counts by secure aggregation instead of
    exchanging labels.

    With ``mail``, the learner relays messages for outbound-only peers (``letters``), and waits so many seconds for a
    member that is offline. The encoding leaves this field out if it is 0. A peer that does not implement relaying
    therefore refuses only a round in which it could not have called all members, and it keeps its label.
    """

    classes: Annotated[tuple[str, ...], Meta(min_length=2, max_length=MAX_CLASSES)]
    clustering: dict[str, Any]
    target_epsilon: float | None
    flip_probability: float | None
    tolerated_loss: Annotated[float, Meta(ge=0, lt=1)]
    minimum_size: Annotated[int, Meta(ge=2)]
    deadlines: Deadlines
    gossip_period: Annotated[float, Meta(ge=MIN_GOSSIP_SECONDS, le=MAX_GOSSIP_SECONDS)]
    round_key: Hash
    study: bool
    opened: Annotated[float, Meta(ge=0, le=MAX_OPENED)]
    nonce: Annotated[bytes, Meta(min_length=16, max_length=16)]
    admission: Admission = Admission.OPEN
    enrolment_key: Hash | None = None
    quorum: Annotated[int, Meta(ge=0)] = 0
    masking: Masking | None = None
    mail: Annotated[int, Meta(ge=0)] = 0

    def __post_init__(self) -> None:
        if self.mail and (self.masking is not None or self.grace_period < VISITS * self.mail):
            needed = f"it needs resampling, and a patience of at least {VISITS} times as many seconds"
            raise ConfigurationError(f"{self.mail} given; {needed}", field="exchange.mail")
        if (self.target_epsilon is None) == (self.flip_probability is None):
            raise ConfigurationError("give exactly one of target_epsilon and flip_probability", field="mechanism")
        if self.target_epsilon is not None and not 0 < self.target_epsilon < math.inf:
            raise ConfigurationError(f"{self.target_epsilon} given; more than 0 is needed", field="target_epsilon")
        if self.flip_probability is not None:
            check_flip_probability(self.flip_probability, len(self.classes))
        if self.masking is not None and self.target_epsilon is None:
            raise ConfigurationError("masked counts have no flip probability; give target_epsilon", field="mechanism")
        if (self.admission is Admission.ALLOWLIST) != (self.enrolment_key is not None):
            raise ConfigurationError("an allowlist needs an enrolment key; open admission has none", field="admission")

    @property
    def is_local(self) -> bool:
        """Whether the round is a local run, and not a deployment."""
        return self.study

    @property
    def newcomers_until(self) -> float:
        """Time until which peers can join, in seconds since the round opened."""
        return self.deadlines.join - NEWCOMER_PERIODS * self.gossip_period

    @property
    def grace_period(self) -> int:
        """Seconds by which the round can outlast its deadlines, while parties are missing."""
        return int.from_bytes(self.nonce[8:12], "big") if self.nonce.startswith(_GRACE_PREFIX) else 0

    patience = grace_period  # the field's name in ``RoundParameters``, with which a manifest is compared

    @property
    def question(self) -> bytes:
        """Bytes that two rounds of a learner share only if they ask the same question. Empty ones match no round."""
        return tag_in(self.nonce)

    @property
    def limit(self) -> float:
        """Time at which the round is over in any case, in seconds since it opened."""
        return self.deadlines.report + GRACE_SECONDS + self.grace_period

    @property
    def last_roster_at(self) -> float:
        """Last time at which a peer accepts a roster if there is relaying. It leaves time for all further steps."""
        return self.limit - (VISITS - 1) * self.mail


def nonce_for(grace_period: int, random: bytes) -> bytes:
    """Returns the nonce of a manifest, given 16 random bytes. With fewer of them, rounds still differ in their key."""
    return _GRACE_PREFIX + grace_period.to_bytes(4, "big") + random[12:] if grace_period else random


_decoder = msgspec.msgpack.Decoder(Manifest)


@dataclass(frozen=True, slots=True, kw_only=True)
class OpenedManifest:
    """A verified manifest.

    Args:
        round_id: SHA-256 of the signed envelope.
        learner: Id of the learner that signed it.
        clustering: Assigns peers to clusters. Each of these clusters gets one roster.
        counted: None unless all peers add up masked counts in a single group. In that case it has the clusters whose
            labels are counted, and ``clustering`` puts all peers into a single cluster.
    """

    round_id: bytes
    learner: bytes
    manifest: Manifest
    clustering: Clustering
    label_space: LabelSpace
    counted: Clustering | None = None


def sign(manifest: Manifest, keys: KeyRing) -> bytes:
    """Returns the signed envelope of a manifest."""
    return keys.sign(KIND, encode_manifest(manifest))


def encode_manifest(manifest: Manifest) -> bytes:
    """Returns the bytes of a manifest that are signed."""
    fields = {name: value for name, value in msgspec.structs.asdict(manifest).items() if value or name != "mail"}
    return msgspec.msgpack.encode(fields)


def open_manifest(envelope: bytes, *, keys: KeyRing, learner: bytes) -> OpenedManifest:
    """Verifies and decodes a manifest of the given learner.

    Raises:
        AuthenticationFailed: The learner did not sign it.
        MalformedMessage: The learner signed it, but its content is invalid.
    """
    return _verify_and_decode(envelope, learner, keys.verify)


@lru_cache(maxsize=_KEPT_MANIFESTS)
def shared_copy(envelope: bytes) -> bytes:
    """Returns equal bytes that all peers of a process share, because an envelope can have almost a megabyte."""
    return envelope


@lru_cache(maxsize=_KEPT_MANIFESTS)
def _verify_and_decode(envelope: bytes, learner: bytes, verify: Callable[..., VerifiedEnvelope]) -> OpenedManifest:
    """Opens a manifest once for all peers in a process. Its centres would otherwise take most of their memory."""
    signed = verify(KIND, envelope, max_bytes=MAX_ENVELOPE_BYTES)
    if signed.peer_id != learner:
        raise AuthenticationFailed("the manifest is not signed by the learner")
    try:
        manifest = decode_payload(signed.payload, _decoder)
        clustering = Clustering.from_payload(manifest.clustering)
        label_space = LabelSpace(classes=manifest.classes)
    except ConfigurationError as exc:
        raise MalformedMessage(f"the manifest has an impossible value: {exc}") from exc
    check_public(manifest.round_key)  # peers cannot encrypt answers and reports for an invalid key
    counted = None
    if manifest.masking is not None and manifest.masking.one_group:
        counted = clustering
        clustering = replace(clustering, cluster_of_centroid=0 * clustering.cluster_of_centroid)
    return OpenedManifest(
        round_id=hashlib.sha256(envelope).digest(),
        learner=signed.peer_id,
        manifest=manifest,
        clustering=clustering,
        label_space=label_space,
        counted=counted,
    )
