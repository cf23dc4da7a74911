"""Each kind of unusual table gives its right values, or a finding that names the column and the line."""

import sys

import msgspec
import numpy as np
import pytest
from support.inputs.table_formats import named, noted, saved
from support.inputs.workbooks import Percent, PercentText, hiding

from p2p_labeldp.data import user_tables
from p2p_labeldp.data.user_tables import Choices, TableReading, UnsettledTable, ready_command
from p2p_labeldp.errors import ConfigurationError

ROWS = 60
AGES, STATES = [30 + i * 7 % 41 for i in range(ROWS)], ["well", "ill", "ill"] * 20


def cells(*common, rare=()):
    return [*rare, *(common * ROWS)][:ROWS]


@pytest.fixture
def look(tmp_path):
    """Looks at a table with the column ``x``. Returns the first result, and that of the command that is printed."""

    def run(x, kind="csv", choices=None, **options):
        path = saved(tmp_path / f"t.{kind}", {"age": AGES, "x": x, "state": STATES}, **options)
        first = user_tables.look(path, label="state", choices=choices)
        return first, ready_command.settled(first, choices or Choices(), first.again)[0]

    return run


@pytest.fixture
def apply(tmp_path, look):
    """Trains on the column ``x`` and applies the saved reading to the cells ``new``."""

    def run(x, new, kind="csv", *, read=(), trained="csv", **options):
        reading = look(x, trained, Choices(read=read))[0].table.reading
        reading = msgspec.json.decode(msgspec.json.encode(reading), type=TableReading)
        path = saved(tmp_path / f"new.{kind}", {"x": new, "age": AGES[: len(new)]}, **options)
        return reading.apply(user_tables.read(path, label=["age", "x"]))

    return run


# -- new rows ---------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("x", "new", "values", "findings"),
    [
        (cells("60 kg", "95 kg"), ["70kg", "80"], [70, 80], {("unit", "x")}),
        (cells("6 years", "9 yrs"), ["7 y"], [7], {("unit", "x")}),
        (cells("20%", "70%"), ["0.25", "0.3"], [0.25, 0.3], {("fractions", "x", 2, 3), ("outside", "x", 2, 3)}),
        (cells(0.2, 0.7), ["25%"], [0.25], {("unit", "x")}),
        (cells(1.001, 1.04), ["1,005"], [1.005], {("decimal sign", "x")}),
        (cells(2000, 12000), ["4.100"], [4100], {("decimal sign", "x")}),
        (cells(1, 90), [4, 9999], [4, 9999], {("outside", "x", 3)}),
        (cells(1, 5, 90), ["", 4, "unknown"], [5, 4, 5], {("gaps", "x", 2, 4)}),
        (cells(1, 5, 90), ["<2"], [2], {("limit", "x")}),
    ],
)
def test_new_rows_get_the_values_and_notes_of_a_training_table(apply, x, new, values, findings):
    found = apply(x, new, separator=";")
    assert (found.features[:, 1].tolist(), noted(found)) == (values, findings)
    assert not any("--read" in finding.text for finding in found.findings)


@pytest.mark.parametrize(("unit", "other"), [("kg", "lb"), ("mg/dl", "mmol/l"), ("€", "$"), ("%", "‰"), ("d", "wk")])
def test_a_row_in_another_unit_gets_no_features(apply, unit, other):
    found = apply(cells(f"60 {unit}", f"95 {unit}"), [f"70 {unit}", f"132 {other}"])
    [problem] = found.problems
    assert (found.kept.tolist(), named(problem), f" {unit}" in problem) == ([0], {f"132 {other}", "3"}, True)


@pytest.mark.parametrize(("new", "kind"), [(["4.100", "900"], "decimal sign"), (["4 kg", "9 lb"], "several units")])
def test_new_rows_that_can_mean_two_things_are_a_question(apply, new, kind):
    with pytest.raises(UnsettledTable) as caught:
        apply(cells(0, 12000), new, separator=";")
    assert [(one.kind, one.column) for one in caught.value.questions] == [(kind, "x")]


@pytest.mark.parametrize("spelling", ["999", "999.0", "999,00", "9.99e+02"])
def test_a_code_for_a_missing_value_is_compared_by_value(apply, spelling):
    found = apply(cells(1, 5, 5, 90, rare=["999.0"]), [spelling], read=("x:999=",))
    assert found.features[0, 1:].tolist() == [5, 1]


def test_categories_that_are_numbers_are_compared_by_value(apply):
    assert apply(cells(3, 17), ["17.0", "3.0"], read=("x:category",)).features[:, 1].tolist() == [0, 1]


