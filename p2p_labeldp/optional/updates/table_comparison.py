"""Shows a table's owner which of its cells a public table would not match, before a run spends any privacy.

Unlike a run, this examines the protected cells. So its findings are for the owner's screen, and are never saved.
"""

from collections.abc import Iterator

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables import Choices, Look, protected_rows, table_pairs
from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.columns.column_readings import (
    UNKNOWN,
    CategoryColumn,
    ListColumn,
    NumberColumn,
    missing_texts,
)
from p2p_labeldp.data.user_tables.findings import ColumnSummary, Finding
from p2p_labeldp.data.user_tables.protected_rows import NumberForm
from p2p_labeldp.optional.updates import table_split
from p2p_labeldp.optional.updates.table_split import TableSplit
from p2p_labeldp.results.risk_figures import auc
from p2p_labeldp.user_io.long_names import short_forms

_MANY = 0.05  # share of the rows above which a mismatch must be settled; a few odd cells are usual
_MOSTLY = 0.9  # share of empty cells above which a column counts as empty
_EXAMPLES = 5
_CLEAR_AUC = 0.1  # distance from 0.5 at which a ranking has a direction


def look(protected: str, public: str, *, label: str, choices: Choices) -> Look:
    """Reads both tables as a run does. The columns of the result are those of the public table.

    Raises:
        ConfigurationError: A run would refuse these tables.
    """
    pair = table_pairs.read(protected, public, label=label, choices=choices, words=table_split.words_of(0))
    split, examined = table_split.of_pair(pair, label=label)
    reading = split.public.reading
    own = pair.protected
    rows = protected_rows.taking_part(own.rows, label=label, choices=own.choices)
    form = pair.number_form(reading)
    labels = protected_rows.label_places(rows, reading, choices=own.choices)
    findings = list(_check_labels(reading.label, rows.column(rows.find(reading.label) or ""), labels, reading.classes))
    if not any(finding.open for finding in findings):
        findings += _find_swapped_classes(split)
    for column in reading.columns:
        cells = rows.column(rows.find(column.name) or "")
        if isinstance(column, NumberColumn):
            findings += _check_numbers(column, cells, form)
        elif isinstance(column, ListColumn):
            remedy = f"only its choices {_format_examples(column.choices)} would count; spell them as it does"
            what = "has choices that the public table lacks"
            findings += _find_mismatch(column.name, cells, column.values(cells)[1], what, remedy)
        else:
            findings += _check_categories(column, cells)
    findings += [
        Finding(text=one.wording, kind="public table", open=one.stops_release)
        for one in split.remarks_with(split.findings)
    ]
    only_own = (name for name in own.rows.names if pair.public.rows.find(name) is None)
    left_out = [ColumnSummary(name=name, kind="left out", why="the public table lacks it") for name in only_own]
    return Look(rows=own.rows, label=reading.label, columns=(*examined.columns, *left_out), findings=tuple(findings))


def _check_labels(
    name: str, cells: Cells, places: npt.NDArray[np.int64], classes: tuple[str, ...]
) -> Iterator[Finding]:
    gaps = missing_texts(cells) & (places < 0)
    remedy = f"its classes are {_format_examples(classes)}, and any other label would count as the most frequent one"
    recode = f"{remedy}; translate each with --read {name}:LABEL=CLASS"
    yield from _find_mismatch(
        name, cells, (places < 0) & ~gaps, "has labels that the public table lacks", recode, many=0
    )
    yield from _find_mismatch(name, cells, gaps, "has no label", f"{remedy}; remove these rows", many=0)
    if absent := [one for index, one in enumerate(classes) if index not in places]:
        text = f"in {name!r}, no row has the class {_format_examples(absent)}, which the public table has"
        yield Finding(text=text, column=name, open=len(classes) - len(absent) < 2, reads_labels=True, kind="mismatch")


def _find_swapped_classes(split: TableSplit) -> Iterator[Finding]:
    """Finds two classes whose features differ in one direction in the public rows, and in the other one here."""
    public = split.public
    name = public.reading.label
    is_second = np.array(public.labels) == 1
    if len(public.reading.classes) != 2 or np.ptp(public.labels) == 0:
        return
    public_features, protected_features = (
        (np.asarray(rows) - public.shift) / public.scale for rows in (public.features, split.features)
    )
    direction = public_features[is_second].mean(axis=0) - public_features[~is_second].mean(axis=0)
    if (
        auc(public_features @ direction, is_second) > 0.5 + _CLEAR_AUC
        and auc(protected_features @ direction, split.labels == 1) < 0.5 - _CLEAR_AUC
    ):
        text = (
            f"the classes of {name!r} may be swapped: the features that go with {public.reading.classes[1]!r} in the"
            f" public table go with {public.reading.classes[0]!r} here; check what the codes mean in both tables"
        )
        yield Finding(text=text, column=name, open=True, reads_labels=True, kind="mismatch")


def _check_numbers(column: NumberColumn, cells: Cells, form: NumberForm) -> Iterator[Finding]:
    name = column.name
    values = form.values(column, cells)
    low, high = column.range or (0.0, 0.0)
    unit = f" in {column.unit}" if column.unit else ""
    unread = f"they would count as missing; correct them, or give their values with --read {name}:TEXT=NUMBER"
    yield from _find_mismatch(name, cells, values == UNKNOWN, f"has cells that cannot be read as numbers{unit}", unread)
    outside = f"has numbers far outside the public table's range of {low:g} to {high:g}"
    yield from _find_mismatch(name, cells, column.outside(values), outside, "check their unit and their decimal sign")
    empty_share = np.isnan(values)[cells.codes].mean()
    if empty_share > _MOSTLY:
        text = f"{name!r} is empty in {empty_share:.0%} of the rows; fill it in, or leave it out with --leave-out"
        yield Finding(text=text, column=name, open=True, kind="mismatch")


def _check_categories(column: CategoryColumn, cells: Cells) -> Iterator[Finding]:
    unknown = protected_rows.with_own_dates(column, cells).places(cells) < 0
    remedy = (
        f"they would count as none of its categories {_format_examples(column.categories)}; translate each with --read"
        f" {column.name}:TEXT=CATEGORY"
    )
    yield from _find_mismatch(column.name, cells, unknown, "has categories that the public table lacks", remedy)


def _find_mismatch(
    name: str, cells: Cells, texts: npt.NDArray[np.bool_], what: str, remedy: str, *, many: float = _MANY
) -> Iterator[Finding]:
    """Yields a finding about the ``texts`` that a mask selects, if any. The most frequent ones are its examples."""
    counts = cells.counts() * texts
    if count := int(counts.sum()):
        examples = [cells.texts[i] for i in np.argsort(-counts, kind="stable")[: np.count_nonzero(counts)].tolist()]
        text = f"{name!r} {what} in {count:,} of {len(cells):,} rows ({_format_examples(examples)}); {remedy}"
        yield Finding(text=text, column=name, open=count > many * len(cells), kind="mismatch")


def _format_examples(texts: tuple[str, ...] | list[str]) -> str:
    examples = list(map(repr, short_forms(texts[:_EXAMPLES], 40)))
    if len(texts) > _EXAMPLES:
        examples.append("...")
    return ", ".join(examples)
