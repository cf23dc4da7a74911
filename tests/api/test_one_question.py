"""A learner's key serves one question, because a peer that comes too late cannot tell the next one from its own."""

import os
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest
from support.commands.ended_learner import NO_REPORT, end_at_once
from support.network.free_ports import free_ports

from p2p_labeldp import ConfigurationError, open_round
from p2p_labeldp.cli import main

pytestmark = [pytest.mark.medium, pytest.mark.filterwarnings("ignore::UserWarning")]

ROWS = [[float(age)] for age in range(40)]
KINDS = {"labels": {}, "masked counts": {"mechanism.kind": "masked_counts"}, "updates": {"updates.rounds": 1}}
EACH_KIND = pytest.mark.parametrize("kind", KINDS.values(), ids=KINDS)
TABLE = ["features.csv", "--classes=no,yes", "--key=k"]
MOOD = "--set=exchange.question=mood"


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    end_at_once(monkeypatch)
    Path("features.csv").write_text("age\n" + "".join(f"{20 + i * 7 % 23}\n" for i in range(40)))
    main(["keygen", "k"])


def opening(question, kind=None, **changes):
    settings = (kind or {}) | ({"exchange.question": question} if question else {})
    usual = {"classes": [0, 1], "listen": "127.0.0.1:0", "key": "k", "peers": 20, "settings": settings}
    return open_round(ROWS, **usual | changes)


async def ask(question, kind=None, **changes):
    async with opening(question, kind, **changes):
        pass


def learner(*options):
    return main(["learner", *TABLE, f"--listen=127.0.0.1:{free_ports(1)[0]}", *options])


def as_of_0_16_0():
    with closing(sqlite3.connect("k.state")) as db:
        db.executescript("DROP TABLE first_round; PRAGMA user_version=6")


@EACH_KIND
@pytest.mark.parametrize(("first", "second"), [("mood", "pay"), ("mood", None), (None, "mood"), (None, None)])
async def test_a_key_is_refused_for_another_or_an_unnamed_question(kind, first, second):
    await ask(first, kind)
    with pytest.raises(ConfigurationError, match=r"^key: this key has served .* a new key file"):
        await ask(second, kind, out="out")
    assert "out" not in os.listdir()
    await ask(second, kind, key="new")


@EACH_KIND
async def test_a_named_question_is_repeated_with_its_classes_also_after_a_refusal(kind):
    await ask("mood", kind)
    with pytest.raises(ConfigurationError, match="A repeat needs"):
        await ask("mood", kind, classes=[1, 0])
    await ask("mood", kind)
    await ask("mood", kind)


async def test_another_kind_of_round_does_not_make_the_key_new():
    await ask("mood")
    with pytest.raises(ConfigurationError, match="has served another"):
        await ask("pay", KINDS["updates"])


async def test_a_round_that_an_exception_has_ended_counts():
    with pytest.raises(ZeroDivisionError):
        async with opening("mood", resumable=False):
            raise ZeroDivisionError
    with pytest.raises(ConfigurationError, match="has served another"):
        await ask("pay")


def test_a_start_that_opens_no_round_leaves_the_key_unused():
    assert learner("--out=features.csv") == 2
    assert Path("k.state").exists()
    assert learner("--out=out") == NO_REPORT


def test_the_name_of_the_label_belongs_to_the_question(capsys):
    assert learner(MOOD, "--label=happy", "--out=asia") == NO_REPORT
    assert learner(MOOD, "--label=sad", "--out=europe") == 2
    assert "which `p2p-labeldp keygen` makes" in capsys.readouterr().err
    assert learner(MOOD, "--label=happy", "--out=europe") == NO_REPORT


def test_no_manifest_is_signed_or_run_for_another_question(capsys):
    assert main(["manifest", "create", *TABLE, "--out=early"]) == 0
    assert learner(MOOD, "--out=asia") == NO_REPORT
    assert main(["manifest", "create", *TABLE, "--out=late"]) == 2
    assert not list(Path().glob("late*"))
    assert learner(MOOD, "--manifest=early", "--out=europe") == 2
    assert learner("--manifest=early", "--out=europe") == 2
    assert "this key has served" in capsys.readouterr().err.splitlines()[-1]
    assert main(["manifest", "create", *TABLE, MOOD, "--out=repeat"]) == 0
    assert learner("--manifest=repeat", "--out=europe") == NO_REPORT  # the manifest has the name


def test_another_state_file_does_not_make_the_key_new(capsys):
    assert learner("--out=first") == NO_REPORT
    for _ in range(2):
        assert learner("--out=second", "--state=other", "--new-state") == 2
        assert "this key has served" in capsys.readouterr().err


@pytest.mark.parametrize("kind", [[], ["--set=updates.rounds=1", "--peers=3"]], ids=["labels", "updates"])
def test_a_key_of_an_earlier_version_gets_its_question_from_its_results(kind):
    assert learner(*kind, MOOD, "--out=results/asia") == NO_REPORT
    as_of_0_16_0()
    assert learner(*kind, "--out=results/europe") == 2
    assert learner(*kind, "--set=exchange.question=pay", "--out=results/europe") == 2
    assert learner(*kind, MOOD, "--out=results/europe") == NO_REPORT
    assert learner(*kind, MOOD, "--out=elsewhere") == NO_REPORT  # the state file has the question by now


async def test_a_key_of_an_earlier_version_without_results_is_refused_with_a_way_out():
    await ask("mood")
    await ask("mood", key="stranger", out="of another key")
    as_of_0_16_0()
    with pytest.raises(ConfigurationError, match=r"does not say for which question.* delete 'k\.state'"):
        await ask("mood")
    for file in "k.state", "k.used":
        os.unlink(file)
    await ask("mood")


async def test_an_interrupted_round_of_an_earlier_version_goes_on_and_gives_the_question():
    with pytest.raises(ZeroDivisionError):
        async with opening("mood"):
            raise ZeroDivisionError
    as_of_0_16_0()
    await ask("mood")
    with pytest.raises(ConfigurationError, match="has served another"):
        await ask("pay")
    await ask("mood")
