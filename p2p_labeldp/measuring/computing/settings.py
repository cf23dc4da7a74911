"""The settings of a measurement: their checks, and what follows from them for each cluster size."""

import hashlib
from dataclasses import dataclass, field

from p2p_labeldp import experiment, randomness
from p2p_labeldp._version import __version__
from p2p_labeldp.accounting import targets
from p2p_labeldp.accounting.planning import least_roster_flip, roster_delta
from p2p_labeldp.accounting.ranges import check_count
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.accounting.views import PERMUTE
from p2p_labeldp.auditing import pools
from p2p_labeldp.auditing.epsilon_estimates.umbrella import STEPS, check_steps
from p2p_labeldp.auditing.lower_bound import CONFIDENCE
from p2p_labeldp.config import Config, tolerated_loss, unused_keys
from p2p_labeldp.config.uses import Use
from p2p_labeldp.data import datasets, joined_rows
from p2p_labeldp.data.copies import Division
from p2p_labeldp.data.user_tables import UserTable
from p2p_labeldp.engines import table as engine_table
from p2p_labeldp.engines.peer_source import MAX_PEERS, PEERS, NetworkSource
from p2p_labeldp.engines.processes import check_engine
from p2p_labeldp.errors import ConfigurationError, check_number, renaming_field, warn_caller
from p2p_labeldp.events import Adversary
from p2p_labeldp.experiment import config_checks
from p2p_labeldp.measuring.computing import peer_plan, suggested_run
from p2p_labeldp.measuring.computing.cluster_audit import RELEASES
from p2p_labeldp.measuring.row import Row
from p2p_labeldp.mechanisms import masked_counts, resampling
from p2p_labeldp.mechanisms.kinds import Kind
from p2p_labeldp.own_code import own_mechanism
from p2p_labeldp.own_code.own_mechanism import Code
from p2p_labeldp.results import mechanism_guarantees

POPULATION = "population"
TRIALS = 1_000_000
_SMALL_SIZE = 64  # up to here, it takes all trials to notice that one round in 512 reports the true labels
_AUDITED_LABELS = 32 * TRIALS  # of each larger size; the cost, and the power against a wrong flip rate, follow them
_ATTACKED_LABELS = 128 * TRIALS  # the same for a user's class with ``sample``
_JOINING_VERSIONS = ("0.15.0", "0.16.0", "0.17.0", __version__)  # earlier ones told rows apart by mere rounding errors
_DIVIDING_VERSIONS = ("0.14.0", *_JOINING_VERSIONS)  # earlier ones left equal rows in one cluster, whatever its size
_SAME_AUDITS = ("0.11.0", "0.12.0", "0.13.0", *_DIVIDING_VERSIONS)
_LEARNING_VERSIONS = ("0.16.0", "0.17.0", __version__)  # earlier ones attacked any mechanism as if it were resampling
_LEAST_TRIALS = 20_000  # a fault that affects only a few rounds needs rounds, however many labels they have


