"""The same three owners follow the printed words in later rounds: with a new question, and with the same one."""

import json
import re
import shlex
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from tempfile import mkdtemp

import pytest
from support.commands import unhurried
from support.commands.forked import Command
from support.network.free_ports import free_ports

from p2p_labeldp.cli import main
from p2p_labeldp.network import key_state, options

pytestmark = [pytest.mark.slow, pytest.mark.processes]
KEYS = ("alice.key", "bob.key", "carol.key")
REUSE = "a changed answer has no effect"


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in ("http_proxy", "HTTP_PROXY"):
        monkeypatch.delenv(name, raising=False)
    Path("ages.csv").write_text("age\n41.5\n50.5\n63.5\n")
    for key in KEYS:
        assert main(["keygen", key]) == 0


def start(*arguments):
    return Command(*arguments, logs=Path(mkdtemp(dir=".")).absolute() / "logs")


@contextmanager
def asking(question, *, out):
    """Gives a learner and the command that it prints, and then waits for its end."""
    [port] = free_ports(1)
    assert main(["keygen", f"{out}.key"]) == 0
    arguments = f"learner ages.csv --label {question} --classes yes,no --key {out}.key --listen 127.0.0.1:{port}"
    with start(*arguments.split(), f"--out={out}", "--set=clusters.minimum_size=3", *unhurried.SETTINGS) as learner:
        command = learner.says(r"(peer my\.json .*)\n")[1]
        assert "--label-id" not in command
        assert "--another-roster" not in command
        yield learner, command
        learner.output()


def answer(command, label, *, outcome):
    """Runs the command with each owner's key and port. Returns what each peer said."""
    Path("my.json").write_text(json.dumps({"features": {"age": 45}, "label": label}))
    with ExitStack() as stack:
        peers = []
        for key, port in zip(KEYS, free_ports(len(KEYS)), strict=True):
            line = re.sub(r"--listen \S+", f"--listen 127.0.0.1:{port}", command.replace("my.key", key))
            peers.append(stack.enter_context(start(*shlex.split(line))))
        for peer in peers:
            assert re.match(outcome, peer.output()), peer.said()
        return [peer.said() for peer in peers]


def ledgers():
    for key in KEYS:
        with closing(key_state.open_beside(Path(key), peer_id=options.keys_of(key)[1])) as store:
            yield store.ledger()


def round_id(out):
    return json.loads(Path(out, "guarantee.json").read_bytes())["statement"]["round"]


def test_a_new_question_gets_a_new_flip_and_the_same_question_does_not():
    with asking("cheated", out="first") as (_, command):
        said = answer(command, "no", outcome="reported")
    flipped = [ledger.flipped("label") for ledger in ledgers()]

    with asking("smokes", out="new") as (learner, command):
        option = learner.says(r"a different question before, add (\S+) with a new name")[1]
        said += answer(f"{command} {option} smoking", "yes", outcome="reported")

    with asking("cheated", out="same") as (learner, command):
        learner.says("Never do that for the same question")
        said += answer(command, "yes", outcome=r"refused \(label_spent\)")
        for text in answer(f"{command} --another-roster", "yes", outcome=r"refused \(policy\)"):
            assert "joined" not in text
            [needed] = set(re.findall(r"needs at least --max-epsilon ([\d.]+\d)", text))
        by_the_guide = command.replace("--max-epsilon 1", f"--max-epsilon {needed} --another-roster")
        for text in answer(by_the_guide, "yes", outcome="reported"):
            assert text.index(f"{round_id('first')[:16]}, so {REUSE}") < text.index("joined")

    assert REUSE not in "".join(said)
    for ledger, earlier in zip(ledgers(), flipped, strict=True):
        assert ledger.rounds("smoking") == {round_id("new")}
        assert ledger.rounds("label") == {round_id("first"), round_id("same")}
        assert ledger.flipped("label") == earlier
