"""The items of a printed list are read exactly, and no other cell is taken for one."""

from itertools import combinations, permutations
from random import Random

import numpy as np
import pandas as pd
import pytest

from p2p_labeldp import release_labels
from p2p_labeldp.data import user_tables
from p2p_labeldp.data.user_tables import Choices, own_row
from p2p_labeldp.data.user_tables.cells import cell_text
from p2p_labeldp.data.user_tables.columns.printed_lists import items_of
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.data.user_tables.table import look_at, rows_of
from p2p_labeldp.errors import ConfigurationError


def looked_at(cells):
    frame = pd.DataFrame({"x": pd.Series(cells, dtype=object), "age": np.arange(len(cells)) * 7 % 41})
    return look_at(rows_of(frame.assign(ill=frame.age % 2)), label="ill", choices=Choices())


@pytest.mark.parametrize(
    "text",
    [
        "['a b', 'c, d']",
        "['a b'\n 'c, d']",
        "('a b', None, 'c, d',)",
        "{'a b', 'c, d'}",
        '{a b,NULL,"c, d"}',
        'c("a b", "c, d")',
        "[np.str_('a b'), np.str_('c, d')]",
    ],
)
def test_each_program_has_its_own_form(text):
    assert items_of(text) == ("a b", "c, d")


@pytest.mark.parametrize(
    "text", ["(none)", "(0, 5]", "[0.5, 1.5]", "[-1, 2]", "[[1], [2]]", "{'a': 1}", "[a];[b]", "['a]"]
)
def test_other_cells_with_brackets_are_no_lists(text):
    assert items_of(text) is None


@pytest.mark.parametrize(
    "cells",
    [
        np.eye(4, dtype=int).tolist() * 10,
        [[row, 100 + row, 200 + row] for row in range(40)],
        [(1, 2), (2, 1), (1, 3), (3, 1)] * 10,
        [(18, 29), (30, 44), (45, 64)] * 10,
        [[0, 10], [10, 20], [20, 30], [30, 40]] * 10,
        [(high, low) for high in range(110, 170, 10) for low in range(60, 110, 10)] * 5,
        [["Graz", "Austria"], ["Rome", "Italy"]] * 20,
    ],
)
def test_vectors_and_records_are_no_ticks(cells):
    column = looked_at(cells).columns[0]
    assert column.kind != "list"
    assert "choices" not in column.why


@pytest.mark.parametrize("form", [str, lambda text: [text]], ids=["texts", "lists"])
@pytest.mark.parametrize("pattern", ["0171 23456{:02}", "5f0c1d2e3a4b5c6d7e8f9a{:02}"])
def test_cells_that_identify_people_are_left_out_in_each_form(form, pattern):
    assert looked_at([form(pattern.format(row)) for row in range(12)]).columns[0].why == "it identifies people"


@pytest.mark.parametrize("cells", [[(1,), (2,), (3,)] * 10 + [(1, 2), ()], list(combinations(range(1, 7), 3)) * 2])
def test_numbers_are_ticks_if_most_people_give_one_or_all_give_three(cells):
    assert looked_at(cells).columns[0].kind == "list"


def test_the_text_of_a_set_or_an_array_depends_on_no_setting():
    letters = list("qwertzuiop")
    assert items_of(cell_text(set(letters))) == items_of(cell_text(frozenset(letters))) == tuple(sorted(letters))
    with np.printoptions(threshold=3):
        assert items_of(cell_text(np.array(letters))) == tuple(letters)


def test_postgresql_and_r_have_further_forms():
    assert (items_of("{4G,18-24,7}"), items_of("character(0)"), items_of("{0.5,1}")) == (("4G", "18-24", "7"), (), None)


def test_whole_cells_are_recognised_in_another_form():
    orders = list(permutations(["Back pain", "Rash", "Fever"]))
    table = looked_at([*map(list, orders), None] * 3).table
    for write in (np.array, tuple, ";".join):
        frame = pd.DataFrame({"x": pd.Series([*map(write, orders), []], dtype=object), "age": table.features[:7, -1]})
        assert table.reading.apply(rows_of(frame)).features.tolist() == table.features[:7].tolist()


def test_any_cells_with_separators_give_finite_features_that_predict_repeats():
    random = Random(0)
    parts = ["a", "b", "c d", "#a", "C#", "a, b", "a;b", "[a]", "'b'", "2", "(other)", "NA"]
    forms = [str, ";".join, ";#".join, ", ".join, " ".join, "|".join, lambda row: "{" + ",".join(row) + "}"]
    lists = 0
    for _ in range(150):
        boxes = random.sample(parts, random.randint(2, 5))
        writers = random.choices(forms, k=random.randint(1, 2))
        cells = [random.choice(writers)(random.sample(boxes, random.randint(0, 2))) for _ in range(60)]
        rows = Rows(
            names=["x", "age", "ill"], columns=[cells, ["1", "2", "4"] * 20, ["y", "n"] * 30], separator="", notes=[]
        )
        look = look_at(rows, label="ill", choices=Choices(keep=("x",)))
        if look.table is not None:
            lists += look.columns[0].kind == "list"
            assert look.table.reading.apply(rows).features.tolist() == look.table.features.tolist(), cells
    assert lists > 50


@pytest.mark.parametrize("value", [[0.5, 1.5], [["a"]], {"a": 1}, np.eye(2)])
def test_a_peer_refuses_several_values_that_are_no_ticks(value):
    with pytest.raises(ConfigurationError, match="'x' has several values"):
        own_row.OwnRow.of([value], ["x"], is_raw=True)


def test_a_list_is_no_number_for_a_peer():
    columns = looked_at([["a"], ["b"], ["a", "b"]] * 5).table.reading.columns
    row = own_row.OwnRow.of([["a"], np.array([30])], ["x", "age"], is_raw=True)
    assert [mistake.name for mistake in own_row.converted(row, columns).mistakes] == ["age"]


def test_a_function_that_needs_numbers_does_not_call_words_a_vector():
    with pytest.raises(ConfigurationError, match="not all features are numbers"):
        release_labels(pd.DataFrame({"x": [["a"], ["a", "b"]] * 30}), [0, 1] * 30)


class TestStoredLists:
    @pytest.fixture
    def path(self, tmp_path):
        pytest.importorskip("pyarrow")
        columns = {"vector": [[0.5, row] for row in range(40)], "rare": [["a"], None, None, ["b"]] * 10}
        pd.DataFrame({**columns, "age": np.arange(40) * 7 % 13, "ill": [0, 1] * 20}).to_parquet(tmp_path / "t.parquet")
        return tmp_path / "t.parquet"

    def test_one_with_many_gaps_is_left_out_without_a_question(self, path):
        table = user_tables.load(path, label="ill", choices=Choices(leave_out=("vector",)))
        assert table.names == ("age",)
        assert any("--keep rare uses it" in finding.text for finding in table.findings)

    def test_keeping_vectors_is_refused_with_the_cause(self, path):
        with pytest.raises(ConfigurationError, match=r"'vector' is always left out.*its own column"):
            user_tables.load(path, label="ill", choices=Choices(keep=("vector",)))
