"""Computes the guarantees of one cluster size, audits its rounds, and measures the accuracy.

Upper bounds come from ``accounting``, the lower bound and the estimate from ``auditing``, which is independent of it.
Each size has its own round numbers or seeds, so sizes share no random choices.
"""

from __future__ import annotations

import dataclasses
import math
from collections.abc import Callable
from contextlib import nullcontext
from dataclasses import dataclass, field
from typing import Any

import msgspec
import numpy as np

from p2p_labeldp import experiment, randomness
from p2p_labeldp._version import __version__
from p2p_labeldp.accounting import published_bounds, shuffle, targets
from p2p_labeldp.accounting.planning import roster_delta
from p2p_labeldp.accounting.ranges import check_count
from p2p_labeldp.accounting.views import PERMUTE, views
from p2p_labeldp.api import own_mechanism
from p2p_labeldp.api.measuring import stated_audit
from p2p_labeldp.api.measuring.resampling_audit import LEAST_TRIALS_OF_PEERS, audit_cluster, silent
from p2p_labeldp.api.measuring.row import Row
from p2p_labeldp.api.own_mechanism import Code
from p2p_labeldp.auditing.audit import Audit
from p2p_labeldp.auditing.error_bars.umbrella import STEPS, check_steps
from p2p_labeldp.auditing.lower_bound import CONFIDENCE
from p2p_labeldp.auditing.mechanism import Mechanism as OwnMechanism
from p2p_labeldp.auditing.observations import Array
from p2p_labeldp.config import Clusters, Config, Mechanism, config_hash
from p2p_labeldp.data import datasets
from p2p_labeldp.data.user_tables import UserTable
from p2p_labeldp.engines.peer_source import MAX_PEERS, PEERS, NetworkSource, unwatched
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.experiment import check_engine
from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.mechanisms.kinds import Kind
from p2p_labeldp.mechanisms.randomized_response import check_flip_probability, largest_flip, local_epsilon
from p2p_labeldp.results import central_mechanisms

POPULATION = "population"
TRIALS = 1_000_000
ACCURACY_ROUNDS = 5
"""Number of runs whose accuracy is averaged. They have consecutive seeds, and so their own splits, clusters and flips.
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class MeasureSettings:
    """Settings of a measurement.

    Args:
        config: Configuration with the data, the model, and the flip probability or target epsilon. Its cluster settings
            are ignored.
        trials: Number of audited rounds of a cluster. Default: ``TRIALS``; with the engines ``virtual`` and
            ``processes``, as many clusters as fit into one round; for other mechanisms than resampling, 20,000.
        seed: Seed of all random choices.
        confidence: Confidence of each lower bound and interval.
        accuracy: Whether to measure the accuracy too.
        engine: Engine that runs the audited rounds.
        peers: Largest number of peers in one round of these two engines.
        mechanism: A key in place of ``mechanism.kind``, or a user's class, object, ``module:name`` or ``file.py:name``.
        table: A user's table, in place of the configuration's data.
        steps: Length of umbrella sampling; 0 turns it off. Real peers do not need it.

    Raises:
        ConfigurationError: A number is out of range, or the configuration cannot be measured.
    """

    config: Config
    trials: int | None = None
    seed: int = 0
    confidence: float = CONFIDENCE
    accuracy: bool = True
    engine: str = POPULATION
    peers: int = PEERS
    mechanism: str | object | None = None
    table: UserTable | None = None
    steps: int = STEPS
    code: Code | None = field(init=False, default=None, repr=False)
    """A user's mechanism, with the text of its file for other processes."""
    kind: Kind | None = field(init=False, default=None, repr=False)
    """The mechanism, unless it is resampling or has ``sample``."""
    resamples: bool = field(init=False, default=True, repr=False)
    """Whether it is resampling or a user's variant of it. Any other mechanism gets only a lower bound."""

    def __post_init__(self) -> None:
        self.config.conditions.refuse()
        given = self.config.mechanism.kind if self.mechanism is None else self.mechanism
        if not isinstance(given, str) or ":" in given:
            given = Code.of(given)
            object.__setattr__(self, "code", given)
        if isinstance(chosen := own_mechanism.audited(given), Kind):
            object.__setattr__(self, "config", experiment.with_kind(self.config, chosen))
            object.__setattr__(self, "kind", None if chosen.key == kinds.RESAMPLING else chosen)
        if self.config.exchange.kind == PERMUTE:
            raise ConfigurationError(
                f"{PERMUTE!r} given; only 'resample' can be measured; its results also show the epsilon of a shuffler",
                field="exchange.kind",
            )
        name = self.config.data.name
        if name is None:
            raise ConfigurationError("given, but only named data sets can be measured; set data.name", field="data.csv")
        classes = len(datasets.label_space_of(name) if self.table is None else self.table.label_space)
        if classes != 2:
            raise ConfigurationError(f"{name!r} has {classes} classes; an audit needs exactly 2", field="data.name")
        flip = self.config.mechanism.flip_probability
        if flip is not None and flip > largest_flip():
            raise ConfigurationError(
                f"{flip} given; it must be from 0 to 0.5 with 2 classes", field="mechanism.flip_probability"
            )
        if self.trials is not None:
            check_count(self.trials, "trials", least=2)
        check_steps(self.steps)
        check_engine(self.engine)
        if (self.code or self.kind) and self.engine != POPULATION:
            raise ConfigurationError(f"{self.engine!r} given; this mechanism needs no engine", field="engine")
        if self.kind is not None:
            central_mechanisms.of_labels(self.kind, self.config.mechanism, classes)
            object.__setattr__(self, "resamples", False)
        elif self.code is not None:
            own = own_mechanism.load(self.code, flip_probability=0.25)
            if own.classes != classes:
                raise ConfigurationError(
                    f"{self.code} has {own.classes} classes; use the audit command", field="mechanism"
                )
            object.__setattr__(self, "resamples", own_mechanism.flips(own))
        elif self.engine != POPULATION:
            self.network(2, 0.25)
        randomness.check_seed(self.seed)
        if isinstance(self.confidence, bool) or not 0 < self.confidence < 1:
            raise ConfigurationError(f"{self.confidence} given; it must be above 0 and below 1", field="confidence")

    def network(self, size: int, flip: float) -> NetworkSource:
        """Returns an object that runs rounds for an audit on the engine ``virtual`` or ``processes``."""
        return NetworkSource(
            engine=self.engine,
            cluster_size=size,
            flip_probability=flip,
            seed=self.seed,
            peers=self.peers,
            clock=self.config.network.clock,
        )

    def trials_at(self, size: int) -> int:
        """Returns how many clusters of this size are audited. Engines with a network round up to fill each round."""
        if self.engine == POPULATION:
            return self.trials or (TRIALS if self.resamples else stated_audit.TRIALS)
        return self.network(size, 0.25).whole_rounds(max(self.trials or 0, LEAST_TRIALS_OF_PEERS))

    @property
    def measured(self) -> tuple[str, int | None, str]:
        """Identifies what is audited: the engine, its peers per round, and any mechanism in its place."""
        named = own_mechanism.fingerprint(self.code) if self.code else self.kind.key if self.kind else ""
        return self.engine, (None if self.engine == POPULATION else self.peers), named

    def check_size(self, size: int) -> int:
        """Checks and returns a cluster size: 2 to 10^6 on the population engine, 2 to 10^4 on the others.

        Raises:
            ConfigurationError: The size is out of range.
        """
        most = 10**6 if self.engine == POPULATION else MAX_PEERS
        if not 2 <= check_count(size, "sizes") <= most:
            raise ConfigurationError(
                f"{size} given; each size must be from 2 to {most} (with one member, delta = 1/s^2 would be 1)",
                field="sizes",
            )
        return size