# -- good data stay ---------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("kind", ["xlsx", "ods"])
def test_percent_cells_have_the_value_that_they_show(look, kind):
    found, _ = look(cells(Percent(0.07), "55 %", Percent(0.205), 30.0), kind, corner=(2, 1))
    assert found.table.features[:4, 1].tolist() == [7, 55, 20.5, 30]


def test_a_fraction_that_is_a_text_in_a_percent_cell_gets_a_note(look):
    found, _ = look(cells(PercentText("0.31"), PercentText("0.5")), "xlsx")
    assert (found.columns[1].maximum, ("layout", None, 2) in noted(found)) == (0.5, True)


@pytest.mark.parametrize(
    ("x", "lines"),
    [
        (cells("31%", "45%", rare=["0.31"]), [2]),
        (cells("31%", "45", rare=["0", "0.31"]), [3]),
        (cells("1.5%", "2.5", rare=["0.31"]), []),
    ],
)
def test_a_fraction_among_percentages_gets_a_note_unless_it_fits_the_others(look, x, lines):
    assert [line for kind, _, *some in noted(look(x)[0]) if kind == "fractions" for line in some] == lines


@pytest.mark.parametrize("kind", ["sav", "dta"])
def test_the_labelled_ends_of_a_scale_are_numbers(look, apply, kind):
    x, labels = cells(*range(11), rare=[99]), {"variable_value_labels": {"x": {0: "none", 10: "worst", 99: "refused"}}}
    first, last = look(x, kind, **labels)
    assert ("words", "x", 1) in noted(first)
    assert (last.columns[1].minimum, last.columns[1].maximum, last.columns[1].missing) == (0, 10, 1)
    assert apply([*x[1:], 5], [10, 0], kind, **labels).features[:, 1].tolist() == [10, 0]


@pytest.mark.parametrize(
    ("common", "rare"),
    [
        *(("IIIA", "IIIB"), ("stage iiia", "stage iia"), ("may", "mar"), ("typical", "atypical"), ("AA", "aa")),
        *(("type A", "type B"), ("Zambia", "Gambia"), ("CLL", "CML"), ("pT1a", "pT1")),
    ],
)
def test_the_printed_command_merges_no_texts_that_can_differ(look, common, rare):
    assert rare in look(cells(common, "other", rare=[rare]))[1].columns[1].categories


@pytest.mark.parametrize(("common", "rare"), [("female", "femle"), ("BMI>=30 obese", "BMI>=30 obse"), ("a:bc", "a:cb")])
def test_the_printed_command_works_and_corrects_a_slip(look, common, rare):
    first, last = look(cells(common, "other", rare=[rare]))
    assert ("typing error", "x") in noted(first)
    assert (rare in last.columns[1].categories) == (rare == "a:cb")


def test_only_the_user_merges_two_classes_that_can_differ(tmp_path):
    path = saved(tmp_path / "t.csv", {"age": AGES, "state": cells("IIIA", "IV", rare=["IIIB"])})
    assert ready_command.previewed(user_tables.look(path, label="state"), Choices())[1] is None


@pytest.mark.parametrize(
    "texts",
    [("+", "++", "-", "-"), ("-", "-", "-", "1+", "2+"), ("-", "pos"), ("failure", "unknown", "unknown", "unknown")],
)
def test_results_that_look_like_gaps_are_categories(look, texts):
    found = look(cells(*texts))[1].columns[1]
    assert (found.categories, found.missing) == (tuple(sorted(set(texts))), 0)


def test_a_minus_among_counts_is_a_gap(look):
    assert look(cells("0", "1", "2", "3+", "-"))[1].columns[1].missing == 12


def test_a_doubtful_code_gets_a_remark_and_stays(look):
    first, last = look(cells(*range(10), rare=[-1] * 3))
    assert (("missing code", "x") in noted(first), last.columns[1].missing) == (True, 0)


@pytest.mark.parametrize("separator", [";", "\t"])
def test_a_point_that_can_mark_thousands_is_a_question(look, separator):
    found, _ = look(cells("150.000", "393.600"), separator=separator)
    assert [(one.kind, one.column) for one in found.questions] == [("decimal sign", "x")]


