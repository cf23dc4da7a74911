"""A column of many values is used only on request, and then publishes only its common values."""

from pathlib import Path
from random import Random

import msgspec
import numpy as np
import pytest
from support.inputs.table_formats import saved

from p2p_labeldp import simulate
from p2p_labeldp.cli.app import main
from p2p_labeldp.data import user_tables
from p2p_labeldp.data.user_tables import Choices, column_description, own_row, protected_rows, ready_command
from p2p_labeldp.data.user_tables.columns.column_readings import (
    OTHER,
    CategoryColumn,
    ListColumn,
    ManyCategoryColumn,
    NumberColumn,
)
from p2p_labeldp.data.user_tables.findings import columns_to_keep
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.errors import MalformedMessage

COMMON = [f"town {number:02}" for number in range(19)]
CELLS = [*COMMON * 20, *["seldom a", "seldom b"] * 10, *(f"seldom {number}" for number in range(100))]
RUN = ["run", "t.csv", "--label", "ill", "--engine", "population", "--seed", "1", "--clusters", "5"]


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def written(cells=CELLS, *, name="town", seed=0):
    random = Random(seed)
    cells = random.sample(cells, len(cells))
    columns = {name: cells, "age": [random.randint(18, 80) for _ in cells], "ill": random.choices("ny", k=len(cells))}
    return saved(Path("t.csv"), columns)


def kept(cells=CELLS, *, seed=0, **choices):
    return user_tables.load(written(cells, seed=seed), label="ill", choices=Choices(**choices or {"keep": ("town",)}))


@pytest.mark.parametrize("choices", [{"keep": ("town",)}, {"keep": ("t*",)}, {"read": ("town:category",)}])
def test_the_common_values_stay_and_the_others_share_a_category(choices):
    table = kept(**choices)
    assert table.reading.columns[0].categories == (*COMMON, OTHER)
    assert table.features[:, :20].sum(axis=0).tolist() == [20] * 19 + [120]


def test_numbers_can_be_many_categories():
    table = kept([str(1000 + number % 40) for number in range(400)], read=("town:category",))
    assert table.names[:2] == ("town=1000", "town=1001")


def test_neither_labels_nor_the_order_of_rows_choose_among_equally_common_values():
    cells = [f"town {number}" for number in range(1200)] * 5
    assert kept(cells, seed=1).reading.columns[0] == kept(cells, seed=2).reading.columns[0]


def test_a_value_of_a_few_rows_is_not_named_even_if_there_is_room():
    cells = [*COMMON[:3] * 200, *[f"seldom {number}" for number in range(30)] * 4, "", "TOWN 00"]
    assert kept(cells).reading.columns[0].categories == (*COMMON[:3], OTHER, "missing")


def test_the_value_of_a_single_person_is_never_common_however_small_the_table():
    cells = [*COMMON[:3] * 10, *(f"seldom {number}" for number in range(30))]
    assert kept(cells).reading.columns[0].categories == (*COMMON[:3], OTHER)


def test_a_rare_value_in_an_option_is_not_published():
    rules = kept(read=("town:category", "town:seldom 1=seldom 2", "town:seldom 3=town 00")).reading.columns[0]
    assert rules.texts == {"seldom 3": "town 00"}


@pytest.mark.parametrize(
    ("value", "category"), [("Town  03.", "town 03"), ("seldom 7", OTHER), ("ünseen", OTHER), ("", OTHER)]
)
def test_a_new_table_a_peer_and_a_protected_row_read_a_value_alike(value, category):
    reading = kept().reading
    columns = column_description.decode_and_validate(column_description.encode(reading.columns))
    expected = [*(float(category == one) for one in columns[0].categories), 30.0]
    rows = Rows(names=["town", "age"], columns=[[value], ["30"]], separator=",", notes=[])
    converted = own_row.converted(own_row.OwnRow.of([value, 30], rows.names, is_raw=True), columns)
    assert (list(converted.features), converted.mistakes) == (expected, ())
    assert reading.apply(rows).features.tolist() == [expected]
    assert protected_rows.features_of(rows, reading).tolist() == [expected]


@pytest.mark.parametrize(
    "rules",
    [ManyCategoryColumn(name="x", categories=("a", OTHER)), ListColumn(name="x", choices=("a", "b"), separator=";")],
)
def test_a_peer_that_knows_only_numbers_and_categories_refuses_the_description(rules):
    with pytest.raises(msgspec.ValidationError):
        msgspec.json.decode(column_description.encode((rules,)), type=tuple[NumberColumn | CategoryColumn, ...])


