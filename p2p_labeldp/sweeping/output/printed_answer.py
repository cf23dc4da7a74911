"""The printed answer of a sweep, and the words that its figure shares. A ``record`` is what ``--json`` prints."""

import math
from collections.abc import Iterator, Sequence
from typing import Any

from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.results.leading_score import Score
from p2p_labeldp.sweeping.output import printed_tables as sweep_table
from p2p_labeldp.sweeping.output import scores as sweep_scores
from p2p_labeldp.sweeping.output.scores import Record
from p2p_labeldp.sweeping.output.setting_labels import name_of, value_of
from p2p_labeldp.user_io.remedies import Reader, Wording, with_options
from p2p_labeldp.user_io.wording import counted, rounded_up

NOT_PRIVATE = "A sweep uses seeds and the true labels, so its results are not private."
GUARANTEES = ("epsilon", "delta", "local_epsilon")
LOST_CLUSTERS = "lost-clusters"
_LINES = 22  # of one screen, without those that name the saved files
_FEWEST_POINTS = 4  # that are shown in any case
_MOST_LISTED = 3  # values of one setting in a sentence


def values_of(records: Sequence[Record], name: str) -> list[Any]:
    """Returns the values that some rows or points have in one column."""
    return [record[name] for record in records if record[name] is not None]


def title(record: Record) -> str:
    """Names the data and the number of peers."""
    return f"{record['data']}: {_span(values_of(record['rows'], 'peers'), 'data.peers')} peers"


def failures(rows: Sequence[Record]) -> str:
    """Returns a sentence about the runs that their data did not allow; empty if there are none."""
    errors = values_of(rows, "error")
    return f"{len(errors)} of {len(rows)} runs could not start, the first because of {errors[0]}" if errors else ""


def cautions(record: Record) -> Iterator[str]:
    """Yields what a reader must know to compare the points."""
    rows = record["rows"]
    if single := sum(row["clusters"] == 1 and bool(row["delta"]) for row in rows):  # flipping alone has no delta
        yield f"{single} of {len(rows)} rounds had a single cluster, where resampling learns nothing."
    if exposed := {row.get("mechanism.kind") or "these settings" for row in rows if row["local_epsilon"] == math.inf}:
        yield f"With {' or '.join(sorted(exposed))}, some party can see true labels."
    changing = record["changing_defaults"].items()
    names = ("deadlines" if ".deadlines." in key else f"{name_of(key)} ({_span(ends, key)})" for key, ends in changing)
    if changing:
        yield f"Defaults that also change: {', '.join(dict.fromkeys(names))}."


def where(record: Record, points: Sequence[Record]) -> str:
    """Begins a sentence about some points. It names the values that they have, and counts them if others have these."""
    everywhere = len(record["means"])
    if len(points) == everywhere:
        return "At every point"
    conditions = []
    matching = 1
    for key, values in record["varied"].items():
        at_points = {point[key] for point in points}
        present = [value for value in values if value in at_points]
        words = _in_short(key, present, values) if len(present) < len(values) else ""
        conditions += [f"{name_of(key)} {words}"] if words else []
        matching *= len(present if words else values)
    named = " and ".join(conditions)
    if matching == len(points):
        return f"At {named}"
    return f"At {len(points):,} of the {matching:,} points" + (f" with {named}" if named else "")


def _in_short(key: str, some: Sequence[Any], values: Sequence[Any]) -> str:
    """Names some of a setting's values, as a range if that is possible; empty if they are too many to list."""
    if len(some) > 2 and all(isinstance(value, int | float) for value in values):
        low, high = min(some), max(some)
        if sum(low <= value <= high for value in values) == len(some):
            return f"{value_of(key, low, values)} to {value_of(key, high, values)}"
    return " or ".join(value_of(key, value, values) for value in some) if len(some) <= _MOST_LISTED else ""


def _advice(record: Record, entries: Sequence[Record], *, verbose: bool) -> Iterator[str]:
    for entry in entries:
        remedy = f"; {entry['remedy']}" if entry["remedy"] else ""
        yield f"{where(record, entry['points'])}, {entry['problem']}{remedy}."
        if verbose and 1 < len(entry["points"]) < len(record["means"]) and len(record["varied"]) > 1:
            listed = (_values_at(record, point) for point in entry["points"])
            yield f"These points are {', '.join(listed)}."


def _values_at(record: Record, point: Record) -> str:
    texts = (value_of(key, value, record["varied"][key]) for key, value in point.items())
    return f"({', '.join(texts)})"


def _span(values: Sequence[Any], key: str) -> str:
    ends = [round(end, 3) if isinstance(end, float) else end for end in (min(values), max(values))]
    return " to ".join(dict.fromkeys(value_of(key, end, ends) for end in ends))


