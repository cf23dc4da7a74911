"""The layout breaks only between words, keeps cells and commands whole, and treats all text as plain text."""

import os
import sys

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.commands.printed_output import words_of
from support.commands.screens import Screen

from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.reports.terminal.layout import Bullets, Commands, Marked, TextSection, TextTable, Tone

SENTENCE = "The quick brown fox jumps over the lazy dog, and then over the second-laziest dog."
COMMAND = "p2p-labeldp run 'a table with  spaces.csv' --label diagnosis --engine population --out results"
TABLE = TextTable([("size", "0.844 to 0.914", "1.57e-2", "0.906")] * 2, ("name", "99 % interval", "delta", "accuracy"))
ANSWER = [
    TextSection("Model", [Marked(Tone.GOOD, "Useful:", SENTENCE), TABLE, Bullets([SENTENCE])]),
    TextSection("Empty", []),
    TextSection("Next", [SENTENCE, Commands([COMMAND], numbered=True)]),
]


def shown(monkeypatch, parts, columns):
    screen = Screen(monkeypatch, columns)
    layout.show([TextSection("Title", parts)])
    return screen.lines


def test_a_paragraph_has_a_hanging_indent(monkeypatch):
    assert shown(monkeypatch, [SENTENCE], 50) == [
        "Title    The quick brown fox jumps over the lazy",
        "         dog, and then over the second-laziest",
        "         dog.",
    ]


@settings(max_examples=50)
@given(words=st.lists(st.text("abc.", min_size=1, max_size=12), min_size=1, max_size=40), columns=st.integers(25, 120))
def test_any_paragraph_fits_and_keeps_its_words(words, columns):
    with pytest.MonkeyPatch.context() as monkeypatch:
        lines = shown(monkeypatch, [" ".join(words)], columns)
    assert max(map(len, lines)) <= columns
    assert " ".join(lines).split() == ["Title", *words]


def test_wide_letters_take_two_columns(monkeypatch):
    assert shown(monkeypatch, ["病気病気 病気病気 病気病気"], 27) == ["Title    病気病気 病気病気", "         病気病気"]
    assert shown(monkeypatch, [TextTable([("病気", "1"), ("ill", "2")])], 80) == [
        "Title    病気  1",
        "         ill   2",
    ]


@pytest.mark.medium
@pytest.mark.parametrize(
    "copied", ["ab" * 32 + "@host:7800", "`docker compose up`", "--read 'a b:c d=' --leave-out id", "99 %"]
)
@pytest.mark.parametrize("columns", range(20, 32))
def test_what_people_copy_stays_on_one_line(monkeypatch, copied, columns):
    assert any(copied in line for line in shown(monkeypatch, [f"Then use this: {copied} as it is"], columns))


@pytest.mark.parametrize("columns", [30, 60, 80, 120])
def test_a_terminal_and_a_pipe_get_the_same_words_and_whole_commands_and_cells(monkeypatch, columns):
    screen = Screen(monkeypatch, columns)
    layout.show(ANSWER)
    assert [line.strip() for line in screen.lines if len(line) > columns] in ([], [f"1. {COMMAND}"])
    assert screen.lines[-1].strip() == f"1. {COMMAND}"
    assert sum("0.844 to 0.914" in line for line in screen.lines) == 2
    assert set(" ".join(screen.lines).split()) == set(layout.as_text(ANSWER).split())


def test_a_wide_table_moves_left_and_then_continues_with_its_first_column(monkeypatch):
    assert shown(monkeypatch, [TABLE], 42)[:2] == ["Title", "  name   99 % interval    delta  accuracy"]
    assert [words_of(line) for line in shown(monkeypatch, [TABLE], 30) if "name" in line] == [
        "name 99 % interval delta",
        "name accuracy",
    ]


def test_long_names_get_lines_of_their_own(monkeypatch):
    table = TextTable([("the learner with a malicious member", "3.154", "weak")], ("against", "epsilon", ""))
    assert shown(monkeypatch, [table], 45) == [
        "Title    against",
        "                                epsilon",
        "         the learner with a malicious member",
        "                                  3.154  weak",
    ]