# -- lines that are no rows -------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("line", "people"),
    [
        ((94, "average", "ill"), 1),
        ((94, "average", ""), 1),
        ((sum(AGES), "total", "ill"), 0),
        ((round(np.mean(AGES), 1), "", "mean"), 0),
        (("Total", "", ""), 0),
        (("Exported from the register", " March 2026"), 0),
        (("Source: the register", " Graz", " ward 4", " March"), 0),
    ],
)
def test_a_last_line_is_left_out_only_if_it_is_no_person(look, line, people):
    found, _ = look(cells("good", "poor"), below=[line])
    assert (len(found.rows), ("layout", None, 62) in noted(found)) == (ROWS + people, not people)


@pytest.mark.parametrize("line", [(61, "good"), ("Ann Lee", 61), (61, "good", "ill", "more")])
def test_a_last_row_with_too_few_or_many_fields_is_refused(look, line):
    with pytest.raises(ConfigurationError, match=r"line 62\b"):
        look(cells("good", "poor"), below=[line])


@pytest.mark.medium
@pytest.mark.parametrize("kind", ["csv", "xlsx"])
@pytest.mark.parametrize("title", [("State", "", ""), ("State", "March", ""), ("", "state", ""), ("Ward", "March", "")])
def test_a_title_is_not_the_header(look, tmp_path, kind, title):
    assert look(cells(1, 2), kind, above=[title])[0].table.names == ("age", "x")
    assert user_tables.read(tmp_path / f"t.{kind}").names == ["age", "x", "state"]


# -- files that failed ------------------------------------------------------------------------------------------------


def test_a_statistics_file_is_read_without_pandas(look, tmp_path, monkeypatch):
    look(cells(1, 2), "sav")
    monkeypatch.setitem(sys.modules, "pandas", None)
    assert len(user_tables.read(tmp_path / "t.sav")) == ROWS


@pytest.mark.parametrize(
    ("kind", "x", "options"),
    [
        ("parquet", cells([0.5], [1.5, 2.5]), {}),
        ("parquet", cells([["a"]], [["b", "c"]]), {}),
        ("feather", cells({"a": 1}, {"a": 2}), {}),
        ("parquet", np.array(cells(0, 10**7), dtype="datetime64[D]"), {}),
        ("sav", cells(1.3e10, 1e15), {"variable_format": {"x": "DATE11"}}),
    ],
)
def test_a_column_that_cannot_be_read_is_left_out_with_a_note(look, kind, x, options):
    found, _ = look(x, kind, **options)
    assert (found.table.names, "x" in named(found.findings[0].text)) == (("age",), True)


@pytest.mark.parametrize("kind", ["xlsx", "ods"])
def test_a_far_cell_is_named_and_an_empty_sheet_too(tmp_path, kind):
    path = hiding(tmp_path / f"t.{kind}", [(" ",)], corner=(1_048_575, 51))
    with pytest.raises(ConfigurationError, match="cell AZ1048576"):
        user_tables.read(path)
    with pytest.raises(ConfigurationError, match=r"^data.sheet: .*'Data'"):
        user_tables.read(hiding(path, [()]), choices=Choices(sheet="Data"))


@pytest.mark.parametrize(("given", "meant"), [("Result", "biopsy_result"), ("puls", "pulse"), ("died", None)])
def test_only_a_close_name_is_suggested(tmp_path, given, meant):
    path = saved(tmp_path / "t.csv", {"sex": STATES, "pulse": AGES, "biopsy_result": STATES})
    with pytest.raises(ConfigurationError) as caught:
        user_tables.look(path, label=given)
    assert named(caught.value) == {given, meant} - {None}


def test_questions_are_shown_if_their_answers_would_leave_no_column(tmp_path):
    path = saved(tmp_path / "t.csv", {"x": cells("", "", 1, 2), "state": STATES})
    found, choices = ready_command.previewed(user_tables.look(path, label="state"), Choices())
    assert (("mostly empty", "x") in noted(found), choices) == (True, None)


@pytest.mark.parametrize("label", [None, "state"])
def test_one_row_is_too_few(tmp_path, label):
    with pytest.raises(ConfigurationError, match=r"\b1 row\b"):
        user_tables.look(saved(tmp_path / "t.csv", {"age": [61], "state": ["ill"]}), label=label)


def test_too_many_columns_and_too_many_features_for_the_rows_are_refused(look, tmp_path, monkeypatch):
    monkeypatch.setattr("p2p_labeldp.data.user_tables.files.records.MAX_CELLS", 10 * ROWS)
    with pytest.raises(ConfigurationError, match=r"\b10 features.* 60 rows"):
        look(cells(*"abcdefghij"))
    with pytest.raises(ConfigurationError, match="50,001 columns"):
        user_tables.read(saved(tmp_path / "t.csv", {f"c{i}": [1] for i in range(50_001)}))
