"""The hidden prompt takes the class that a person means, and its screen is the same for every class."""

import re
from itertools import permutations

import pytest
from support.commands.scripted_dialogue import ScriptedTerminal

from p2p_labeldp.cli.dialogue.private_answer import ask_label


def answer(classes, *typed):
    """Returns the class that is taken, and the screen. Only the last input may be accepted."""
    terminal = ScriptedTerminal({"": list(typed)})
    label = ask_label(terminal, classes)
    assert len(terminal.prompts) == len(typed)
    return classes[label], terminal.lines


def check_names_and_keys(classes):
    _, lines = answer(classes, classes[0])
    keys = re.findall(r"(?m)^  (\S+) = ", "\n".join(lines))
    for name, key in zip(classes, keys, strict=True):
        assert answer(classes, name) == answer(classes, key) == (name, lines)


@pytest.mark.medium
def test_each_name_and_each_key_gives_its_class_and_the_same_screen():
    names = ("0", "1", "2", "01", "1.0", "-1", "1.5", "2+", "1-2", "a", "A", "b", "no", "\u0661", "\uff12", "'1'", ".")
    for classes in permutations(names, 2):
        check_names_and_keys(classes)


@pytest.mark.slow
def test_there_are_keys_even_if_all_letters_are_names():
    check_names_and_keys((*"abcdefghijklmnopqrstuvwxyz", "aa", "1"))


@pytest.mark.parametrize(
    ("classes", "typed", "meant"),
    [
        ("0|1", ["2", "1"], "1"),
        ("0.0|1.0", ["1"], "1.0"),
        ("5|4|3|2|1", ["2."], "2"),
        ("\u22121|0|+1", ["1"], "+1"),
        ("0|1|2|3 or more", ["3"], "3 or more"),
        ("0|1|2|more", ["3", "2"], "2"),
        ("bad|2|3|4|good", ["5"], "good"),
        ("1 - agree|2 - disagree", ["Agree"], "1 - agree"),
        ("none|1-2|3-5", ["1", "3", "B"], "1-2"),
        ("never|once|twice", ["1", "2", "once"], "once"),
        ("under 5|above 5", ["1", "a"], "above 5"),
        ("jamais|une fois|plusieurs fois", ["1", "b"], "une fois"),
        ("nunca|solo una vez|varias veces", ["1", "b"], "solo una vez"),
        ("keine|eine|mehrere", ["1", "b"], "eine"),
        ("никогда|один раз|чаще", ["1", "b"], "один раз"),
        ("non|un peu|beaucoup", ["2"], "un peu"),
        ("-2|-1|0|1|2", ["2-", "2 -", "-2"], "-2"),
        ("-2|-1|0|1|2", ["- 1"], "-1"),
        ("- 1|0|+ 1", ["-1"], "- 1"),
        ("1|2|3", ["2)"], "2"),
        ("0|1|2|3+", ["5"], "3+"),
        ("0|1|2|3 oder mehr", ["11", "-4", "4"], "3 oder mehr"),
        ("0|1+|5+", ["7", "5"], "5+"),
        ("1|2|3 - good", ["4", "3"], "3 - good"),
        ("no|sí", ["SI"], "sí"),
        ("no|yes", ["y"], "yes"),
        ("no|yes", ["\u0662"], "yes"),
        ("no|not sure|yes", ["y", "n", "not", "No"], "no"),
    ],
)
def test_an_input_is_taken_as_it_is_meant_or_asked_again(classes, typed, meant):
    assert answer(classes.split("|"), *typed)[0] == meant


def test_long_classes_that_differ_at_the_end_can_be_told_apart():
    _, lines = answer(["word " * 20 + "often", "word " * 20 + "rarely"], "1")
    assert lines[1].endswith("often'")
    assert lines[3].endswith("rarely'")


def test_the_person_is_told_that_a_name_can_be_typed():
    _, lines = answer(["no", "yes"], "yes")
    assert lines[-2] == "Type the answer itself, or the number before it in this list."
