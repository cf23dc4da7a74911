"""``simulate``: one round on a user's arrays or on a data set, and a model that is trained on its reports."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, TypeAlias, cast

import msgspec
import numpy as np
import numpy.typing as npt

from p2p_labeldp import experiment
from p2p_labeldp.accounting.ledger.label_rounds import LabelRounds, Members
from p2p_labeldp.accounting.views import PERMUTE
from p2p_labeldp.added_fields import fills_added_fields
from p2p_labeldp.api import array_warnings, class_values, own_mechanism
from p2p_labeldp.api.accountant import Accountant, distinct_clusters
from p2p_labeldp.api.arguments import (
    ARGUMENTS,
    Default,
    DefaultShare,
    DefaultText,
    conditions_of,
    dotted_settings,
    overrides_of,
    own_errors,
    warn_of_unused,
)
from p2p_labeldp.api.chosen_data import check_given, chosen_data, overrides_beside, with_settings
from p2p_labeldp.api.fitted_classifier import ResultWithModel
from p2p_labeldp.api.frames import Tabular, feature_matrix
from p2p_labeldp.api.groups import BESIDE_GROUPS, as_clusters, with_groups
from p2p_labeldp.api.seeds import Seed, seed_of
from p2p_labeldp.config import tolerated_loss as default_loss
from p2p_labeldp.config.clusters import USUAL_MINIMUM_SIZE
from p2p_labeldp.config.sections import LearnerMethod
from p2p_labeldp.config.uses import Use
from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.data.user_tables import TableReading
from p2p_labeldp.data.user_tables.column_readings import NumberColumn
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Adversary
from p2p_labeldp.experiment import cluster_remarks
from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.mechanisms.kinds import Kind
from p2p_labeldp.protocol.round_outcome import CollectedRoster
from p2p_labeldp.remedies import for_python
from p2p_labeldp.reports import losses, privacy_answer, summary
from p2p_labeldp.reports.html.text_sections import html_of
from p2p_labeldp.reports.rounding import digits_up, places_up
from p2p_labeldp.reports.terminal import result_table
from p2p_labeldp.results import central_mechanisms, saved_model
from p2p_labeldp.results.result import NoisyReports, Result, ViewResult
from p2p_labeldp.results.turnout import count_stranded
from p2p_labeldp.wording import counted

if TYPE_CHECKING:
    from p2p_labeldp.api.saved_classifier import SavedClassifier

Engine: TypeAlias = Literal["population", "virtual", "processes"]
Predictions: TypeAlias = Literal["text", "as given"]
_TOLERATED_LOSS = DefaultShare(default_loss.IF_ALL_STAY)
_EPSILON = DefaultShare(1.0)
MINIMUM_SIZE = Default(USUAL_MINIMUM_SIZE)
TEST_SIZE = DefaultShare(0.2)
_TEXT = cast("Predictions", DefaultText("text"))
_TEXT_WARNING = (
    "predict returns the classes as texts, such as {!r}, which never equal the values of y; call simulate with"
    " labels='as given' to get the type of y, or with labels='text' to keep texts without this warning"
)


@fills_added_fields
@dataclass(frozen=True, slots=True, kw_only=True, eq=False, repr=False)
class Simulated(Tabular, ResultWithModel):
    """Result of ``simulate``: the guarantees, the noisy reports, and the model that was trained on them.

    It keeps the order of your ``classes``, so give other libraries its ``as_classifier()``. ``frame()`` has a row for
    each cluster.

    Args:
        result: The summary: outcomes, clusters, guarantees, accuracy and notes.
        noisy: The reports that the learner received. Other models can be trained on them at no privacy cost.
        model: A scikit-learn model trained on the reports; None if there were none. It takes encoded rows like
            ``noisy.features``, so give a frame to ``predict`` instead.
        label_space: The classes.
        values: What ``predict`` returns for each class, shape (K,). Default: the names of the classes.
        reading: How the columns were read if ``X`` was a frame. Later rows are read in the same way.
        accountant: Privacy cost of the round; None if the true labels were released.
        _warns_of_texts: Whether ``predict`` warns that its texts cannot equal the values of ``y``.
        _values_of_y: The classes with the type of ``y``. Default: ``values``.
        _asks_for_texts: Whether the caller has chosen texts in place of that type.
        _remark: Why the clusters are much larger than the caller asked for, if they are.

    Example:
        >>> from sklearn.datasets import load_breast_cancer
        >>> from p2p_labeldp import simulate
        >>> X, y = load_breast_cancer(return_X_y=True)
        >>> done = simulate(X=X, y=y, labels="as given")
        >>> done.predict(X[:3]).shape, done.predict_proba(X[:3]).shape
        ((3,), (3, 2))
        >>> done.epsilon < done.local_epsilon
        True
    """

    result: Result
    noisy: NoisyReports
    model: Any
    label_space: LabelSpace
    values: npt.NDArray[Any] | None = None
    reading: TableReading | None = None
    accountant: Accountant | None = None
    _warns_of_texts: bool = False
    _values_of_y: npt.NDArray[Any] | None = None
    _asks_for_texts: bool = False
    _remark: str = ""

    @property
    def epsilon(self) -> float:
        """Epsilon against the learner alone, in the worst cluster."""
        return self._guarantee_against("learner").epsilon

    @property
    def delta(self) -> float:
        """Delta of the guarantee against the learner alone. For resampling, 1/s^2 for the smallest cluster size s."""
        return self._guarantee_against("learner").delta

    @property
    def local_epsilon(self) -> float:
        """Epsilon against the learner with all other members, in the worst cluster."""
        return self._guarantee_against("learner+all").epsilon

    @property
    def classes_(self) -> npt.NDArray[Any]:
        """The classes in their order, as ``predict`` returns them."""
        return np.array(self.label_space.classes) if self.values is None else self.values

    @property
    def sums(self) -> npt.NDArray[np.int64] | None:
        """Noisy label counts of ``masked_counts``, shape (clusters, classes); None for other mechanisms."""
        return self.noisy.counts

    def predict(self, X: Any) -> npt.NDArray[Any]:
        """Returns the predicted class of each row.

        If there are two classes and one is rare, the rare class is predicted whenever its score exceeds a threshold.
        Choosing the more probable class instead would miss most of its cases.

        Args:
            X: Rows like those of the training. The columns of a frame are found by their names, and those of an array
                by their order. An array can also have encoded features, like ``noisy.features``. If its values do not
                show which of the two it has, it is read as encoded features, with a warning.

        Raises:
            ConfigurationError: A column is missing or not understood, or no peer reported and there is no model.
        """
        predictions: npt.NDArray[Any] = self.classes_[self._predict_indices(X)]
        if self._warns_of_texts:
            array_warnings.warn([_TEXT_WARNING.format(self.label_space.classes[-1])], UserWarning)
        return predictions

    def predict_proba(self, X: Any) -> npt.NDArray[np.float64]:
        """Returns a score for each class, shape (m, K), ordered as ``classes_``. ``X`` is read as by ``predict``.

        The scores of a row add up to 1. With the method ``risk``, they are estimated risks, the same that the predict
        command writes. Otherwise, do not read them as probabilities of the true class. ``result.learner.method``
        says which method was used.

        Raises:
            ConfigurationError: As for ``predict``, or the chosen model gives no probabilities.
        """
        model = self._require_model()
        if not hasattr(model, "predict_proba"):
            raise ConfigurationError(
                "it gives no probabilities; use another, such as logistic_regression", field="model"
            )
        model_scores = model.predict_proba(feature_matrix(X, self.reading))
        scores = np.zeros((len(model_scores), len(self.label_space)))
        # A model knows only the classes that were reported, but a risk model always scores both.
        if model_scores.shape == scores.shape:
            scores[:] = model_scores
        else:
            scores[:, model.classes_.astype(np.int64)] = model_scores
        return scores

    def score(self, X: Any, y: npt.ArrayLike, sample_weight: npt.ArrayLike | None = None) -> float:
        """Fraction of rows that are predicted correctly.

        Numbers are compared by value: 1, 1.0 and "1" are one class. Rows without a label are left out, and a label that
        is no class counts as an error, both with a warning.

        Raises:
            ConfigurationError: No label is one of the classes.
        """
        return class_values.accuracy(self.label_space.classes, self._predict_indices(X), y, sample_weight)

    def as_classifier(self) -> SavedClassifier:
        """Returns the model as a plain scikit-learn classifier, as ``load_model`` would for this run.

        Give this to scorers, explainers and other libraries, because they assume sorted classes. Its ``classes_`` are
        sorted and have the type of the labels, and it reads an array by the columns of the training table.

        Raises:
            ConfigurationError: No peer reported, so there is no model.
        """
        from p2p_labeldp.api.saved_classifier import SavedClassifier

        saved = saved_model.of_fitted(self._require_model(), self.noisy, self.reading or self._reading_of_array())
        return SavedClassifier(saved, self.values if self._values_of_y is None else self._values_of_y)

    def _reading_of_array(self) -> TableReading:
        medians = np.median(self.noisy.features, axis=0).tolist()
        columns = tuple(NumberColumn(name=f"x{place}", median=median) for place, median in enumerate(medians))
        return TableReading(label="y", classes=self.label_space.classes, columns=columns)

    def _values_for_scorers(self) -> npt.NDArray[Any]:
        return self._own_classes() if self._values_of_y is None or self._asks_for_texts else self._values_of_y

    def _require_model(self) -> Any:
        if self.model is None:
            raise ConfigurationError("no peer reported, so there is no model", field="model")
        return self.model

    def _predict_indices(self, X: Any) -> npt.NDArray[np.int64]:
        model = self._require_model()
        features = feature_matrix(X, self.reading)
        return np.asarray(model.predict(features), dtype=np.int64)

    def _rows(self) -> list[dict[str, Any]]:
        return [msgspec.structs.asdict(cluster) for cluster in self.result.clusters]

    def __repr__(self) -> str:
        result = self.result
        reported = result.outcomes.get("reported", 0)
        peers = result.peers + count_stranded(result.turnout)
        bad_network = losses.of_bad_network(result)
        text = f"{peers} peers" if bad_network else f"{reported} of {peers} peers reported"
        if result.views:
            sizes = [cluster.size for cluster in result.clusters]
            text += (
                f", in {counted(len(sizes), 'cluster')} of {min(sizes)} to {max(sizes)}\n"
                f"epsilon {places_up(self.epsilon)} at delta {digits_up(self.delta)} against the learner,"
                f" {places_up(self.local_epsilon)} with all members"
            )
        if result.learner is not None:
            text += f"; trained with the method {result.learner.method}"

        lines = [*bad_network, *summary.question(result), text]
        if self._remark:
            lines.append(f"Note: {self._remark}.")
        claims = privacy_answer.decided(result)
        if claims.rule is not None:
            lines.append(" ".join([f"{claims.rule}", *claims.caveats]))
        if claims.about_masks:
            lines.append(" ".join(map(for_python, claims.about_masks)))
        if result.claim:
            lines.append(f"Epsilon is {result.claim}.")
        if result.seed is not None:
            lines.append("No privacy: the random values come from a known seed.")
        lines += summary.shares(result)
        lines += losses.of_real_round(result)
        lines += summary.unconverged(result)
        return "\n".join(lines)

    def _repr_html_(self) -> str:
        return html_of(result_table.sections(self.result, reader=for_python, remark=self._remark)) + self._html_table()

    def _guarantee_against(self, name: str) -> ViewResult:
        for view in self.result.views:
            if view.view == name:
                return view
        raise ConfigurationError(
            "no cluster had enough members to take part; use fewer clusters or a smaller minimum", field="minimum_size"
        )


@own_errors
def simulate(
    *,
    X: Any = None,
    y: npt.ArrayLike | None = None,
    data: str | Path | None = None,
    classes: Sequence[Any] | None = None,
    epsilon: float = _EPSILON,
    mechanism: str | object | None = None,
    groups: npt.ArrayLike | None = None,
    clusters: int | None = None,
    cluster_size: int | None = None,
    minimum_size: int = MINIMUM_SIZE,
    tolerated_loss: float = _TOLERATED_LOSS,
    test_size: float = TEST_SIZE,
    model: str = "logistic_regression",
    method: LearnerMethod | None = None,
    engine: Engine = "population",
    seed: Seed = None,
    labels: Predictions = _TEXT,
    conditions: Mapping[str, float] | None = None,
    adversary: Adversary | None = None,
    settings: Mapping[str, Any] | None = None,
) -> Simulated:
    """Runs a whole round on this computer, with every row as a peer, and trains a model on the peers' reports.

    Use it to see which accuracy and which guarantees a round among real peers would give on your data. By default a
    fifth of the rows is held out to test the model, and the labels of these rows are not protected.

    Args:
        X: Features, shape (n, d), an array or a frame. Give either ``X`` and ``y``, or ``data``.
        y: Private labels, shape (n,).
        data: A configuration, by its name or path. Other arguments replace its values.
        classes: The label space. Default: the values in ``y``, which makes public that they occur.
        epsilon: Target against the learner alone, at delta = 1/s^2 for a cluster of s rows.
        mechanism: A key from docs/optional/mechanisms.md, or your own class or object. Only ``resampling`` and
            ``masked_counts`` run on all engines. Default: as ``data`` says, otherwise ``resampling``.
        groups: Public cluster of each row of ``X``, shape (n,), matched by position. They must not depend on the
            labels. They are not merged, so each needs ``policy.minimum_size`` rows (3) that are not held out. The
            result numbers the groups that have peers from 0, in sorted order. Real peers find their cluster from their
            features, so only ``population`` can separate equal rows, or take any groups of a large table. Default:
            clusters of the features.
        clusters: Number of clusters before small ones are merged. Default: a number that suits the number of rows.
        cluster_size: Clusters of this many members or a few more, in place of ``clusters``.
        minimum_size: Clusters with fewer members are merged.
        tolerated_loss: Fraction of a cluster's members that may be missing. If it is not given and ``conditions`` let
            peers leave, resampling tolerates 0.25.
        test_size: Fraction of rows that are held out to test the model. Their labels are not protected. With 0, all
            labels are protected and no accuracy is measured.
        model: The model to train: ``logistic_regression``, ``linear_svm``, ``naive_bayes``, ``random_forest`` or
            ``nearest_neighbours``.
        method: ``plain`` trains on each report as it is. ``means`` pairs it with the mean row of its cluster. ``risk``
            gives probabilities of the true class. Default: as ``data`` says; otherwise ``risk`` for your own rows where
            it suits, and ``plain`` for a built-in data set. ``result.learner`` names the method that was used, and says
            whether the fit converged.
        engine: ``population`` (arrays), ``virtual`` (an in-memory network) or ``processes``.
        seed: With a number or a NumPy generator, the round is repeatable and not private. None uses randomness of the
            operating system.
        labels: Type of the predictions: ``text`` for class names, or ``as given`` for the type of ``y``. If
            it is not given and ``y`` has no strings, ``predict`` warns that its strings do not equal the values of
            ``y``.
        conditions: Keys of ``[conditions]``, such as ``message_loss``, for the engines ``virtual`` and ``processes``.
            ``result.conditions`` then has their effects.
        adversary: For resampling, the learner against which epsilon holds: ``curious`` or ``malicious``, as
            ``exchange.adversary``. Default: as ``data`` says, otherwise ``curious``.
        settings: Values of the configuration that have no argument here, by their keys: ``{"network.fan_out": 2}``.

    Raises:
        ConfigurationError: A value is out of range, or the data are not understood.

    Example:
        >>> from sklearn.datasets import load_breast_cancer
        >>> from p2p_labeldp import simulate
        >>> X, y = load_breast_cancer(return_X_y=True)
        >>> done = simulate(X=X, y=y, epsilon=1.0, labels="as given")
        >>> done.result.outcomes
        {'reported': 455}
        >>> round(done.epsilon, 2)
        1.0
    """
    if labels not in ("text", "as given"):
        raise ConfigurationError(f"{labels!r} given; it must be 'text' or 'as given'", field="labels")
    experiment.check_engine(engine)
    run_seed = seed_of(seed)
    _refuse_duplicate_settings(dotted_settings(settings), method)

    # Build the configuration from the data and the arguments.
    overrides = overrides_beside(X, settings)
    base, table = chosen_data(X, y, data, classes, overrides)
    group_names: list[Any] = []
    if groups is not None:
        table, group_names = with_groups(table, groups, X, y)
        warn_of_unused(BESIDE_GROUPS, clusters=clusters, cluster_size=cluster_size, minimum_size=minimum_size)
        cluster_size = None
    if y is None and labels == "as given":
        warn_of_unused("without y, so predict returns texts; leave it out", labels=labels)
    kind = kinds.named(base.mechanism.kind) if mechanism is None else own_mechanism.kind_of(mechanism)
    if conditions is not None:
        base = msgspec.structs.replace(base, conditions=conditions_of(conditions))
    if adversary is not None:
        exchange = msgspec.structs.replace(base.exchange, adversary=adversary)
        base = msgspec.structs.replace(base, exchange=exchange)
    base = experiment.with_kind(base, kind)
    config = with_settings(
        base,
        table,
        epsilon=epsilon,
        clusters=clusters,
        cluster_size=cluster_size,
        minimum_size=minimum_size,
        tolerated_loss=default_loss.default_for(base) if tolerated_loss is _TOLERATED_LOSS else tolerated_loss,
        test_size=test_size,
        model=model,
        method=method,
        seed=run_seed,
        engine=engine,
    )

    # Check the arguments and the table before anything runs.
    condition_settings = {f"conditions.{name}": getattr(config.conditions, name) for name in conditions or {}}
    all_overrides = [*overrides, *overrides_of(condition_settings)]
    arguments = {"epsilon": epsilon, "tolerated_loss": tolerated_loss, "test_size": test_size}
    check_given(config, Use("run", engine=engine), data, all_overrides, **arguments)
    user_table = table or experiment.own_table(config)
    array_warnings.warn_of_table(user_table, names=False)
    clustered = None
    if table is not None and groups is not None:
        config, clustered = as_clusters(config, table, group_names, engine=engine, seed=run_seed)

    run = experiment.run(config, engine=engine, seed=run_seed, table=table, clustered=clustered, kind=kind, warn=False)

    label_space = (user_table or experiment.split_of(config, seed=run_seed)).label_space
    table_notes = user_table.worded_notes if user_table else ()
    python_wording = {note: for_python(note) for note in table_notes}
    notes = [python_wording.get(note, note) for note in run.result.notes]
    if y is None:
        values = class_values.as_pandas_reads(label_space.classes)
    else:
        values = class_values.as_given(label_space.classes, y, classes)
    return Simulated(
        result=msgspec.structs.replace(run.result, notes=notes, plain_notes=None),
        noisy=run.noisy,
        model=run.model,
        label_space=label_space,
        values=values if labels == "as given" and y is not None else None,
        reading=run.reading,
        accountant=account_of(run, kind, seeded=run_seed is not None),
        _warns_of_texts=labels is _TEXT and y is not None and not _has_texts(y),
        _values_of_y=values,
        _asks_for_texts=labels == "text" and labels is not _TEXT,
        _remark=_remark_on_clusters(run, count_is_given=clusters is not None),
    )


def _remark_on_clusters(run: experiment.Run, *, count_is_given: bool) -> str:
    """Returns the remark on the sizes of the clusters. The result shows these only if all peers have reported."""
    reports = run.noisy
    if len(reports.clusters) < run.result.peers:
        return ""
    sizes = np.bincount(reports.clusters).tolist()
    return for_python(cluster_remarks.remark(run.config, sizes, reports.features, count_is_given=count_is_given))


def _refuse_duplicate_settings(settings: Mapping[str, Any], method: LearnerMethod | None) -> None:
    """Refuses a key of ``settings`` that another argument of ``simulate`` decides."""
    for key in settings:
        has_argument = key in ARGUMENTS or key.startswith("conditions.")
        repeats_method = key == "learner.method" and method is not None
        if has_argument or repeats_method:
            raise ConfigurationError(f"{key} given, but the other arguments decide it; leave it out", field="settings")


def account_of(run: experiment.Run, kind: Kind, *, seeded: bool) -> Accountant | None:
    """Returns the privacy cost of a run; None if it released the true labels."""
    accountant = Accountant()
    feature_count = run.noisy.features.shape[1]
    if run.mechanism is not None and run.result.views:
        entry = central_mechanisms.ledger_entry(kind, run.mechanism, run.result.views, features=feature_count)
        if entry is None:
            return None  # an empty account would state an epsilon of 0
        accountant.record(entry, seeded=seeded)
    elif run.basis.rosters:
        is_permuted = run.config.exchange.kind == PERMUTE
        clusters = {_members_of(roster, is_permuted=is_permuted) for roster in run.basis.rosters}
        release = LabelRounds(
            clusters=distinct_clusters(clusters),
            num_classes=run.basis.num_classes,
            exchange=run.config.exchange.kind,
            target_epsilon=run.config.mechanism.target_epsilon,
        )
        accountant.record(release, seeded=seeded)
    return accountant


def _members_of(roster: CollectedRoster, *, is_permuted: bool) -> Members:
    """Describes a roster for the accountant."""
    ignores_losses = is_permuted or _is_full_cluster(roster)
    return Members(
        size=roster.size,
        flip_probability=roster.flip_probability,
        holding_minimum=None if ignores_losses else roster.holding_minimum,
        adversary=roster.adversary,
    )


def _is_full_cluster(roster: CollectedRoster) -> bool:
    """Returns whether the exact calculation of a full cluster applies.

    It does not model the dummy requests of a round with an agreed pool.
    """
    return roster.holding_minimum == roster.size and roster.adversary is None


def _has_texts(y: npt.ArrayLike) -> bool:
    return any(isinstance(value, str) for value in np.asarray(y, dtype=object).ravel())