@dataclass(frozen=True, slots=True, kw_only=True)
class MeasureSettings:
    """Settings of a measurement.

    Args:
        config: Configuration with the data, the model, and the flip probability or target epsilon. Its cluster settings
            are ignored. With ``conditions.leaving``, this fraction of the audited cluster is missing from its pool.
        trials: Number of audited rounds of a cluster. Default: ``TRIALS``, and fewer in large
            clusters; with the engines ``virtual`` and ``processes``, as many clusters as an interval needs, in whole
            rounds; for a mechanism with ``release``, 20,000.
        seed: Seed of all random choices.
        confidence: Confidence of each lower bound and interval.
        accuracy: Whether to measure the accuracy too.
        engine: Engine that runs the audited rounds.
        peers: Largest number of peers in one round of these two engines.
        mechanism: A key in place of ``mechanism.kind``, or a user's class, object, ``module:name`` or ``file.py:name``.
        table: A user's table, in place of the configuration's data.
        steps: Length of umbrella sampling; 0 turns it off. Real peers do not need it.
        keeps_tolerated_loss: Whether the user gave the tolerated loss of ``config``, even if that is the default.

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
    keeps_tolerated_loss: bool = False
    code: Code | None = field(init=False, default=None, repr=False)
    """A user's mechanism, with the text of its file for other processes."""
    kind: Kind | None = field(init=False, default=None, repr=False)
    """The mechanism, unless it is resampling or has ``sample``."""
    classes: int = field(init=False, default=2, repr=False)
    """Number of classes of the data."""
    table_digest: str | None = field(init=False, default=None, repr=False)
    """Identifies the features and labels of a user's table, so that saved rows of another table are not reused."""

    def __post_init__(self) -> None:
        kind, code = own_mechanism.audited(self.config.mechanism.kind if self.mechanism is None else self.mechanism)
        object.__setattr__(self, "config", experiment.with_kind(self.config, kind))
        object.__setattr__(self, "kind", None if kind == resampling.KIND else kind)
        object.__setattr__(self, "code", code)
        if self.config.exchange.kind == PERMUTE:
            raise ConfigurationError(
                f"{PERMUTE!r} given; only 'resample' can be measured; its results also show the epsilon of a shuffler",
                field="exchange.kind",
            )
        check_engine(self.engine)
        unused_keys.refuse(self.config, Use("measure", engine=self.engine))
        classes = self._read_data()
        self._check_built_in(classes)
        config_checks.check_flip(self.config, classes)
        if self.kind is None:
            config_checks.check_method(self.config, classes)
        if self.trials is not None:
            check_count(self.trials, "trials", least=2)
        check_steps(self.steps)
        if (self.code or self.kind) and self.has_peers:
            raise ConfigurationError(f"{self.engine!r} given; this mechanism needs no engine", field="engine")
        if self.kind is not None:
            mechanism = mechanism_guarantees.of_labels(self.kind, self.config.mechanism, classes)
            config_checks.check_method(self.config, classes, mechanism)
        elif self.code is not None:
            own = own_mechanism.load(self.code, flip_probability=0.25)
            config_checks.check_method(self.config, classes, own)
            if own.classes != classes:
                raise ConfigurationError(
                    f"{self.code} has {own.classes} classes, but the data have {classes}; measure it on data with"
                    f" {own.classes} classes, or use the audit command",
                    field="mechanism",
                )
            if self.keeps_tolerated_loss and self.config.mechanism.target_epsilon is not None:
                unused = f"{suggested_run.TOLERATED_LOSS} has no effect on a mechanism of your own; leave it out"
                warn_caller([unused], UserWarning)
        elif self.has_peers:
            NetworkSource(engine=self.engine, cluster_size=2, flip_probability=0.25, seed=0, peers=self.peers)
        randomness.check_seed(self.seed)
        check_number(self.confidence, "confidence", above=0, below=1)

    def _read_data(self) -> int:
        """Reads the table that the configuration names, if any. Returns the number of classes."""
        table = experiment.own_table(self.config) if self.table is None else self.table
        if table is None:
            assert self.config.data.name is not None
            classes = len(datasets.label_space_of(self.config.data.name))
        else:
            classes = len(table.label_space)
            digest = hashlib.sha256(repr(table.features.shape).encode())
            digest.update(table.features.tobytes())
            digest.update(table.labels.tobytes())
            object.__setattr__(self, "table", table)
            object.__setattr__(self, "table_digest", digest.hexdigest())
        object.__setattr__(self, "classes", classes)
        return classes

    def _check_built_in(self, classes: int) -> None:
        """Refuses more than two classes, and peers that leave, wherever no audit exists for them."""
        engine = engine_table.named(self.engine)
        other = self.code or self.kind
        leaving = self.config.conditions.leaving
        if classes != 2 and (self.kind == masked_counts.KIND or engine.has_peers or leaving):
            raise ConfigurationError(
                f"the labels have {classes} classes; with peers, masked counts or conditions.leaving, an audit"
                " needs exactly 2",
                field="data.name" if self.table is None else "data.label",
            )
        if leaving and other:
            raise ConfigurationError(
                f"{leaving:g} given, but only built-in resampling is measured with it; remove the key",
                field="conditions.leaving",
            )
        if leaving and self.config.mechanism.flip_probability == 0:
            raise ConfigurationError("0 given; with a pool, it must be above 0", field="mechanism.flip_probability")

    def pool_at(self, size: int) -> int | None:
        """Returns the number of members that stay in the pool of a cluster of this size; None if all do."""
        pool = _pool_size(size, self.config.conditions.leaving)
        return None if pool == size else pool

    def tolerated_loss_at(self, size: int) -> float | None:
        """Returns the tolerated loss of the runs behind the accuracy of this size; None if no peer leaves."""
        if not self.config.conditions.leaving:
            return None
        configured = self.config.mechanism.tolerated_loss
        if self.keeps_tolerated_loss or configured != tolerated_loss.default_for(self.config):
            return configured
        return suggested_run.planned_tolerated_loss(self.config, size)

    @property
    def fixed_epsilon(self) -> float | None:
        """The target of resampling, for which each size gets its flip probability; None if there is no such target."""
        return self.config.mechanism.target_epsilon if self.kind is None and self.code is None else None

    @property
    def has_peers(self) -> bool:
        """Whether real peers run the audited rounds."""
        return engine_table.named(self.engine).has_peers

    def network(self, size: int, flip: float) -> NetworkSource:
        """Returns an object that runs rounds for an audit on the engine ``virtual`` or ``processes``."""
        pool = self.pool_at(size)
        return NetworkSource(
            engine=self.engine,
            cluster_size=size,
            flip_probability=flip,
            seed=self.seed,
            peers=self.peers,
            clock=self.config.network.clock,
            adversary=self.config.exchange.adversary or peer_plan.default_adversary(self.engine, size, pool),
            pool=pool,
        )

    def adversary_at(self, size: int) -> Adversary | None:
        """Returns the rule that real peers run in clusters of this size; None without real peers."""
        return self.network(size, 0.25).adversary if self.has_peers else None

    def plan_at(self, size: int) -> peer_plan.PeerPlan:
        """Returns the plan for the rounds of real peers in clusters of this size."""
        source = self.network(size, planned_flip(self.config, size))
        return peer_plan.PeerPlan(source=source, given_trials=self.trials, confidence=self.confidence)

    def trials_at(self, size: int) -> int:
        """Returns how many clusters of this size are audited. Engines with a network round up to fill each round."""
        if self.has_peers:
            return self.plan_at(size).trials
        if self.kind:
            return self.trials or RELEASES
        if self.code:  # its lower bound is all that is measured, and its faults can be rare
            return self.trials or max(_LEAST_TRIALS, min(TRIALS, _ATTACKED_LABELS // size))
        return self.trials or (TRIALS if size <= _SMALL_SIZE else max(_LEAST_TRIALS, _AUDITED_LABELS // size))

    def accepts_audit_of(self, row: Row) -> bool:
        """Returns whether the version and the trials of a saved row are good enough for these settings."""
        if self.code and row.version not in _LEARNING_VERSIONS:
            return False
        if self.code and self.kind is None and row.version != __version__:
            return False  # it lacks the test of the reports' order, and the bound of resampling
        # Version 0.10.0 computed the same from arrays, by default with ``TRIALS``. It checked less of real peers.
        if row.version not in _SAME_AUDITS and (row.version != "0.10.0" or self.has_peers):
            return False
        has_full_trials = self.trials is None and row.trials == TRIALS
        return has_full_trials or row.trials == self.trials_at(row.cluster_size)

    def accepts_accuracy_of(self, row: Row) -> bool:
        """Returns whether the accuracy of a saved row comes from the rounds that its suggested run plays."""
        if row.version not in _DIVIDING_VERSIONS and self.divides_equal_rows(row.cluster_size):
            return False
        if row.version not in _JOINING_VERSIONS and self.has_rounding_errors(row.cluster_size):
            return False
        if row.runs_without_model is None:  # versions before 0.12.0 trained with the flips and the pool of the audit
            return self.fixed_epsilon is None and not self.config.conditions.leaving
        return row.tolerated_loss == self.tolerated_loss_at(row.cluster_size)

    def divides_equal_rows(self, size: int) -> bool:
        """Returns whether the table has enough equal rows for two clusters of this size."""
        if self.table is None:
            return False
        repeats = joined_rows.joined(self.table.features, size=size, rescale=not self.config.clusters.pixels).repeats
        return Division(size=size, peers=len(self.table), seed=self.seed).is_needed_for(repeats)

    def has_rounding_errors(self, size: int) -> bool:
        """Returns whether earlier versions gave the table other clusters of this size, because of rounding errors."""
        rescale = not self.config.clusters.pixels
        return self.table is not None and joined_rows.has_rounding_errors(
            self.table.features, size=size, rescale=rescale
        )

    def small_clusters_at(self, size: int) -> int:
        """Returns how many small clusters of real peers run after the trials of this size."""
        return self.plan_at(size).small_clusters if self.has_peers else 0

    @property
    def measured(self) -> tuple[str, int | None, str]:
        """Identifies what is audited: the engine, its peers per round, and any mechanism in its place."""
        if self.code:
            mechanism = own_mechanism.fingerprint(self.code)
        elif self.kind:
            mechanism = self.kind.key
        else:
            mechanism = ""
        peers = self.peers if self.has_peers else None
        return self.engine, peers, mechanism

    def check_size(self, size: int) -> int:
        """Checks and returns a cluster size: 2 to 10^6 on the population engine, 2 to 10^4 on the others.

        With peers that leave, the limit is that of ``auditing.pools``.
        """
        if self.config.conditions.leaving:
            largest_size = pools.LARGEST_SIZE
        elif self.has_peers:
            largest_size = MAX_PEERS
        else:
            largest_size = 10**6
        if not 2 <= check_count(size, "sizes") <= largest_size:
            raise ConfigurationError(
                f"{size} given; each size must be from 2 to {largest_size} (with one member, delta = 1/s^2 would be 1)",
                field="sizes",
            )
        if self.has_peers:
            with renaming_field({"pool": "conditions.leaving"}):
                self.network(size, 0.25)
        return size


def _pool_size(size: int, leaving: float) -> int:
    """Returns how many of the audited cluster's members stay if the share ``leaving`` of them leave; at least one."""
    return max(1, round(size * (1 - leaving)))


def planned_flip(config: Config, size: int, classes: int = 2) -> float:
    """Returns the given flip probability, or the smallest that meets the target at delta = 1/s^2.

    ``tolerated_loss`` is ignored, because the audited rounds lose exactly the members of ``conditions.leaving``. The
    plan is that of a roster which tolerates this loss and no more. A run tolerates more, so it flips slightly more.
    """
    configured_flip = config.mechanism.flip_probability
    target = config.mechanism.target_epsilon
    if configured_flip is not None:
        return configured_flip
    assert target is not None  # a configuration has one of the two
    if (pool := _pool_size(size, config.conditions.leaving)) < size:
        return least_roster_flip(
            size, pool, target, roster_delta(size), rule=Rule.CURIOUS
        )  # the same for both learners
    return targets.plan(
        targets.Targets(epsilon=target), cluster_size=size, num_classes=classes, rule=Rule.ALL_ANSWER
    ).flip_probability
