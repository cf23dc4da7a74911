"""Faults of real tables: a value is read as intended, or the user gets a question and the option that answers it."""

import msgspec
import numpy as np
import pytest
from support.features import WINDOWS
from support.inputs.table_formats import named, noted, told

from p2p_labeldp.data import user_tables
from p2p_labeldp.data.user_tables import Choices, TableReading, ready_command
from p2p_labeldp.errors import ConfigurationError

ROWS = 60


def written(tmp_path, columns, *, separator=",", above="", below="", name="table.csv"):
    """A table whose cells are functions of the row, with lines above and below it."""
    whole = {"age": lambda i: 30 + i * 7 % 41, **columns}
    whole.setdefault("state", lambda i: "ill" if i % 3 else "well")
    lines = [separator.join(whole), *(separator.join(str(cell(i)) for cell in whole.values()) for i in range(ROWS))]
    path = tmp_path / name
    path.write_text(above + "\n".join(lines) + "\n" + below, encoding="utf-8")
    return path


def looked(tmp_path, columns=(), **options):
    choices = options.pop("choices", Choices())
    return user_tables.look(written(tmp_path, dict(columns), **options), label="state", choices=choices)


def column(found, name):
    return next(one for one in found.columns if one.name == name)


def texts(found):
    return "\n".join(finding.text for finding in found.findings)


@pytest.mark.parametrize(
    ("cells", "extremes"),
    [
        (["€ 1.200,50", "€ 900,00"], (900, 1200.5)),
        (["$1,200.50", "$900.00"], (900, 1200.5)),
        (["12,5 kg", "80 kg"], (12.5, 80)),
        (["1,00,000", "12,34,567"], (100000, 1234567)),
        (["1 200,5", "900,25"], (900.25, 1200.5)),
        (["1'200.5", "900.25"], (900.25, 1200.5)),
        (["(5.50)", "7.25"], (-5.5, 7.25)),
        (["\N{MINUS SIGN}5.5", "7.25"], (-5.5, 7.25)),
        (["１６．２５", "1.5"], (1.5, 16.25)),
        (["4.100", "900", "2,5"], (2.5, 4100)),
    ],
)
def test_numbers_are_read_as_other_countries_write_them(tmp_path, cells, extremes):
    found = looked(tmp_path, {"x": lambda i: cells[i % len(cells)]}, separator=";")
    read = column(found, "x")
    assert (read.kind, read.minimum, read.maximum) == ("number", *extremes)


def test_one_column_settles_the_decimal_sign_of_another(tmp_path):
    cells = {"leucocytes": lambda i: ["4.100", "12.800"][i % 2], "crp": lambda i: f"{i % 9},5"}
    found = looked(tmp_path, cells, separator=";")
    assert (column(found, "leucocytes").minimum, column(found, "leucocytes").maximum) == (4100, 12800)
    assert ("decimal sign", "leucocytes") in noted(found)


def test_limits_are_numbers_only_among_numbers(tmp_path):
    found = looked(
        tmp_path, {"crp": lambda i: "<0.3" if i % 5 == 0 else i / 4, "urine": lambda i: ["neg", "1+", "2+"][i % 3]}
    )
    assert column(found, "crp").minimum == 0.25
    assert ("limit", "crp") in noted(found)
    assert column(found, "urine").categories == ("1+", "2+", "neg")


def test_two_units_in_one_column_are_a_question(tmp_path):
    found = looked(tmp_path, {"weight": lambda i: f"{60 + i} {'lb' if i == 7 else 'kg'}"})
    assert [question.answer for question in found.questions] == [("--leave-out", "weight")]
    assert ("several units", "weight", 2, 9) in noted(found)


@pytest.mark.parametrize(
    ("code", "known"), [*((code, True) for code in ("999", "-9", "888", "7777", "-1")), ("71", False)]
)
def test_codes_for_missing_values_are_noted_and_can_be_read_so(tmp_path, code, known):
    cells = {"score": lambda i: code if i % 20 == 0 else 1 + i % 60}
    found = looked(tmp_path, cells)
    assert (("missing code", "score") in noted(found)) == known
    read = looked(tmp_path, cells, choices=Choices(read=(f"score:{code}=",)))
    assert (column(read, "score").maximum, column(read, "score").missing) == (60, 3)


