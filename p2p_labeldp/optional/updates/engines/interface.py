"""Input and output of the engines for private updates. All engines take an ``UpdateStudy`` and return a ``Trained``.

With a seed all random choices derive from it, and anyone who knows the seed can compute them. Without a seed each party
has its own secret.
"""

import builtins
import os
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Annotated, Literal

import msgspec
import numpy as np
import numpy.typing as npt
from msgspec import Meta

from p2p_labeldp.config.fields import ConfigDefault
from p2p_labeldp.crypto.keys import KeyRing, Keys
from p2p_labeldp.engines.interface import coins_of
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Event
from p2p_labeldp.optional.updates.models import regression
from p2p_labeldp.optional.updates.models.local_update import LocalUpdate
from p2p_labeldp.optional.updates.models.regression import Model
from p2p_labeldp.optional.updates.protocol.aggregator import Aggregator
from p2p_labeldp.optional.updates.protocol.contributor import Compute, Contributor, ContributorSettings
from p2p_labeldp.optional.updates.protocol.manifest import FederationManifest, OpenedFederation
from p2p_labeldp.optional.updates.protocol.policy import UpdatePolicy
from p2p_labeldp.protocol.peer.checks.update_ledger import UpdateLedger
from p2p_labeldp.protocol.question import with_tag
from p2p_labeldp.protocol.stored_events import ContributedAs
from p2p_labeldp.randomness import Replay, Secret
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.waiting import PATIENCE_SECONDS

PUBLIC_SEED = 0
"""Seed of the initial model, which is public."""
_LARGEST_FEATURE = 1e150  # the sum of the squares of a row stays finite


class FederationTerms(msgspec.Struct, frozen=True, kw_only=True):
    """Public parameters of a run without the run's key and opening time; see ``FederationManifest``."""

    model: str
    classes: tuple[str, ...]
    shift: tuple[float, ...]
    scale: tuple[float, ...]
    population: int
    sampling_rate: float
    rounds: int
    max_radius: float
    epsilon_direction: float
    epsilon_magnitude: float
    projection: float
    sigma: float
    learning_rate: float
    round_seconds: float
    poll_seconds: float
    study: bool
    magnitude: Literal["absolute", "relative"] = "absolute"
    local_steps: int = 1
    local_rate: float = 0.1
    budget: float | None = None
    enrolment_key: bytes | None = None
    patience: float = PATIENCE_SECONDS
    question: bytes = b""  # the tag of ``protocol.question``; empty if the question has no name

    def built(self) -> Model:
        """Model to train, built from its name and the numbers of features and classes."""
        return regression.build(self.model, features=len(self.shift), classes=len(self.classes))

    def manifest(self, *, run_key: bytes, opened: float, nonce: bytes | None = None) -> FederationManifest:
        """Returns the manifest of a run that opens now."""
        fields = msgspec.structs.asdict(self)
        if self.patience == PATIENCE_SECONDS:  # the encoder leaves out only the default object, not an equal number
            del fields["patience"]
        nonce = with_tag(os.urandom(16) if nonce is None else nonce, fields.pop("question"))
        return FederationManifest(
            dimension=self.built().dimension,
            run_key=run_key,
            opened=opened,
            nonce=nonce,
            **fields,
        )


def model_of(manifest: FederationManifest) -> Model:
    """Returns the model that a manifest names, if it is known and has the manifest's number of parameters."""
    model = regression.build(manifest.model, features=len(manifest.shift), classes=len(manifest.classes))
    if model.dimension != manifest.dimension:
        raise ConfigurationError(
            f"{manifest.dimension} given; {manifest.model} has {model.dimension} parameters", field="dimension"
        )
    return model


def standardised(features: npt.ArrayLike, manifest: FederationManifest | FederationTerms) -> npt.NDArray[np.float64]:
    """Returns features as the model uses them: shifted, scaled, and clipped to a norm of sqrt(d).

    Without clipping, one outlier could dominate a peer's update. A value that overflows is clamped, and no warning is
    given, because either would reveal something about a peer's features.
    """
    with np.errstate(over="ignore", invalid="ignore"):
        rows = (np.asarray(features, dtype=np.float64) - np.array(manifest.shift)) / np.array(manifest.scale)
        rows = np.clip(rows, -_LARGEST_FEATURE, _LARGEST_FEATURE)
        lengths = np.sqrt(np.einsum("ij,ij->i", rows, rows))
        longest = np.sqrt(rows.shape[1])
        return np.asarray(rows * np.minimum(1.0, longest / np.maximum(lengths, longest))[:, None])


def compute_of(
    manifest: FederationManifest | FederationTerms, model: Model, features: npt.ArrayLike, labels: npt.ArrayLike
) -> Compute:
    """Returns a function from model parameters to the update of a peer with ``features`` (m, d) and ``labels`` (m,).

    Raises:
        ConfigurationError: The features are not finite. This is detected before the first round.
    """
    rows = checked_rows(features, manifest)
    return partial(local_update_of(manifest, model).compute, features=rows, labels=np.asarray(labels))


def checked_rows(features: npt.ArrayLike, manifest: FederationManifest | FederationTerms) -> npt.NDArray[np.float64]:
    """Returns the ``standardised`` features. Raises ``ConfigurationError`` if they are not finite."""
    if not np.isfinite(np.asarray(features, dtype=np.float64)).all():
        raise ConfigurationError("an entry is NaN or infinite; all entries must be finite", field="features")
    return standardised(features, manifest)


