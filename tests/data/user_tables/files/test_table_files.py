"""Every file format gives the same table. Other files are refused with advice on how to export a table."""

import gzip
import io
import zipfile
from contextlib import suppress

import pytest
from support.inputs.plain_workbook import CELLS, workbook
from support.inputs.table_formats import named

from p2p_labeldp.data import user_tables
from p2p_labeldp.data.user_tables import Choices
from p2p_labeldp.data.user_tables.files import file_kinds
from p2p_labeldp.errors import ConfigurationError

NAMES = ("age", "ward", "state")
ROWS = [(30 + i * 7 % 41, ["A", "B", "C"][i % 3], "ill" if i % 3 else "well") for i in range(40)]
TEXT = "\n".join(",".join(map(str, row)) for row in (NAMES, *ROWS)) + "\n"


def check(path, **choices):
    found = user_tables.look(path, label="state", choices=Choices(**choices))
    assert len(found.rows) == 40
    assert found.table.names == ("age", "ward=A", "ward=B", "ward=C")
    assert found.table.features[:2].tolist() == [[30, 1, 0, 0], [37, 0, 1, 0]]
    return found


def refused(path, **choices):
    with pytest.raises(ConfigurationError) as caught:
        user_tables.look(path, label="state", choices=Choices(**choices))
    return str(caught.value)


def test_compressed_text_is_read(tmp_path):
    (tmp_path / "t.csv.gz").write_bytes(gzip.compress(TEXT.encode("utf-8-sig")))
    check(tmp_path / "t.csv.gz")
    with zipfile.ZipFile(tmp_path / "t.zip", "w") as archive:
        archive.writestr("one.csv", TEXT)
        archive.writestr("__MACOSX/._one.csv", "x")
    check(tmp_path / "t.zip")
    with zipfile.ZipFile(tmp_path / "t.zip", "a") as archive:
        archive.writestr("two.csv", TEXT)
    assert named(refused(tmp_path / "t.zip")) == {"t.zip", "one.csv", "two.csv", "--sheet"}
    check(tmp_path / "t.zip", sheet="two.csv")


def test_the_sheet_with_the_label_is_read(tmp_path):
    pytest.importorskip("python_calamine")
    about, data = ([("made by", "hand"), ("in", 2026)], "B2"), ([NAMES, *ROWS], "C41")
    check(workbook(tmp_path / "one.xlsx", {"Data": data}))
    found = check(workbook(tmp_path / "two.xlsx", {"About": about, "Data": data}))
    assert (found.findings[0].kind, named(found.findings[0].text)) == ("layout", {"Data", "2"})
    book = workbook(tmp_path / "three.xlsx", {"2025": data, "2026": data})
    assert named(refused(book)) == {"2", "2025", "2026", "--sheet"}
    check(book, sheet="2026")
    assert named(refused(book, sheet="2027")) == {"2027", "2025", "2026"}


def test_numbers_of_a_workbook_are_no_question(tmp_path):
    pytest.importorskip("python_calamine")
    rows = [("x", "y", "state"), *((1.005 + i, f"{i % 7},5", state) for i, (_, _, state) in enumerate(ROWS))]
    found = user_tables.look(workbook(tmp_path / "t.xlsx", {"Data": (rows, "C41")}), label="state")
    assert found.table.features[1].tolist() == [2.005, 1.5]


def test_merged_cells_have_their_value_only_in_the_first(tmp_path):
    rows = [NAMES, ROWS[0], (37, "", "ill"), *ROWS[2:]]
    book = workbook(tmp_path / "t.xlsx", {"Data": (rows, "C41")}, merged="B2:B3")
    table = user_tables.look(book, label="state").table
    assert table.features[:2, table.names.index("ward=A")].tolist() == [1, 0]


def test_the_size_that_a_sheet_states_does_not_count(tmp_path):
    check(workbook(tmp_path / "t.xlsx", {"Data": ([NAMES, *ROWS], "XFD1048576")}))


@pytest.mark.parametrize("kind", ["parquet", "feather", "sav", "dta"])
def test_files_of_other_programs_are_read(tmp_path, kind):
    path = tmp_path / f"table.{kind}"
    columns = {name: [row[i] for row in ROWS] for i, name in enumerate(NAMES)}
    if kind in ("parquet", "feather"):
        pyarrow = pytest.importorskip("pyarrow")
        from pyarrow import feather, parquet

        write = parquet.write_table if kind == "parquet" else feather.write_feather
        write(pyarrow.table(columns), str(path))
    else:
        pyreadstat = pytest.importorskip("pyreadstat")
        pandas = pytest.importorskip("pandas")
        frame = pandas.DataFrame({**columns, "ward": ["ABC".index(ward) + 1 for ward in columns["ward"]]})
        write = pyreadstat.write_sav if kind == "sav" else pyreadstat.write_dta
        write(frame, str(path), variable_value_labels={"ward": {1: "A", 2: "B", 3: "C"}})
    check(path)


