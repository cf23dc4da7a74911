"""All tables of a measurement and the notes below them, as ``measure --verbose`` and a Python result print them."""

from collections.abc import Iterator, Sequence

from msgspec.structs import asdict

from p2p_labeldp.api.measuring import captions, size_choice
from p2p_labeldp.api.measuring.model_quality import ACCURACY_ROUNDS
from p2p_labeldp.api.measuring.row import Row
from p2p_labeldp.learning import convergence
from p2p_labeldp.reports import measurements
from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.results.rounding import digits_up, places_down, places_up

COLUMNS = {
    "size": "cluster_size",
    "flip": "flip_probability",
    "delta": "delta",
    "measured": "epsilon_measured",
    measurements.BY_FLIP_RATE: "epsilon_measured",
    "interval": "interval",
    "exact": "epsilon",
    "at least": "epsilon_lower",
    "conforms": "verdict",
    "accuracy": "accuracy",
    "non-private": "accuracy_non_private",
    "shuffle": "shuffle_epsilon",
    "1 colluder": "mate_epsilon",
    "at delta": "mate_delta",
    "local": "local_epsilon",
    "paper ~": "paper_epsilon",
    "trials": "trials",
    "rule": "adversary",
    "stated": "epsilon",
    "verdict": "verdict",
    "pool": "pool",
    "at most": "epsilon",
    "tolerated": "tolerated_loss",
    "median size": "accuracy_cluster_size",
    "accuracy, 95 % interval": "accuracy_interval",
    "AUC": "auc",
    "AUC, 95 % interval": "auc_interval",
    "non-private AUC": "auc_non_private",
}
_PRIVACY = ("size", "flip", "delta", "measured", "interval", "exact", "at least", "conforms")
_ACCURACY = ("accuracy", "non-private")
_COMPARED = ("size", "shuffle", "1 colluder", "at delta", "local", "paper ~", "trials")
_BOUNDED = ("size", "flip", "delta", "at most", "at least", "conforms")
_SPREAD = ("size", "median size", "accuracy, 95 % interval")
_AUC = ("AUC", "AUC, 95 % interval", "non-private AUC")
_STATED = ("size", "delta", "stated", "at least", "verdict")
_FEW_LOST_CLUSTERS = 0.05
"""A planned tolerated loss loses one cluster in a hundred, so a share up to this one is not worth a note."""
_MOST_OF_EQUAL_PARTS = 1.5
"""Equal clusters have at most this multiple of the size. That happens with two, if the rows are too few for three."""


def text(rows: Sequence[Row], *, resamples: bool) -> str:
    """Returns any failure, the tables and the notes. Only a mechanism that ``resamples`` has an estimate."""
    findings = [f"Failed {failure}." for failure in captions.failures(rows)]
    findings += [f"No model {finding}." for finding in captions.missing_models(rows)]
    failures = [layout.TextSection("", [finding]) for finding in findings]
    return layout.as_text([*failures, *sections(rows, resamples=resamples)])


def sections(rows: Sequence[Row], *, resamples: bool) -> list[layout.TextSection]:
    """Like ``text``, with a section for each table and one for the notes."""
    tables = [table(rows, columns) for columns in _columns_of_tables(rows, resamples=resamples)]
    remarks = layout.Bullets(list(notes(rows)))
    return [*(layout.TextSection("", [one]) for one in tables), layout.TextSection("", [remarks])]


def table(rows: Sequence[Row], columns: Sequence[str]) -> layout.TextTable:
    """Returns a table with some of the ``COLUMNS``. Upper bounds are rounded up, lower bounds down."""
    heads = [f"{measurements.percent(rows[0].confidence)} {head}" if head == "interval" else head for head in columns]
    body = [[_cell(row, COLUMNS[head]) for head in columns] for row in rows]
    return layout.TextTable(body, heads, sides=">")


def _columns_of_tables(rows: Sequence[Row], *, resamples: bool) -> list[tuple[str, ...]]:
    """Returns the columns of each table, the main one first."""
    layouts: list[tuple[str, ...]] = [_PRIVACY + _ACCURACY, _COMPARED] if resamples else [_STATED + _ACCURACY]
    if rows[0].classes > 2:
        layouts = [_BOUNDED + _ACCURACY, tuple(head for head in _COMPARED if head not in ("shuffle", "paper ~"))]
    layouts[0] = tuple(captions.heading(rows, head) for head in layouts[0])
    if rows[0].adversary:
        layouts[1] += ("rule",)
    if any(row.pool for row in rows):
        layouts[0] = ("size", "pool", *layouts[0][1:])
    if rows[0].tolerated_loss is not None:
        layouts[1] += ("tolerated",)
    if any(row.accuracy_low is not None for row in rows):
        layouts.append(_SPREAD + _AUC * any(row.auc is not None for row in rows))
    return layouts


def unconverged(rows: Sequence[Row]) -> str:
    """Returns a warning that names the cluster sizes at which a fit did not converge; empty if there are none."""
    sizes = [str(row.cluster_size) for row in rows if row.converged is False]
    return convergence.in_some_trials(f"size {', '.join(sizes)}") if sizes else ""