@pytest.mark.parametrize(
    "rules",
    [
        ManyCategoryColumn(name="x", categories=("a", "b")),
        ManyCategoryColumn(name="x", categories=("a", OTHER), gaps=True),
        ListColumn(name="x", choices=("a", "a"), separator=";"),
        ListColumn(name="x", choices=(), separator=";"),
        ListColumn(name="x", choices=("a", "b"), separator="a"),
        ListColumn(name="x", choices=tuple(map(str, range(201))), separator=";"),
    ],
)
def test_a_peer_refuses_impossible_rules(rules):
    with pytest.raises(MalformedMessage, match="impossible rules"):
        column_description.decode_and_validate(column_description.encode((rules,)))


@pytest.mark.parametrize(("name", "is_advised"), [("town", True), ("clinic_name", True), ("patient_id", False)])
def test_look_names_the_option_but_its_command_publishes_nothing_more(name, is_advised):
    first = user_tables.look(written(name=name), label="ill")
    assert first.table.names == ("age",)
    assert any(f"--keep {name} publishes its 19 most common values" in one.text for one in first.findings)
    repeats = Choices(keep=("several rows",))  # a patient's id would be a question
    assert ready_command.previewed(first.again(repeats), repeats)[1] == repeats
    assert columns_to_keep(first.findings) == ((name,) if is_advised else ())


@pytest.mark.parametrize(
    ("keep", "is_warned"),
    [(("co*",), True), (("code", "several rows"), True), (("code",), True), (("code", "different people"), False)],
)
def test_keeping_a_code_does_not_say_that_it_is_no_person(keep, is_warned):
    random = Random(0)
    people = [(f"K{number}", random.randint(18, 90), random.randint(150, 200)) for number in range(200)] * 5
    columns = dict(zip(("code", "age", "height"), map(list, zip(*people, strict=True)), strict=True))
    columns |= {"pulse": [random.randint(50, 99) for _ in people], "ill": random.choices("ny", k=len(people))}
    table = user_tables.load(saved(Path("t.csv"), columns), label="ill", choices=Choices(keep=keep))
    [note] = (note for note in table.notes if note.startswith("'code' repeats"))
    assert note.endswith("keep one row for each person" if is_warned else "these are different people")


@pytest.mark.slow
def test_no_saved_file_has_a_rare_value_and_predict_scores_an_unseen_one(capsys):
    written()
    assert main([*RUN, "--keep", "town", "--out", "run"]) == 0
    assert main(["report", "run"]) == 0
    assert not [file for file in Path("run").rglob("*") if file.is_file() and b"seldom" in file.read_bytes()]
    Path("new.csv").write_text("town,age\nseldom a,30\nunseen,30\n")
    capsys.readouterr()
    assert main(["predict", "run", "new.csv"]) == 0
    rare, unseen = (line.rpartition(",")[2] for line in capsys.readouterr().out.splitlines()[1:])
    assert float(rare) == float(unseen)


@pytest.mark.slow
@pytest.mark.parametrize("command", ["run", "federate"])
def test_the_advice_for_a_poor_model_names_the_column(capsys, command):
    written(CELLS * 2)
    rounds = ["--set=updates.rounds=1", "--set=data.test_share=0.2"] if command == "federate" else []
    assert main([command, "t.csv", "--label", "ill", "--engine", "population", *rounds]) == 0
    output = capsys.readouterr()
    advice = output.out.partition("What would help")[2]
    assert ("'town' has too many values" in advice, "--keep" in advice) == (True, False)
    assert "no epsilon" not in output.out + output.err


@pytest.mark.slow
def test_a_frame_needs_the_key_because_its_type_does_not_ask_for_publication():
    frame = pytest.importorskip("pandas").read_csv(written(), dtype={"town": "category"})
    options = {"label": "ill", "engine": "population", "seed": 1, "clusters": 2}
    with pytest.warns(UserWarning, match="naming it in data.keep"):
        assert simulate(frame, **options).result.columns.public == ["age"]
    done = simulate(frame, settings={"data.keep": ["town"]}, **options)
    assert done.result.columns.public == ["town", "age"]
    assert np.isfinite(done.predict_proba(frame.head(1).assign(town="unseen"))).all()
    with pytest.warns(UserWarning, match="data.keep has no effect: no column 'city'"):
        simulate(frame.drop(columns="town"), settings={"data.keep": ["city"]}, **options)
