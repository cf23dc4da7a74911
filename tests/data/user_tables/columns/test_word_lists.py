"""Ticked boxes in words give a feature for each choice, and other texts with separators stay categories."""

import json
from itertools import combinations, pairwise, permutations
from random import Random

import numpy as np
import pytest

from p2p_labeldp.data.user_tables import Choices, TableReading, own_row, protected_rows, ready_command
from p2p_labeldp.data.user_tables.columns.column_readings import OTHER, ListColumn
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.data.user_tables.table import look_at

WITH_COMMAS = ["Books, films or music", "Radio", "Social media (blogs, chats, etc.)", "Yes, at home", "Yes, at work"]
WORDS = ["bike", "car", "fridge", "radio", "table"]
ROWS = 200


def rows_of(cells, name="x"):
    ages = [str(20 + row * 7 % 41) for row in range(len(cells))]
    labels = Random(1).choices("yn", k=len(cells))
    return Rows(
        names=[name, "age", "ill"],
        columns=[cells, ages, labels],
        separator=",",
        notes=[],
    )


def looked_at(cells, name="x", **choices):
    return look_at(rows_of(cells, name), label="ill", choices=Choices(**choices))


def ticks(choices, *, share=0.4, is_shuffled=False):
    random = Random(0)
    rows = [[one for one in choices if random.random() < share] or [random.choice(choices)] for _ in range(ROWS)]
    return [random.sample(row, len(row)) if is_shuffled else row for row in rows]


def of_peer(rules, value):
    return own_row.converted(own_row.OwnRow.of([value], ["x"], is_raw=True), (rules,))


@pytest.mark.parametrize("is_shuffled", [False, True])
@pytest.mark.parametrize(
    ("choices", "write"),
    [
        (WITH_COMMAS, ", ".join),
        (WITH_COMMAS, lambda row: ";".join(row) + ";"),
        (WITH_COMMAS, "\n".join),
        (WITH_COMMAS, str),
        (WORDS, " ".join),
        (WORDS, "|".join),
        (WORDS[:2], ",".join),
    ],
)
def test_each_choice_is_a_feature_whatever_the_order(choices, write, is_shuffled):
    rows = ticks(choices, is_shuffled=is_shuffled)
    table = looked_at(list(map(write, rows)), keep=("x",)).table
    rules = table.reading.columns[0]
    assert rules.choices == tuple(choices)
    assert table.features[:, :-1].tolist() == [[choice in row for choice in choices] for row in rows]
    assert of_peer(rules, "; ".join(reversed(choices)).upper()).features == (1.0,) * len(choices)


def test_a_list_is_found_if_nobody_has_ticked_only_one_box():
    cells = [", ".join(row) for row in ticks(list("ABCDEFGH"), share=0.8)]
    assert looked_at(cells, keep=("x",)).columns[0].categories == tuple("ABCDEFGH")


@pytest.mark.parametrize(
    "answers",
    [
        "Yes, often/Yes, rarely/Yes/No/No, never",
        "very good/good/not very good/bad/very bad/not good",
        "north/north east/east/south east/south/south west/west/north west",
        "Graz, Austria/Linz, Austria/Rome, Italy/Austria/Italy/Paris, France",
        "A|A/A|G/G|A/G|G",
        "Smith, Anna/Smith, Thomas/Thomas, Anna/Lee, Ben",
    ],
)
def test_other_texts_with_separators_are_categories(answers):
    assert looked_at(answers.split("/") * 5).columns[0].kind == "category"


@pytest.mark.parametrize(
    ("name", "choices", "is_suggested"),
    [
        ("x", WORDS, True),
        ("best friends", WORDS, False),
        ("x", [f"{word}@example.org" for word in WORDS], False),
        ("x", [f"{word}{number}" for word in WORDS for number in (1, 2)], False),  # most combinations occur once
        ("x", [f"Anna {word.title()}" for word in WORDS], False),
    ],
)
def test_many_combinations_need_keep_which_is_suggested_unless_they_may_identify_people(name, choices, is_suggested):
    first = looked_at([";".join(row) for row in ticks(choices)], name)
    assert first.table.names == ("age",)
    assert any("lists choices" in one.text and "--keep" in one.text for one in first.findings)
    assert ready_command.previewed(first, Choices())[1].keep == ((name,) if is_suggested else ())


def test_a_persons_own_words_count_as_other_and_are_not_published():
    cells = [";".join(row + [f"my aunt {number}"] * (number % 10 == 0)) for number, row in enumerate(ticks(WORDS))]
    table = looked_at(cells, keep=("x",)).table
    assert table.reading.columns[0].choices == (*WORDS, OTHER)
    assert "aunt" not in repr((table.names, table.notes, table.reading.columns))
    assert of_peer(table.reading.columns[0], "car;my uncle").features == (0, 1, 0, 0, 0, 1)


def test_a_replacement_of_one_rare_text_by_another_publishes_neither():
    cells = [";".join(row + [f"my aunt {number}"] * (number % 10 == 0)) for number, row in enumerate(ticks(WORDS))]
    read = (f"x:{cells[0]}=car;my uncle", f"x:{cells[10]}=car")
    rules = looked_at(cells, keep=("x",), read=read).table.reading.columns[0]
    assert rules.texts == {cells[10]: "car"}


CROPS = [f"crop {letter}" for letter in "abcdefghijklmnopqrstuvw"]
WITH_A_COMMA = [f"{first}, {second}" for first, second in pairwise(CROPS)]


