"""The explanations and warnings that belong to the tables of a measurement."""

from collections.abc import Iterator, Sequence

from p2p_labeldp.config.tolerated_loss import MAJORITY_IN_REAL_ROUNDS, MOST_IF_MALICIOUS
from p2p_labeldp.learning import convergence
from p2p_labeldp.measuring.computing import model_quality
from p2p_labeldp.measuring.computing.variant_audit import NOT_RESAMPLING
from p2p_labeldp.measuring.output import captions, scores, size_choice
from p2p_labeldp.measuring.row import Row, has_too_few_rows, is_resampling
from p2p_labeldp.reports import measurements

_FEW_LOST_CLUSTERS = 0.05
"""A planned tolerated loss loses one cluster in a hundred, so a share up to this one is not worth a note."""
_MOST_OF_EQUAL_PARTS = 1.5
"""Equal clusters have at most this multiple of the size. That happens with two, if the rows are too few for three."""


def unconverged(rows: Sequence[Row]) -> str:
    """Returns a warning that names the cluster sizes at which a fit did not converge; empty if there are none."""
    sizes = [str(row.cluster_size) for row in rows if row.converged is False]
    return convergence.in_some_trials(f"size {', '.join(sizes)}") if sizes else ""


def in_full(rows: Sequence[Row]) -> Iterator[str]:
    """Yields all notes, as ``--verbose`` and Python print them."""
    estimate = captions.name_of_estimate(rows)
    yield from (
        f"{estimate}: {text}" for name, text in measurements.METHODS.items() if name in {r.method for r in rows}
    )
    yield from captions.what_ran(rows)
    yield "at least: lower bound from plain rounds; it assumes only that rounds are independent"
    if rows[0].claim:
        yield captions.about_claim(rows)
    if beside := captions.about_resampling(rows):
        yield beside
    if not captions.are_resampling(rows):
        yield from (f"{where}: attack: {text}" for text, where in captions.sizes_by_text(rows, lambda row: row.attack))
    else:
        if rows[0].classes == 2:
            yield "paper: the paper's rate (flip x size)^(-1/2), no guarantee; inf where it states none"
        yield "epsilon is that of one label; a colluder follows the protocol; against a malicious member, use 'local'"
    if any(row.pool for row in rows):
        yield f"pool: the members that stay; {measurements.POOL}"
    if rows[0].tolerated_loss is not None:
        yield "tolerated: the tolerated loss of the runs behind the scores, whose peers leave at random"
    if any(row.accuracy is not None for row in rows):
        yield "at size: the median cluster of the runs behind the scores, which use arrays"
    if scores.has_low_threshold(rows):
        yield "the models flag the rare class at a low threshold, which costs accuracy on purpose"
    _, reason = size_choice.choose(rows)
    if reason:
        yield reason
    yield from larger_clusters(rows)
    yield from lost_clusters(rows)
    yield from about_real_rounds(rows)
    for method in dict.fromkeys(row.learner_method for row in rows if row.learner_method):
        yield f"the models were trained with the method {method}"
    if warning := unconverged(rows):
        yield warning
    if rows[0].table:
        yield "the scores come from the true labels of your table, so they are not private"
    yield from missing_figures(rows)
    yield from (f"no check failed {caveat}" for caveat in captions.caveats(rows))
    if finding := captions.not_refuted(rows):
        yield f"not refuted: {finding}"
    yield from contradictions(rows)


def about_clusters(row: Row) -> str | None:
    """Returns a finding if the scores come from a single cluster, or from much larger ones."""
    median = row.accuracy_cluster_size or 0
    if row.single_cluster_runs:
        effect = ", whose reported labels are independent of the features" if is_resampling(row) else ""
        return f"{row.single_cluster_runs} of the {model_quality.ACCURACY_ROUNDS} runs had a single cluster{effect}"
    if median > _MOST_OF_EQUAL_PARTS * row.cluster_size:
        return "the rows could not be divided further, because too many are equal"
    return None


def larger_clusters(rows: Sequence[Row]) -> list[str]:
    """Returns each finding of ``about_clusters`` once, with its sizes."""
    return [f"{where}: {finding}" for finding, where in captions.sizes_by_text(rows, about_clusters)]


def lost_clusters(rows: Sequence[Row]) -> list[str]:
    """Returns a finding if the accuracy of some sizes comes from runs that lost many clusters."""
    with_models = [row for row in rows if not row.runs_without_model]  # the others have a warning of their own
    lossy = [row for row in with_models if (row.lost_cluster_share or 0) > _FEW_LOST_CLUSTERS]
    if not lossy:
        return []
    largest = max(row.lost_cluster_share or 0 for row in lossy)
    share = f"{'up to ' if len(lossy) > 1 else ''}{100 * largest:.0f} %"
    return [f"{captions.sizes(lossy)}: {share} of the clusters sent no report"]


def about_real_rounds(rows: Sequence[Row]) -> list[str]:
    """Returns a finding if the runs of some sizes tolerate a loss that a real round would not survive."""
    too_tolerant = [row for row in rows if (row.tolerated_loss or 0) > MOST_IF_MALICIOUS]
    return [f"{captions.sizes(too_tolerant)}: {MAJORITY_IN_REAL_ROUNDS}"] if too_tolerant else []


def missing_figures(rows: Sequence[Row], *, brief: bool = False) -> Iterator[str]:
    """Yields why some sizes have no interval or no score. Runs without a model are named before all figures.

    With ``brief``, it leaves out what the table shows: that the rows are too few, or that there are only bounds.
    """
    has_only_bounds = rows[0].classes > 2 or all(row.no_interval == NOT_RESAMPLING for row in rows)
    if not (brief and has_only_bounds):
        for reason, where in captions.sizes_by_text(rows, lambda row: row.no_interval):
            yield f"{where}: no interval: {reason}"
    to_explain = [row for row in rows if not row.runs_without_model and not (brief and has_too_few_rows(row))]
    for reason, where in captions.sizes_by_text(to_explain, lambda row: row.no_accuracy):
        yield f"{where}: no accuracy: {reason}"


def contradictions(rows: Sequence[Row]) -> Iterator[str]:
    """Yields a finding for each size at which the measured epsilon is clearly above the stated one."""
    for row in rows:
        if finding := contradiction(row):
            yield f"size {row.cluster_size}: {finding}"


def contradiction(row: Row) -> str | None:
    """Returns that finding for one size, if it applies."""
    return measurements.refutation(
        row.epsilon,
        lower_bound=row.epsilon_lower,
        interval_low=row.epsilon_measured_low,
        confidence=row.confidence,
        attack=row.attack,
    )
