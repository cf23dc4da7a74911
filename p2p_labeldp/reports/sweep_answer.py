"""The printed answer of a sweep, and the words that its figure shares. A ``record`` is what ``--json`` prints."""

import math
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from p2p_labeldp.common_settings import EPSILON, SETTINGS
from p2p_labeldp.reports.curve_lines import Record
from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.user_io.remedies import Reader, Wording, with_options
from p2p_labeldp.user_io.wording import counted, rounded_up, shortened

NOT_PRIVATE = "A sweep uses seeds and the true labels, so its results are not private."
GUARANTEES = ("epsilon", "delta", "local_epsilon")
LOST_CLUSTERS = "lost-clusters"
_LINES = 22  # of one screen, without those that name the saved files
_FEWEST_POINTS = 4  # that are shown in any case
_MOST_LISTED = 3  # values of one setting in a sentence
_WIDTH = 80
_LONGEST_VALUE = 28
_COLUMNS: dict[str, tuple[str, Callable[[float], str]]] = {
    "reported_share": ("reported", "{:.1%}".format),
    "accuracy": ("accuracy", "{:.3f}".format),
    "auc": ("AUC", "{:.2f}".format),  # a result has no more digits
    "round_seconds": ("seconds", "{:,.0f}".format),
    "messages_per_peer": ("messages", "{:,.0f}".format),
    "epsilon": ("epsilon", rounded_up),
    "delta": ("delta", rounded_up),
}


def name_of(key: str) -> str:
    """Returns the short name of a varied setting."""
    common = (setting.name.replace("_", " ") for setting in SETTINGS if setting.key == key)
    return next(common, key.removeprefix("conditions."))


def text_of(value: Any) -> str:
    """Returns a setting's value as one short line. Of a long path, the end is kept."""
    text = f"{value:.10g}" if isinstance(value, float) else value if isinstance(value, str) else str(value).lower()
    return shortened(text[::-1], _LONGEST_VALUE)[::-1]


def values_of(records: Sequence[Record], name: str) -> list[Any]:
    """Returns the values that some rows or points have in one column."""
    return [record[name] for record in records if record[name] is not None]


def is_shown(record: Record, name: str) -> bool:
    """Returns whether any point has this figure. An epsilon that only repeats its varied target does not count."""
    points = [point for point in record["means"] if point[name] is not None]
    return any(name != "epsilon" or point[name] != point.get(EPSILON.key) for point in points)


def title(record: Record) -> str:
    """Names the data, the number of peers and the engine."""
    return f"{record['data']}: {_span(values_of(record['rows'], 'peers'))} peers on the {record['engine']} engine"


def failures(rows: Sequence[Record]) -> str:
    """Returns a sentence about the runs that their data did not allow; empty if there are none."""
    errors = values_of(rows, "error")
    return f"{len(errors)} of {len(rows)} runs could not start, the first because of {errors[0]}" if errors else ""


def cautions(record: Record) -> Iterator[str]:
    """Yields what a reader must know to compare the points."""
    rows = record["rows"]
    if lost := values_of(rows, "reported").count(0):
        yield f"In {lost} of {len(rows)} rounds no report came. They count like the best constant, without a duration."
    if single := sum(row["clusters"] == 1 and bool(row["delta"]) for row in rows):  # flipping alone has no delta
        yield f"{single} of {len(rows)} rounds had a single cluster, where resampling learns no model."
    if exposed := {row.get("mechanism.kind") or "these settings" for row in rows if row["local_epsilon"] == math.inf}:
        yield f"With {' or '.join(sorted(exposed))}, some party can see true labels."
    changing = record["changing_defaults"].items()
    names = ("exchange.deadlines.*" if ".deadlines." in key else f"{key} ({_span(values)})" for key, values in changing)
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
        words = _in_short(present, values) if len(present) < len(values) else ""
        conditions += [f"{name_of(key)} {words}"] if words else []
        matching *= len(present if words else values)
    named = " and ".join(conditions)
    if matching == len(points):
        return f"At {named}"
    return f"At {len(points):,} of the {matching:,} points" + (f" with {named}" if named else "")


def _in_short(some: Sequence[Any], values: Sequence[Any]) -> str:
    """Names some of a setting's values, as a range if that is possible; empty if they are too many to list."""
    if len(some) > 2 and all(isinstance(value, int | float) for value in values):
        low, high = min(some), max(some)
        if sum(low <= value <= high for value in values) == len(some):
            return f"{text_of(low)} to {text_of(high)}"
    return " or ".join(map(text_of, some)) if len(some) <= _MOST_LISTED else ""