@pytest.mark.parametrize(
    "cells",
    [
        CROPS * 13 + WITH_A_COMMA[:1],
        CROPS[:20] * 13 + WITH_A_COMMA[:1],
        CROPS[:14] * 8 + WITH_A_COMMA[:9],  # too few rows
        CROPS[:20] * 100 + WITH_A_COMMA[:12],  # too small a share of the rows
        CROPS[:20] * 13 + WITH_A_COMMA[:2] * 20,  # too few combinations
    ],
)
def test_a_few_cells_with_a_comma_publish_no_column_of_many_categories(cells):
    first = looked_at(cells)
    assert first.table.names == ("age",)
    assert ready_command.previewed(first, Choices())[1] == Choices()


def test_stray_commas_make_no_list():
    cells = CROPS * 13 + WITH_A_COMMA[:2] * 5
    assert "choices" not in looked_at(cells).columns[0].why
    assert looked_at(cells, keep=("x",)).columns[0].kind == "category"


@pytest.mark.parametrize(
    "cells",
    [
        WORDS * 400 + [";".join(row) for length in (2, 3) for row in combinations(WORDS, length)],
        WORDS * 50 + ["bike;car"] * 3 + [f"car;my aunt {number}" for number in range(20)],
        CROPS * 13 + [f"{CROPS[0]};{second}" for second in CROPS[1:9]] * 7,
    ],
)
def test_a_kept_list_stays_one_if_few_people_tick_several_boxes(cells):
    assert looked_at(cells, keep=("x",)).columns[0].kind == "list"


def test_the_command_of_look_keeps_no_more_choices_than_categories():
    first = looked_at(CROPS * 40 + WITH_A_COMMA * 3)
    assert any("--keep x publishes a feature for each of 23 choices" in one.text for one in first.findings)
    assert ready_command.previewed(first, Choices())[1] == Choices()


@pytest.mark.parametrize(("choices", "between"), [(WORDS[:4], ";"), (WORDS[:2], ", "), ("1234", " "), ("1234", ",")])
def test_check_boxes_that_most_people_leave_empty_are_a_list(choices, between):
    table = looked_at([between.join(row) for row in ticks(choices)] + [""] * 2 * ROWS).table
    assert table.names == (*(f"x={choice}" for choice in choices), "age")
    assert not table.features[ROWS:, :-1].any()


def test_many_combinations_that_most_people_leave_empty_need_keep_and_raise_no_question():
    first = looked_at([";".join(row) for row in ticks(WORDS)] + [""] * ROWS)
    assert first.table.names == ("age",)
    assert ready_command.previewed(first, Choices())[1].keep == ("x",)


@pytest.mark.parametrize(
    "cells",
    [
        CROPS[:3] * 30 + WITH_A_COMMA[:2] * 2,
        [";".join(order) for order in permutations(WORDS[:3])] * 15,
        [";".join(row) for row in ticks([f"{word}@example.org" for word in WORDS[:3]])],
    ],
)
def test_a_mostly_empty_column_with_no_clear_boxes_gets_a_question_that_names_keep(cells):
    question, *dangers = looked_at(cells + [""] * 100).questions
    assert ["may identify" in one.text for one in dangers] == [True] * ("@" in cells[0])
    assert question.answer == ("--leave-out", "x")
    assert "--keep x uses it" in question.text


def test_tags_keep_their_hashes():
    tags = [f"#{word}" for word in WORDS[:3]]
    assert looked_at([";".join(row) for row in ticks(tags, is_shuffled=True)]).columns[0].categories == tuple(tags)


@pytest.mark.parametrize(
    ("choices", "separator", "cell", "features"),
    [
        (("#Blogs", "Blogs", "Radio"), ";", "Radio;#Blogs", [1, 0, 1]),
        (("Back", "Chest", "pain"), " ", np.array(["Back pain"]), [1, 0, 1]),
        (("a' 'b", "b", OTHER), "\n", "['a' 'b'\n 'c' 'b']", [1, 0, 1]),
        (("K\\u00e4se", "Parents", "Wurst"), ",", json.dumps(["Käse", "Parents'"]), [1, 1, 0]),
    ],
)
def test_saved_rules_that_have_divided_their_cells_wrongly_still_read_them_so(choices, separator, cell, features):
    assert list(of_peer(ListColumn(name="x", choices=choices, separator=separator), cell).features) == features


def test_an_unknown_choice_is_a_mistake_except_in_a_protected_row():
    rules = ListColumn(name="x", choices=("a", "b"), separator=";")
    reading = TableReading(label="", classes=(), columns=(rules,))
    rows = rows_of(["a;c", "", "b"])
    assert of_peer(rules, "a;c").mistakes
    assert reading.apply(rows).features.tolist() == [[0, 0], [0, 1]]
    assert "has a choice that was not in the training table" in reading.apply(rows).problems[0]
    assert protected_rows.features_of(rows, reading).tolist() == [[1, 0], [0, 0], [0, 1]]


@pytest.mark.parametrize(
    ("name", "choices", "length"), [("x", WORDS[:3], 3), ("x", WORDS, 5), ("x", "1234", 4), ("top 3", WORDS, 3)]
)
def test_a_ranking_keeps_its_order(name, choices, length):
    orders = [";".join(order) for order in permutations(choices, length)]
    features = looked_at(orders * 2, name, keep=(name,)).table.features[: len(orders), :-1]
    assert len(set(map(tuple, features.tolist()))) == len(orders)


def test_the_user_can_say_that_whole_cells_are_categories():
    assert looked_at(["a", "b", "a;b", "b;a"] * 5, read=("x:category",)).columns[0].categories == (
        "a",
        "a;b",
        "b",
        "b;a",
    )
