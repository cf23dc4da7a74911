"""Converts a table to features and labels, without guessing what only the user can know."""

from random import Random
from types import SimpleNamespace

import numpy as np
import pytest
from support.inputs.table_formats import named, noted, revealed, told, warnings

from p2p_labeldp.data import user_tables
from p2p_labeldp.data.user_tables import Choices
from p2p_labeldp.data.user_tables.disclosure import release_questions
from p2p_labeldp.errors import ConfigurationError

ROWS = 40


def table(tmp_path, columns, *, separator=",", name="table.csv"):
    """Writes columns of ``ROWS`` cells each, given as functions of the row."""
    lines = [separator.join(columns)]
    lines += [separator.join(str(cell(i)) for cell in columns.values()) for i in range(ROWS)]
    path = tmp_path / name
    path.write_text("\n".join(lines) + "\n", encoding="utf-8")
    return path


BASE = {"age": lambda i: 20 + i * 7 % 31, "label": lambda i: "yes" if i % 3 else "no"}


def loaded(tmp_path, more=(), *, label="label", separator=",", **said):
    path = table(tmp_path, {**BASE, **dict(more)}, separator=separator)
    return user_tables.load(path, label=label, choices=Choices(**said))


def refusal(tmp_path, more=(), **said):
    with pytest.raises(ConfigurationError) as caught:
        loaded(tmp_path, more, **said)
    assert "\n" not in str(caught.value)
    return caught.value


def questions(tmp_path, more, **said):
    """Returns the kind, the column and the lines of each question that stops a run."""
    return noted(SimpleNamespace(findings=refusal(tmp_path, more, **said).questions))


def test_numbers_and_few_words_become_features_and_labels_an_index(tmp_path):
    found = loaded(tmp_path, {"sex": lambda i: "fm"[i % 2], "site": lambda i: f"site {i % 3}"})
    assert found.names == ("age", "sex=m", "site=site 0", "site=site 1", "site=site 2")
    assert found.features.shape == (ROWS, 5)
    assert found.features[1].tolist() == [27, 1, 0, 1, 0]
    assert found.label_space.classes == ("no", "yes")
    assert found.labels.tolist() == [int(bool(i % 3)) for i in range(ROWS)]
    assert "--classes" in told(found, "classes", "label")


def test_gaps_are_filled_with_the_median_and_marked(tmp_path):
    found = loaded(tmp_path, {"bmi": lambda i: "NA" if i % 10 == 0 else 20 + i % 5})
    assert found.names == ("age", "bmi", "bmi missing")
    assert found.features[0].tolist() == [20, 22, 1]
    assert told(found, "gaps", "bmi") == {"bmi", "4"}