def guarantee(record: Record) -> Iterator[str]:
    """Yields the weakest guarantee of all runs."""
    means = record["means"]
    if values_of(means, "local_epsilon"):
        epsilon, delta, local = (rounded_up(max(values_of(means, name))) for name in GUARANTEES)
        yield f"Against the learner alone, epsilon is up to {epsilon} and delta up to {delta};"
        yield f"the local epsilon is up to {local}."


def what_is_proved(record: Record) -> str:
    """Says what holds at the points whose epsilon is not proved."""
    is_claimed = record["engine"] == "population"  # it has no network, and only it runs a user's mechanism
    return "nothing is proved" if is_claimed else "only the local epsilon is proved"


def sections(record: Record, *, verbose: bool = False, reader: Reader = str) -> list[layout.TextSection]:
    """Returns the means as a table, with its notes. Without ``verbose``, it has only what fits on one screen."""
    if verbose:
        return _sections(record, record["means"], record["advice"], verbose=True, reader=reader)
    for points, advice in _ever_shorter(record):
        answer = _sections(record, points, advice, verbose=False, reader=reader)
        if len(layout.as_text(answer, width=sweep_table.WIDTH).splitlines()) <= _LINES:
            break
    return answer


def _ever_shorter(record: Record) -> Iterator[tuple[list[Record], Sequence[Record]]]:
    """Yields the points and the advice to show. First it leaves out points, and then the least important advice."""
    advice = record["advice"]
    _, *others = record["varied"].values()
    fewest = min(_LINES, max([_FEWEST_POINTS, *map(len, others)]))  # so that each value of these has a row
    for most in range(_LINES, fewest - 1, -1):
        yield sweep_table.chosen_points(record, most), advice
    for entries in range(len(advice) - 1, 0, -1):
        yield sweep_table.chosen_points(record, fewest), advice[:entries]


def _sections(
    record: Record, shown: Sequence[Record], advice: Sequence[Record], *, verbose: bool, reader: Reader
) -> list[layout.TextSection]:
    points = len(record["means"])
    table, has_all_columns = sweep_table.table(record, shown, verbose=verbose)
    rest = []
    if len(shown) < points or not has_all_columns:
        rest.append(Wording("--verbose", python=".means") + f" has all columns of all {points} points.")
    if len(advice) < len(record["advice"]):
        rest.append(Wording("--verbose", python=".advice") + " has more advice.")
    notes = " ".join(map(reader, [*rest, _about_costs(record), *guarantee(record), *_about_mark(record), NOT_PRIVATE]))
    heading = f"{title(record)} on the {record['engine']} engine, means of {counted(record['trials'], 'trial')}"
    remarks = list(filter(None, [*_advice(record, advice, verbose=verbose), " ".join(cautions(record)), notes]))
    means: list[layout.Part] = [heading, table, *_baselines(record), *_about_scores(record, shown)]
    return [layout.TextSection("", means), layout.TextSection("", remarks)]


def _baselines(record: Record) -> Iterator[str]:
    """Yields a sentence for each score, with what a reader should compare it to."""
    for score in sweep_scores.shown(record):
        points = [point for point in record["means"] if not sweep_scores.is_misleading(record, point, score)]
        at_points = [sweep_scores.baselines(point, score) for point in points]
        non_private, unknowing = (_score_span(values_of(at_points, name)) for name in at_points[0])
        baseline = "by guessing" if score is Score.AUC else "for the best constant"
        yield f"The {score.printed} is {non_private} without privacy, and {unknowing} {baseline}."


def _score_span(scores: Sequence[float]) -> str:
    if not scores:  # as in the pickle of an earlier version
        return "not known"
    return " to ".join(dict.fromkeys(f"{end:.3f}" for end in (min(scores), max(scores))))


def _about_scores(record: Record, shown: Sequence[Record]) -> Iterator[str]:
    """Explains the scores that stand in parentheses, or are left out."""
    if any(point["accuracy"] is not None and sweep_scores.lacks_models(record, point) for point in shown):
        yield "A score in parentheses is too optimistic: it omits the runs without a model."
    if any(sweep_scores.is_misleading(record, point, Score.ACCURACY) for point in shown):
        yield "The accuracy is left out where the model flags rare cases at a low threshold."


def _about_costs(record: Record) -> str:
    if record["engine"] == "population":
        return with_options("For time and messages, add {}.", "--engine virtual")
    unit = sweep_table.time_unit(record)
    return f"{unit.name.capitalize()} are {record['clock']}, and messages are for each peer."


def _about_mark(record: Record) -> Iterator[str]:
    if False in values_of(record["means"], "epsilon_proved"):
        cause = "" if record["engine"] == "population" else " on that network"
        yield f"At *, {what_is_proved(record)}{cause}."
