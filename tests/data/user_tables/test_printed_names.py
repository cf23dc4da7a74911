"""The name of a column or a class is accepted as it was printed, and control characters are still not printed."""

import re
from pathlib import Path

import pytest

from p2p_labeldp import ConfigurationError
from p2p_labeldp.cli import main
from p2p_labeldp.data import class_lists, user_tables
from p2p_labeldp.data.user_tables import Choices
from p2p_labeldp.data.user_tables.cells import cleaned
from p2p_labeldp.data.user_tables.findings import quoted
from p2p_labeldp.data.user_tables.printed_names import LOOK_WIDTH, PrintedColumns
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.user_io.long_names import short_forms
from p2p_labeldp.user_io.wording import printable, shortened, with_joiners

SMOKES = "سیگار می\u200cکشید"
SCOTLAND = "\U0001f3f4\U000e0067\U000e0062\U000e0073\U000e0063\U000e0074\U000e007f"
SPELLED = [SMOKES, "क्\u200dष", "\U0001f469\u200d\u2695\ufe0f", SCOTLAND, "\U0001fa77"]
NAMES = [
    *SPELLED,
    "no\u00a0break",
    "narrow\u202fspace",
    "soft\u00adhyphen",
    "Auf\u200clage",
    "\u200fשלום\u200e",
    "\u202bשלום\u202c x",
    "\u061cسن",
    "cafe\u0301",
    "two\u2028lines",
    "a\x1b[31mb",
]
COPIES = {
    "the file": str,
    "look": lambda name: shortened(cleaned(name), 60),
    "a message": lambda name: repr(name)[1:-1],
    "the answer": lambda name: printable(with_joiners(repr(name)))[1:-1],
}


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write(header, classes=("yes", "no"), title=""):
    lines = [f"{20 + row},{row * 7 % 13},{classes[row % 2]}" for row in range(40)]
    Path("t.csv").write_text(title + "\n".join([",".join(header), *lines]) + "\n", encoding="utf-8")


@pytest.mark.parametrize("name", NAMES, ids=ascii)
def test_every_option_takes_the_name_of_a_column(name):
    for copy in (copied(name) for copied in COPIES.values()):
        write(["age", "score", name], title="A title\n")
        assert user_tables.load("t.csv", label=copy).names == ("score",)
        write([name, "score", "ill"])
        assert len(user_tables.load("t.csv", label="ill", choices=Choices(keep=(copy,))).names) == 2
        write(["score", name, "ill"])
        for left_out in (copy, f"{copy.split()[0]}*"):
            choices = Choices(keep=("score",), leave_out=(left_out,))
            assert user_tables.load("t.csv", label="ill", choices=choices).names == ("score",)
        assert len(user_tables.load("t.csv", label="ill", choices=Choices(read=(f"{copy}:category",))).names) == 13


@pytest.mark.parametrize("name", NAMES[:-1], ids=ascii)  # a file with so many escape codes is not text
def test_every_option_takes_the_name_of_a_class(name):
    write(["age", "score", "ill"], classes=(name, "no"))
    for copy in (copied(name) for copied in COPIES.values()):
        for classes in (class_lists.names_in(f"no,{copy}"), ("no", copy)):
            assert user_tables.load("t.csv", label="ill", choices=Choices(classes=classes)).labels[:2].tolist() == [
                1,
                0,
            ]
        renamed = user_tables.load("t.csv", label="ill", choices=Choices(read=(f"ill:{copy}=yes",)))
        assert renamed.label_space.classes == ("no", "yes")


def test_an_escape_in_the_list_of_classes_becomes_its_character_unless_that_is_a_control():
    assert class_lists.names_in(r"a\xa0b,c\x1b,C:\new,\u00e9") == ("a\u00a0b", r"c\x1b", r"C:\new", r"\u00e9")


def test_invisible_characters_still_tell_two_columns_apart():
    without = SMOKES.replace("\u200c", "")
    rows = Rows(names=[SMOKES, without], columns=[], separator=",", notes=[])
    assert [rows.find(copy) for copy in (SMOKES, repr(SMOKES)[1:-1], without)] == [SMOKES, SMOKES, without]
    assert rows.find(f"\u200f{without}") is None


def test_a_name_that_was_cut_off_counts_if_only_one_column_begins_so():
    question = "How many cigarettes do you smoke on a usual day?"
    write(["age", "score", question])
    assert user_tables.load("t.csv", label=shortened(question, 30)).reading.label == question
    assert user_tables.read("t.csv").find("How many...") is None
    write(["age", question.replace("day", "week"), question])
    with pytest.raises(ConfigurationError, match="no column"):
        user_tables.load("t.csv", label=shortened(question, 30))


@pytest.mark.parametrize("name", SPELLED, ids=ascii)
def test_the_spelling_of_a_name_is_printed(name):
    assert (printable(name), shortened(name, 30), quoted([name])) == (name, name, f"'{name}'")


@pytest.mark.parametrize("hidden", "\x1b\x07\n\x85\u202e\u202d\u2066\u2067\u200f\u2028\U000e0041")
def test_control_characters_and_those_that_reorder_a_line_stay_hidden(hidden):
    name = f"سن{hidden}x"
    assert hidden not in printable(name) + shortened(name, 30) + quoted([name]) + with_joiners(repr(name))


def test_invisible_characters_cannot_fill_a_line():
    assert printable("س" + "\u200c" * 3 + "a\u200d") == "س\u200c??a?"


@pytest.mark.medium
def test_the_answer_and_the_page_spell_a_persian_class(capsys):
    write(["age", "score", "ill"], classes=(SMOKES, SMOKES + "م"))
    assert main(["run", "t.csv", "--label=ill", "--engine=population", "--out=out", "--verbose"]) == 0
    assert main(["report", "out"]) == 0
    for text in (capsys.readouterr().out, Path("out/report.html").read_text(encoding="utf-8")):
        assert re.search(SMOKES.replace(" ", r"\s+"), text)
        assert "u200c" not in text


def test_a_name_with_full_stops_for_spaces_is_shortened_in_words():
    names = [
        f"How.would.you.rate.the.following...The.overall.quality.of.{what}.in.your.area." for what in ("inns", "spas")
    ]
    shown = short_forms(names, LOOK_WIDTH)
    assert [form.replace("...", "").count(".") for form in shown] == [0, 0]
    assert list(map(PrintedColumns(names).find, shown)) == names
