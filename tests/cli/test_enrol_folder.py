"""`enrol` signs an enrolment for each id file in a folder."""

import json
from pathlib import Path

import pytest

from p2p_labeldp.cli import main
from p2p_labeldp.network import options

ENROL = ["enrol", "ids", "--key", "enrolment.key", "--out", "out"]
ANN, BOB = "a1" * 32, "b2" * 32


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    assert main(["keygen", "enrolment.key"]) == 0
    Path("ids").mkdir()
    Path("ids/ann.id").write_text(f"{ANN}\n")
    capsys.readouterr()


def test_each_id_gets_an_enrolment_also_if_it_arrives_later(capsys):
    assert main(ENROL) == 0
    Path("ids/bob.m.id.txt").write_text(f"{BOB}\r\n", encoding="utf-8-sig")
    Path("ids/carl.key").write_text("c3" * 32)
    capsys.readouterr()
    assert main([*ENROL, "--json"]) == 0
    out, err = capsys.readouterr()
    assert "'carl.key' is left out" in err
    assert [one["peer"] for one in json.loads(out)["peers"]] == [ANN, BOB]
    assert sorted(file.name for file in Path("out").iterdir()) == ["ann.enrolment", "bob.m.enrolment"]
    signer = options.read_enrolment("out/bob.m.enrolment", expected_peer=bytes.fromhex(BOB))[1]
    assert signer.hex() == options.keys_of("enrolment.key")[1]


@pytest.mark.parametrize(
    "text",
    [
        f"Grüße! My id is {BOB}.\r\n\r\n> p2p-labeldp peer my.json --learner {'c3' * 32}@learner.example:7800",
        f"> {BOB}",
        json.dumps({"id": BOB, "file": "my.key"}),
    ],
    ids=["a reply to the instructions", "quoted", "keygen --json"],
)
def test_an_id_is_found_in_other_text(text):
    Path("ids/bob.id").write_text(text, encoding="utf-8")
    assert main(ENROL) == 0
    options.read_enrolment("out/bob.enrolment", expected_peer=bytes.fromhex(BOB))


@pytest.mark.parametrize(
    ("name", "content", "words"),
    [
        ("bob.id", ANN.upper(), f"the id {ANN} occurs twice, in 'ann.id' and 'bob.id'"),
        ("Ann.txt", BOB, "enrolments of the same name"),
        ("bob.id", "my password", "bob.id' holds no id"),
        ("bob.id", f"> --learner {BOB}@learner.example:7800", "bob.id' holds no id"),
        ("bob.id", f"either {BOB} or {'c3' * 32}", "bob.id' holds 2 ids"),
        ("bob.id", "\0".join(BOB), "line 1 has a zero byte, so the file's encoding is not UTF-8; save the file"),
        ("bob.eml", f"X-Digest: {BOB}\nMIME-Version: 1.0\n\nYjJiMg==", "is a saved mail; copy the id into a file"),
        ("bob.txt", f"From: Bob\nSubject: my key\n\n{BOB}", "is a saved mail; copy the id into a file"),
        ("bob.id", None, "secret"),
    ],
)
def test_a_mistake_is_named_and_nothing_is_written(name, content, words, capsys):
    content = content or Path("enrolment.key").read_text()
    Path("ids", name).write_text(content)
    assert main(ENROL) == 2
    err = capsys.readouterr().err
    assert words in err
    assert content.strip() not in err
    assert not Path("out").exists()


def test_another_file_is_never_replaced(capsys):
    Path("out").mkdir()
    Path("out/ann.enrolment").write_text("mine")
    assert main(ENROL) == 2
    assert "exists already" in capsys.readouterr().err
    assert Path("out/ann.enrolment").read_text() == "mine"
