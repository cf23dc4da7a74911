"""``simulate``: one round on a user's arrays or on a data set, and a model that is trained on its reports."""

import reprlib
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, Literal, cast

import msgspec
import numpy as np
import numpy.typing as npt

from p2p_labeldp import experiment
from p2p_labeldp.accounting.ledger.label_rounds import LabelRounds, Members
from p2p_labeldp.accounting.views import PERMUTE
from p2p_labeldp.api import class_values
from p2p_labeldp.api.accountant import Accountant, distinct_clusters
from p2p_labeldp.api.arguments import own_errors
from p2p_labeldp.api.chosen_data import Frame, data_arguments
from p2p_labeldp.api.common_arguments import changes_of, engine_for, one_value
from p2p_labeldp.api.seeds import Seed, seed_of
from p2p_labeldp.api.simulated import Simulated as Simulated  # the reference documents it here
from p2p_labeldp.common_settings import CLUSTERS
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.config.sections import LearnerMethod
from p2p_labeldp.data import class_types
from p2p_labeldp.data.user_tables.disclosure import release_questions
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Adversary
from p2p_labeldp.experiment import cluster_remarks
from p2p_labeldp.experiment.listener import JobListener
from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.mechanisms.kinds import Kind
from p2p_labeldp.own_code import own_mechanism
from p2p_labeldp.protocol.round_outcome import CollectedRoster
from p2p_labeldp.results import mechanism_guarantees
from p2p_labeldp.user_io.remedies import for_python

type Engine = Literal["population", "virtual", "processes"]
type Predictions = Literal["text", "as given"]


