"""A table is divided by position and a stored secret, and read by the rules of its unprotected rows."""

import gzip
from pathlib import Path

import msgspec
import numpy as np
import pytest
from support.inputs import patient_table, workbooks

from p2p_labeldp import config
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.optional.updates import preparation, run_parameters, table_settings, table_split
from p2p_labeldp.optional.updates.public_rows import PublicRows

TABLE = patient_table.rows()


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def split_of(data=None, *overrides, seed=1, name="t.csv", label="outcome"):
    if not Path(name).exists() or data is not None:
        Path(name).write_bytes(patient_table.text(TABLE).encode() if data is None else data)
    return table_split.of_config(config.from_mapping({"data": {"csv": name, "label": label}}, overrides), seed=seed)


def assert_same(one, other):
    assert one.public.features == other.public.features
    assert one.public.reading.features == other.public.reading.features
    assert np.array_equal(one.features, other.features)
    assert np.array_equal(one.labels, other.labels)


def test_every_row_is_held_out_or_protected_with_its_own_label():
    found = split_of()
    assert (len(found.public.labels), len(found.labels)) == (40, 160)
    rows = [
        *zip(found.public.features, found.public.labels, strict=True),
        *zip(found.features, found.labels, strict=True),
    ]
    assert sorted((x[0], x[1], y) for x, y in rows) == sorted((int(r[1]), float(r[2]), r[6] == "well") for r in TABLE)
    assert msgspec.json.decode(msgspec.json.encode(found.public), type=PublicRows) == found.public


def test_the_stored_secret_holds_out_the_same_rows_whatever_the_label_is(monkeypatch, tmp_path):
    def weights(**options):
        return [row[1] for row in split_of(seed=None, **options).public.features]

    first = weights()
    assert weights() == weights(label="sex") == first
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "another user"))
    assert weights() != first  # equal with probability 1 / C(200, 40)


def test_peers_are_not_in_the_order_of_a_sorted_table():
    labels = split_of(patient_table.text(sorted(TABLE, key=lambda row: row[6])).encode()).labels
    assert np.count_nonzero(np.diff(labels)) > 40


@pytest.mark.medium
@pytest.mark.parametrize(
    "data",
    [
        patient_table.text(TABLE, separator="\t").encode(),
        patient_table.text(TABLE, separator="|").encode("utf-8-sig"),
        ("sep=;\nOutcome of 2024\n\n" + patient_table.text(TABLE, separator=";")).encode(),
        patient_table.text(TABLE).replace("\n", "\r\n").encode() + b",,,,,,\r\n\r\n",
        patient_table.text(TABLE, names=patient_table.NAMES[1:]).encode(),  # as R writes row names
        patient_table.text([[*row, ""] for row in TABLE]).encode(),
        gzip.compress(patient_table.text(TABLE).encode(), mtime=0),
    ],
    ids=["tabs", "mark", "title", "empty rows", "row names", "last separator", "packed"],
)
def test_forms_of_a_file_give_the_same_rows(data):
    assert_same(split_of(data), split_of(patient_table.text(TABLE).encode()))


@pytest.mark.parametrize("encoding", ["cp1252", "utf-16", "utf-16-le", "utf-16-be"])
def test_another_encoding_must_be_named(encoding):
    data = patient_table.text(TABLE).encode(encoding)
    with pytest.raises(ConfigurationError, match=r"^data.encoding: line \d+ .*--encoding cp1252"):
        split_of(data)
    assert_same(split_of(data, f"data.encoding={encoding}"), split_of(patient_table.text(TABLE).encode()))


def test_a_label_that_cannot_be_decoded_is_not_called_missing():
    data = ("Title\n" + patient_table.text(TABLE).replace("outcome", "Größe")).encode("cp1252")
    with pytest.raises(ConfigurationError, match=r"^data.encoding: line 2 "):
        split_of(data, label="Größe")


def test_a_word_of_an_option_needs_the_encoding_if_no_checked_row_shows_it():
    plain = patient_table.text(TABLE).replace("ü", "ue").encode()
    classes = "data.classes=['ill', 'well', 'erhöht']"
    with pytest.raises(ConfigurationError, match=r"^data.encoding: missing; .*'erhöht'.*--encoding utf-8"):
        split_of(plain, classes)
    assert_same(split_of(plain, classes, "data.encoding=utf-8"), split_of(b"\xef\xbb\xbf" + plain, classes))