def test_spellings_of_one_category_are_merged_and_genotypes_are_not(tmp_path):
    found = looked(
        tmp_path,
        {
            "sex": lambda i: ["male", "Male", "male", "female", "FEMALE ", "female", "female."][i % 7],
            "gene": lambda i: ["AA", "Aa", "aa"][i % 3],
        },
    )
    assert column(found, "sex").categories == ("female", "male")
    assert column(found, "gene").categories == ("AA", "Aa", "aa")
    assert "Male" in told(found, "spelling", "sex")


def test_a_mistyped_label_is_a_question_that_names_its_line(tmp_path):
    cells = {"state": lambda i: "il" if i == 31 else "ill" if i % 3 else "well"}
    found = looked(tmp_path, cells)
    [question] = found.questions
    assert question.reads_labels
    assert (("typing error", "state", 33) in noted(found), question.answer) == (True, ("--read", "state:il=ill"))
    for reading, classes in (("ill", ("ill", "well")), ("il", ("il", "ill", "well"))):
        settled = looked(tmp_path, cells, choices=Choices(read=(f"state:il={reading}",)))
        assert settled.table.label_space.classes == classes
    left_out = looked(tmp_path, cells, choices=Choices(read=("state:il=",)))
    assert len(left_out.table) == ROWS - 1


def test_notes_that_are_stored_say_nothing_about_single_labels(tmp_path):
    found = looked(tmp_path, {"state": lambda i: "Ill" if i == 31 else "ill" if i % 3 else "well"})
    assert told(found, "spelling", "state") == {"Ill", "ill"}
    assert not any("'Ill'" in note for note in found.table.notes)


def test_lines_that_describe_no_person_are_left_out(tmp_path):
    plain = looked(tmp_path, {"bmi": lambda i: 20 + i % 9})
    odd = looked(
        tmp_path,
        {"bmi": lambda i: 20 + i % 9},
        above="Clinic report,,\n,,\n",
        below="age,bmi,state\nTotal,1440,\n",
    )
    assert (odd.table.features == plain.table.features).all()
    assert {("layout", None, 3, 1), ("layout", None, 64), ("layout", None, 65)} <= noted(odd)


def test_a_line_of_units_is_left_out(tmp_path):
    path = written(tmp_path, {"bmi": lambda i: 20 + i % 9})
    header, rest = path.read_text().split("\n", 1)
    path.write_text(f"{header}\nyears,kg/m2,\n{rest}")
    found = user_tables.look(path, label="state")
    assert len(found.table) == ROWS
    assert ("layout", None, 2) in noted(found)


def test_row_names_of_r_are_recognised(tmp_path):
    path = tmp_path / "r.txt"
    rows = "\n".join(f'"{i + 1}" {30 + i * 7 % 41} "{"ill" if i % 3 else "well"}"' for i in range(ROWS))
    path.write_text(f'"age" "state"\n{rows}\n')
    found = user_tables.look(path, label="state")
    assert found.table.names == ("age",)


def test_names_that_look_like_numbers_are_categories(tmp_path):
    found = looked(tmp_path, {"room": lambda i: ["1E2", "2E1", "12"][i % 3], "code": lambda i: ["0100", "0033"][i % 2]})
    assert column(found, "room").categories == ("12", "1E2", "2E1")
    assert column(found, "code").categories == ("0033", "0100")
    assert column(looked(tmp_path, {"x": lambda i: ["1e+05", "20"][i % 2]}), "x").maximum == 1e5


