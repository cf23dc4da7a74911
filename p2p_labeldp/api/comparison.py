"""The function ``compare``, which the command of that name calls too."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import nullcontext
from functools import partial
from pathlib import Path
from typing import Any, Protocol, cast, overload

import numpy.typing as npt

from p2p_labeldp import comparing
from p2p_labeldp.api.arguments import dotted_settings, own_errors
from p2p_labeldp.api.chosen_data import Frame, data_arguments
from p2p_labeldp.api.common_arguments import changes_of, one_value
from p2p_labeldp.api.seeds import Seed, seed_of
from p2p_labeldp.common_settings import EPSILON
from p2p_labeldp.comparing import Comparison, Curves
from p2p_labeldp.comparing.computing.trials import check_epsilons
from p2p_labeldp.comparing.output import result_files
from p2p_labeldp.config import Config, epsilon_list
from p2p_labeldp.config.epsilon_list import with_epsilon
from p2p_labeldp.config.sections import LearnerMethod
from p2p_labeldp.config.uses import Use
from p2p_labeldp.data.datasets import Split
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Adversary
from p2p_labeldp.experiment import configured_data, default_count
from p2p_labeldp.experiment.listener import JobListener
from p2p_labeldp.experiment.request import JobRequest
from p2p_labeldp.mechanisms.kinds import Kind
from p2p_labeldp.own_code import own_mechanism
from p2p_labeldp.results import run_directory
from p2p_labeldp.user_io.wording import counted


class CompareListener(JobListener):
    """Also hears of the clusters of a comparison, and of its files."""

    def clusters_are_chosen(self, configs: Sequence[Config], *, suggested_for: Split | None) -> None:
        """Hears of the configuration of each epsilon, with the rows for which its clusters were suggested, if any."""

    def files_are_written(self, *, has_figure: bool) -> None:
        """Hears that the curves are saved."""


class _Compare[**P](Protocol):
    @overload
    def __call__(self, *args: Any, epsilons: Iterable[float], **kwargs: Any) -> Curves: ...  # type: ignore[overload-overlap]  # the first one wins
    @overload
    def __call__(self, *args: P.args, **kwargs: P.kwargs) -> Comparison: ...


def _typed_by_epsilons[**P](function: Callable[P, Comparison | Curves]) -> _Compare[P]:
    """Tells type checkers which result a call has, so that a caller needs no cast. It changes nothing at run time."""
    return cast("_Compare[P]", function)


def _checked_epsilons(epsilons: object, epsilon: float | None, settings: Mapping[str, Any] | None) -> list[float]:
    """Returns the distinct ``epsilons`` in increasing order; none if that argument was not given."""
    if epsilons is None:
        return []
    if epsilon is not None or dotted_settings(settings).get(EPSILON.key) is not None:
        other = "epsilon" if epsilon is not None else f"settings[{EPSILON.key!r}]"
        raise ConfigurationError(f"given together with {other}; give all values in epsilons", field="epsilons")
    distinct = epsilon_list.checked(epsilons)
    check_epsilons(distinct)
    return distinct


@_typed_by_epsilons
@own_errors
@configured_data.forgetting_tables()
def compare(
    X: Any = None,
    y: npt.ArrayLike | None = None,
    *,
    data: str | Path | Frame | None = None,
    label: str | None = None,
    classes: Sequence[Any] | None = None,
    peers: int | None = None,
    epsilon: float | None = None,
    epsilons: Iterable[float] | None = None,
    groups: npt.ArrayLike | str | None = None,
    clusters: int | None = None,
    cluster_size: int | None = None,
    minimum_size: int | None = None,
    tolerated_loss: float | None = None,
    test_size: float | None = None,
    model: str | None = None,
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
        epsilon: Target of every mechanism. The mechanisms protect against different adversaries. Default: as
            ``data`` says, otherwise 1.
        epsilons: Up to 100 targets, in place of ``epsilon``. The result is then ``Curves``, whose ``plot()`` draws the
            accuracy against them.
        groups: Public cluster of each row, or the name of their column, as in ``simulate``.
        clusters: Number of clusters before small ones are merged. Default: a number that suits the number of rows.
        cluster_size: Clusters of this many members or a few more, in place of ``clusters``.
        minimum_size: Clusters with fewer members are merged. Default: 20.
        tolerated_loss: Fraction of a cluster's answers that may be lost. Default: 0.05.
        test_size: Fraction of rows that are held out to test each model. Default: 0.2.
        model: The model to train: ``logistic_regression`` (the default), ``linear_svm``, ``naive_bayes``,
            ``random_forest`` or ``nearest_neighbours``.
        method: As in ``simulate``. ``risk`` leaves out the mechanisms that cannot give risks. If only resampling
            gets ``risk`` by default, each other mechanism gets the more accurate of ``means`` and its own default.
            Randomized response gets ``risk`` if that is better still. ``corrected`` trains as the paper does: the
            mechanisms without such a loss get ``plain``.
        trials: Number of trials, 2 to 1000, each with other held-out rows.
        seed: A number or a NumPy generator makes the comparison repeatable. None uses randomness of the operating
            system.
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
    targets = _checked_epsilons(epsilons, epsilon, settings)
    if isinstance(X, JobRequest):
        request = X
    else:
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
        request = source.request(changes, "compare", CompareListener(), classes=classes, groups=groups, seed=run_seed)
    listener = request.listener
    assert isinstance(listener, CompareListener)

    request.check_keys(Use("compare"))
    kind = None if mechanism is None else own_mechanism.kind_of(mechanism)
    comparing.check(request.config, seed=request.seed, trials=trials)
    with nullcontext() if request.out is None else run_directory.claimed(request.out) as directory:
        with listener.reading_table():
            request.check_table()
        configs, split = _with_clusters(request, targets)
        listener.clusters_are_chosen(configs, suggested_for=split)
        result = _run_trials(request, configs, are_curves=bool(targets), trials=trials, kind=kind, dask=dask)
        if directory is not None and isinstance(result, Curves):
            with listener.step("drawing the figure"):
                listener.files_are_written(has_figure=result_files.write(result, directory))
    if result.unconverged:
        listener.fits_did_not_converge(result.unconverged)
    return result


def _with_clusters(request: JobRequest, epsilons: Sequence[float]) -> tuple[list[Config], Split | None]:
    """Returns the configuration of each epsilon. If their clusters are suggested, it returns the rows too."""
    configs = [with_epsilon(request.config, epsilon) for epsilon in epsilons] or [request.config]
    if not default_count.is_suggested(request.settings, engine="population", note=request.listener.advise):
        return configs, None
    split = request.split()  # the suggested number can depend on epsilon, but the rows do not
    return [default_count.with_suggested_for(config, split, engine="population") for config in configs], split


def _run_trials(
    request: JobRequest,
    configs: Sequence[Config],
    *,
    are_curves: bool,
    trials: int,
    kind: Kind | None,
    dask: str | None,
) -> Comparison | Curves:
    each = f", each at {counted(len(configs), 'epsilon')}" if are_curves else ""
    with request.listener.step(f"0 of {trials} trials done{each}") as step:

        def on_step(steps: int) -> None:
            done = steps // len(configs)
            rest = "; DP-SGD is left" if done == trials else each  # it runs after all trials
            step.update(f"{done} of {trials} trials done{rest}", steps / len(configs) / (trials + 1))

        at_one = partial(comparing.compare, configs[0], on_trial=on_step)
        at_several = partial(comparing.compare_epsilons, configs, on_step=on_step)
        return (at_several if are_curves else at_one)(
            seed=request.seed,
            trials=trials,
            table=request.table,
            data_directory=request.data_directory,
            kind=kind,
            dask=dask,
        )
