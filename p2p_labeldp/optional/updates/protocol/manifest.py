"""Signed manifest, signed round openings, and encrypted contributions of a run of private updates.

The manifest contains everything public about the run. Its digest is the run's id. An opening contains the model before
a round. Its digest is the round's id, so everything a peer does in a round is bound to the model that it was sent.
After the last of T rounds, the opening with number T contains the trained model.

A contribution is encrypted for the learner and has the same length with and without an update. Only the peer and the
learner may know who takes part in a round, because the central guarantee relies on it.
"""

import hashlib
import math
from dataclasses import dataclass
from typing import Annotated, Literal

import msgspec
import numpy as np
from msgspec import Meta

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.crypto.sealing import box_info, check_public
from p2p_labeldp.data.labels import MAX_CLASSES, LabelSpace
from p2p_labeldp.errors import AuthenticationFailed, ConfigurationError, MalformedMessage
from p2p_labeldp.optional.updates.accounting.epsilon import PlannedRounds
from p2p_labeldp.optional.updates.mechanisms.noisy_average import NoisyAverage
from p2p_labeldp.optional.updates.mechanisms.norms import Vector
from p2p_labeldp.optional.updates.mechanisms.separated import Separated
from p2p_labeldp.protocol.manifest import UPDATES_KIND
from p2p_labeldp.protocol.messages import MAX_ENVELOPE_BYTES, Hash
from p2p_labeldp.protocol.wire import decode_payload
from p2p_labeldp.runtime.waiting import PATIENCE_SECONDS

KIND = UPDATES_KIND
OPENING_KIND = "federated round"
_CONTRIBUTION = "contribution"
MAX_DIMENSION = 48_000
"""Largest number of parameters. The shift and scale of as many features, nine bytes a number, still fit a manifest.
Only the population engine accepts more."""
MAX_ROUNDS = 10**6
MAX_ROUND_SECONDS = 1e6
LARGEST_PARAMETER = 1e100
"""Largest size of a parameter. Above it products overflow, and which peers' products overflow would reveal something
about their data."""

Positive = Annotated[float, Meta(gt=0, le=1e100)]
Numbers = Annotated[tuple[float, ...], Meta(max_length=MAX_DIMENSION)]