@pytest.mark.usefixtures("on_screen")
def test_all_questions_come_at_once_and_the_ready_command_answers_them(tmp_path):
    cells = {
        "sleep": lambda i: i if i % 2 else "",
        "diet": lambda i: "" if i % 2 else i,
        "bmi": lambda i: "low" if i == 3 else 20 + i % 7,
        "state": lambda i: "il" if i == 31 else "ill" if i % 3 else "well",
    }
    found = looked(tmp_path, cells)
    assert len(found.questions) == 3
    with pytest.raises(user_tables.UnsettledTable) as caught:
        user_tables.load(tmp_path / "table.csv", label="state")
    assert all(name in str(caught.value) for name in ("'sleep'", "'diet'", "'low'", "'il'"))
    last, choices = ready_command.settled(found, Choices(), found.again)
    assert (last.questions, len(last.table)) == ((), ROWS)
    command = ready_command.ready_command("my table.csv", "state", choices)
    table = '"my table.csv"' if WINDOWS else "'my table.csv'"
    assert command.startswith(f"p2p-labeldp run {table} --label state --leave-out sleep --leave-out diet --read ")


def test_a_saved_reading_gives_new_rows_the_same_features_in_any_order(tmp_path):
    cells = {
        "crp": lambda i: "" if i % 9 == 0 else f"{i % 7},5",
        "ward": lambda i: ["A", "b", "B", "c"][i % 4],
        "sex": lambda i: "fm"[i % 2],
    }
    table = looked(tmp_path, cells, separator=";").table
    reading = msgspec.json.decode(msgspec.json.encode(table.reading), type=TableReading)
    assert reading.features == table.names
    turned = written(tmp_path, dict(reversed(cells.items())), separator=";", name="new.csv")
    again = reading.apply(user_tables.read(turned))
    assert (again.features == table.features).all()
    assert again.problems == ()
    odd = written(tmp_path, {**cells, "sex": lambda i: "x" if i == 4 else "fm"[i % 2]}, separator=";", name="odd.csv")
    scored = reading.apply(user_tables.read(odd))
    assert (len(scored.features), 4 in scored.kept) == (ROWS - 1, False)
    assert list(map(named, scored.problems)) == [{"x", "6"}]
    with pytest.raises(ConfigurationError, match=r"^data.csv: .*'sex'"):
        reading.apply(user_tables.read(written(tmp_path, {"crp": cells["crp"], "ward": cells["ward"]}, separator=";")))


@pytest.mark.slow
def test_two_thousand_columns_are_read(tmp_path):
    found = looked(tmp_path, {f"gene{k}": lambda i, k=k: (i * k) % 97 / 4 for k in range(2, 2002)})
    assert found.table.features.shape[1] > 1900
    assert np.isfinite(found.table.features).all()


def test_columns_can_be_left_out_by_a_pattern(tmp_path):
    cells = {f"gene{k}": lambda i, k=k: i * k % 97 for k in range(5, 9)}
    assert looked(tmp_path, cells, choices=Choices(leave_out=("gene*",))).table.names == ("age",)


@pytest.mark.parametrize(
    ("below", "people"),
    [
        ("Total,900,\n,,\n* Ann Lee was ill,,\n", 0),
        ("Total (n = 60),900,40\nSD,1.5,\n,checked by Ann Lee,\n", 0),
        ("Subtotal ward A,900,40\nWard B,,\n50,2,ill\n", 1),
    ],
)
def test_totals_headings_and_footnotes_are_no_rows(tmp_path, below, people):
    found = looked(tmp_path, {"days": lambda i: i % 7}, below=below)
    assert (len(found.rows), column(found, "days").maximum, found.questions) == (ROWS + people, 6, ())
    assert "Ann" not in texts(found)


def test_a_category_that_begins_with_total_stays(tmp_path):
    columns = {"age": lambda i: ("Total hip", "Subtotal", "knee")[i % 3], "state": lambda i: i % 2}
    assert len(looked(tmp_path, columns).rows) == ROWS


def test_notes_quote_no_value_of_a_column_that_is_left_out(tmp_path):
    found = looked(tmp_path, {"born": lambda i: f"{1930 + i}-01-27", "case": lambda i: f"{i + 1}E7"})
    assert "01-27" not in texts(found)
    assert "E7" not in texts(found)


