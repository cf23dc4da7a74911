"""A protected table and a public one are each read in their own form, and `look` compares them for their owner."""

import json
import zipfile
from pathlib import Path

import numpy as np
import pytest
from support.inputs import patient_table, workbooks

from p2p_labeldp import config
from p2p_labeldp.cli import main
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.optional.updates import table_split

NAMES = ["age", "glucose", "ward", "ill"]
ROWS = [
    [
        row[1],
        f"{float(row[2]) / 13:.{2 + i % 2}f}",
        row[4].replace("süd-ost", "łódź"),
        "yes" if row[6] == "ill" else "no",
    ]
    for i, row in enumerate(patient_table.rows(200))
]
"""Half of the glucose values have three decimals, as in 5.769, whose point could also separate thousands."""
FORMS = {"points": (",", "."), "commas": (";", ","), "quoted": (",", ","), "swiss": (";", "."), "tabs": ("\t", ",")}


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write(name, rows=ROWS, *, form="points", names=NAMES, encoding="utf-8-sig"):
    separator, decimal = FORMS[form]
    cells = [[cell.replace(".", decimal) for cell in row] for row in rows]
    Path(name).write_bytes(patient_table.text(cells, names=names, separator=separator).encode(encoding))


def split(own="own.csv", public="public.csv", **options):
    mapping = {"data": {"csv": own, "label": "ill", **options}, "updates": {"public_table": public}}
    return table_split.of_config(config.from_mapping(mapping), seed=1)


def assert_read_right(found):
    write("usual-own.csv")
    write("usual-public.csv")
    usual = split("usual-own.csv", "usual-public.csv")
    assert sorted(usual.features[:, 1]) == sorted(float(row[1]) for row in ROWS)
    assert (found.public.features, found.public.labels) == (usual.public.features, usual.public.labels)
    assert np.array_equal(found.features, usual.features)
    assert np.array_equal(found.labels, usual.labels)


@pytest.mark.medium
@pytest.mark.parametrize("own", FORMS)
@pytest.mark.parametrize("public", ["points", "commas"])
def test_each_file_is_read_in_its_own_form(own, public):
    write("own.csv", form=own)
    write("public.csv", form=public)
    assert_read_right(split())


@pytest.mark.medium
@pytest.mark.parametrize(
    "option", [{"decimal": ","}, {"decimal": "."}, {"separator": ";"}, {"separator": ","}], ids=str
)
@pytest.mark.parametrize(("own", "public"), [("commas", "points"), ("points", "commas")])
def test_an_option_applies_to_the_file_that_it_fits(own, public, option):
    write("own.csv", form=own)
    write("public.csv", form=public)
    assert_read_right(split(**option))


@pytest.mark.medium
@pytest.mark.parametrize("encoding", ["cp1250", "utf-16"])
def test_the_encoding_is_that_of_the_protected_file(encoding):
    write("own.csv", encoding=encoding)
    write("public.csv", encoding="utf-8")
    assert_read_right(split(encoding=encoding))


@pytest.mark.parametrize("encoding", ["utf-8", "cp1250"])
def test_the_encoding_is_asked_for_if_a_wrong_one_would_lose_a_category(encoding):
    """The question is the same for both files, so it says nothing about a protected row."""
    write("own.csv", encoding=encoding)
    write("public.csv", encoding="utf-8")
    with pytest.raises(ConfigurationError, match=r"^data.encoding: missing; .*'own.csv'.*'łódź'.*--encoding utf-8"):
        split()
    assert_read_right(split(encoding=encoding))
    assert any("without --encoding" in note for note in split(encoding=encoding).notes) == (encoding != "utf-8")
    assert len(split(leave_out=["ward"]).labels) == len(ROWS)


@pytest.mark.parametrize("encoding", [None, "cp1250"])
def test_a_public_table_must_be_utf_8(encoding):
    write("own.csv", encoding=encoding or "utf-8")
    write("public.csv", encoding="cp1250")
    refusal = r"^updates.public_table: in the public table 'public.csv': line \d+ .*save the file as UTF-8"
    with pytest.raises(ConfigurationError, match=refusal):
        split(encoding=encoding)


