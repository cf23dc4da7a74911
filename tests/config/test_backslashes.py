"""A path of Windows in double quotes gets an error that names the backslash."""

from pathlib import Path

import pytest

from p2p_labeldp.cli import main
from p2p_labeldp.config import text_files
from p2p_labeldp.errors import BACKSLASH_REMEDY, ConfigurationError, about_backslashes

PATHS = [*(rf"data\{letter}x.csv" for letter in "tnrbfUud"), r"\\server\share\a.csv", "data\\"]


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "key", "others"),
    [
        ("run", "data.csv", "data.label = 'ill'"),
        ("run", "topology.path", "data.name = 'iris'\ntopology.kind = 'file'"),
        ("federate", "updates.public_table", "data.csv = 't.csv'\ndata.label = 'ill'"),
    ],
)
def test_every_key_of_a_path_explains_it_in_a_file_and_in_an_override(command, key, others, capsys):
    Path("t.csv").write_text("\n".join(["age,ill", *(f"{row % 37},{'ab'[row % 2]}" for row in range(100))]))
    for path in PATHS:
        setting = f'{key}="{path}"'
        for line, options in ((setting, []), ("", ["--set", setting])):
            Path("mine.toml").write_text(f"{others}\n{line}\n")
            assert main([command, "mine.toml", "--engine", "virtual", *options]) == 2
            assert BACKSLASH_REMEDY in capsys.readouterr().err


def test_a_file_that_a_study_names_explains_it():
    with pytest.raises(ConfigurationError, match="backslash"):
        text_files.read(Path("study", "ids\relay.id"), field="relays.id")


def test_an_escape_of_an_ordinary_character_is_found_by_the_file_that_was_meant():
    meant = Path(r"data\u2024.csv")
    assert not about_backslashes("data\u2024.csv")
    meant.parent.mkdir(exist_ok=True)
    meant.touch()
    assert about_backslashes("data\u2024.csv")


@pytest.mark.parametrize("line", [r"a = 'C:\Users'", r'a = "C:\\Users\\"', r'a = "say \"no\"\t"', r"# C:\Users"])
def test_a_right_backslash_is_not_blamed_for_another_fault(line):
    text_files.toml(line)
    with pytest.raises(ValueError, match=r"line 2, column \d+\)$"):
        text_files.toml(f"{line}\nb = ?")
    assert not about_backslashes(r"data\train.csv")