def test_suggested_answers_join_short_forms_with_their_words(tmp_path):
    columns = {
        "sex": lambda i: ("F", "M", "f", "female", "Male")[i % 5],
        "blood": lambda i: ("A", "AB", "B")[i // 7 % 3],
        "state": lambda i: ("yes", "no", "Y", "y", "N", "no")[i % 6],
    }
    first = looked(tmp_path, columns)
    last, _ = ready_command.settled(first, Choices(), first.again)
    assert [column(last, name).categories for name in columns] == [("Male", "female"), ("A", "AB", "B"), ("no", "yes")]


def test_a_rare_class_among_numbers_is_named(tmp_path):
    assert ("rare class", "state") in noted(looked(tmp_path, {"state": lambda i: 9.0 if i == 5 else i % 2}))


def test_one_look_shows_what_a_question_hides_and_what_reveals_the_label(tmp_path):
    columns = {"crp": lambda i: {3: "pending", 4: 999}.get(i, i % 10), "drug": lambda i: "some" if i % 3 else "none"}
    found, choices = ready_command.previewed(looked(tmp_path, columns), Choices())
    assert choices.read == ("crp:pending=", "crp:999=")
    assert "--read crp:999=" in texts(found)
    assert [one.reads_labels for one in found.findings if "drug" in named(one.text)] == [True]


def with_longer_rows(tmp_path, header, row):
    path = tmp_path / "table.csv"
    path.write_text(
        "\n".join([header, *(row(i).format(age=30 + i * 7 % 41, state=["ill", "well"][i % 2]) for i in range(300))])
    )
    return path


@pytest.mark.parametrize(
    ("header", "row"),
    [
        ("age,state", lambda i: "{age},{state},"),
        ("age;state", lambda i: "{age};{state}; "),
        ("age\tstate", lambda i: "{age}\t{state}" + "\t" * (i % 5 > 0)),
        ("id,age,state", lambda i: f"{i},{{age}},{{state}},"),
        ("age,state", lambda i: f"{i},{{age}},{{state}}"),
        ("age,state", lambda i: ",{age},{state}"),
    ],
)
def test_names_stay_with_their_columns_if_rows_have_a_further_field(tmp_path, header, row):
    path = with_longer_rows(tmp_path, header, row)
    table = user_tables.load(path, label="state")
    assert (table.names, table.label_space.classes) == (("age",), ("ill", "well"))
    assert table.reading.apply(user_tables.read(path)).features[:2].tolist() == [[30], [37]]


@pytest.mark.parametrize(
    ("header", "row"),
    [
        ("age,state,remark", lambda i: f"{i},{{age}},{{state}},"),
        ("age,state", lambda i: "{age},{state},a ward"),
        ("id,age,state", lambda i: f"{i},{{age}},{{state}}," + "a remark" * (i == 9)),
    ],
)
def test_a_further_field_that_can_be_at_either_end_is_a_question(tmp_path, header, row):
    with pytest.raises(ConfigurationError, match=r"^data.csv: .*header"):
        user_tables.read(with_longer_rows(tmp_path, header, row))


@pytest.mark.parametrize("name", ["null", "NA", "n/a", "NaN", "?", "#N/A", "average", "Total"])
def test_a_given_class_is_a_class_whatever_its_name(tmp_path, name):
    labels = [*["one", "two"] * 29, "", name.lower()]
    cells = {"age": lambda i: 30 + i if i < 59 else "", "state": labels.__getitem__}
    classes = (name, "one", "two")
    from_file = looked(tmp_path, cells, choices=Choices(classes=classes)).table
    from_arrays = user_tables.from_arrays(np.arange(ROWS)[:, None], labels, classes=classes)
    for table in (from_file, from_arrays):
        assert np.bincount(table.labels).tolist() == [1, 29, 29]


def test_a_word_that_is_read_as_no_label_is_named_on_the_screen_only(tmp_path):
    found = looked(tmp_path, {"state": lambda i: ["null", "one", "two", "one", "two"][i % 5]})
    assert [one.reads_labels for one in found.findings if one.kind == "no label"] == [False, True]
    assert "null" not in "".join(found.table.notes)
