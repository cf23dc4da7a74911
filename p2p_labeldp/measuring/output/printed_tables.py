"""All tables of a measurement and the notes below them, as ``measure --verbose`` and a Python result print them."""

from collections.abc import Iterator, Sequence

from msgspec.structs import asdict

from p2p_labeldp.config.tolerated_loss import MAJORITY_IN_REAL_ROUNDS, MOST_IF_MALICIOUS
from p2p_labeldp.learning import convergence
from p2p_labeldp.measuring.computing import model_quality
from p2p_labeldp.measuring.output import captions, scores, size_choice
from p2p_labeldp.measuring.row import TOO_FEW_ROWS, Row
from p2p_labeldp.reports import measurements
from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.results.leading_score import Score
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
    "shuffle": "shuffle_epsilon",
    "learner alone": "epsilon",
    "1 colluder": "colluder_epsilon",
    "larger delta": "mate_delta",
    "1 colluder at that delta": "mate_epsilon",
    "local": "local_epsilon",
    "paper ~": "paper_epsilon",
    "trials": "trials",
    "rule": "adversary",
    "stated": "epsilon",
    "verdict": "verdict",
    "pool": "pool",
    "at most": "epsilon",
    "tolerated": "tolerated_loss",
    "accuracy": "accuracy",
    "AUC": "auc",
    "at size": "accuracy_cluster_size",
    "models": "runs_without_model",
    "non-private": "accuracy_non_private",  # no table of ours has this heading, but released programs can ask for it
}
_PRIVACY = ("size", "flip", "delta", "measured", "interval", "exact", "at least", "conforms")
_COMPARED = ("size", "learner alone", "1 colluder", "local", "shuffle", "paper ~", "trials")
_AT_LARGER_DELTA = ("size", "larger delta", "1 colluder at that delta")
_BOUNDED = ("size", "flip", "delta", "at most", "at least", "conforms")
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


def sections(rows: Sequence[Row], *, resamples: bool, verbose: bool = False) -> list[layout.TextSection]:
    """Like ``text``, with a section for each table and one for the notes.

    Only ``verbose`` adds the colluder's epsilon at its larger delta. It can be smaller than that of the learner alone,
    so it gets a table of its own.
    """
    # The score has a table of its own, and the first table must fit a terminal.
    layouts = _columns_of_tables(rows, resamples=resamples, of_score=() if verbose else score_columns(rows))
    if verbose and resamples:
        layouts.append(_AT_LARGER_DELTA)
    tables = [table(rows, columns) for columns in layouts]
    tables += (_table_of_score(rows, score) for score in scores.measured(rows) if scores.fullest(rows, score))
    remarks = layout.Bullets(list(notes(rows)))
    return [*(layout.TextSection("", [one]) for one in tables), layout.TextSection("", [remarks])]


def table(rows: Sequence[Row], columns: Sequence[str]) -> layout.TextTable:
    """Returns a table with some of the ``COLUMNS``. Upper bounds are rounded up, lower bounds down."""
    heads = [f"{measurements.percent(rows[0].confidence)} {head}" if head == "interval" else head for head in columns]
    body = [[_cell(row, COLUMNS[head]) for head in columns] for row in rows]
    return layout.TextTable(body, heads, sides=">")


def score_columns(rows: Sequence[Row]) -> tuple[str, ...]:
    """Returns the columns of the leading score: its mean, the real size, and the runs if some gave no model."""
    columns = (scores.leading(rows).printed, "at size")
    return (*columns, "models") if any(row.runs_without_model for row in rows) else columns


def _table_of_score(rows: Sequence[Row], score: Score) -> layout.TextTable:
    """Returns a table with the means of a score, their intervals, and both baselines."""
    body = []
    for row in rows:
        mean = scores.mean_of(row, score)
        cells = [str(row.cluster_size), _real_size(row)]
        if mean.value is None:
            body.append([*cells, "0", *["none"] * 4])
            continue
        ends = "none" if mean.low is None or mean.high is None else f"{places_down(mean.low)} to {places_up(mean.high)}"
        baselines = ("none" if one is None else f"{one:.3f}" for one in (mean.without_knowledge, mean.non_private))
        body.append([*cells, str(mean.count), f"{mean.value:.3f}", ends, *baselines])
    heads = ["size", "at size", "runs", score.printed, "95 % interval", score.baseline_name, "without privacy"]
    return layout.TextTable(body, heads, sides=">")


def _columns_of_tables(rows: Sequence[Row], *, resamples: bool, of_score: tuple[str, ...]) -> list[tuple[str, ...]]:
    """Returns the columns of each table about epsilon. The main one comes first, and ends in ``of_score``."""
    layouts: list[tuple[str, ...]] = [_PRIVACY + of_score, _COMPARED] if resamples else [_STATED + of_score]
    if rows[0].classes > 2:
        layouts = [_BOUNDED + of_score, tuple(head for head in _COMPARED if head not in ("shuffle", "paper ~"))]
    layouts[0] = tuple(captions.heading(rows, head) for head in layouts[0])
    if rows[0].adversary:
        layouts[1] += ("rule",)
    if any(row.pool for row in rows):
        layouts[0] = ("size", "pool", *layouts[0][1:])
    if rows[0].tolerated_loss is not None:
        layouts[1] += ("tolerated",)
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
    yield from contradictions(rows)


def about_clusters(row: Row) -> str | None:
    """Returns a finding if the scores come from a single cluster, or from much larger ones."""
    median = row.accuracy_cluster_size or 0
    if row.single_cluster_runs:
        effect = "" if row.flip_probability is None else ", whose reported labels are independent of the features"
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
    if not (brief and rows[0].classes > 2):
        for reason, where in captions.sizes_by_text(rows, lambda row: row.no_interval):
            yield f"{where}: no interval: {reason}"
    to_explain = [row for row in rows if not row.runs_without_model and not (brief and _has_too_few_rows(row))]
    for reason, where in captions.sizes_by_text(to_explain, lambda row: row.no_accuracy):
        yield f"{where}: no accuracy: {reason}"


def contradictions(rows: Sequence[Row]) -> Iterator[str]:
    """Yields a finding for each size at which the measured epsilon is clearly above the stated one."""
    for row in rows:
        if contradiction := measurements.contradiction(asdict(row)):
            yield f"size {row.cluster_size}: {contradiction}"


def _has_too_few_rows(row: Row) -> bool:
    return (row.no_accuracy or "").endswith(TOO_FEW_ROWS)


def _real_size(row: Row) -> str:
    """Returns the size of the clusters behind the scores, with "all" if every run had a single cluster."""
    if row.accuracy_cluster_size is None:
        return "too few rows" if _has_too_few_rows(row) else "none"
    has_one_cluster = row.single_cluster_runs == model_quality.ACCURACY_ROUNDS
    return f"{'all ' if has_one_cluster else ''}{scores.real_size(row)}"


def _cell(row: Row, name: str) -> str:
    if name == "accuracy_cluster_size":
        return _real_size(row)
    if name == "runs_without_model":
        runs = model_quality.ACCURACY_ROUNDS
        has_runs = row.accuracy is not None or row.runs_without_model
        return f"{runs - (row.runs_without_model or 0)} of {runs}" if has_runs else "none"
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
    if name == "flip_probability":
        return f"{value:.5g}"
    if name == "tolerated_loss":
        return f"{value:.2f}" if value == round(value, 2) else f"{value:.5g}"
    if name == "epsilon_lower":
        return places_down(value)
    return f"{value:.3f}" if name.startswith(("accuracy", "auc", "epsilon_measured")) else places_up(value)