def test_a_pipe_gets_each_paragraph_on_one_line_without_escape_codes(monkeypatch, capsys):
    monkeypatch.setenv("COLUMNS", "40")
    monkeypatch.setenv("FORCE_COLOR", "1")
    layout.show(ANSWER)
    layout.say(f"warning: {SENTENCE}")
    out, err = capsys.readouterr()
    assert out.splitlines()[0] == f"Model    Useful: {SENTENCE}"
    assert "Empty" not in out
    assert "\x1b" not in out
    assert err == f"warning: {SENTENCE}\n"


@pytest.mark.parametrize("has_colour", [True, False])
def test_colour_marks_only_verdicts_warnings_and_errors(monkeypatch, has_colour):
    screen = Screen(monkeypatch)
    if not has_colour:
        monkeypatch.setenv("NO_COLOR", "1")
    layout.show(ANSWER)
    for message in ("note: one", "warning: two", "p2p-labeldp: three"):
        layout.say(message)
    coloured = [part.partition("\x1b")[0][2:] for part in screen.getvalue().split("\x1b[3")[1:]]
    assert coloured == (["Useful:", "warning:", "p2p-labeldp:"] if has_colour else [])


@pytest.mark.parametrize(
    "part_with",
    [str, lambda text: Bullets([text]), lambda text: TextTable([[text]]), lambda text: Commands([text])],
)
def test_a_users_text_is_no_markup(monkeypatch, part_with):
    screen = Screen(monkeypatch)
    text = "[red]:smile:\x1b[31m\r"
    layout.show([TextSection("", [part_with(text)])])
    layout.say(text)
    assert screen.getvalue().count("[red]:smile:?[31m?") == 2
    assert "\x1b" not in screen.getvalue()


def test_a_message_takes_the_place_of_the_bar(monkeypatch):
    screen = Screen(monkeypatch, 40)
    layout.draw_bar(SENTENCE, 0.5, 12.0)
    assert "12 s" in screen.getvalue()
    before, bar, after = screen.getvalue().split("\r")
    assert (before, after) == ("", "")
    assert len(bar) < 40  # a second row could not be erased
    layout.say("note: hello")
    assert screen.lines == ["note: hello"]


def test_a_peer_without_rich_prints_plain_messages(monkeypatch):
    screen = Screen(monkeypatch, 20)
    monkeypatch.delitem(sys.modules, "rich")
    monkeypatch.setattr(layout, "find_spec", lambda _name: None)
    layout.say(f"warning: {SENTENCE}")
    assert screen.getvalue() == f"warning: {SENTENCE}\n"


def test_a_peer_without_rich_gets_the_whole_answer(monkeypatch, capsys):
    for name in ["rich", *(name for name in sys.modules if name.startswith("rich."))]:
        monkeypatch.setitem(sys.modules, name, None)
    layout.show(ANSWER)
    lines = capsys.readouterr().out.splitlines()
    assert (lines[0], lines[2], lines[-1]) == (f"Useful: {SENTENCE}", "size  0.844 to 0.914  1.57e-2  0.906", COMMAND)


@pytest.mark.parametrize("value", ["0", "-5", "1", "7", "wide", "", "²", "80.5", "9" * 30])
def test_an_implausible_size_of_the_terminal_counts_as_80_columns(monkeypatch, value):
    expected = shown(monkeypatch, [SENTENCE, TABLE], 80)
    screen = Screen(monkeypatch, 80)
    monkeypatch.setenv("COLUMNS", value)
    monkeypatch.setenv("LINES", value)
    layout.show([TextSection("Title", [SENTENCE, TABLE])])
    assert screen.lines == expected
    layout.draw_bar("reading", 0.5, 1.0)
    assert "reading" in sys.stderr.getvalue()
    layout.erase_bar()


@pytest.mark.parametrize(("reported", "width"), [(0, 80), (1, 80), (50, 50)])
def test_without_a_usable_variable_the_terminal_says_its_width(monkeypatch, reported, width):
    expected = shown(monkeypatch, [SENTENCE], width)
    screen = Screen(monkeypatch, 0)
    monkeypatch.setattr(sys.stdout, "fileno", lambda: 1, raising=False)
    monkeypatch.setattr(os, "get_terminal_size", lambda _: os.terminal_size((reported, 0)))
    layout.show([TextSection("Title", [SENTENCE])])
    assert screen.lines == expected
