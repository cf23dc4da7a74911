"""Functions for notebooks: ``account``, ``measure`` and ``compare``; and ``plan`` and ``simulate`` from their modules.

They return results with a ``frame()``.
"""

from __future__ import annotations

import tempfile
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any, Literal

import numpy.typing as npt

from p2p_labeldp.accounting import planning, views
from p2p_labeldp.accounting.ledger.label_rounds import LabelRounds, Members
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.accounting.rule_arguments import resolve_rule_and_loss, warns_without_rule
from p2p_labeldp.accounting.views import PERMUTE
from p2p_labeldp.api import array_warnings, comparing, curve_arguments, measuring, own_mechanism, python_defaults
from p2p_labeldp.api.accountant import Accountant
from p2p_labeldp.api.arguments import Default, DefaultText, check_keys, own_errors, warn, warn_of_unused
from p2p_labeldp.api.chosen_data import Frame, data_arguments
from p2p_labeldp.api.common_arguments import changes_of, one_value
from p2p_labeldp.api.comparing import Comparison, Curves
from p2p_labeldp.api.data_name import data_name
from p2p_labeldp.api.measuring import MeasureSettings, peer_plan, printed_tables, result_files, saved_rows
from p2p_labeldp.api.notebook_results import AccountResult as AccountResult
from p2p_labeldp.api.notebook_results import MeasureResult as MeasureResult
from p2p_labeldp.api.planning import PlanResult as PlanResult
from p2p_labeldp.api.planning import plan as plan
from p2p_labeldp.api.seeds import Seed, seed_of
from p2p_labeldp.api.simulation import Engine as Engine
from p2p_labeldp.api.simulation import Simulated as Simulated
from p2p_labeldp.api.simulation import simulate as simulate
from p2p_labeldp.auditing.error_bars.umbrella import STEPS
from p2p_labeldp.config.epsilon_list import with_epsilon
from p2p_labeldp.config.sections import LearnerMethod
from p2p_labeldp.config.uses import Use
from p2p_labeldp.defaults import AUDIT_CONFIDENCE
from p2p_labeldp.engines import table as engine_table
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Adversary
from p2p_labeldp.experiment import default_count, own_table
from p2p_labeldp.learning import convergence

SIZES = (8, 16, 32, 64, 128)
DEFAULT_COALITION = (1,)
_TRIALS = Default(20_000)
_SEED = Default(0)
_DATA = DefaultText("breast-cancer")