def notes(rows: Sequence[Row]) -> Iterator[str]:
    """Yields explanations and warnings."""
    estimate = captions.heading(rows, "measured")
    yield from (
        f"{estimate}: {text}" for name, text in measurements.METHODS.items() if name in {r.method for r in rows}
    )
    yield from captions.what_ran(rows)
    yield "at least: lower bound from plain rounds; it assumes only that rounds are independent"
    if rows[0].claim:
        yield f"the mechanism's epsilon is {rows[0].claim}; a lower bound can only refute it"
    if rows[0].flip_probability is not None:
        yield "epsilon is that of one label against the learner"
        if rows[0].classes == 2:
            yield "'paper' is the paper's rate, (flip x size)^(-1/2); without its constants it can be below 'exact'"
            yield "'paper' is inf where that rate is 1 or more, because the paper states nothing there"
        yield "'1 colluder' is a member that follows the protocol; against a malicious member only 'local' holds"
    if any(row.pool for row in rows):
        yield f"pool: the members that stay; {measurements.POOL}"
    if rows[0].tolerated_loss is not None:
        yield "tolerated: the tolerated loss of the runs behind the accuracy, whose peers leave at random"
    if any(row.accuracy_low is not None for row in rows):
        yield f"accuracy: mean of {ACCURACY_ROUNDS} runs with arrays, in clusters of at least this size"
    if constants := [row.accuracy_majority for row in rows if row.accuracy_majority is not None]:
        yield f"always predicting the most frequent class has an accuracy of {constants[0]:.3f}"
    _, reason = size_choice.choose(rows)
    if reason:
        yield reason
    yield from larger_clusters(rows)
    yield from lost_clusters(rows)
    for method in dict.fromkeys(row.learner_method for row in rows if row.learner_method):
        yield f"the models were trained with the method {method}"
    if warning := unconverged(rows):
        yield warning
    if rows[0].table:
        yield "the accuracy was computed from the true labels of your table, so it is not private"
    yield from missing_figures(rows)
    yield from (f"no check failed {caveat}" for caveat in captions.caveats(rows))
    yield from contradictions(rows)


def about_clusters(row: Row) -> str | None:
    """Returns a finding if the accuracy comes from a single cluster, or from much larger ones."""
    median = row.accuracy_cluster_size or 0
    if row.single_cluster_runs:
        effect = "" if row.flip_probability is None else ", whose reported labels are independent of the features"
        return f"{row.single_cluster_runs} of the {ACCURACY_ROUNDS} runs had a single cluster{effect}"
    if median > _MOST_OF_EQUAL_PARTS * row.cluster_size:
        reason = "the rows could not be divided further; equal rows always share a cluster"
        return f"the accuracy is that of clusters of about {median:,.0f}, because {reason}"
    return None


def larger_clusters(rows: Sequence[Row]) -> list[str]:
    """Returns each finding of ``about_clusters`` once, with its sizes."""
    return [f"{where}: {finding}" for finding, where in captions.sizes_by_text(rows, about_clusters)]


def lost_clusters(rows: Sequence[Row]) -> list[str]:
    """Returns a finding if the accuracy of some sizes comes from runs that lost many clusters."""
    lossy = [row for row in rows if (row.lost_cluster_share or 0) > _FEW_LOST_CLUSTERS]
    if not lossy:
        return []
    largest = max(row.lost_cluster_share or 0 for row in lossy)
    share = f"{'up to ' if len(lossy) > 1 else ''}{100 * largest:.0f} %"
    return [f"{captions.sizes(lossy)}: {share} of the clusters sent no report"]


def missing_figures(rows: Sequence[Row]) -> Iterator[str]:
    """Yields why some sizes have no interval or no accuracy. Runs without a model are named before all figures."""
    for reason, where in captions.sizes_by_text(rows, lambda row: row.no_interval):
        yield f"{where}: no interval: {reason}"
    for reason, where in captions.sizes_by_text(rows, lambda row: None if row.runs_without_model else row.no_accuracy):
        yield f"{where}: no accuracy: {reason}"


def contradictions(rows: Sequence[Row]) -> Iterator[str]:
    """Yields a finding for each size at which the measured epsilon is clearly above the stated one."""
    for row in rows:
        if contradiction := measurements.contradiction(asdict(row)):
            yield f"size {row.cluster_size}: {contradiction}"


def _cell(row: Row, name: str) -> str:
    if name.endswith("_interval"):
        low, high = (getattr(row, name.replace("interval", end)) for end in ("low", "high"))
        return "none" if low is None else f"{places_down(low)} to {places_up(high)}"
    if name == "verdict" and row.caveat:
        return "unclear"
    if name == "pool":
        return str(row.pool or row.cluster_size)
    value = measurements.interval(asdict(row)) if name == "interval" else getattr(row, name)
    if value is None:
        return "none"
    if isinstance(value, str | int):
        return str(value)
    if name in ("delta", "mate_delta"):
        return digits_up(value)
    if name in ("flip_probability", "accuracy_cluster_size"):
        return f"{value:.5g}"
    if name == "tolerated_loss":
        return f"{value:.2f}" if value == round(value, 2) else f"{value:.5g}"
    if name == "epsilon_lower":
        return places_down(value)
    return f"{value:.3f}" if name.startswith(("accuracy", "auc", "epsilon_measured")) else places_up(value)
