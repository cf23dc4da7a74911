"""Nothing public is computed from protected rows: with the secrets fixed, one protected cell changes only the model.

Each test changes one cell of the input file itself, so that the reader of tables is tested too.
"""

import io
import json
from pathlib import Path

import msgspec
import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support import depth
from support.inputs import patient_table, workbooks

from p2p_labeldp import config, federate, randomness
from p2p_labeldp.cli import main
from p2p_labeldp.cli.output import progress
from p2p_labeldp.data import row_order
from p2p_labeldp.data.user_tables import divided_rows
from p2p_labeldp.optional.updates import experiment, given_rows, table_split
from p2p_labeldp.optional.updates.engines.interface import Trained, TrainedModel

ROWS = 200
CHANGES = [
    *(("age", text) for text in ("1e300", "-1e19", "999", "-1", "0", "", "NA", "nan", "inf", "old", "unknown", "<18")),
    *(("age", text) for text in ("55 years", "55%", "1,234.5", "2020-01-01", "٥٥", "age", "outcome", "Total")),
    *(
        ("weight", text)
        for text in ("75,5", "1.075,5", "7.5e1", "75 kg", "165 lb", "#DIV/0!", "=1+1", "a;b;c;d;e;f;g;h")
    ),
    *(("sex", text) for text in ("diverse", "MALE", "mael", "", "1", 'say "no"', "two\nlines", "\0", "\x01" * 300)),
    *(("ward", text) for text in ("west", "北", "-", "+", "x" * 100_000)),
    *(("dose", text) for text in ("", "2.5", "-99")),
    *(("no.", text) for text in ("Total", "7", "", "A-17")),
    *(("outcome", text) for text in ("ill", "well", "dead", "", "ILL", "il", "?", "1", "average")),
]