@own_errors
@warns_without_rule
def account(
    *,
    cluster_size: int,
    flip: float | None = None,
    flip_probability: float | None = None,
    delta: float | None = None,
    num_classes: int = 2,
    colluders: Sequence[int] = DEFAULT_COALITION,
    exchange: Literal["resample", "permute"] = "resample",
    reports: int | None = None,
    rounds: int = 1,
    fresh: bool = False,
    tolerated_loss: float | None = None,
    adversary: Adversary | None = None,
    rule: Rule | str | None = None,
) -> AccountResult:
    """Returns the epsilon and delta that a flip probability gives in one cluster, against every adversary.

    Args:
        cluster_size: Number of members, s.
        flip: Probability that a member flips its label. It is required.
        flip_probability: Another name of ``flip``.
        delta: Delta for all adversaries. Default: 1/s^2 for the learner, and a larger value for each coalition.
        num_classes: Number of classes.
        colluders: Numbers of colluding members, with one guarantee for each. Numbers too large for the cluster are left
            out. Default: one member, unless several rounds draw new flips or ``reports`` differs from the cluster size.
        exchange: How flipped labels are mixed: ``resample`` (as peers do) or ``permute`` (by a trusted shuffler).
        reports: Reports of each round. Default: one from each member.
        rounds: Number of rounds.
        fresh: Whether each round draws new flips.
        tolerated_loss: Fraction of members that may fail to answer. Default: 0.25 (``malicious``) or 0.05.
        adversary: ``malicious`` or ``curious`` for a real round, in place of the rule of that name.
        rule: The threat model, a ``Rule``. Without it and without ``adversary``, the rule is ``all_answer``, or
            ``0.2.0`` if a tolerated loss is given. Neither holds for a real round, and a ``FutureWarning`` says so.

    Raises:
        ConfigurationError: A value is out of range.
        ClusterTooSmall: The cluster has one member, and no delta is given.
        UnsupportedComposition: A combination that this package cannot account for.

    Example:
        >>> from p2p_labeldp import account
        >>> found = account(cluster_size=25, flip=0.1, adversary="malicious")
        >>> round(found.epsilon, 2), found.delta
        (0.82, 0.0016)
    """
    flip_probability = one_value(flip=flip, flip_probability=flip_probability)
    if flip_probability is None:
        raise TypeError("account() missing 1 required keyword-only argument: 'flip' (or 'flip_probability')")
    rule, tolerated_loss = resolve_rule_and_loss(rule, adversary, tolerated_loss)
    anew = fresh and rounds > 1
    if colluders == DEFAULT_COALITION and (anew or reports not in (None, cluster_size)):
        colluders = ()
    guarantees = views.views(
        cluster_size=cluster_size,
        flip_probability=flip_probability,
        delta=delta,
        num_classes=num_classes,
        colluders=colluders,
        exchange=exchange,
        reports=reports,
        rounds=rounds,
        fresh=fresh,
        tolerated_loss=tolerated_loss,
        rule=rule,
    )
    if colluders is not DEFAULT_COALITION:
        too_many = [count for count in colluders if count >= cluster_size]
        if too_many:
            reason = f"for {too_many[0]}, because a cluster of {cluster_size} has fewer other members"
            warn_of_unused(reason, colluders=too_many)
    holding = None if tolerated_loss is None else planning.holding_minimum(cluster_size, tolerated_loss)
    members = Members(
        size=cluster_size, flip_probability=flip_probability, holding_minimum=holding, adversary=rule.adversary
    )
    release = LabelRounds(
        clusters=(members,),
        num_classes=num_classes,
        rounds=1 if anew or exchange == PERMUTE else rounds,  # another permutation of the same flips adds nothing
        exchange=exchange,
        reports=None if reports == cluster_size else reports,
    )
    accountant = Accountant()
    release_count = rounds if anew else 1
    accountant.record(*[release] * release_count)
    return AccountResult(guarantees=tuple(guarantees), accountant=accountant, rule=rule)


