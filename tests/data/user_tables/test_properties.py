"""A table gives the same numbers in any format and spelling. Any bytes give a table or one line, in linear time."""

import json
import time
import zipfile
from random import Random

import msgspec
import numpy as np
import pandas as pd
import pytest
from support.inputs.table_formats import FORMATS, saved
from support.inputs.workbooks import Percent

from p2p_labeldp.data import user_tables
from p2p_labeldp.data.user_tables import Choices, TableReading, own_row, ready_command
from p2p_labeldp.data.user_tables.table import rows_of
from p2p_labeldp.errors import ConfigurationError

pytestmark = pytest.mark.slow

ROWS, DAMAGES = 24, 40
AGES = [30, 41, 41, 52, 63, 74, 35, 46, 57, 68, 79, 30]


def people(random):
    """Returns columns of true values. 'weight' has a gap in its first row."""
    return {
        "weight": [None, 61.5, *(random.randrange(400, 1200) / 10 for _ in range(ROWS - 2))],
        "cells": [float(random.randrange(10, 130) * 100) for _ in range(ROWS - 1)] + [900.0],
        "share": [float(random.randrange(5, 95)) for _ in range(ROWS)],
        "change": [random.randrange(-40, 40) / 4 for _ in range(ROWS)],
        "ward": ["süd", "nord"] * (ROWS // 2),
        "state": ["ill", "well", "well"] * (ROWS // 3),
    }


def spelt(random, path, columns):
    """Saves the columns in a random order, with the signs, units and further lines that the format allows."""
    kind, columns, options = path.name.partition(".")[2], dict(columns), {}
    if kind in ("csv", "csv.gz") or random.random() < 0.3:
        point, group = random.choice([(".", ""), (".", ","), (",", "."), (",", ""), (",", " "), (".", "'")])
        gap, signs = random.choice(["", "NA", "n/a", "-", "#N/A"]), {46: point, 44: group}
        for name, unit in (("weight", " kg"), ("cells", ""), ("share", "%"), ("change", "")):
            form, unit = ",.0f" if name == "cells" else ",.2f", random.choice(["", unit])
            columns[name] = [gap if x is None else format(x, form).translate(signs) + unit for x in columns[name]]
    elif kind in ("xlsx", "ods"):
        columns["share"] = [Percent(x / 100) for x in columns["share"]]
    if kind in ("csv", "csv.gz"):
        options = {"separator": random.choice(",;\t|"), "encoding": random.choice(["utf-8-sig", "utf-8"])}
    if kind in FORMATS[:4]:
        options["above"] = random.choice([[], [("Ward 4", "March")], [("State",), ()]])
        options["below"] = random.choice([[], [(), ("Source: the register",)]])
    case = random.choice([str, str.upper, str.title])
    columns["ward"] = list(map(case, columns["ward"]))
    return saved(path, {case(name): columns[name] for name in random.sample(list(columns), len(columns))}, **options)


def assert_true_values(features, names, columns):
    found = dict(zip(map(str.lower, names), features.T.tolist(), strict=True))
    weights = columns["weight"][1:]
    assert found == {
        **{name: columns[name] for name in ("cells", "share", "change")},
        "weight": [np.median(weights), *weights],
        "weight missing": [1] + [0] * (ROWS - 1),
        "ward=süd": [1, 0] * (ROWS // 2),
    }


@pytest.mark.parametrize("trained", FORMATS)
def test_any_format_and_spelling_gives_run_and_predict_the_same_numbers(tmp_path, trained):
    random = Random(trained)
    for new in FORMATS:
        columns = people(random)
        table = user_tables.load(spelt(random, tmp_path / f"a.{trained}", columns), label="state")
        assert_true_values(table.features, table.names, columns)
        reading = msgspec.json.decode(msgspec.json.encode(table.reading), type=TableReading)
        rows = user_tables.read(spelt(random, tmp_path / f"b.{new}", columns), label=[*columns])
        assert_true_values(reading.apply(rows).features, reading.features, columns)


BOXES = [
    ["Back pain", "Chest rash", "Back rash", "Chest pain", "Back"],
    ["Books, films or music", "Parents' evening", 'The "Times"', "C#", "Käse 🧀", "a\\b"],
    ["bus", "car"],
    [1, 2, 5, 12, 101],
]
IN_FILES = {
    "semicolons": lambda ticks: ";".join(map(str, ticks)),
    "bars": lambda ticks: " | ".join(map(str, ticks)),
    "SharePoint": lambda ticks: ";#".join(map(str, ticks)),
    "printed list": str,
    "printed array": lambda ticks: str(np.array(ticks)),
    "JSON": json.dumps,
}
IN_FRAMES = {
    "lists": list,
    "lists or None": lambda ticks: list(ticks) or None,
    "tuples": tuple,
    "sets": set,
    "arrays": np.array,
    "arrays of objects": lambda ticks: np.array(ticks, dtype=object),
    "lists of NumPy's items": lambda ticks: list(np.array(ticks)),
}
LIST_FORMS = [*IN_FILES, *IN_FRAMES, "parquet", "feather"]


def in_form(form, ticks, folder):
    """Returns a table with the ticks in this form: a data frame, or the path of a file."""
    write = {**IN_FILES, **IN_FRAMES}.get(form, list)
    frame = pd.DataFrame({"x": pd.Series(list(map(write, ticks)), dtype=object), "age": np.resize(AGES, len(ticks))})
    if form in IN_FRAMES:
        return frame
    kind = "csv" if form in IN_FILES else form
    frame["state"] = np.resize(["ill", "well"], len(ticks))
    getattr(frame, f"to_{kind}")(folder / f"t.{kind}", **{"index": False} if kind == "csv" else {})
    return folder / f"t.{kind}"


@pytest.mark.parametrize("boxes", BOXES, ids=lambda boxes: str(boxes[0]))
@pytest.mark.parametrize("trained", LIST_FORMS)
def test_the_same_ticks_give_the_same_features_in_every_form(tmp_path, trained, boxes):
    pytest.importorskip("pyarrow")
    random = Random(f"{trained}{boxes}")
    share = random.uniform(0.2, 0.6)
    ticks = [[box for box in random.sample(boxes, len(boxes)) if random.random() < share] for _ in range(300)]
    expected = {f"x={box}": [float(box in row) for row in ticks] for box in boxes}

    def ticked(features, names):
        return {name: values for name, values in zip(names, features.T.tolist(), strict=True) if name != "age"}

    given = in_form(trained, ticks, tmp_path)
    if trained in IN_FRAMES:
        table = user_tables.from_arrays(given, np.resize([0, 1], len(ticks)), keep=("x",))
    else:
        table = user_tables.load(given, label="state", choices=Choices(keep=("x",)))
    assert ticked(table.features, table.names) == expected
    assert table.columns[0].missing == ticks.count([])

    for form in random.sample(LIST_FORMS, 4):
        given = in_form(form, ticks, tmp_path)
        rows = rows_of(given) if form in IN_FRAMES else user_tables.read(given, label="state")
        assert ticked(table.reading.apply(rows).features, table.names) == expected, form
    for form, write in {**IN_FILES, **IN_FRAMES}.items():
        row = own_row.OwnRow.of([write(ticks[0]), AGES[0]], ["x", "age"], is_raw=True)
        assert own_row.converted(row, table.reading.columns).features == tuple(table.features[0]), form


def damaged(random, data):
    data = bytearray(data)
    for _ in range(random.randint(1, 3)):
        start = random.randrange(len(data) + 1)
        other = random.choice([b"", random.randbytes(1), b"9", b'"', b"\n", data[start // 2 :][:40]])
        data[start : start + random.choice([len(other), 1, 30])] = other
    return bytes(data)


def table_or_one_line(path):
    """Does what ``look`` and ``predict`` do. Returns whether the table could be read."""
    try:
        first = user_tables.look(path, label="state")
    except ConfigurationError as exc:
        assert "\n" not in str(exc)  # noqa: PT017  a table may also be accepted  # a table is right too
        return False
    try:
        last, _ = ready_command.settled(first, Choices(), first.again)
        if last.table is not None:
            assert np.isfinite(last.table.reading.apply(last.rows).features).all()
    except ConfigurationError as exc:
        assert "\n" not in str(exc)  # noqa: PT017  a drawn table may or may not be refused
        assert exc.field != "data.read", "look refuses its own suggestion"  # noqa: PT017  as above
    return True


@pytest.mark.parametrize("kind", FORMATS)
def test_damaged_files_give_a_table_or_one_line(tmp_path, kind):
    random = Random(kind)
    path = spelt(random, tmp_path / f"t.{kind}", people(random))
    assert table_or_one_line(path)
    whole, parts = path.read_bytes(), {}
    if zipfile.is_zipfile(path):
        with zipfile.ZipFile(path) as archive:
            parts = {name: archive.read(name) for name in archive.namelist()}
    for _ in range(DAMAGES):
        path.write_bytes(damaged(random, whole))
        if parts and random.random() < 0.7:  # the checksums of the archive would hide the damage from the parsers
            chosen = random.choices(list(parts), weights=list(map(len, parts.values())))[0]
            with zipfile.ZipFile(path, "w") as archive:
                for name, data in parts.items():
                    archive.writestr(name, damaged(random, data) if name == chosen else data)
        table_or_one_line(path)


def with_cell(text):
    return {"x": [text, *range(11)]}


@pytest.mark.parametrize(
    "columns",
    [
        *(with_cell(f"1{filler * 30_000}x") for filler in (" ", "1", ",", "1 ", ".1", "\u00a0", "(", "a ")),
        with_cell("<" + " " * 30_000 + "x"),
        *(with_cell(f"[{filler * 30_000}(]") for filler in (" ", "1", "1 ", "'", "a ", "a,", "\\", "np.a", "nan ")),
        {"a_" * 30_000: range(12)},
        {f"c{i}": [i, *[""] * 11] for i in range(5_000)},
        {f"c{i}": ["word", *range(11)] for i in range(1_000)},
    ],
    ids=lambda columns: f"{len(columns)} columns",
)
def test_long_cells_and_many_questions_take_linear_time(tmp_path, columns):
    """Each takes at most a second of CPU time. With a step that is quadratic, one of them takes ten or far more."""
    path = saved(tmp_path / "t.csv", {"age": AGES, **columns, "state": ["ill", "well"] * 6})
    start = time.process_time()
    assert table_or_one_line(path)
    assert time.process_time() - start < 8