def test_a_workbook_gives_the_same_rows_and_asks_about_hidden_ones():
    workbooks.hiding(Path("t.xlsx"), [patient_table.NAMES, *TABLE])
    assert_same(split_of(name="t.xlsx"), split_of())
    workbooks.hiding(Path("t.xlsx"), [patient_table.NAMES, *TABLE], rows=range(5, 15), columns=[2])
    with pytest.raises(ConfigurationError, match="the workbook has hidden rows; say whether"):
        split_of(name="t.xlsx")
    found = split_of(None, "data.leave_out=['hidden rows']", name="t.xlsx")
    assert len(found.labels) + len(found.public.labels) == 190
    assert "weight" not in found.public.reading.features


def test_a_column_that_counts_the_lines_is_left_out_whatever_its_name():
    found = split_of(patient_table.text(TABLE, names=["entry", *patient_table.NAMES[1:]]).encode())
    assert "entry" not in found.public.reading.features
    assert "in the held-out rows: left out 'entry': it numbers the rows" in found.notes


def test_what_cannot_be_read_gets_a_fixed_value_unless_the_user_says_what_it_means():
    Path("p.csv").write_text(patient_table.text(TABLE), encoding="utf-8")
    odd = patient_table.text([["1", "old", "70", "other", "west", "much", "dead"]] * 2).encode("utf-8-sig")
    found = split_of(odd, "updates.public_table='p.csv'")
    age, _, _, _, dose = found.public.reading.columns
    assert found.features[0].tolist() == [age.median, 70, 0.5, 0, 0, 0, dose.median, 1]
    assert found.public.reading.classes[found.labels[0]] == "well"
    found = split_of(
        odd, "updates.public_table='p.csv'", "data.read=['age:old=90', 'ward:west=north', 'outcome:dead=ill']"
    )
    assert found.features[0, :4].tolist() == [90, 70, 0.5, 1]
    assert found.public.reading.classes[found.labels[0]] == "ill"


@pytest.mark.parametrize(
    ("table", "overrides", "complaint"),
    [
        (TABLE[:30], [], "data.test_share: 0.2 of 30 rows holds out 6 and leaves 24; at least 10"),
        (TABLE, ["data.test_share=0"], "data.test_share: 0 given, but classes, categories and scales must come from"),
        (TABLE, ["updates.public_table='t.csv'"], "updates.public_table: is the protected table itself"),
        (TABLE, ["updates.public_table='none.csv'"], "updates.public_table: 'none.csv' can't be read"),
        (TABLE, ["updates.public_table='p.csv'", "data.test_share=0.5"], "a public table replaces held-out rows"),
        (TABLE, ["data.label='result'"], "data.label: no column 'result'; the columns are no., age"),
        (
            [[*row[:6], "well"] for row in TABLE],
            [],
            "in the 40 held-out rows: column 'outcome' says 'well' in every row",
        ),
        ([], [], "the file has a header and no rows"),
    ],
)
@pytest.mark.filterwarnings("ignore:'outcome' is left out")  # by another label
@pytest.mark.usefixtures("on_screen")
def test_bad_input_is_one_line(table, overrides, complaint):
    with pytest.raises(ConfigurationError) as caught:
        split_of(patient_table.text(table).encode(), *overrides)
    assert complaint in str(caught.value)


def settings_for(rows, features, *overrides, given=()):
    public = PublicRows.of_arrays(np.eye(2, features), None, classes=("a", "b"))
    loaded = config.from_mapping({"data": {"csv": "t.csv", "label": "y"}}, overrides)
    found = table_settings.chosen(loaded, rows=rows, public=public, given=given).updates
    return found.rounds, found.sampling_rate, found.learning_rate, found.budget


def test_settings_follow_from_the_numbers_of_rows_and_features():
    """The first three are those of docs/optional/updates.md."""
    assert settings_for(736, 23) == (20, 0.1, 0.12, 18)
    assert settings_for(2530, 25) == (20, 0.1, 0.42, 18)
    assert settings_for(26_048, 48) == (50, 0.04, 1.7, 18)
    assert settings_for(26_048, 799) == (20, 0.1, 1.1, 18)
    assert settings_for(10**6, 10) == (200, 0.01, 2, 18)


def test_a_given_setting_is_kept_even_if_it_is_the_default():
    assert settings_for(26_048, 48, given={"rounds", "learning_rate", "budget"}) == (20, 0.1, 0.5, None)
    assert settings_for(26_048, 48, "updates.rounds=100", "updates.epsilon_direction=1") == (100, 0.02, 0.87, 9)


def test_a_learner_without_the_table_plans_the_same_run():
    split_of()
    quick = [option.removeprefix("--set=") for option in patient_table.QUICK]
    loaded = config.from_mapping({"data": {"csv": "t.csv", "label": "outcome"}}, quick)
    prepared = preparation.prepare(loaded, engine="processes", seed=None)
    assert run_parameters.parameters_for(prepared.config, prepared.public, peers=160) == prepared.study.terms