@pytest.mark.parametrize("raw", [b"\x81", b"\0", b"\xff\xfe", "ł".encode()])
def test_bytes_of_a_protected_row_cause_no_refusal_and_change_no_other_row(raw):
    write("own.csv", encoding="cp1250")
    write("public.csv", encoding="utf-8")
    before = split(encoding="cp1250")
    header, first, rest = Path("own.csv").read_bytes().split(b"\n", 2)
    Path("own.csv").write_bytes(b"\n".join([header, raw + first, rest]))
    after = split(encoding="cp1250")
    assert after.notes == before.notes
    assert (after.features != before.features).any(axis=1).sum() <= 1


@pytest.mark.medium
def test_a_sheet_applies_to_the_file_that_has_it():
    workbooks.hiding(Path("one.xlsx"), [NAMES, *([row[0], float(row[1]), *row[2:]] for row in ROWS)])
    with zipfile.ZipFile("two.zip", "w") as archive:
        for name, rows in (("old.csv", ROWS[:50]), ("new.csv", ROWS)):
            write(name, rows, form="commas")
            archive.write(name)
    assert_read_right(split("one.xlsx", "two.zip", sheet="new.csv", decimal=","))
    assert_read_right(split("two.zip", "one.xlsx", sheet="new.csv"))
    assert_read_right(split("new.csv", "one.xlsx", sheet="Data"))
    for other in ("two.zip", "new.csv"):
        with pytest.raises(ConfigurationError, match=r"in the protected table 'one.xlsx': 'newer' given|holds"):
            split("one.xlsx", other, sheet="newer")


def test_the_decimal_sign_is_asked_for_if_neither_header_nor_range_can_tell_it():
    wide = [[row[0], f"{float(row[1]) ** 5 / 10:.3f}" if i % 9 else "1.250", *row[2:]] for i, row in enumerate(ROWS)]
    write("own.csv", wide, form="commas")
    write("public.csv", wide)
    with pytest.raises(ConfigurationError, match=r"^data.decimal: missing; .*'own.csv'.*'glucose'"):
        split()
    assert sorted(split(decimal=",").features[:, 1]) == sorted(float(row[1]) for row in wide)


def test_a_protected_cell_changes_no_other_row_and_no_note():
    write("public.csv")
    write("own.csv", form="commas")
    before = split()
    for cell in ("5.5", "1.234,5", "1,234.5", "5.769", "high"):
        Path("own.csv").write_text(
            patient_table.text([[ROWS[0][0], cell, *ROWS[0][2:]]], names=NAMES, separator=";")
            + "".join(Path("own.csv").read_text(encoding="utf-8").splitlines(keepends=True)[2:]),
            encoding="utf-8-sig",
        )
        after = split()
        assert after.notes == before.notes
        assert (after.features != before.features).any(axis=1).sum() <= 1


@pytest.mark.medium
@pytest.mark.filterwarnings("ignore:the reading 'case.category' has no effect")
@pytest.mark.parametrize("has_it", ["own", "public"])
@pytest.mark.parametrize(
    "options", [{"leave_out": ["case"]}, {"leave_out": ["cas*"], "read": ["case:category"]}], ids=str
)
def test_an_option_for_a_column_applies_to_the_file_that_has_it(has_it, options):
    write("own.csv")
    write("public.csv")
    write(f"{has_it}.csv", [[*row, f"C-{i * 7}"] for i, row in enumerate(ROWS)], names=[*NAMES, "case"])
    assert_read_right(split(**options))


def test_labels_that_are_coded_otherwise_can_be_recoded_in_the_protected_table_alone():
    write("own.csv", [[*row[:3], "2" if row[3] == "yes" else "1"] for row in ROWS])
    write("public.csv", [[*row[:3], "1" if row[3] == "yes" else "0"] for row in ROWS])
    assert_read_right(split(read=["ill:1=0", "ill:2=1"]))