@own_errors
def measure(
    X: Any = None,
    y: npt.ArrayLike | None = None,
    *,
    data: str | Path | Frame | None = _DATA,
    label: str | None = None,
    sizes: Sequence[int] = SIZES,
    cluster_size: int | None = None,
    flip: float | None = None,
    flip_probability: float | None = None,
    epsilon: float | None = None,
    trials: int = _TRIALS,
    confidence: float = AUDIT_CONFIDENCE,
    seed: int = _SEED,
    random_state: Seed = None,
    steps: int = STEPS,
    engine: str = "population",
    peers: int | None = None,
    mechanism: str | object | None = None,
    adversary: Adversary | None = None,
    model: str | None = None,
    settings: Mapping[str, Any] | None = None,
    jobs: int = 1,
    out: str | Path | None = None,
    dask: str | None = None,
) -> MeasureResult:
    """Shows how privacy and accuracy depend on the size of the clusters. **It reads the true labels.**

    For each size, it computes epsilon, measures epsilon with an audit, and trains models to find their accuracy. The
    results are not private, so use data that need no protection. With more than two classes, epsilon has an upper and a
    lower bound, but no estimate, and there is no AUC.

    The epsilon is that of a cluster in which all members take part, or of one pool. For the guarantee of a roster, use
    ``account`` with ``adversary``.

    Args:
        X: Features, shape (n, d), an array or a frame. Without ``y``, the first argument is taken as ``data``.
        y: Labels, shape (n,).
        data: In place of ``X`` and ``y``: a table with a ``label``, as a data frame or a file, or a configuration by
            its name or path.
        label: Name of the table's column that has the labels.
        sizes: Cluster sizes.
        cluster_size: One size, in place of ``sizes``.
        flip: Flip probability for all sizes. Cannot be combined with ``epsilon``.
        flip_probability: Another name of ``flip``.
        epsilon: Target that the flip probability of each size is planned for. Default: 1.
        trials: Number of plain rounds for each lower bound. With real peers the default is enough for an interval.
        confidence: Confidence of each interval and lower bound.
        seed: Seed of all random choices.
        random_state: Another name of ``seed``.
        steps: Length of umbrella sampling; 0 turns it off.
        engine: ``population`` (arrays), or real peers: ``virtual`` (an in-memory network) or ``processes``. They
            run the rule of ``adversary``. The accuracy comes from arrays.
        peers: Number of real peers in each round. Default: 256, and 32 for many trials on ``virtual``.
        mechanism: In place of resampling: a key such as ``cluster_rr``, or your own class, object or ``FILE.py:NAME``.
        adversary: The rule that real peers run, ``malicious`` or ``curious``. Default: as in ``audit``.
        model: The model to train, as in ``simulate``. Default: as ``data`` says, otherwise ``logistic_regression``.
        settings: Values of the configuration by their keys: ``{"data.peers": 200}``. With ``conditions.leaving``,
            this fraction of each cluster is missing from its pool.
        jobs: Number of sizes that are measured at the same time, each in a process.
        out: Directory for rows, table and figure, from which an interrupted call continues. Not with a class or
            object as ``mechanism``.
        dask: Address of a Dask scheduler. Its workers measure, and get the true labels.

    Raises:
        ConfigurationError: The data are not understood, or a number is out of range.

    Example:
        >>> from p2p_labeldp import measure
        >>> found = measure("breast-cancer", sizes=[16, 64], trials=500, steps=0)
        >>> [(row.cluster_size, round(row.flip_probability, 3)) for row in found.rows]
        [(16, 0.061), (64, 0.031)]
    """
    if out is not None and not isinstance(mechanism, str | None):
        raise ConfigurationError("given, but saved rows cannot tell objects apart; give FILE.py:NAME", field="out")
    engine_table.check_peers(engine, peers)
    if cluster_size is not None:
        one_value(sizes=None if sizes is SIZES else list(sizes), cluster_size=[cluster_size])
        sizes = [cluster_size]
    seed = int(one_value(seed=seed, random_state=seed_of(random_state, "random_state")) or 0)
    source = data_arguments(X, y, data, label, usual=_DATA)
    kind = None if mechanism is None else own_mechanism.audited(mechanism)[0]
    noise = {"flip": flip, "flip_probability": flip_probability, "epsilon": epsilon, "mechanism": kind and kind.key}
    changes = changes_of(source.settings_beside(settings), None, **noise, adversary=adversary, model=model)
    resolved = source.resolved(changes, "measure()")
    check_keys(resolved, Use("measure", engine=engine))
    config, table = resolved.config, source.table(resolved)
    given_trials = None if trials is _TRIALS and engine_table.named(engine).has_peers else int(trials)
    question = MeasureSettings(
        config=config,
        table=table,
        trials=given_trials,
        seed=seed,
        confidence=confidence,
        steps=steps,
        engine=engine,
        peers=peer_plan.default_peers(engine, given_trials) if peers is None else peers,
        mechanism=mechanism,
    )
    if steps not in (0, STEPS) and engine_table.named(engine).has_peers:
        warn_of_unused("with real peers, whose rounds are only counted; leave it out", steps=steps)
    if dask is not None and jobs != 1:
        warn_of_unused("with dask, whose workers do the work; leave it out", jobs=jobs)
    measuring.check(question, sizes=list(sizes), jobs=jobs, dask=dask)
    array_warnings.warn_of_table(table or own_table(config), names=True)
    with tempfile.TemporaryDirectory() as temporary, saved_rows.opened(Path(out or temporary)) as kept:
        try:
            rows = measuring.sweep(question, sizes=list(sizes), kept=kept, jobs=jobs, dask=dask)
        finally:  # also after Ctrl-C
            if out is not None and (finished := measuring.finished(question, sizes=sizes, kept=kept)):
                result_files.write(finished, Path(out), question)
    if text := printed_tables.unconverged(rows):
        convergence.report(text)
    by_size = {row.cluster_size: row for row in rows}
    ordered = tuple(by_size[size] for size in sizes)
    return MeasureResult(rows=ordered, data=data_name(config), fixed_epsilon=question.fixed_epsilon)


