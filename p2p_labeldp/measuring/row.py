"""The figures of one cluster size. Their fields are the columns of ``measure.csv``, ``--json`` and ``frame()``.

In JSON, infinity is the string ``"inf"``.
"""

import json
from typing import Any

import msgspec

from p2p_labeldp.auditing import verdicts
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.results import json_text

_ONLY_SAVED = ("table", "accuracy_runs", "auc_runs", "split_sizes", "lost_cluster_share")
"""The fields that only ``measure.jsonl`` has."""
_AT_ANOTHER_DELTA = ("mate_epsilon", "mate_delta")
"""The fields that a table leaves out, so that all its epsilons hold at its ``delta`` and can be drawn together."""
OF_MODELS = (
    *("accuracy", "accuracy_low", "accuracy_high", "accuracy_non_private", "accuracy_majority", "accuracy_runs"),
    *("auc", "auc_low", "auc_high", "auc_non_private", "auc_runs", "runs_without_auc"),
    *("accuracy_cluster_size", "single_cluster_runs", "split_sizes", "tolerated_loss", "lost_cluster_share"),
    *("learner_method", "converged", "no_accuracy", "runs_without_model"),
)
"""The fields that come from the runs behind the accuracy, and not from the audit."""
TOO_FEW_ROWS = "too few for one such cluster"
"""The end of ``no_accuracy`` if the data have fewer rows than the size."""


class Row(msgspec.Struct, frozen=True, kw_only=True):
    """Results for one cluster size. All epsilons are for one label in one round, in which all members answer
    unless ``pool`` is set.

    The texts describe resampling. Another mechanism has the epsilons that it states, and null in the fields
    that only resampling has. If it states none, ``epsilon`` is infinite.
    Its ``verdict`` is ``fail`` if ``epsilon_lower`` is above ``epsilon``, and at best ``not refuted`` otherwise.

    Example:
        >>> from p2p_labeldp import measure
        >>> (row,) = measure(data="breast-cancer", sizes=[64], trials=500, steps=0).rows
        >>> row.epsilon_lower <= row.epsilon <= row.local_epsilon
        True
    """

    cluster_size: int
    """Number of members, s."""
    flip_probability: float | None
    """Flip probability f, given or planned for this size."""
    delta: float
    """Delta of the guarantees against the learner alone, 1/s^2."""
    local_epsilon: float
    """ln((1 - f)/f): against the learner with everyone, at delta 0."""
    paper_epsilon: float | None
    """(f s)^(-1/2), the statement of arXiv 2110.02159v1 without its constants: an order of magnitude, no guarantee;
    infinite where nothing is stated."""
    epsilon: float
    """Exact epsilon against the learner alone, at ``delta``. With more than two classes it is an upper bound."""
    shuffle_epsilon: float | None
    """Exact epsilon of a trusted shuffler with the same flip probability, at ``delta``."""
    mate_epsilon: float | None
    """Epsilon against the learner with one colluding member, at ``mate_delta``. That delta is much larger than
    ``delta``, so compare ``epsilon`` with ``colluder_epsilon`` instead. For this reason, ``measure.csv`` and
    ``frame()`` have neither this field nor the next."""
    mate_delta: float | None
    """Probability that the colluding member gets the victim's true label, plus ``delta``."""
    epsilon_lower: float
    """Lower bound at ``delta`` that the audit proves from the learner's view."""
    confidence: float
    """Confidence of ``epsilon_lower``, and of the interval."""
    direction: str
    """Direction of the test, chosen before the data: ``add`` or ``remove``."""
    trials: int
    """Number of audited rounds of a cluster. In half of them one member has label 1, in the others none. With real
    peers, all members have label 1 in some of them: in a third of the first 129, and then in one of eleven. With more
    than two classes, the other members have label 2."""
    counted: int
    """Number of trials that ``epsilon_lower`` uses: at most one member had label 1, and all reported."""
    engine: str
    """Engine of the trials: ``population``, ``virtual`` or ``processes``."""
    peers: int | None
    """Largest number of peers in a round; null for the population engine."""
    mechanism: str
    """Name and digest of the user's mechanism that was measured in place of an engine; a key; or empty."""
    verdict: str
    """``pass``, ``not refuted``, ``unclear`` or ``fail``, as in ``AuditResult``."""
    least_p_value: float | None
    """Smallest p-value of the conformance tests."""
    accuracy: float | None
    """Mean accuracy on held-out rows of five runs with ``clusters.size`` = s, whose seeds count up from ``seed``. They
    are those of ``run`` on the population engine, whatever ``engine`` is, so with a target epsilon each cluster has the
    flips that ``run`` plans for it. Runs without a model are left out. Null if the data has fewer than s rows, or if
    no run gave a model."""
    accuracy_non_private: float | None
    """Accuracy of a model trained on the true labels."""
    accuracy_cluster_size: float | None
    """Median cluster size in the runs that measured the accuracy. The rows are divided into whole clusters, so it is
    at least s. It can be much larger if the rows are enough for only one or two clusters."""
    config_hash: str
    """SHA-256 of the configuration."""
    seed: int
    """Seed of all random choices."""
    version: str
    """Version of this package that ran the audit."""
    epsilon_measured: float | None = None
    """Estimate of epsilon at ``delta``; not a guarantee."""
    epsilon_measured_low: float | None = None
    """Lower end of its interval, at ``confidence``."""
    epsilon_measured_high: float | None = None
    """Upper end. It bounds only the attack that was measured."""
    method: str | None = None
    """``umbrella_sampling``, or ``flip_rate``, which measures this parameter of real peers and computes epsilon."""
    steps: int | None = None
    """Length of umbrella sampling; 0 for real peers, and null in rows that were saved without an estimate."""
    attack: str | None = None
    """What was measured, in words. Without an estimate, it is the attack behind ``epsilon_lower``."""
    no_interval: str | None = None
    """The reason, if there is no estimate."""
    claim: str | None = None
    """For a user's mechanism, words that say that ``epsilon`` is not proved."""
    pool: int | None = None
    """Number of members in the pool, with ``conditions.leaving``; null if all are. ``epsilon`` is that of this pool."""
    classes: int = 2
    """Number of classes."""
    accuracy_low: float | None = None
    """Lower end of the 95 % confidence interval of ``accuracy``."""
    accuracy_high: float | None = None
    """Upper end."""
    auc: float | None = None
    """Mean area under the ROC curve in the same runs; null with more than two classes."""
    auc_low: float | None = None
    """Lower end of its 95 % confidence interval."""
    auc_high: float | None = None
    """Upper end."""
    auc_non_private: float | None = None
    """AUC of a model trained on the true labels."""
    table: str | None = None
    """SHA-256 of a user's table. It could confirm a guess of the labels, so only ``measure.jsonl`` has it."""
    learner_method: str | None = None
    """The ``learner.method`` with which the models behind ``accuracy`` were trained; null without an accuracy."""
    converged: bool | None = None
    """Whether the fits of all these models converged, those on true labels included."""
    no_accuracy: str | None = None
    """The reason, if an accuracy was wanted but could not be measured in every run."""
    single_cluster_runs: int | None = None
    """Number of the runs behind ``accuracy`` that had only one cluster. Their reported labels are independent
    of the features, so their models can only guess."""
    adversary: str | None = None
    """The rule that real peers ran, ``malicious`` or ``curious``; null for the population engine, which runs no peer,
    and in rows of versions before 0.9.0."""
    failed: str | None = None
    """Names of the checks that failed, separated by spaces; null if none did."""
    small_clusters: int = 0
    """Number of clusters of four that real peers ran after the trials, to check rare cases; 0 for given ``trials``."""
    caveat: str | None = None
    """The reason, if the verdict is ``unclear``, for example that the trials were too few to find a fault."""
    accuracy_majority: float | None = None
    """Mean accuracy of always predicting the most frequent class of the held-out rows; null without an accuracy."""
    accuracy_runs: tuple[float, ...] | None = None
    """Accuracy of each run, for paired comparisons of sizes; null in rows of versions before 0.11.0."""
    split_sizes: tuple[int, int] | None = None
    """Numbers of training rows and of held-out rows in each of these runs."""
    tolerated_loss: float | None = None
    """With ``conditions.leaving``, the ``mechanism.tolerated_loss`` of these runs: the given one, or else that of
    ``plan --leaving`` for this size. Null if no peer leaves."""
    runs_without_model: int | None = None
    """Number of these runs in which no peer reported; null in rows of versions before 0.12.0."""
    lost_cluster_share: float | None = None
    """Fraction of their clusters that sent no report; null without an accuracy."""
    runs_without_auc: int | None = None
    """Number of runs that gave a model but no AUC, because their held-out rows lack a class; null without an AUC."""
    auc_runs: tuple[float, ...] | None = None
    """AUC of each run that has one, for paired comparisons of sizes; null in rows of versions before 0.12.0."""
    colluder_epsilon: float | None = None
    """Epsilon against the learner with one colluding member, at the same ``delta`` as ``epsilon``."""
    resampling_epsilon_lower: float | None = None
    """For a user's class with ``sample``, the ``epsilon_lower`` of built-in resampling under the same attack, with the
    same trials and ``delta``. Resampling has the ``flip_probability``, or if that is null, the one that the settings
    give it. Null if the class has passed the tests of resampling itself."""
    resampling_epsilon: float | None = None
    """The exact epsilon of that resampling; null with more than two classes."""