def _advice(record: Record, entries: Sequence[Record], *, verbose: bool) -> Iterator[str]:
    for entry in entries:
        remedy = f"; {entry['remedy']}" if entry["remedy"] else ""
        yield f"{where(record, entry['points'])}, {entry['problem']}{remedy}."
        if verbose and 1 < len(entry["points"]) < len(record["means"]) and len(record["varied"]) > 1:
            listed = ("(" + ", ".join(map(text_of, point.values())) + ")" for point in entry["points"])
            yield f"These points are {', '.join(listed)}."


def _span(values: Sequence[Any]) -> str:
    ends = (round(end, 3) if isinstance(end, float) else end for end in (min(values), max(values)))
    return " to ".join(dict.fromkeys(map(text_of, ends)))


def guarantee(record: Record, *, mark: str) -> Iterator[str]:
    """Yields the weakest guarantee of all runs, and explains the ``mark`` of the points at which it is not proved."""
    means = record["means"]
    if values_of(means, "local_epsilon"):
        epsilon, delta, local = (rounded_up(max(values_of(means, name))) for name in GUARANTEES)
        yield f"Against the learner alone, epsilon is up to {epsilon} and delta up to {delta};"
        yield f"the local epsilon is up to {local}."
    if False in values_of(means, "epsilon_proved"):
        is_claimed = record["engine"] == "population"  # it has no network, and only it runs a user's mechanism
        yield f"At {mark}, {'nothing is proved' if is_claimed else 'only the local epsilon is proved on that network'}."


def sections(record: Record, *, verbose: bool = False, reader: Reader = str) -> list[layout.TextSection]:
    """Returns the means as a table, with its notes. Without ``verbose``, it has only what fits on one screen."""
    if verbose:
        return _sections(record, record["means"], record["advice"], verbose=True, reader=reader)
    for points, advice in _ever_shorter(record):
        answer = _sections(record, points, advice, verbose=False, reader=reader)
        if len(layout.as_text(answer, width=_WIDTH).splitlines()) <= _LINES:
            break
    return answer


def _ever_shorter(record: Record) -> Iterator[tuple[list[Record], Sequence[Record]]]:
    """Yields the points and the advice to show. First it leaves out points, and then the least important advice."""
    advice = record["advice"]
    for most in range(_LINES, _FEWEST_POINTS - 1, -1):
        yield _chosen(record, most), advice
    for entries in range(len(advice) - 1, 0, -1):
        yield _chosen(record, _FEWEST_POINTS), advice[:entries]


def _chosen(record: Record, most: int) -> list[Record]:
    """Returns up to ``most`` points. As far as possible they have every value of the first setting, like the figure."""
    means = record["means"]
    first_values, *_ = record["varied"].values()
    points_per_value = len(means) // len(first_values)
    shown_per_value = max(1, most // len(first_values))
    return [point for index, point in enumerate(means) if index % points_per_value < shown_per_value][:most]


def _sections(
    record: Record, shown: Sequence[Record], advice: Sequence[Record], *, verbose: bool, reader: Reader
) -> list[layout.TextSection]:
    means, varied = record["means"], record["varied"]
    columns = [[name_of(key), *(text_of(point[key]) for point in shown)] for key in varied]
    if False in values_of(shown, "epsilon_proved"):
        columns.append(["", *("*" * (point["epsilon_proved"] is False) for point in shown)])
    is_whole = len(shown) == len(means)
    for name, (heading, written) in _COLUMNS.items():
        if is_shown(record, name):
            columns.append([heading, *("-" if point[name] is None else written(point[name]) for point in shown)])
    while not verbose and sum(max(map(len, column)) + 2 for column in columns) > _WIDTH + 2:
        constant = [column for column in columns[len(varied) :] if column[0] and len(set(column[1:])) == 1]
        columns.remove((constant or columns)[-1])
        is_whole = False
    headings, *rows = zip(*columns, strict=True)
    table = layout.TextTable(rows, headings, sides="<" * len(varied))
    rest = [] if is_whole else [Wording("--verbose", python=".means") + f" has all columns of all {len(means)} points."]
    if len(advice) < len(record["advice"]):
        rest.append(Wording("--verbose", python=".advice") + " has more advice.")
    notes = " ".join(map(reader, [*rest, *_explanations(record), *guarantee(record, mark="*"), NOT_PRIVATE]))
    heading = f"{title(record)}, means of {counted(record['trials'], 'trial')}"
    remarks = list(filter(None, [*_advice(record, advice, verbose=verbose), " ".join(cautions(record)), notes]))
    return [layout.TextSection("", [heading, table]), layout.TextSection("", remarks)]


def _explanations(record: Record) -> Iterator[str]:
    if constant := values_of(record["means"], "accuracy_majority"):
        non_private = _span(values_of(record["means"], "accuracy_non_private"))
        yield f"The accuracy is {non_private} without privacy, and {_span(constant)} for the best constant."
    if record["engine"] == "population":
        yield with_options("For time and messages, add {}.", "--engine virtual")
    else:
        yield f"Seconds are {record['clock']}, and messages are for each peer."
