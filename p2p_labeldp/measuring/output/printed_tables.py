"""The columns of every table that ``measure`` prints. Upper bounds are rounded up, and lower bounds down."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

from p2p_labeldp.measuring.computing import model_quality
from p2p_labeldp.measuring.output import captions, scores
from p2p_labeldp.measuring.row import Row, has_too_few_rows
from p2p_labeldp.reports import measurements
from p2p_labeldp.reports.terminal.layout import TextTable
from p2p_labeldp.results.leading_score import Score
from p2p_labeldp.results.rounding import digits_up, places_down, places_up


@dataclass(frozen=True, slots=True)
class SizeColumn:
    """A column of a table that has a row for each cluster size."""

    heading: str
    cell: Callable[[Row], str]


def _number(heading: str, read: Callable[[Row], float | None], write: Callable[[float], str] = places_up) -> SizeColumn:
    """Returns a column of numbers. An integer stands as it is, and a missing number as ``none``."""

    def cell(row: Row) -> str:
        value = read(row)
        if value is None:
            return "none"
        return str(value) if isinstance(value, int) else write(value)

    return SizeColumn(heading, cell)


def _real_size(row: Row) -> str:
    """Returns the size of the clusters behind the scores, with "all" if every run had a single cluster."""
    if row.accuracy_cluster_size is None:
        return "too few rows" if has_too_few_rows(row) else "none"
    has_one_cluster = row.single_cluster_runs == model_quality.ACCURACY_ROUNDS
    return f"{'all ' if has_one_cluster else ''}{scores.real_size(row)}"


def _count_of_models(row: Row) -> str:
    runs = model_quality.ACCURACY_ROUNDS
    has_runs = row.accuracy is not None or row.runs_without_model
    return f"{runs - (row.runs_without_model or 0)} of {runs}" if has_runs else "none"


def _share(share: float) -> str:
    return f"{share:.2f}" if share == round(share, 2) else f"{share:.5g}"


_SIZE = _number("size", lambda row: row.cluster_size)
_POOL = _number("pool", lambda row: row.pool or row.cluster_size)
_FLIP = _number("flip", lambda row: row.flip_probability, "{:.5g}".format)
_DELTA = _number("delta", lambda row: row.delta, digits_up)
_STATED = _number("stated", lambda row: row.epsilon)
_AT_MOST = replace(_STATED, heading="at most")
_LEARNER_ALONE = replace(_STATED, heading="learner alone")
_AT_LEAST = _number("at least", lambda row: row.epsilon_lower, places_down)
_RESAMPLING = _number("resampling", lambda row: row.resampling_epsilon_lower, places_down)
_EXACT_OF_RESAMPLING = _number("exact", lambda row: row.resampling_epsilon)
_COLLUDER = _number("1 colluder", lambda row: row.colluder_epsilon)
_LARGER_DELTA = _number("larger delta", lambda row: row.mate_delta, digits_up)
_COLLUDER_AT_LARGER_DELTA = _number("1 colluder at that delta", lambda row: row.mate_epsilon)
_LOCAL = _number("local", lambda row: row.local_epsilon)
_SHUFFLE = _number("shuffle", lambda row: row.shuffle_epsilon)
_PAPER = _number("paper ~", lambda row: row.paper_epsilon)
_TRIALS = _number("trials", lambda row: row.trials)
_TOLERATED = _number("tolerated", lambda row: row.tolerated_loss, _share)
_RULE = SizeColumn("rule", lambda row: row.adversary or "none")
_VERDICT = SizeColumn("verdict", lambda row: row.verdict)
_REAL_SIZE = SizeColumn("at size", _real_size)
_MODELS = SizeColumn("models", _count_of_models)


def _exact(rows: Sequence[Row]) -> SizeColumn:
    return replace(_STATED, heading=captions.name_of_calculated(rows))


def _estimate(rows: Sequence[Row]) -> SizeColumn:
    return _number(captions.name_of_estimate(rows), lambda row: row.epsilon_measured, "{:.3f}".format)


def _interval(rows: Sequence[Row]) -> SizeColumn:
    heading = f"{measurements.percent(rows[0].confidence)} interval"
    return SizeColumn(heading, lambda row: measurements.between(row.epsilon_measured_low, row.epsilon_measured_high))


def _score(rows: Sequence[Row]) -> SizeColumn:
    score = scores.leading(rows)
    return _number(score.printed, lambda row: scores.mean_of(row, score).value, "{:.3f}".format)


def _sizes(rows: Sequence[Row]) -> list[SizeColumn]:
    return [_SIZE, _POOL] if any(row.pool for row in rows) else [_SIZE]


def _about_models(rows: Sequence[Row]) -> list[SizeColumn]:
    """Returns the columns of the leading score: its mean, the real size, and the runs if some gave no model."""
    columns = [_score(rows), _REAL_SIZE]
    return [*columns, _MODELS] if any(row.runs_without_model for row in rows) else columns


def main_table(rows: Sequence[Row]) -> TextTable:
    """Returns the table of the usual answer. It must fit into a terminal of 80 columns."""
    return _table(rows, _main_columns(rows))


def _main_columns(rows: Sequence[Row]) -> list[SizeColumn]:
    has_leavers = rows[0].tolerated_loss is not None
    if not captions.are_resampling(rows):
        epsilons = _stated_and_attacked(rows)
    elif rows[0].classes > 2:
        epsilons = [_AT_MOST, _AT_LEAST]
    elif all(row.epsilon_measured is None for row in rows):
        epsilons = [_exact(rows), _AT_LEAST]
    elif has_leavers:
        epsilons = [_exact(rows), _estimate(rows)]
    else:
        epsilons = [_exact(rows), _estimate(rows), _interval(rows)]
    columns = [*_sizes(rows), _DELTA, *epsilons]
    if has_local_column(rows):
        columns.append(_LOCAL)
    if has_leavers:
        columns.append(_TOLERATED)
    return [*columns, *_about_models(rows)]


def _stated_and_attacked(rows: Sequence[Row]) -> list[SizeColumn]:
    """Returns the epsilons of another mechanism than resampling, as far as it has them."""
    columns = [_AT_LEAST] if captions.states_nothing(rows) else [_STATED, _AT_LEAST]
    if any(row.epsilon_measured is not None for row in rows):
        return [*columns, _estimate(rows)]
    if not captions.has_resampling_beside(rows):
        return columns
    return [*columns, _RESAMPLING, _EXACT_OF_RESAMPLING] if rows[0].classes == 2 else [*columns, _RESAMPLING]


def has_local_column(rows: Sequence[Row]) -> bool:
    """Returns whether the local epsilon depends on the size, and the main table has room for it."""
    has_room = rows[0].tolerated_loss is None
    return can_trust_flips(rows) and has_room and len({row.flip_probability for row in rows}) > 1


def can_trust_flips(rows: Sequence[Row]) -> bool:
    """Returns whether the local epsilon, which rests on the flips alone, may be shown."""
    is_doubtful = rows[0].claim or any(row.verdict == "fail" for row in rows)
    return rows[0].flip_probability is not None and not is_doubtful


def one_line(row: Row) -> str:
    """Returns the main figures of a size that has just been finished."""
    left_out = (_interval([row]).heading, _REAL_SIZE.heading)
    columns = [column for column in _main_columns([row]) if column.heading not in left_out]
    cells = {column.heading: column.cell(row) for column in columns}
    if row.accuracy is not None:
        cells[_score([row]).heading] += f" at {scores.real_size(row)}"
    size, *figures = (f"{heading} {cell}" for heading, cell in cells.items())
    return f"{size} {'FAILED' if row.verdict == 'fail' else 'done'}: {', '.join(figures)}"


def all_tables(rows: Sequence[Row], *, verbose: bool) -> list[TextTable]:
    """Returns the tables of Python, or those of ``--verbose``.

    Only ``verbose`` adds the colluder's epsilon at its larger delta. It can be smaller than that of the learner alone,
    so it gets a table of its own.
    """
    resamples = captions.are_resampling(rows)
    # Each score has a table of its own, and in a terminal the first table has no room for it.
    about_models = [] if verbose else _about_models(rows)
    layouts = [[*_sizes(rows), *_audit_columns(rows), *about_models]]
    if resamples:
        layouts.append(_adversary_columns(rows))
    if verbose and resamples:
        layouts.append([_SIZE, _LARGER_DELTA, _COLLUDER_AT_LARGER_DELTA])
    tables = [_table(rows, columns) for columns in layouts]
    return tables + [_table_of_score(rows, score) for score in scores.measured(rows) if scores.fullest(rows, score)]


def _audit_columns(rows: Sequence[Row]) -> list[SizeColumn]:
    if not captions.are_resampling(rows):
        flip = [] if rows[0].flip_probability is None else [_FLIP]
        return [*flip, _DELTA, *_stated_and_attacked(rows), _VERDICT]
    if rows[0].classes > 2:
        return [_FLIP, _DELTA, _AT_MOST, _AT_LEAST, _VERDICT]
    return [_FLIP, _DELTA, _estimate(rows), _interval(rows), _exact(rows), _AT_LEAST, _VERDICT]


def _adversary_columns(rows: Sequence[Row]) -> list[SizeColumn]:
    columns = [_SIZE, _LEARNER_ALONE, _COLLUDER, _LOCAL]
    if rows[0].classes == 2:
        columns += [_SHUFFLE, _PAPER]
    columns.append(_TRIALS)
    if rows[0].adversary:
        columns.append(_RULE)
    if rows[0].tolerated_loss is not None:
        columns.append(_TOLERATED)
    return columns


def _table(rows: Sequence[Row], columns: Sequence[SizeColumn]) -> TextTable:
    body = [[column.cell(row) for column in columns] for row in rows]
    return TextTable(body, [column.heading for column in columns], sides=">")


def _table_of_score(rows: Sequence[Row], score: Score) -> TextTable:
    """Returns a table with the means of a score, their intervals, and both baselines."""
    body = []
    for row in rows:
        mean = scores.mean_of(row, score)
        cells = [str(row.cluster_size), _real_size(row)]
        if mean.value is None:
            body.append([*cells, "0", *["none"] * 4])
            continue
        ends = measurements.between(mean.low, mean.high)
        baselines = ("none" if one is None else f"{one:.3f}" for one in (mean.without_knowledge, mean.non_private))
        body.append([*cells, str(mean.count), f"{mean.value:.3f}", ends, *baselines])
    heads = ["size", "at size", "runs", score.printed, "95 % interval", score.baseline_name, "without privacy"]
    return TextTable(body, heads, sides=">")