def test_a_column_that_only_the_protected_table_has_is_named():
    write("own.csv", [[*row, "1"] for row in ROWS], names=[*NAMES, "dose"])
    write("public.csv")
    assert any("'dose'" in note and "public table" in note for note in split().notes)


@pytest.mark.parametrize(
    ("own", "public", "options", "complaint"),
    [
        (NAMES, [*NAMES[:3], "sick"], {}, "in the public table 'public.csv': no column 'ill'"),
        ([*NAMES[:3], "sick"], NAMES, {}, "in the protected table 'own.csv': no column 'ill'"),
        (["age", "sugar", *NAMES[2:]], NAMES, {}, "in the protected table 'own.csv': no column 'glucose'.*--leave-out"),
        (NAMES, NAMES, {"leave_out": ["case"]}, "data.leave_out: in both tables: no column 'case'"),
        (NAMES, NAMES, {"read": ["case:1=2"]}, "data.read: in both tables: no column 'case'"),
    ],
)
def test_an_error_names_its_table(own, public, options, complaint):
    write("own.csv", names=own)
    write("public.csv", names=public)
    with pytest.raises(ConfigurationError, match=complaint):
        split(**options)


@pytest.mark.slow
def test_deploy_gives_the_peers_the_numbers_of_a_table_with_decimal_commas():
    write("own.csv", [[*row, f"C-{i * 7}"] for i, row in enumerate(ROWS)], form="commas", names=[*NAMES, "case"])
    write("public.csv")
    line = (
        "deploy compose own.csv --label ill --set updates.public_table=public.csv --leave-out case --shards 1 --out run"
    )
    assert main([*line.split(), *patient_table.FEW_ROUNDS]) == 0
    peers = json.loads(Path("run/secrets/shard-0.json").read_text())["peers"]
    assert sorted(peer["example"]["features"][1] for peer in peers) == sorted(float(row[1]) for row in ROWS)


def look(capsys, *options):
    assert main(["look", "own.csv", "--label", "ill", "--public-table", "public.csv", *options]) == 0
    return capsys.readouterr().out


def test_look_offers_the_run_if_the_tables_match(capsys):
    write("own.csv", form="commas")
    write("public.csv")
    said = look(capsys)
    assert "To settle" not in said
    assert "p2p-labeldp federate own.csv --label ill --public-table public.csv --engine population" in said


@pytest.mark.medium
@pytest.mark.parametrize(
    ("column", "recoded", "said"),
    [
        (3, {"yes": "2", "no": "1"}.get, "'ill' has labels that the public table lacks"),
        (3, {"yes": "no", "no": "yes"}.get, "the classes of 'ill' may be swapped"),
        (3, lambda _cell: "no", "no row has the class 'yes'"),
        (2, lambda cell: cell.replace("north", "N"), "'ward' has categories that the public table lacks"),
        (1, lambda cell: f"{18 * float(cell):.0f}", "'glucose' has numbers far outside"),
        (1, lambda _cell: "high", "'glucose' has cells that cannot be read as numbers"),
        (0, lambda _cell: "", "'age' is empty"),
    ],
)
def test_look_shows_what_the_public_table_would_not_match(capsys, column, recoded, said):
    write("own.csv", [[recoded(cell) if i == column else cell for i, cell in enumerate(row)] for row in ROWS])
    write("public.csv")
    assert said in look(capsys).partition("need an answer before a run:")[2]
    assert json.loads(look(capsys, "--json"))["command"] is None


@pytest.mark.parametrize(
    ("options", "said"), [([], "--label: missing"), (["--label=ill", "--page=a.html"], "--page: given")]
)
def test_look_refuses_what_a_comparison_cannot_do(capsys, options, said):
    assert main(["look", "own.csv", "--public-table", "public.csv", *options]) == 2
    assert said in capsys.readouterr().err