@curve_arguments.typed_by_epsilons
@own_errors
def compare(
    X: Any = None,
    y: npt.ArrayLike | None = None,
    *,
    data: str | Path | Frame | None = None,
    label: str | None = None,
    classes: Sequence[Any] | None = None,
    peers: int | None = None,
    epsilon: float = python_defaults.EPSILON,
    epsilons: Iterable[float] | None = None,
    clusters: int | None = None,
    cluster_size: int | None = None,
    minimum_size: int = python_defaults.MINIMUM_SIZE,
    tolerated_loss: float = python_defaults.TOLERATED_LOSS,
    test_size: float = python_defaults.TEST_SIZE,
    model: str = python_defaults.MODEL,
    method: LearnerMethod | None = None,
    trials: int = comparing.TRIALS,
    seed: Seed = None,
    random_state: Seed = None,
    mechanism: str | object | None = None,
    adversary: Adversary | None = None,
    settings: Mapping[str, Any] | None = None,
    dask: str | None = None,
) -> Comparison | Curves:
    """Returns the accuracy that each mechanism reaches at the same epsilon. **It reads the true labels many times.**

    Use it to choose a mechanism, on data that need no protection. The mechanisms protect against different adversaries,
    so read each row's guarantee together with its accuracy.

    Args:
        X: Features, shape (n, d), an array or a frame. Without ``y``, the first argument is taken as ``data``.
        y: Labels, shape (n,).
        data: In place of ``X`` and ``y``: a table with a ``label``, or a configuration, as in ``simulate``.
        label: Name of the table's column that has the labels.
        classes: The label space. Default: the values in ``y``.
        peers: Number of rows that become peers. Default: all that are not held out.
        epsilon: Target of every mechanism. The mechanisms protect against different adversaries.
        epsilons: Up to 100 targets, in place of ``epsilon``. The result is then ``Curves``, whose ``plot()`` draws the
            accuracy against them.
        clusters: Number of clusters before small ones are merged. Default: a number that suits the number of rows.
        cluster_size: Clusters of this many members or a few more, in place of ``clusters``.
        minimum_size: Clusters with fewer members are merged.
        tolerated_loss: Fraction of a cluster's answers that may be lost.
        test_size: Fraction of rows that are held out to test each model.
        model: The model to train: ``logistic_regression``, ``linear_svm``, ``naive_bayes``, ``random_forest`` or
            ``nearest_neighbours``.
        method: As in ``simulate``. ``risk`` leaves out the mechanisms that cannot give risks. If only resampling
            gets ``risk`` by default, each other mechanism gets the more accurate of ``means`` and ``plain``. Randomized
            response gets ``risk`` if that is better still.
        trials: Number of trials, 2 to 1000, each with other held-out rows.
        seed: A number or a NumPy generator makes the comparison repeatable.
        random_state: Another name of ``seed``.
        mechanism: Your own class or object, which gets the row ``own``. With ``epsilons``, it is drawn in place of
            masked counts, and so is a key such as ``cluster_rr``.
        adversary: The learner against which the epsilon of resampling holds, as in ``simulate``.
        settings: Values of the configuration by their keys: ``{"data.leave_out": ["name"]}``.
        dask: Address of a Dask scheduler. Its workers run the trials, and get the true labels.

    Raises:
        ConfigurationError: A value is out of range, or the data are not understood.

    Example:
        >>> from p2p_labeldp import compare
        >>> comparison = compare("iris", epsilon=1.0, trials=2, seed=0)
        >>> comparison.rows[0].key
        'resampling'
    """
    targets = curve_arguments.checked(epsilons, epsilon, settings)
    run_seed = seed_of(one_value(seed=seed, random_state=random_state))
    source = data_arguments(X, y, data, label)
    changes = changes_of(
        source.settings_beside(settings),
        peers=peers,
        epsilon=min(targets, default=epsilon),
        clusters=clusters,
        cluster_size=cluster_size,
        minimum_size=minimum_size,
        tolerated_loss=tolerated_loss,
        test_size=test_size,
        model=model,
        method=method,
        adversary=adversary,
    )
    resolved = source.resolved(changes, "compare()", classes=classes, seed=run_seed)
    table = source.table(resolved, classes)
    check_keys(resolved, Use("compare"))
    configs = [with_epsilon(resolved.config, target) for target in targets] or [resolved.config]
    if default_count.is_suggested(resolved, engine="population", note=warn):
        configs = [
            default_count.with_suggested(one, engine="population", seed=run_seed, table=table) for one in configs
        ]
    config = configs[0]
    array_warnings.warn_of_table(table or own_table(config), names=True)
    kind = None if mechanism is None else own_mechanism.kind_of(mechanism)
    result: Comparison | Curves
    if targets:
        result = comparing.compare_epsilons(configs, seed=run_seed, trials=trials, table=table, kind=kind, dask=dask)
    else:
        result = comparing.compare(config, seed=run_seed, trials=trials, table=table, kind=kind, dask=dask)
    if result.unconverged:
        convergence.report(result.unconverged)
    return result