def planned_flip(config: Config, size: int) -> float:
    """Returns the given flip probability, or the smallest that meets the target at delta = 1/s^2 if all members answer.

    ``tolerated_loss`` is ignored, because all peers of the population engine answer. A run allows for lost answers, so
    its flip probability is slightly higher.
    """
    given = config.mechanism.flip_probability
    if given is not None:
        return given
    assert config.mechanism.target_epsilon is not None  # a configuration has one of the two
    return targets.plan(cluster_size=size, target_epsilon=config.mechanism.target_epsilon).flip_probability


def measure(
    question: MeasureSettings,
    size: int,
    playing: Callable[[int, int], None] = unwatched,
    progress: Callable[[str], None] = silent,
) -> Row:
    """Returns the exact epsilons, the measured epsilon and the accuracy for clusters of ``size`` members.

    Args:
        question: Settings of the measurement.
        size: Number of members.
        playing: Called when a round on a network begins, with its number and the number of rounds.
        progress: Gets the state of other work as text, very often.

    Raises:
        ConfigurationError: The size is out of range, or the configuration is invalid.
        TransportError: The peer processes could not be started.
    """
    question.check_size(size)
    of_mechanism = _of_resampling if question.resamples else _of_other
    record = of_mechanism(question, size, playing, lambda text: progress(f"size {size}: {text}"))
    private, non_private, median_size = _accuracy(question, size, record.get("flip_probability"))
    engine, peers, mechanism = question.measured
    record |= {"cluster_size": size, "trials": question.trials_at(size), "engine": engine, "peers": peers}
    record |= {"accuracy": private, "accuracy_non_private": non_private, "accuracy_cluster_size": median_size}
    record |= {"config_hash": config_hash(question.config), "seed": question.seed, "version": __version__}
    record |= {"mechanism": mechanism, "claim": question.code and kinds.CLAIMED.format(question.code.name)}
    values: dict[str, Any] = {name: record.get(name) for name in Row.__struct_fields__}
    return Row(**values)


