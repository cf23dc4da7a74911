"""The printed means of a sweep, and the words that its figure shares. A ``record`` is what ``--json`` prints."""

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
_MOST_POINTS = 12  # that fit on one screen with the notes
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
    means, varied = record["means"], record["varied"]
    shown = means if verbose else means[:_MOST_POINTS]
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
    notes = " ".join(map(reader, [*rest, *_explanations(record), *guarantee(record, mark="*"), NOT_PRIVATE]))
    heading = f"{title(record)}, means of {counted(record['trials'], 'trial')}"
    return [layout.TextSection("", [heading, table]), layout.TextSection("", [*cautions(record), notes])]


def _explanations(record: Record) -> Iterator[str]:
    if constant := values_of(record["means"], "accuracy_majority"):
        non_private = _span(values_of(record["means"], "accuracy_non_private"))
        yield f"The accuracy is {non_private} without privacy, and {_span(constant)} for the best constant."
    if record["engine"] == "population":
        yield with_options("For time and messages, add {}.", "--engine virtual")
    else:
        yield f"Seconds are {record['clock']}, and messages are for each peer."