class FederationManifest(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True, omit_defaults=True):
    """Public parameters of a run, signed by the learner.

    ``shift`` and ``scale`` standardise features. They come from data that need no protection. A round's sum is divided
    by ``sampling_rate`` times ``population``, the number of peers. ``projection`` is the norm to which reports are
    clipped. ``round_seconds`` is how long a round waits for missing peers at most. ``run_key`` is a key of the learner
    for this run only. ``budget`` is the largest total epsilon of a peer's reports in this run. With ``enrolment_key``,
    the run admits only peers that this key has enrolled. Both are left out of the encoding if they are None.
    ``patience`` is how many seconds a deployed peer waits for a learner that is away. It is left out if it has its
    default.
    """

    model: Annotated[str, Meta(min_length=1, max_length=64)]
    classes: Annotated[tuple[str, ...], Meta(min_length=2, max_length=MAX_CLASSES)]
    shift: Numbers
    scale: Numbers
    dimension: Annotated[int, Meta(ge=1, le=MAX_DIMENSION)]
    population: Annotated[int, Meta(ge=1, le=10**9)]
    sampling_rate: Annotated[float, Meta(gt=0, le=1)]
    rounds: Annotated[int, Meta(ge=1, le=MAX_ROUNDS)]
    max_radius: Positive
    epsilon_direction: Annotated[float, Meta(ge=1e-6, le=1e5)]
    epsilon_magnitude: Annotated[float, Meta(ge=1e-6, le=1e5)]
    magnitude: Literal["absolute", "relative"]
    projection: Positive
    sigma: Annotated[float, Meta(ge=0, le=1e100)]
    learning_rate: Positive
    local_steps: Annotated[int, Meta(ge=1, le=10_000)]
    local_rate: Positive
    round_seconds: Annotated[float, Meta(gt=0, le=MAX_ROUND_SECONDS)]
    poll_seconds: Annotated[float, Meta(ge=0.001, le=86_400.0)]
    run_key: Hash
    study: bool
    opened: Annotated[float, Meta(ge=0, le=1e12)]
    nonce: Annotated[bytes, Meta(min_length=16, max_length=16)]
    budget: Positive | None = None
    enrolment_key: Hash | None = None
    patience: Annotated[float, Meta(ge=0, le=1e9)] = float(PATIENCE_SECONDS)

    def __post_init__(self) -> None:
        scale = [one for one in self.scale if math.isfinite(one) and one > 0]
        if len(scale) != len(self.shift) or len(scale) != len(self.scale) or not scale:
            raise ConfigurationError("a finite number above 0 is needed for each feature", field="scale")
        if not all(map(math.isfinite, self.shift)):
            raise ConfigurationError("finite numbers are needed", field="shift")

    @property
    def mechanism(self) -> Separated:
        """Mechanism with which each peer privatises its update."""
        return Separated.calibrated(
            dimension=self.dimension,
            epsilon_direction=self.epsilon_direction,
            epsilon_magnitude=self.epsilon_magnitude,
            max_radius=self.max_radius,
            magnitude=self.magnitude,
        )

    @property
    def planned(self) -> PlannedRounds:
        """Inputs of privacy accounting: population, sampling rate, number of rounds and clipping norm."""
        return PlannedRounds(
            population=self.population,
            sampling_rate=self.sampling_rate,
            rounds=self.rounds,
            projection=self.projection,
        )

    @property
    def average(self) -> NoisyAverage:
        """Mechanism with which the learner clips and averages a round's reports and adds noise."""
        return NoisyAverage(
            dimension=self.dimension,
            projection=self.projection,
            expected_cohort=self.planned.expected_cohort,
            sigma=self.sigma,
        )

    def takes_part(self, word: int) -> bool:
        """Returns whether a peer that drew the uniform 64-bit number ``word`` takes part. The probability is
        ``sampling_rate``, or less by at most 2^-64."""
        return word < int(self.sampling_rate * 2**64)

    def step(self, parameters: Vector, average: Vector) -> Vector:
        """Takes a gradient step with a round's average update, and clips the result to the range that peers accept."""
        with np.errstate(over="ignore"):
            stepped = parameters - self.learning_rate * average
        return np.clip(stepped, -LARGEST_PARAMETER, LARGEST_PARAMETER)