def _of_resampling(
    question: MeasureSettings, size: int, playing: Callable[[int, int], None], progress: Callable[[str], None]
) -> dict[str, Any]:
    flip, delta = claimed_flip(question, size), roster_delta(size)
    with_colluder = views(cluster_size=size, flip_probability=flip, colluders=(1,))[1]
    audited, record = _audit(question, size, flip, playing, progress)
    return record | {
        "flip_probability": flip,
        "delta": delta,
        "local_epsilon": local_epsilon(flip),
        "paper_epsilon": published_bounds.paper_epsilon(cluster_size=size, flip_probability=flip),
        "shuffle_epsilon": shuffle.epsilon(cluster_size=size, flip_probability=flip, delta=delta),
        "mate_epsilon": with_colluder.epsilon,
        "mate_delta": with_colluder.delta,
        "counted": audited.trials,
        "least_p_value": min(audited.conformance.p_values.values()),
    }


def _of_other(
    question: MeasureSettings, size: int, _playing: object, progress: Callable[[str], None]
) -> dict[str, Any]:
    mechanism: Any
    trials, local = question.trials_at(size), math.inf
    if question.kind is not None:
        mechanism = central_mechanisms.of_labels(question.kind, question.config.mechanism, 2)
        local = central_mechanisms.of_clusters(mechanism, [size])[0].local_epsilon
    elif question.code is not None:
        mechanism = own_mechanism.load(question.code)
    with own_mechanism.blaming(question.code) if question.code else nullcontext():
        record = stated_audit.audit_stated(
            mechanism, size=size, trials=trials, seed=question.seed, confidence=question.confidence, progress=progress
        )
    return record | {"local_epsilon": local, "counted": trials, "steps": question.steps}


def claimed_flip(question: MeasureSettings, size: int) -> float:
    """Returns the planned flip probability, or the one that a user's mechanism states."""
    planned = planned_flip(question.config, size)
    if question.code is None:
        return planned
    own = own_mechanism.load_flipping(question.code, flip_probability=planned)
    return check_flip_probability(own.flip_probability)  # type: ignore[attr-defined]  # it flips


def audited_at(
    *, size: int, flip: float, question: MeasureSettings, playing: Callable[[int, int], None] = unwatched
) -> Audit:
    """Measures a lower bound on epsilon at delta = 1/``size``^2, for the engine or mechanism of ``question``."""
    return _audit(dataclasses.replace(question, steps=0), size, flip, playing, silent)[0]


def _audit(
    question: MeasureSettings,
    size: int,
    flip: float,
    playing: Callable[[int, int], None],
    progress: Callable[[str], None],
) -> tuple[Audit, dict[str, Any]]:
    code: NetworkSource | OwnMechanism | None = None
    if question.code is not None:
        code = own_mechanism.load_flipping(question.code, flip_probability=flip)
    elif question.engine != POPULATION:
        code = dataclasses.replace(question.network(size, flip), playing=playing)
    with nullcontext() if question.code is None else own_mechanism.blaming(question.code):
        return audit_cluster(
            code,
            size=size,
            flip=flip,
            trials=question.trials_at(size),
            steps=question.steps,
            seed=question.seed,
            confidence=question.confidence,
            in_sweep=True,
            progress=progress,
        )


def _accuracy(
    question: MeasureSettings, size: int, flip: float | None
) -> tuple[float | None, float | None, float | None]:
    """Returns the mean private accuracy, the mean non-private accuracy, and the median cluster size."""
    config = question.config
    if not question.accuracy:
        return None, None, None
    split = experiment.split_of(config, seed=question.seed, table=question.table)
    peers = len(split.train_labels)
    if size > peers or size < config.policy.minimum_size or not len(split.test_labels):
        return None, None, None
    clustered = msgspec.structs.replace(
        config,
        clusters=Clusters(count=peers // size, minimum_size=size),
        mechanism=config.mechanism if flip is None else Mechanism(flip_probability=flip),
    )
    private, non_private, sizes = [], [], []
    for offset in range(ACCURACY_ROUNDS):
        seed = (question.seed + offset) % 2**64
        release = _release(question, size, flip, seed)
        found, members = experiment.accuracy(
            clustered, seed=seed, release=release, table=question.table, kind=question.kind
        )
        assert found.private is not None
        assert found.non_private is not None
        private.append(found.private)
        non_private.append(found.non_private)
        sizes.extend(members)
    return float(np.mean(private)), float(np.mean(non_private)), float(np.median(sizes))


def _release(question: MeasureSettings, size: int, flip: float | None, seed: int) -> experiment.Release | None:
    """Returns a function that applies the user's mechanism to one cluster's labels; None without ``sample``."""
    reference = question.code
    if reference is None or question.kind is not None:
        return None
    own = own_mechanism.load(reference, flip_probability=flip)
    rng = np.random.default_rng([seed, size, 1])

    def release(labels: Array) -> Array:
        with own_mechanism.blaming(reference):
            return np.asarray(own.sample(labels[None, :].astype(np.int64), rng)[0])

    return release
