"""Every command has a way out for a table that is not UTF-8, also if an earlier version has detected its encoding.

Such a version saved no encoding. The tests get the same files from a table in UTF-8, which they then convert.
"""

import json
import re
import shlex
import signal
from pathlib import Path

import pytest
from support.commands.ended_learner import NO_REPORT, end_at_once
from support.commands.printed_output import next_commands
from support.network.free_ports import free_ports

from p2p_labeldp import simulate
from p2p_labeldp.cli import main
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.runtime.sockets.host import Host

pytestmark = [pytest.mark.medium, pytest.mark.usefixtures("own_state")]

TOWNS = ["Plzeň", "Třebíč", "Brno"]
ROWS = [f"{20 + i * 7 % 43},{TOWNS[i % 3]},{'yes' if i * i % 7 < 2 else 'no'}" for i in range(150)]
TABLE = "\n".join(["age,town,ill", *ROWS, ""])
FEDERATE = "federate --set updates.rounds=1"


@pytest.fixture
def told(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    Path("t.csv").write_bytes(TABLE.encode())

    def call(line, status=0):
        found = main(shlex.split(line))
        printed = capsys.readouterr()
        assert found == status, printed.err
        return printed

    return call


def convert(name="t.csv"):
    Path(name).write_bytes(Path(name).read_bytes().decode().encode("cp1250"))


def test_the_command_that_look_suggests_has_the_encoding(told):
    convert()
    assert re.search(r"line 2 .*--encoding cp1252", told("look t.csv --label ill", 2).err)
    [command] = next_commands(told("look t.csv --label ill --encoding cp1250").out)
    assert "--encoding cp1250" in " ".join(command)


def test_predict_takes_the_encoding_of_its_own_file(told):
    told("run t.csv --label ill --engine population --seed 1 --out model")
    expected = told("predict model t.csv").out
    convert()
    assert "--encoding: line 2 " in told("predict model t.csv", 2).err
    assert told("predict model t.csv --encoding cp1250").out == expected


def test_a_command_without_the_option_says_how_to_save_the_table(told):
    convert()
    said = told("examples t.csv --label ill", 2).err
    assert re.search("TABLE: line 2 .*save the file as UTF-8", said)
    assert "--encoding" not in said


def test_python_is_told_the_key(told):
    convert()
    with pytest.raises(ConfigurationError, match=r"^data.encoding: line 2 .*data.encoding='cp1252'") as refusal:
        simulate("t.csv", label="ill", engine="population", seed=1)
    assert "--" not in str(refusal.value)
    with pytest.raises(ConfigurationError, match=r"^label: missing"):
        simulate("t.csv", settings={"data.encoding": "cp1250"})
    simulate("t.csv", label="ill", engine="population", seed=1, settings={"data.encoding": "cp1250"})


@pytest.mark.parametrize("command", ["run", FEDERATE])
@pytest.mark.parametrize("key", ["--encoding cp1250", "--set data.encoding=cp1250"])
def test_a_saved_run_is_repeated_with_the_added_key(told, command, key):
    told(f"{command} t.csv --label ill --engine population --seed 1 --out first")
    convert()
    assert "data.encoding: " in told(f"{command} first --out second", 2).err
    assert "the encoding that it has used" in told(f"{command} first --encoding cp1252 --out second", 2).err
    told(f"{command} first {key} --out second")
    assert Path("second/columns.json").read_bytes() == Path("first/columns.json").read_bytes()
    first, second = (json.loads(Path(name, "result.json").read_bytes()) for name in ("first", "second"))
    assert (second["seed"], second["accuracy"]) == (1, first["accuracy"])


def test_the_added_key_does_not_give_the_saved_seed_to_other_labels(told):
    told("run t.csv --label ill --engine population --seed 1 --out first")
    others = [row.rpartition(",")[0] + (",yes" if int(row[:2]) > 40 else ",no") for row in ROWS]
    Path("t.csv").write_bytes("\n".join(["age,town,ill", *others]).encode("cp1250"))
    assert "the table has changed" in told("run first --encoding cp1250 --out second", 2).err


@pytest.mark.parametrize("kind", ["", "--set updates.rounds=1 --set data.peers=3"], ids=["labels", "updates"])
def test_an_interrupted_round_resumes_with_the_added_key(told, monkeypatch, kind):
    monkeypatch.setattr("p2p_labeldp.cli.finished_learner.LISTENING_SECONDS", 0.0)
    Path("t.csv").write_bytes(re.sub(",\\w+\n", "\n", TABLE).encode())
    told("keygen learner.key")
    line = f"learner t.csv --classes no,yes --epsilon 1 --key learner.key --out result {kind}"
    line += f" --listen 127.0.0.1:{free_ports(1)[0]}"
    with monkeypatch.context() as patch:
        start = Host.start
        patch.setattr(Host, "start", lambda *a, **k: (start(*a, **k), signal.raise_signal(signal.SIGTERM)))
        told(line, 143)
    convert()
    assert "--encoding: line 2 " in told(line, 2).err
    end_at_once(monkeypatch)
    assert "it resumes" in told(f"{line} --encoding cp1250", NO_REPORT).err