def local_update_of(manifest: FederationManifest | FederationTerms, model: Model) -> LocalUpdate:
    """Returns the rule by which the peers of a run compute their updates."""
    return LocalUpdate(
        model=model, max_radius=manifest.max_radius, steps=manifest.local_steps, rate=manifest.local_rate
    )


def computes_of(manifest: FederationManifest, features: Sequence[float], label: int) -> tuple[Compute, Compute]:
    """Returns the update function of a peer's row, and that of the dummy row, which is made from the manifest alone.

    Raises:
        ConfigurationError: The manifest names an unknown model, or one of another size.
    """
    model = model_of(manifest)
    dummy = compute_of(manifest, model, [manifest.shift], [0])
    fits = len(manifest.shift) == len(features)  # otherwise the peer's policy refuses the run
    return compute_of(manifest, model, [features], [label]) if fits else dummy, dummy


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class UpdateStudy:
    """Input of an engine: the parameters of a run of private updates, and the data of all peers.

    Args:
        features: One row for each peer, shape (n, d).
        labels: One label for each peer, shape (n,).
        seed: Seed of all random choices; None if each party has a secret instead.
        budget: Largest total epsilon of each peer; None: no limit.
        peers_per_process: Number of peers in each process, as ``network.peers_per_process`` describes it.
        simulated_clock: Whether that engine stops the clock while any party works. Default: real time.
    """

    terms: FederationTerms
    features: npt.NDArray[np.float64]
    labels: npt.NDArray[np.integer]
    seed: int | None
    budget: float | None = None
    peers_per_process: int = ConfigDefault.ONE
    simulated_clock: bool = False

    def __len__(self) -> int:
        return len(self.labels)


class ContributorSpec(msgspec.Struct, frozen=True, kw_only=True):
    """Input of one peer: its example, the learner's address, and either a seed with its number or a secret.

    ``epsilon`` is the largest epsilon of one report that the peer accepts, ``budget`` that of all reports; None: no
    limit.
    """

    ordinal: Annotated[int, Meta(ge=0)]
    features: tuple[float, ...]
    label: int
    classes: tuple[str, ...]
    learner: Address
    seed: int | None = None
    secret: bytes | None = None
    budget: float | None = None
    epsilon: float | None = None

    def coins(self) -> Replay | Secret:
        """Returns the source of the peer's random choices."""
        return coins_of(self.seed, self.ordinal, self.secret)

    def contributor(
        self, opened: OpenedFederation, *, keys: KeyRing, earlier: Iterable[ContributedAs] = ()
    ) -> Contributor:
        """Creates the peer's state machine. Its budget also covers the ``earlier`` releases of its data.

        Raises:
            ConfigurationError: The manifest names an unknown model, or one of another size.
        """
        compute, dummy = computes_of(opened.manifest, self.features, self.label)
        policy = UpdatePolicy(epsilon=self.epsilon).pinned(
            classes=self.classes, features=len(self.features), learner=self.learner.peer_id
        )
        settings = ContributorSettings(
            keys=keys,
            randomness=self.coins(),
            learner=self.learner,
            name=self.ordinal,
            data_id=str(self.ordinal),
            ordinal=self.ordinal,
            is_local=True,
            policy=policy,
        )
        return Contributor(
            settings, opened, compute=compute, dummy=dummy, ledger=UpdateLedger(earlier, budget=self.budget)
        )


def specs_of(study: UpdateStudy, *, learner: Address, ordinals: Iterable[int] | None = None) -> list[ContributorSpec]:
    """Returns the input of each peer. Without a seed, each gets a new secret."""
    local = study
    return [
        ContributorSpec(
            ordinal=i,
            features=tuple(local.features[i].tolist()),
            label=int(local.labels[i]),
            classes=local.terms.classes,
            learner=learner,
            seed=local.seed,
            secret=os.urandom(32) if local.seed is None else None,
            budget=local.budget,
            epsilon=local.terms.epsilon_direction + local.terms.epsilon_magnitude,
        )
        for i in (range(len(local)) if ordinals is None else ordinals)
    ]


class TrainedModel(msgspec.Struct, frozen=True, kw_only=True):
    """Final model parameters, and counts of the updates that the learner received.

    ``cohorts`` has the number of updates in each round. ``participations`` has the number of updates of each peer by
    its name, including those that were too late for an average.
    """

    parameters: tuple[float, ...]
    cohorts: tuple[int, ...]
    participations: dict[str, int]
    complete: bool


def trained(averager: Aggregator) -> TrainedModel:
    """Returns the current model and update counts of a learner's state machine."""
    return TrainedModel(
        parameters=tuple(averager.parameters.tolist()),
        cohorts=averager.cohorts,
        participations=dict(averager.participations),
        complete=averager.complete,
    )


@dataclass(frozen=True, slots=True, kw_only=True)
class Trained:
    """Result of an engine.

    Args:
        facts: All events, in the order in which they became known.
        messages: Number of sent messages; None for an engine without messages.
        bytes: Bytes sent over a network; None for an engine without a network.
        seconds: Duration by the engine's clock.
        keys: Keys of the learner, with which the result is signed; None if the engine has no real keys.
        manifest: The manifest that these keys have signed.
    """

    model: TrainedModel
    facts: list[Event] = field(default_factory=list)
    messages: int | None = None
    bytes: int | None = None
    seconds: float = 0.0
    keys: Keys | None = None
    manifest: builtins.bytes | None = None