@own_errors
def simulate(
    X: Any = None,
    y: npt.ArrayLike | None = None,
    *,
    data: str | Path | Frame | None = None,
    label: str | None = None,
    classes: Sequence[Any] | None = None,
    peers: int | None = None,
    epsilon: float | None = None,
    flip: float | None = None,
    flip_probability: float | None = None,
    mechanism: str | object | None = None,
    groups: npt.ArrayLike | str | None = None,
    clusters: int | None = None,
    cluster_size: int | None = None,
    minimum_size: int | None = None,
    tolerated_loss: float | None = None,
    test_size: float | None = None,
    model: str | None = None,
    method: LearnerMethod | None = None,
    engine: Engine | None = None,
    seed: Seed = None,
    random_state: Seed = None,
    labels: Predictions = "as given",
    loss: float | None = None,
    message_loss: float | None = None,
    conditions: Mapping[str, float] | None = None,
    adversary: Adversary | None = None,
    settings: Mapping[str, Any] | None = None,
) -> Simulated:
    """Runs a whole round on this computer, with every row as a peer, and trains a model on the peers' reports.

    Use it to see which accuracy and which guarantees a round among real peers would give on your data. By default a
    fifth of the rows is held out to test the model, and noise in the figures about them gives their labels the
    round's epsilon too.

    Args:
        X: Features, shape (n, d), an array or a frame. Without ``y``, the first argument is taken as ``data``.
        y: Private labels, shape (n,).
        data: In place of ``X`` and ``y``: a table with a ``label``, as a data frame or a file, or a configuration by
            its name or path. The other arguments replace the values of a configuration, but their defaults do
            not. A saved run also keeps its engine.
        label: Name of the table's column that has the private labels.
        classes: The label space. Default: ``np.unique(y)``, which makes public that these values occur.
        peers: Number of rows that become peers. Default: all that are not held out.
        epsilon: Target against the learner alone, at delta = 1/s^2 for a cluster of s rows. Default: 1.
        flip: Probability that a peer flips its label, the same in every cluster, in place of ``epsilon``.
        flip_probability: Another name of ``flip``.
        mechanism: A key from docs/optional/mechanisms.md, or your own class or object. Only ``resampling`` and
            ``masked_counts`` run on all engines. Default: as ``data`` says, otherwise ``resampling``.
        groups: Public cluster of each row, in place of ``clusters`` and ``cluster_size``: a value for each row, matched
            by position, or the name of a column, which is then no feature. They must not depend on the labels.
            Spellings such as North and north are one group. Each needs ``minimum_size`` rows that are not held out. The
            result numbers the groups that have peers from 0, in sorted order. Real peers find their cluster from their
            features, so only ``population`` can separate equal rows, or take any groups of a large table. Default:
            clusters of the features.
        clusters: Number of clusters before small ones are merged. Default: a number that suits the number of rows.
        cluster_size: Clusters of this many members or a few more, in place of ``clusters``.
        minimum_size: Clusters with fewer members are merged, and smaller ``groups`` are refused. Default: 20, or 3
            for ``groups`` with a seed.
        tolerated_loss: Fraction of a cluster's members that may be missing. Default: 0.05, or for resampling 0.25 if
            ``conditions`` let peers leave.
        test_size: Fraction of rows that are held out to test the model. With 0, no accuracy is measured.
            Default: 0.2.
        model: The model to train: ``logistic_regression`` (the default), ``linear_svm``, ``naive_bayes``,
            ``random_forest`` or ``nearest_neighbours``.
        method: ``plain`` trains on each report as it is. ``means`` pairs it with the mean row of its cluster. ``risk``
            gives probabilities of the true class. ``corrected`` is the paper's loss for ``uniform_rr``. Default: as
            ``data`` says; otherwise ``risk`` for your own rows where it suits, or else ``corrected`` where it exists,
            or else ``plain``. ``result.learner`` names the method that was used, and says whether the fit converged.
        engine: ``population`` (arrays), ``virtual`` (an in-memory network) or ``processes``. Default:
            ``population``, or ``virtual`` for a round with ``conditions``. If peers only leave, ``population`` gives
            the same reports much sooner, but no ``messages``.
        seed: With a number or a NumPy generator, the round is repeatable and not private. None uses randomness of the
            operating system.
        random_state: Another name of ``seed``.
        labels: Type of the predictions: ``as given`` for the type of ``y``, or ``text`` for the names of the classes.
            The labels of a file have the type that pandas would give them.
        loss: Probability that a message is lost.
        message_loss: Another name of ``loss``.
        conditions: Keys of ``[conditions]``, such as ``delay``, in place of that whole section of a configuration.
            ``result.conditions`` then has their effects.
        adversary: For resampling, the learner against which epsilon holds: ``curious`` or ``malicious``, as
            ``exchange.adversary``. Default: as ``data`` says, otherwise ``curious``.
        settings: Values of the configuration by their keys: ``{"topology.degree": 4}``.

    Raises:
        ConfigurationError: A value is out of range, two values contradict each other, or the data are not understood.
        PrivacyError: Without a seed: a column reveals labels or people, a person has several rows, or the rows of ``X``
            were copied, as by oversampling. Remove the cause, or accept it with ``settings={"data.keep": [...]}``. The
            columns of an array are called x0, x1 and so on.

    Example:
        >>> from sklearn.datasets import load_breast_cancer
        >>> from p2p_labeldp import simulate
        >>> X, y = load_breast_cancer(return_X_y=True)
        >>> done = simulate(X, y, epsilon=1.0)
        >>> done.result.outcomes
        {'reported': 455}
        >>> round(done.epsilon, 2)
        1.0
    """
    if labels not in ("text", "as given"):
        raise ConfigurationError(
            f"{reprlib.repr(labels)} given; it must be 'text' or 'as given'; give the labels as y, or the name of their"
            " column as label=",
            field="labels",
        )
    if engine is not None:
        experiment.check_engine(engine)
    run_seed = seed_of(one_value(seed=seed, random_state=random_state))
    source = data_arguments(X, y, data, label)
    X, y = source.X, source.y
    kind = None if mechanism is None else own_mechanism.kind_of(mechanism)
    changes = changes_of(
        source.settings_beside(settings),
        conditions,
        peers=peers,
        epsilon=epsilon,
        flip=flip,
        flip_probability=flip_probability,
        clusters=clusters,
        cluster_size=cluster_size,
        minimum_size=minimum_size,
        tolerated_loss=tolerated_loss,
        test_size=test_size,
        model=model,
        method=method,
        loss=loss,
        message_loss=message_loss,
        adversary=adversary,
        mechanism=kind and kind.key,
    )

    # Build the configuration from the data and the arguments.
    request = source.request(changes, "run", JobListener(), classes=classes, groups=groups, seed=run_seed)
    if y is not None and request.table is not None and classes is None:
        if run_seed is None:
            release_questions.refuse(class_values.about_forms(y, joins_texts=True))
        # A table sorts its classes by their names, and so puts the text "2" before "10", unlike NumPy.
        order = class_values.ascending(class_values.as_given(request.table.label_space.classes, y, None))
        request = replace(request, table=request.table.with_classes_in(order))
    resolved, table = request.settings, request.table
    kind = kind or kinds.named(resolved.config.mechanism.kind)
    engine = _engine_for(resolved, kind, engine)

    run = experiment.run(request, engine=engine, seed=run_seed, kind=kind)

    user_table = table or experiment.own_table(run.config)
    label_space = (user_table or experiment.split_of(run.config, seed=run_seed)).label_space
    table_notes = user_table.worded_notes if user_table else ()
    python_wording = {note: for_python(note) for note in table_notes}
    notes = [python_wording.get(note, note) for note in run.result.notes]
    if y is None:
        values = np.array(run.reading.values if run.reading else class_types.as_pandas_reads(label_space.classes))
    else:
        values = class_values.as_given(label_space.classes, y, classes)
    return Simulated(
        result=msgspec.structs.replace(run.result, notes=notes, plain_notes=None),
        noisy=run.noisy,
        model=run.model,
        label_space=label_space,
        values=values if labels == "as given" else None,
        reading=run.reading,
        accountant=account_of(run, kind, seeded=run_seed is not None),
        _values_of_y=values,
        _asks_for_texts=labels == "text",
        _remark=_remark_on_clusters(run, count_is_given=CLUSTERS.key in resolved.typed),
    )


def _remark_on_clusters(run: experiment.Run, *, count_is_given: bool) -> str:
    """Returns the remark on the sizes of the clusters. The result shows these only if all peers have reported."""
    reports = run.noisy
    if len(reports.clusters) < run.result.peers:
        return ""
    sizes = np.bincount(reports.clusters).tolist()
    return for_python(cluster_remarks.remark(run.config, sizes, reports.features, count_is_given=count_is_given))


def _engine_for(resolved: Resolved, kind: Kind, engine: Engine | None) -> Engine:
    chosen = cast("Engine", engine_for(resolved, engine))
    is_replaced = chosen != (engine or "population")
    if is_replaced and kind.key not in mechanism_guarantees.RUN_BY_PEERS:  # no engine could run this
        raise ConfigurationError(
            f"{kind.key!r} given with a bad network, but it sends no messages; leave one of them out", field="mechanism"
        )
    return chosen


def account_of(run: experiment.Run, kind: Kind, *, seeded: bool) -> Accountant | None:
    """Returns the privacy cost of a run; None if it released the true labels, or if no entry can express it."""
    accountant = Accountant()
    feature_count = run.noisy.features.shape[1]
    if run.mechanism is not None and run.result.views:
        entry = mechanism_guarantees.ledger_entry(kind, run.mechanism, run.result.views, features=feature_count)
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
    return Members(
        size=roster.size,
        flip_probability=roster.flip_probability,
        holding_minimum=None if is_permuted else roster.holding_minimum,
        adversary=roster.adversary,
    )