@pytest.fixture(autouse=True)
def _fixed_secrets(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(row_order, "_secret", lambda: b"s" * 32)
    monkeypatch.setattr(randomness, "secure", lambda: randomness.Secret(b"k" * 32))
    monkeypatch.setattr(progress, "SECONDS_UNNOTICED", 600.0)


def protected_positions():
    _, protected = divided_rows.positions(np.arange(ROWS), share=0.2, words=table_split.words_of(None))
    return protected.tolist()


def changed(row, column, value):
    table = patient_table.rows(ROWS)
    table[row][patient_table.NAMES.index(column)] = value
    return table


def split_of(data, name="t.csv", overrides=()):
    if data is not None:
        Path(name).write_bytes(data)
    return table_split.of_config(config.from_mapping({"data": {"csv": name, "label": "outcome"}}, overrides), seed=None)


def assert_only_one_peer_differs(before, after, row):
    """The central guarantee also needs that a cell changes no other peer's row, and not who is which peer."""
    assert msgspec.json.encode(after.public) == msgspec.json.encode(before.public)
    assert after.notes == before.notes
    assert np.isfinite(after.features).all()
    differs = (after.features != before.features).any(axis=1) | (after.labels != before.labels)
    assert set(np.flatnonzero(differs).tolist()) <= {protected_positions().index(row)}


@pytest.mark.slow
@pytest.mark.parametrize("place", depth.cases([min, max], usual=[min]), ids=["first", "last"])
def test_a_cell_changes_its_own_peer_only(place):
    before, row = split_of(patient_table.text(patient_table.rows(ROWS)).encode()), place(protected_positions())
    for column, value in CHANGES:
        assert_only_one_peer_differs(before, split_of(patient_table.text(changed(row, column, value)).encode()), row)


@pytest.mark.slow
@settings(max_examples=depth.choose(usual=8, full=25), database=None)
@given(
    st.integers(0, 159),
    st.sampled_from(patient_table.NAMES),
    st.text(st.characters(codec="utf-8", exclude_characters="\r")),
)
def test_any_text_in_any_cell(index, column, value):
    before, row = split_of(patient_table.text(patient_table.rows(ROWS)).encode()), protected_positions()[index]
    assert_only_one_peer_differs(before, split_of(patient_table.text(changed(row, column, value)).encode()), row)


@pytest.mark.medium
@pytest.mark.parametrize("raw", [b"\xfc", b"\xff\xfe", b"\xe2\x82", b"\0", b"75,5", b"1,2,3", b'a"b'])
@pytest.mark.parametrize("column", ["weight", "ward", "outcome"])
def test_bytes_that_damage_a_line(column, raw):
    row = min(protected_positions())
    before = split_of(patient_table.text(patient_table.rows(ROWS)).encode())
    after = split_of(patient_table.text(changed(row, column, "HERE")).encode().replace(b"HERE", raw))
    assert_only_one_peer_differs(before, after, row)


def test_a_decimal_point_among_decimal_commas():
    def data(table):
        commas = [[cell.replace(".", ",").replace("POINT", ".") for cell in row] for row in table]
        return patient_table.text(commas, separator=";").encode()

    before, row = split_of(data(patient_table.rows(ROWS))), min(protected_positions())
    assert before.public.reading.columns[3].categories == ("north", "south", "süd-ost")
    for value in ("75POINT5", "1POINT075", "1POINT075,5"):
        assert_only_one_peer_differs(before, split_of(data(changed(row, "weight", value))), row)


@pytest.mark.medium
@pytest.mark.parametrize("value", [True, 1e300, "75,5", "heavy", None, "outcome"])
def test_a_cell_of_a_workbook(value):
    def split(table):
        cells = [[*row[:2], row[2] if row[2] == value else 1.0 + i % 3, *row[3:]] for i, row in enumerate(table)]
        workbooks.hiding(Path("t.xlsx"), [["Ward report"], patient_table.NAMES, *cells], corner=(1, 2))
        return split_of(None, "t.xlsx")

    row = protected_positions()[0]  # the first to be stored, so True would come before 1
    assert_only_one_peer_differs(split(patient_table.rows(ROWS)), split(changed(row, "weight", value)), row)


def output_of(table, capsys, *options):
    """Returns everything that the commands print and write."""
    Path("t.csv").write_text(patient_table.text(table), encoding="utf-8")
    settings = patient_table.FEW_ROUNDS if "--public-table=public.csv" in options else patient_table.QUICK
    assert main(["federate", "t.csv", "--label=outcome", "--engine=population", "--out=out", *settings, *options]) == 0
    assert main(["verify", "out"]) == main(["report", "out"]) == 0
    files = {path.name: path.read_bytes() for path in Path("out").iterdir()}
    for path in Path("out").iterdir():
        path.unlink()
    return files | dict(zip(("stdout", "stderr"), capsys.readouterr(), strict=True))


@pytest.mark.slow
@pytest.mark.parametrize(
    "options", [[], ["--json"], ["--public-table=public.csv", "--encoding=utf-8"]], ids=["text", "json", "public"]
)
def test_given_the_model_every_file_and_line_is_the_same(capsys, monkeypatch, caplog, recwarn, options):
    """The rounds are replaced by one fixed model, with cohorts and a duration that depend on the protected rows."""

    def play(prepared, **_):
        number = int(abs(prepared.study.features).sum() + prepared.study.labels.sum()) % 97
        parameters = (1.0, *[0.0] * (prepared.model.dimension - 1))
        model = TrainedModel(parameters=parameters, cohorts=(number,) * 3, participations={"0": number}, complete=True)
        return Trained(model=model, seconds=number, messages=number, bytes=number)

    monkeypatch.setattr(experiment, "play", play)
    Path("public.csv").write_text(patient_table.text(patient_table.rows(80)), encoding="utf-8")
    before, row = output_of(patient_table.rows(ROWS), capsys, *options), max(protected_positions())
    # test_a_cell_changes_its_own_peer_only has all changes at both depths.
    step = depth.choose(usual=29, full=11) if options else depth.choose(usual=8, full=3)
    for column, value in CHANGES[::step]:
        assert output_of(changed(row, column, value), capsys, *options) == before, (column, value)
    assert not caplog.records
    assert not [one for one in recwarn if issubclass(one.category, RuntimeWarning | UserWarning)]


@pytest.mark.medium
def test_with_real_rounds_only_the_model_and_what_follows_from_it_change(capsys):
    before, row = output_of(patient_table.rows(ROWS), capsys), max(protected_positions())
    assert output_of(patient_table.rows(ROWS), capsys) == before
    after = output_of(changed(row, "age", "1e9"), capsys)
    assert after["model.npz"] != before["model.npz"]
    assert all(after[name] == before[name] for name in ("config.json", "columns.json", "stderr"))
    one, other = (json.loads(files["result.json"]) for files in (before, after))
    assert {key for key in one if one[key] != other[key]} <= {"parameters_digest", "accuracy", "verdict"}
    one, other = (json.loads(files["guarantee.json"])["statement"] for files in (before, after))
    assert {key for key in one if one[key] != other[key]} == {"files"}


def test_a_held_out_cell_does_show():
    """So the tests above can notice a difference."""
    row = next(i for i in range(ROWS) if i not in protected_positions())
    before, after = (
        split_of(patient_table.text(one).encode()) for one in (patient_table.rows(ROWS), changed(row, "age", "90"))
    )
    assert after.public.shift != before.public.shift


@pytest.mark.slow
@pytest.mark.parametrize("as_frame", [False, True], ids=["array", "frame"])
def test_a_cell_of_rows_that_a_program_gives(as_frame):
    pandas = pytest.importorskip("pandas")
    row = min(protected_positions())
    quick = {"updates.rounds": 3, "updates.sampling_rate": 1, "data.test_share": 0.2}

    def public_part(column=None, value=None):
        table = [[int(one[1]), float(one[2]), int(one[6] == "ill")] for one in patient_table.rows(ROWS)]
        if column is not None:
            table[row][column] = value
        features = [one[:2] for one in table]
        X = pandas.DataFrame(features, columns=["age", "weight"]) if as_frame else features
        model = federate(X=X, y=[one[2] for one in table], settings=quick)
        return model.run.parameters, model.run.model.reading, model.notes, model.warnings, model.classes_.tolist()

    before = public_part()
    for change in [
        (0, 1e308),
        (0, np.nan),
        (0, 0.5),
        (1, -np.inf),
        (1, None),
        (2, 7),
        (2, None),
        (2, "x"),
        (2, np.nan),
    ]:
        assert public_part(*change) == before, change
    if as_frame:
        assert public_part(0, "old") == before


@pytest.mark.parametrize("kind", ["frame", pytest.param("parquet", marks=pytest.mark.slow)])
@pytest.mark.parametrize("texts", [["5 mg", "10 mg", "20 mg"], ["<5", "<10", "7", "8", "9"]], ids=["units", "limits"])
def test_no_note_quotes_a_protected_cell_that_a_held_out_row_has_too(monkeypatch, kind, texts):
    pandas, rng = pytest.importorskip("pandas"), np.random.default_rng(0)
    monkeypatch.setattr(row_order, "position_words", lambda count: np.arange(count, 0, -1))  # holds out the last rows
    table = pandas.DataFrame(
        {"dose": rng.choice(texts, ROWS), "a": rng.normal(size=ROWS), "outcome": np.arange(ROWS) % 2}
    )

    def notes(first):
        table.loc[0, "dose"] = first
        if kind == "frame":
            return of_frame(table)[0].notes
        table.to_parquet("t.parquet")
        return split_of(None, "t.parquet").notes

    assert any("dose" in note for note in notes(texts[0]))
    assert notes(texts[0]) == notes(texts[1]) == notes(texts[2])


def of_frame(table):
    features = table.drop(columns="outcome")
    return given_rows.split(features, table["outcome"], public=None, classes=None, share=0.2, seed=None)


@pytest.mark.parametrize(("column", "cell"), [(0, ""), (1, "perhaps"), (1, ""), (2, "")])
def test_a_protected_cell_that_changes_the_type_of_a_column_of_a_frame(column, cell):
    pandas = pytest.importorskip("pandas")
    rows = [[str(1 + i % 3), "TRUE" if i % 7 < 3 else "FALSE", str(i % 2)] for i in range(ROWS)]

    def public_part():
        table = pandas.read_csv(io.StringIO(patient_table.text(rows, names=["stage", "smoker", "outcome"])))
        found, classes = of_frame(table.astype({"stage": "category"}))
        return msgspec.json.encode(found.public), found.notes, repr(classes)

    before = public_part()
    rows[protected_positions()[0]][column] = cell
    assert public_part() == before