def with_verdict(row: Row) -> Row:
    """Returns the row with the verdict that follows from its figures. Earlier versions saved only two verdicts."""
    decided = verdicts.decided(msgspec.structs.asdict(row), has_tests=row.least_p_value is not None)
    return msgspec.structs.replace(row, **decided)


def is_resampling(row: Row) -> bool:
    """Returns whether a row has the epsilons of resampling. A user's class has them only if it has passed as that."""
    return row.mate_delta is not None


def has_too_few_rows(row: Row) -> bool:
    """Returns whether the data have fewer rows than one cluster of this size, so that there is no model."""
    return (row.no_accuracy or "").endswith(TOO_FEW_ROWS)


def columns(row: Row) -> dict[str, Any]:
    """Returns the fields that are the columns of a table."""
    return _without(row, _ONLY_SAVED + _AT_ANOTHER_DELTA)


def plain(row: Row) -> dict[str, Any]:
    """Returns the row as a dictionary for JSON."""
    return dict(json_text.plain(_without(row, _ONLY_SAVED)))


def _without(row: Row, names: tuple[str, ...]) -> dict[str, Any]:
    return {name: value for name, value in msgspec.structs.asdict(row).items() if name not in names}


def to_line(row: Row) -> str:
    """Returns the row as a line of JSON, with a line break. A NaN raises ``ValueError``."""
    only_saved = {name: getattr(row, name) for name in _ONLY_SAVED if getattr(row, name) is not None}
    return json.dumps(plain(row) | only_saved, allow_nan=False) + "\n"


def from_line(line: str | bytes) -> Row:
    """Parses a line that ``to_line`` wrote. Any other line raises ``ConfigurationError``."""
    try:
        return msgspec.json.decode(line, type=Row, strict=False)  # not strict: "inf" is a number
    except (ValueError, RecursionError) as exc:  # msgspec's errors are ValueErrors
        raise ConfigurationError(f"not a row of a measurement: {exc}", field="measure.jsonl") from exc