@pytest.mark.slow
def test_files_that_would_fill_memory_are_refused_early(tmp_path, monkeypatch):
    packed = io.BytesIO()
    with gzip.GzipFile(fileobj=packed, mode="wb") as file:
        for _ in range(80):
            file.write(b"1,x\n" * (1 << 18))
    (tmp_path / "t.gz").write_bytes(packed.getvalue())
    assert str(file_kinds.MAX_RATIO) in named(refused(tmp_path / "t.gz"))
    (tmp_path / "line.csv").write_bytes(b"a,state\n" + b"1," * (9 << 20))
    assert "8 MiB" in refused(tmp_path / "line.csv")
    monkeypatch.setattr("p2p_labeldp.data.user_tables.files.records.MAX_CELLS", 100)
    (tmp_path / "rows.csv").write_text(TEXT)
    assert named(refused(tmp_path / "rows.csv")) == {"40", "3", "33"}


@pytest.mark.parametrize(
    ("start", "remedy"),
    [
        (b"SQLite format 3\0", "sqlite3 -header -csv"),
        (gzip.compress(b"X\n\0\0\0\3", mtime=0), "write.csv(readRDS(FILE)"),
        (b"\xef\xbb\xbf<!DOCTYPE html><table>", "spreadsheet"),
        (b"PAR1" + bytes(20), "damaged"),
    ],
)
def test_an_unsupported_file_is_refused_with_a_way_to_export_it(tmp_path, start, remedy):
    if start.startswith(b"PAR1"):
        pytest.importorskip("pyarrow")
    (tmp_path / "table.xls").write_bytes(start)
    assert remedy in refused(tmp_path / "table.xls")


def test_every_advice_continues_the_sentence():
    assert all(what.startswith(("a ", "an ", "packed ")) for what in file_kinds._NO_TABLE.values())


def test_lines_of_a_sheet_that_begins_with_empty_rows_are_those_on_the_screen(tmp_path):
    path = workbook(tmp_path / "lower.xlsx", {"data": ([(), (), (), NAMES, *ROWS], "C44")})
    assert check(path).rows.place(0) == "line 5"


@pytest.mark.parametrize(("value", "number_format"), [(2024013112, 46), (-1e20, 14)], ids=["[h]:mm:ss", "date"])
def test_a_date_or_duration_out_of_range_is_refused_with_its_line(tmp_path, value, number_format):
    path = workbook(tmp_path / "t.xlsx", {"data": ([NAMES, ROWS[0], (value, "A", "ill"), *ROWS], "C43")})
    with zipfile.ZipFile(path) as archive:
        parts = {
            name: archive.read(name).decode().replace('<c r="A3"', '<c s="1" r="A3"') for name in archive.namelist()
        }
    formats = f'<cellXfs><xf numFmtId="0"/><xf numFmtId="{number_format}"/></cellXfs>'
    with zipfile.ZipFile(path, "w") as archive:
        for name, text in {**parts, "xl/styles.xml": f'<styleSheet xmlns="{CELLS}">{formats}</styleSheet>'}.items():
            archive.writestr(name, text)
    assert "line 3 of sheet 'data' has a date or a duration that is out of range" in refused(path)


def test_intervals_in_a_feather_file_give_a_note_or_one_line(tmp_path):
    """Arrow reads them as records, unless pandas has registered its own type for them, as it has after writing one."""
    pandas, pyarrow = pytest.importorskip("pandas"), pytest.importorskip("pyarrow")
    from pyarrow import feather

    frame, path = pandas.DataFrame(ROWS, columns=NAMES), tmp_path / "t.feather"
    bands = pyarrow.DictionaryArray.from_arrays([i % 2 for i in range(40)], [{"left": 0}, {"left": 50}])
    feather.write_feather(pyarrow.table({**frame.to_dict("list"), "band": bands}), str(path))
    assert any("left out 'band'" in one.text for one in check(path).findings)
    frame.assign(band=pandas.cut(frame.age, 3)).to_feather(path)
    with suppress(ConfigurationError):  # which of the two depends on the versions of both libraries
        check(path)


def test_a_damaged_spss_file_is_refused_also_by_an_old_pyreadstat(tmp_path, monkeypatch):
    monkeypatch.delattr(pytest.importorskip("pyreadstat"), "PyreadstatError", raising=False)
    (tmp_path / "t.sav").write_bytes(b"$FL2" + bytes(60))
    assert "is damaged" in refused(tmp_path / "t.sav")