def test_constant_empty_and_free_text_columns_and_identifiers_are_left_out_with_a_line_each(tmp_path):
    found = loaded(
        tmp_path,
        {
            "country": lambda i: "NL",
            "spare": lambda i: "",
            "remarks": lambda i: f"seen on day {i}, well",
            "row": lambda i: i,
            "patient_id": lambda i: 7919 * (i // 2) % 1009,
        },
        separator=";",
    )
    assert found.names == ("age",)
    assert {("left out", name) for name in ("country", "spare", "remarks", "row")} <= noted(found)
    assert len({one.why for one in found.columns if one.name in ("country", "spare", "remarks", "row")}) == 4
    assert "--keep" in told(found, "left out", "row")
    assert {"patient_id", "2"} in warnings(found)
    kept = loaded(tmp_path, {"row": lambda i: i}, keep=("row",))
    assert kept.names == ("age", "row")


@pytest.mark.parametrize("step", [7, 7919])
@pytest.mark.parametrize("name", ["PatientenNr", "Fallnummer", "caseNumber", "MRN"])
def test_identifiers_are_left_out_by_their_name_unless_they_are_kept(tmp_path, name, step):
    number = {name: lambda i: 100_000 + step * i % 900_001}
    found = loaded(tmp_path, number)
    assert found.names == ("age",)
    assert told(found, "left out", name) == {name, "--keep"}
    kept = loaded(tmp_path, number, keep=(name,))
    assert kept.names == ("age", name)
    assert not any(one.stops_release for one in release_questions.of_table(kept))
    few = loaded(tmp_path, {name: lambda i: i % 9})
    assert few.names == ("age", name)


def test_numbers_that_all_differ_are_a_question(tmp_path):
    number = {"Barcode": lambda i: 100_000 + 7919 * i % 900_001}
    found = loaded(tmp_path, number)
    assert found.names == ("age", "Barcode")
    assert [one.answer for one in release_questions.of_table(found) if one.stops_release] == [
        ("--leave-out", "Barcode")
    ]
    assert found.notes == loaded(tmp_path, {**number, "label": lambda i: "no" if i % 3 else "yes"}).notes
    assert warnings(loaded(tmp_path, {"Barcode": lambda i: 100_000 + 7919 * (i // 2)})) == []


def test_repeated_identifiers_are_recognised_by_german_names(tmp_path):
    for name in ("PatientenNr", "Fallnummer", "patientid"):
        assert {name, "4"} in warnings(loaded(tmp_path, {name: lambda i: 1000 + i // 4}))
    assert {"Monat", "4"} not in warnings(loaded(tmp_path, {"Monat": lambda i: i // 4}))


@pytest.mark.parametrize(
    "name", ["PLZ", "WohnPLZ", "Plz_Praxis", "zip", "ZipCode", "home zip", "postcode", "Postleitzahl"]
)
def test_home_addresses_are_noted(tmp_path, name):
    found = loaded(tmp_path, {name: lambda i: 10115 + i % 5, "Rezipient": lambda i: i % 7, "Postop": lambda i: i % 2})
    assert warnings(found) == [{name}]


@pytest.mark.parametrize(
    ("cells", "value"),
    [
        *(("1,5", 1.5), ("1.234,5", 1234.5), ("-0,25", -0.25), ("0,125", 0.125), ("3", 3.0), ("7,5 %", 7.5)),
        *(("1 234,5", 1234.5), ("1\u00a0234", 1234), ("1'000'000", 1e6)),
    ],
)
def test_decimal_commas_are_recognised(tmp_path, cells, value):
    found = loaded(tmp_path, {"x": lambda i: cells if i else "2,75"}, separator=";")
    assert found.features[:, 1].tolist() == [2.75] + [value] * (ROWS - 1)


@pytest.mark.medium
@pytest.mark.parametrize(
    ("cell", "decimal", "value"),
    [
        *(("1.234.567,8", ",", 1234567.8), ("1.234", ",", 1234), ("-12.345", ",", -12345), ("1,5e3", ",", 1500)),
        *(("1,234,567.8", ".", 1234567.8), ("1,234", ".", 1234), ("12.5", ".", 12.5)),
        *((text, ",", None) for text in ("12.04.2024", "10.0.123.123", "1.5", "1234.567", "1.234.56", "1.234,567.8")),
        *((text, ".", None) for text in ("12,04,2024", "10,0,123,123", "1,5", "1234,567", "12.04.2024", "1,234.567,8")),
    ],
)
def test_thousands_must_be_in_groups_of_three(tmp_path, cell, decimal, value):
    found = loaded(tmp_path, {"x": lambda i: cell if i else "7"}, separator=";", decimal=decimal)
    if value is None:
        assert found.names == ("age", f"x={'7' if cell < '7' else cell}")  # two words
    else:
        assert (found.names, found.features[1, 1]) == (("age", "x"), value)


def test_dates_and_addresses_beside_decimal_commas_are_texts_and_not_large_numbers(tmp_path):
    found = loaded(
        tmp_path,
        {
            "Wert": lambda i: f"{i % 7},5",
            "Datum": lambda i: f"{1 + i % 28:02d}.{1 + i % 12:02d}.2024",
            "IP": lambda i: f"10.0.{100 + i}.{100 + i}",
            "Quartal": lambda i: f"01.0{1 + i % 4 * 2}.2024",
        },
        separator=";",
    )
    assert found.names == ("age", "Wert", *(f"Quartal=01.0{month}.2024" for month in (1, 3, 5, 7)))
    assert (told(found, "left out", "Datum"), told(found, "left out", "IP")) == ({"Datum", "40"}, {"IP", "40"})
    assert [one.column for one in found.findings if one.kind == "left out" and "dates" in one.text] == ["Datum"]
    mixed = {"x": lambda i: "1.4.2024" if i == 7 else f"{i},5"}
    assert questions(tmp_path, mixed, separator=";") == {("words", "x", 9)}


def test_decimal_points_with_thousands_are_recognised(tmp_path):
    found = loaded(tmp_path, {"x": lambda i: "1,234.5" if i else "2.25"}, separator=";")
    assert found.features[:2, 1].tolist() == [2.25, 1234.5]


def test_a_sign_that_can_mark_thousands_or_decimals_is_a_question(tmp_path):
    income = {"income": lambda i: f"{1 + i % 7},{i + 100}"}
    asked = refusal(tmp_path, income, separator=";")
    assert (asked.field, told(asked, "decimal sign", "income")) == (
        "data.csv",
        {"1,100", "income", "--decimal", "1.100", "1100"},
    )
    assert loaded(tmp_path, income, separator=";", decimal=",").features[0, 1] == 1.1
    assert loaded(tmp_path, income, separator=";", decimal=".").features[0, 1] == 1100
    both = loaded(tmp_path, {"x": lambda i: "1,5" if i % 2 else "2.5"}, separator=";")
    assert both.features[:2, 1].tolist() == [2.5, 1.5]
    mixed = refusal(tmp_path, {"x": lambda i: ["1,5", "1.5", "1.500"][i % 3]}, separator=";")
    assert told(mixed, "decimal sign", "x") == {"1,5", "x", "1.5", "--decimal"}


@pytest.mark.parametrize(
    ("more", "question", "names"),
    [
        ({"bmi": lambda i: "" if i % 5 < 2 else i}, ("mostly empty", "bmi"), {"40", "30", "--leave-out"}),
        ({"bmi": lambda i: "low" if i == 7 else i}, ("words", "bmi", 9), {"low", "--read"}),
        ({"bmi": lambda i: "inf" if i == 7 else i / 2}, ("words", "bmi", 9), {"inf"}),
        ({"label": lambda i: ["AA", "aa", "Aa"][i % 3]}, ("spelling", "label"), {"AA", "Aa", "--read"}),
    ],
)
@pytest.mark.usefixtures("on_screen")
def test_a_question_names_its_cause_and_the_option_that_answers_it(tmp_path, more, question, names):
    assert questions(tmp_path, more) == {question}
    assert names <= named(refusal(tmp_path, more))


@pytest.mark.parametrize(
    ("more", "field", "names"),
    [
        ({"label": lambda i: "ill"}, "data.label", {"label", "ill"}),
        ({"label": lambda i: ""}, "data.label", {"label"}),
        ({"label": lambda i: "" if i % 5 < 2 else "ill"}, "data.label", {"label", "ill"}),
        ({"label": lambda i: i / 3}, "data.label", {"label", "40", "256", "--classes"}),
        ({"age": lambda i: 5}, "data.csv", {"label", "age"}),
    ],
)
@pytest.mark.usefixtures("on_screen")
def test_a_table_without_classes_or_features_is_refused(tmp_path, more, field, names):
    error = refusal(tmp_path, more)
    assert (error.field, named(error)) == (field, names)


@pytest.mark.parametrize("said", [{"leave_out": ("agee",)}, {"keep": ("agee",)}, {"label": "labell"}])
def test_an_unknown_column_gets_the_nearest_name_as_a_suggestion(tmp_path, said):
    near = "label" if "label" in said else "age"
    error = refusal(tmp_path, **said)
    assert (error.field, near in named(error)) == (f"data.{next(iter(said))}", True)


def test_too_few_rows_are_refused(tmp_path):
    path = tmp_path / "few.csv"
    path.write_text("a,label\n" + "1,x\n2,y\n" * 4)
    with pytest.raises(ConfigurationError, match=r"^data.csv: 8 rows\b.* 10 "):
        user_tables.load(path, label="label")


def test_spaces_around_labels_are_ignored_and_given_classes_match_every_spelling(tmp_path):
    trimmed = loaded(tmp_path, {"label": lambda i: ["Yes", "no "][i % 2]})
    assert trimmed.label_space.classes == ("Yes", "no")
    spelt = loaded(tmp_path, {"label": lambda i: ["Yes", "yes ", "no", " NO"][i % 4]}, classes=("no", "yes"))
    assert spelt.labels[:4].tolist() == [1, 1, 0, 0]
    assert (("classes", "label") in noted(trimmed), ("classes", "label") in noted(spelt)) == (True, False)
    asked = refusal(tmp_path, {"label": lambda i: ["yes", "no", "maybe"][i % 3]}, classes=("no", "yes"))
    assert (asked.field, told(asked, "unknown class", "label")) == ("data.classes", {"maybe", "label"})
    for twice in (("No", "no"), ("no", "no")):
        error = refusal(tmp_path, classes=(*twice, "yes"))
        assert (type(error), error.field) == (ConfigurationError, "data.classes")


def test_numeric_classes_are_sorted_and_their_spelling_is_ignored(tmp_path):
    found = loaded(tmp_path, {"label": lambda i: ["10", "2", "2.0", "02"][i % 4]})
    assert found.label_space.classes == ("2", "10")
    assert found.labels[:4].tolist() == [1, 0, 0, 0]


def test_a_dash_may_be_a_class(tmp_path):
    assert loaded(tmp_path, {"label": lambda i: "+-"[i % 2]}).label_space.classes == ("+", "-")


def test_rows_without_a_label_take_no_part(tmp_path):
    found = loaded(tmp_path, {"label": lambda i: "" if i < 4 else "ab"[i % 2]})
    assert len(found) == ROWS - 4
    assert found.features[0, 0] == 20 + 4 * 7 % 31
    assert told(found, "no label", "label") == {"4", "label"}


def test_warnings_depend_on_names_and_features_only(tmp_path):
    more = {
        "patient_number": lambda i: i // 4,
        "name": lambda i: f"person{i % 11}",
    }
    found = loaded(tmp_path, more)
    swapped = loaded(tmp_path, {**more, "label": lambda i: "no" if i % 3 else "yes"})
    assert found.notes == swapped.notes
    assert (found.labels != swapped.labels).all()
    assert warnings(found) == [{"name"}, {"patient_number", "4"}]


def test_one_gap_is_written_in_the_singular(tmp_path):
    gaps = {"label": lambda i: "" if i == 4 else "ab"[i % 2], "bmi": lambda i: "NA" if i == 3 else 20 + i % 5}
    notes = " ".join(loaded(tmp_path, gaps).notes)
    assert ("1 row " in notes, "1 gap," in notes) == (True, True)


def test_rows_that_are_alike_are_counted(tmp_path):
    found = loaded(tmp_path, {"age": lambda i: (i % 10) ** 3 / 8})
    assert warnings(found) == [{"30"}]


def test_only_the_check_that_reads_labels_finds_a_column_that_reveals_them(tmp_path):
    found = loaded(tmp_path, {"code": lambda i: "x" if i % 3 else "y", "noise": lambda i: i * 13 % 17})
    [line] = revealed(found.features, found.names, found.labels)
    assert named(line) == {"code=y"}
    assert not any("code=y" in note for note in found.notes)
    shuffled = np.random.default_rng(1).permutation(found.labels)
    assert revealed(found.features, found.names, shuffled) == []


def test_arrays_are_accepted_as_in_scikit_learn():
    features = np.arange(60.0).reshape(20, 3)
    found = user_tables.from_arrays(features, ["b", "a"] * 10)
    assert (found.names, found.label_space.classes) == (("x0", "x1", "x2"), ("a", "b"))
    assert found.labels[:2].tolist() == [1, 0]
    assert user_tables.from_arrays(features, [0, 1] * 10, classes=("0", "1", "2")).label_space.classes == (
        "0",
        "1",
        "2",
    )
    for wrong, field in (
        ((features, [0] * 20), "y: "),
        ((features, [0, 1]), "X, y: "),
        ((features * np.nan, [0, 1] * 10), "X: "),
        (([["a"]], [0]), "X: "),
        ((features, [None] * 20), "y: "),
    ):
        with pytest.raises(ConfigurationError, match=f"^{field}"):
            user_tables.from_arrays(*wrong)


def test_the_split_depends_only_on_the_seed(tmp_path):
    found = loaded(tmp_path)
    one, same, other = (found.split(seed=seed, test_share=0.25) for seed in (1, 1, 2))
    assert (one.train_features == same.train_features).all()
    assert (one.train_features != other.train_features).any()
    assert (len(one.train_labels), len(one.test_labels)) == (30, 10)
    assert len(found.split(seed=1, test_share=0.25, peers=12).train_labels) == 12
    for wrong in ({"test_share": 1.0}, {"test_share": 0.2, "peers": 33}, {"test_share": 0.99}):
        with pytest.raises(ConfigurationError, match="data"):
            found.split(seed=1, **wrong)


@pytest.mark.usefixtures("on_screen")
def test_a_frame_is_understood_as_a_file_is(tmp_path):
    pandas = pytest.importorskip("pandas")
    frame = pandas.DataFrame({
        "age": [float(20 + i * 7 % 31) for i in range(ROWS)],
        "sex": ["fm"[i % 2] for i in range(ROWS)],
        "bmi": [None if i % 10 == 0 else 20.5 + i % 5 for i in range(ROWS)],
        "row": range(ROWS),
    })  # fmt: skip
    labels = pandas.Series(["yes" if i % 3 else None if i == 0 else "no" for i in range(ROWS)])
    found = user_tables.from_arrays(frame, labels)
    assert found.names == ("age", "sex=m", "bmi", "bmi missing")
    assert (len(found), found.label_space.classes) == (ROWS - 1, ("no", "yes"))
    assert found.features[9].tolist() == [20 + 70 % 31, 0, 22.5, 1]
    assert ("left out", "row") in noted(found)
    with pytest.raises(ConfigurationError, match=r"^X: .*'bmi'.*'low'.*index 2\b"):
        user_tables.from_arrays(frame.assign(bmi=[1.5, 2.5, "low", 3.5] * 10), labels)
    with pytest.raises(ConfigurationError, match=r"^X: .*'bmi'.*49%"):  # of the rows with a label
        user_tables.from_arrays(frame.assign(bmi=[None, 1.0] * 20), labels)


@pytest.mark.slow
def test_any_file_is_read_or_refused_in_one_sentence(tmp_path):
    """600 tables of awkward cells, some with a byte changed; warnings are errors."""
    random = Random(5)
    cells = ["", "1", "-2", "1.5", "1,5", "1e400", "nan", "-inf", "NA", "yes", "No", "no ", '"a,b"', '"x\ny"', '"']
    cells += ["\ufeff", "é", "1_000", "\u0663", "1,234", "--", "x" * 50, "\0", "½", "=1+1", "1\u00a0000", ".", "5."]
    path, understood, refused = tmp_path / "table.csv", 0, []
    for _ in range(600):
        width, separator = random.randint(1, 3), random.choice(",;\t|")
        pools = [random.sample(cells, random.randint(1, 3)) for _ in range(width)] + [["yes", "no"]]
        lines = [[random.choice(pool) for pool in pools] for _ in range(random.randint(0, 30))]
        lines = [[*(f"c{i}" for i in range(width)), "label"], *lines]
        text = random.choice(["\n", "\r\n"]).join(separator.join(line) for line in lines)
        data = bytearray(text.encode(encoding := random.choice(["utf-8", "utf-16", "utf-8-sig", "cp1252"]), "replace"))
        if random.random() < 0.2:
            data[random.randrange(len(data))] = random.randrange(256)
        path.write_bytes(data)
        try:
            found = user_tables.load(path, label="label", choices=user_tables.Choices(encoding=encoding))
        except ConfigurationError as exc:
            refused.append(str(exc))
            continue
        assert np.isfinite(found.features).all()
        revealed(found.features, found.names, found.labels)
        understood += 1
    assert understood > 60
    assert len(refused) == 600 - understood
    assert not any("\n" in sentence for sentence in refused)


def test_dates_as_numbers_of_a_spreadsheet_are_noted(tmp_path):
    found = loaded(tmp_path, {"visit": lambda i: 45301 + i % 9, "income": lambda i: 40_000 + i % 7 * 2000})
    assert {"45301", "45309", "2024-01-10", "2024-01-18"} <= told(found, "dates", "visit")
    assert ("dates", "income") not in noted(found)


def test_a_damaged_letter_in_utf_8_is_named_and_not_taken_for_another_encoding(tmp_path):
    path = table(tmp_path, {**BASE, "city": lambda i: ["Köln", "Zürich"][i % 2]})
    whole = path.read_bytes()
    path.write_bytes(whole.replace("Zürich".encode(), b"Z\xfcrich", 1))
    with pytest.raises(ConfigurationError, match=r"line 3\b.*--encoding"):
        user_tables.load(path, label="label")
    path.write_bytes(whole.decode().encode("cp1252"))
    assert "city=Zürich" in user_tables.load(path, label="label", choices=user_tables.Choices(encoding="cp1252")).names
