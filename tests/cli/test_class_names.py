"""Classes with commas, spaces and other special characters, in ``--classes`` and in the commands that are printed."""

import json
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from p2p_labeldp.cli import main
from p2p_labeldp.cli.output import owner_instructions, owner_limits
from p2p_labeldp.cli.peer import label_space_of
from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.experiment.real_round import public_round
from p2p_labeldp.network.options import keys_of
from p2p_labeldp.runtime.address import Address

SURVEY = ("No", "Yes, daily", "Yes, sometimes")


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("features.csv").write_text("age,n\n" + "".join(f"{20 + i * 7 % 23},{i % 3}\n" for i in range(40)))
    Path("survey.csv").write_text("age;smokes\n" + "".join(f"{20 + i * 7 % 23};{SURVEY[i % 3]}\n" for i in range(60)))
    main(["keygen", "k"])


def create_manifest(classes):
    return main(["manifest", "create", "features.csv", "--classes", classes, "--key", "k", "--out", "m"])


def instructions(classes, host="host"):
    """Returns the printed command of a peer, and the lines after it."""
    reading = public_round.numbers(["age"], LabelSpace(classes=classes))
    learner = Address(bytes(32), host, 7800)
    limits = owner_limits.AnnouncedLimits([], [])
    lines = owner_instructions.lines(
        owner_instructions.OwnerInstructions(reading=reading, learner=learner, limits=limits)
    )
    return lines[next(i for i, line in enumerate(lines) if "p2p-labeldp peer" in line) :]


@pytest.mark.parametrize(
    ("text", "names"),
    [
        ('No,"Yes, daily","Yes, sometimes"', SURVEY),
        ('"No", "Yes, daily" , "Yes, sometimes"', SURVEY),
        (r"No,Yes\, daily,Yes\, sometimes", SURVEY),
        ('"5"", or more",less', ('5", or more', "less")),
        ('5",7"', ('5"', '7"')),
        ('"good","bad"', ('"good"', '"bad"')),
        (r"a\b, c", (r"a\b", "c")),
        (",yes", ("", "yes")),
    ],
)
def test_a_list_gives_these_names(text, names):
    assert label_space_of(text).classes == names


def test_learner_and_peer_agree_on_classes_with_commas(capsys):
    learner = keys_of("k")[1]
    assert create_manifest('No,"Yes, daily","Yes, sometimes"') == 0
    assert "classes are named" not in capsys.readouterr().err
    check = ["manifest", "check", "m", "--learner", learner, "--max-epsilon", "1"]
    assert main([*check, "--classes", r"No,Yes\, daily,Yes\, sometimes"]) == 0


@pytest.mark.parametrize(("classes", "status"), [("No,Yes, daily,Yes, sometimes", 2), ("No,Yes, daily", 0)])
def test_a_comma_that_has_split_a_name_is_pointed_out(capsys, classes, status):
    assert create_manifest(classes) == status
    assert "write a comma within a name" in capsys.readouterr().err


def test_a_space_after_every_comma_gets_no_warning(capsys):
    assert create_manifest("low, middle, high") == 0
    assert "comma" not in capsys.readouterr().err


def test_an_unknown_label_with_a_comma_says_how_to_name_it(capsys):
    main(["look", "survey.csv", "--label", "smokes", "--classes", "No,Yes, daily", "--json"])
    assert "write a comma within a name" in capsys.readouterr().out


@pytest.mark.skipif(sys.platform == "win32", reason="the command is quoted for another shell")
def test_the_command_of_look_keeps_the_commas(capsys):
    capsys.readouterr()
    assert (
        main(["look", "survey.csv", "--label", "smokes", "--classes", 'No,"Yes, daily","Yes, sometimes"', "--json"])
        == 0
    )
    words = shlex.split(json.loads(capsys.readouterr().out)["command"])
    assert label_space_of(words[words.index("--classes") + 1]).classes == SURVEY


@pytest.mark.parametrize("classes", [("low risk", "high risk"), SURVEY, ("<=50K", ">50K"), ("süß", "a & b")])
def test_owners_get_double_quotes_which_every_shell_reads(classes):
    (command,) = instructions(classes, host="2001:db8::1")
    assert "'" not in command
    assert command.endswith(f'--learner "{bytes(32).hex()}@[2001:db8::1]:7800"')


def test_owners_get_a_form_for_each_shell_if_shells_differ():
    command, others = instructions(("$5", "don't"))
    assert shlex.quote("$5,don't") in command
    assert others == """  In PowerShell, write --classes '$5,don''t' instead, and in cmd --classes "$5,don't"."""


@pytest.mark.skipif(sys.platform == "win32", reason="needs a POSIX shell")
@pytest.mark.parametrize("name", ["low risk", "Yes, daily", "don't", "$HOME", "`id`", '5"', "a\\", r"a\,b", "5%", "*"])
def test_a_shell_passes_the_printed_classes_on(name):
    arguments = instructions((name, "other"))[0].partition("--classes")[2]
    printed = subprocess.run(["sh", "-c", f"printf '%s\\n' {arguments}"], capture_output=True, text=True, check=True)
    assert label_space_of(printed.stdout.splitlines()[0]).classes == (name, "other")