class RoundOpening(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """Message that opens a round: the run's id, the round's number, and the model as little-endian doubles."""

    run_id: Hash
    number: Annotated[int, Meta(ge=0, le=MAX_ROUNDS)]
    parameters: Annotated[bytes, Meta(max_length=8 * MAX_DIMENSION)]


class Contribution(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """A peer's answer to a round, before encryption.

    ``values`` is its update if ``counts`` is true, otherwise zeros. ``ordinal`` is its number in a seeded run.
    """

    ordinal: Annotated[int, Meta(ge=0, le=10**9)]
    counts: bool
    values: Annotated[bytes, Meta(max_length=8 * MAX_DIMENSION)]


_manifest_decoder = msgspec.msgpack.Decoder(FederationManifest)
_opening_decoder = msgspec.msgpack.Decoder(RoundOpening)
_contribution_decoder = msgspec.msgpack.Decoder(Contribution)


@dataclass(frozen=True, slots=True, kw_only=True)
class OpenedFederation:
    """Manifest that the ``learner`` with this id has signed. ``run_id`` is the SHA-256 of the signed envelope."""

    run_id: bytes
    learner: bytes
    manifest: FederationManifest
    mechanism: Separated


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class OpenedRound:
    """Number, from 0, and model of a round, from a verified opening. ``round_id`` is the SHA-256 of its envelope."""

    round_id: bytes
    number: int
    parameters: Vector


def sign_manifest(manifest: FederationManifest, keys: KeyRing) -> bytes:
    """Signs the manifest of a run; returns the envelope."""
    return keys.sign(KIND, msgspec.msgpack.encode(manifest))


def open_federation(envelope: bytes, *, keys: KeyRing, learner: bytes) -> OpenedFederation:
    """Verifies an envelope against the learner's id, then decodes it.

    Raises:
        AuthenticationFailed: The envelope is not signed by the learner.
        MalformedMessage: The envelope is signed but contains no valid manifest.
    """
    payload = _verify_signed_by_learner(KIND, envelope, keys, learner)
    try:
        manifest = decode_payload(payload, _manifest_decoder)
        LabelSpace(classes=manifest.classes)
        mechanism = manifest.mechanism
        _ = manifest.average  # building it checks its values
    except ConfigurationError as exc:
        raise MalformedMessage(f"the manifest has an impossible value: {exc}") from exc
    check_public(manifest.run_key)
    return OpenedFederation(
        run_id=hashlib.sha256(envelope).digest(), learner=learner, manifest=manifest, mechanism=mechanism
    )


def sign_round(number: int, parameters: Vector, *, run_id: bytes, keys: KeyRing) -> bytes:
    """Signs the message that opens a round with the model ``parameters``; returns the envelope."""
    opening = RoundOpening(run_id, number, parameters.astype("<f8").tobytes())
    return keys.sign(OPENING_KIND, msgspec.msgpack.encode(opening))


def open_round(envelope: bytes, *, of: OpenedFederation, keys: KeyRing) -> OpenedRound:
    """Verifies the opening of a round, then decodes it.

    Raises:
        AuthenticationFailed: The envelope is not signed by the run's learner.
        MalformedMessage: The envelope is signed but contains no valid opening of this run.
    """
    opening = decode_payload(_verify_signed_by_learner(OPENING_KIND, envelope, keys, of.learner), _opening_decoder)
    if opening.run_id != of.run_id or opening.number > of.manifest.rounds:
        raise MalformedMessage("the message that opens the round belongs to another run")
    parameters = _decode_vector(opening.parameters, of.manifest.dimension)
    if not (np.abs(parameters) <= LARGEST_PARAMETER).all():  # NaN compares false
        raise MalformedMessage(f"a model parameter is NaN or exceeds {LARGEST_PARAMETER:g} in size")
    return OpenedRound(round_id=hashlib.sha256(envelope).digest(), number=opening.number, parameters=parameters)


def seal_contribution(
    update: Vector | None, *, ordinal: int, dimension: int, run_key: bytes, round_id: bytes, keys: KeyRing
) -> bytes:
    """Encrypts a peer's answer for a round. All answers have the same length; None means no update."""
    values = np.zeros(dimension) if update is None else update
    content = Contribution(ordinal, update is not None, values.astype("<f8").tobytes())
    return keys.seal(run_key, msgspec.msgpack.encode(content), info=box_info(_CONTRIBUTION, round_id, keys.peer_id))


def open_contribution(
    box: bytes, *, peer_id: bytes, dimension: int, round_id: bytes, keys: KeyRing
) -> tuple[int, Vector | None]:
    """Decrypts a peer's answer; returns the peer's number and its update. The update is None if it sent none.

    Raises:
        AuthenticationFailed: Decryption failed, or the answer was made for another peer or round.
        MalformedMessage: The content is invalid, or has numbers that are not finite.
    """
    content = decode_payload(keys.open(box, info=box_info(_CONTRIBUTION, round_id, peer_id)), _contribution_decoder)
    update = _decode_vector(content.values, dimension)
    if not np.isfinite(update).all():
        raise MalformedMessage("an entry of the update is not finite")
    return content.ordinal, update if content.counts else None


def _decode_vector(data: bytes, dimension: int) -> Vector:
    if len(data) != 8 * dimension:
        raise MalformedMessage(f"a vector has {len(data)} bytes; {dimension} doubles are needed")
    return np.frombuffer(data, dtype="<f8").astype(np.float64)


def _verify_signed_by_learner(kind: str, envelope: bytes, keys: KeyRing, learner: bytes) -> bytes:
    signed = keys.verify(kind, envelope, max_bytes=MAX_ENVELOPE_BYTES)
    if signed.peer_id != learner:
        raise AuthenticationFailed(f"the {kind} is not signed by the learner")
    return signed.payload
