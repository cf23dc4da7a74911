"""The function ``measure``."""

import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import numpy.typing as npt

from p2p_labeldp import measuring
from p2p_labeldp.api.arguments import Default, DefaultText, check_keys, own_errors, warn_of_unused
from p2p_labeldp.api.chosen_data import Frame, data_arguments
from p2p_labeldp.api.common_arguments import changes_of, one_value
from p2p_labeldp.api.seeds import Seed, seed_of
from p2p_labeldp.auditing.epsilon_estimates.umbrella import STEPS
from p2p_labeldp.config.uses import Use
from p2p_labeldp.defaults import AUDIT_CONFIDENCE
from p2p_labeldp.engines import table as engine_table
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Adversary
from p2p_labeldp.experiment.configured_data import forgetting_tables
from p2p_labeldp.experiment.request import JobRequest
from p2p_labeldp.learning import convergence
from p2p_labeldp.measuring import MeasureSettings
from p2p_labeldp.measuring.computing import peer_plan, saved_rows, suggested_run
from p2p_labeldp.measuring.output import notes, result_files
from p2p_labeldp.measuring.result import MeasureResult
from p2p_labeldp.own_code import own_mechanism
from p2p_labeldp.series.data_names import data_name

SIZES = (8, 16, 32, 64, 128)
_TRIALS = Default(20_000)
_SEED = Default(0)
_DATA = DefaultText("breast-cancer")


@own_errors
@forgetting_tables()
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
    ``account`` with ``adversary``. Each score is the mean of five runs of ``simulate`` with that ``cluster_size`` and
    the seeds from ``seed`` on. Runs that give no model are left out and counted. The clusters of these runs can be
    larger than the size, and ``accuracy_cluster_size`` says how large they were.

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
            this fraction of the audited cluster is missing from its pool, and peers leave the runs at random. Unless
            ``mechanism.tolerated_loss`` is given, the runs have that of ``plan --leaving``.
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
    resolved = source.resolved(changes, "measure")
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
        keeps_tolerated_loss=suggested_run.TOLERATED_LOSS in resolved.given,
    )
    if steps not in (0, STEPS) and engine_table.named(engine).has_peers:
        warn_of_unused("with real peers, whose rounds are only counted; leave it out", steps=steps)
    if dask is not None and jobs != 1:
        warn_of_unused("with dask, whose workers do the work; leave it out", jobs=jobs)
    measuring.check(question, sizes=list(sizes), jobs=jobs, dask=dask)
    JobRequest(settings=resolved, table=table).check_table()
    with tempfile.TemporaryDirectory() as temporary, saved_rows.opened(Path(out or temporary)) as kept:
        try:
            rows = measuring.sweep(question, sizes=list(sizes), kept=kept, jobs=jobs, dask=dask)
        finally:  # also after Ctrl-C
            if out is not None and (finished := measuring.finished(question, sizes=sizes, kept=kept)):
                result_files.write(finished, Path(out), question)
    if text := notes.unconverged(rows):
        convergence.report(text)
    by_size = {row.cluster_size: row for row in rows}
    ordered = tuple(by_size[size] for size in sizes)
    return MeasureResult(rows=ordered, data=data_name(config), fixed_epsilon=question.fixed_epsilon)
