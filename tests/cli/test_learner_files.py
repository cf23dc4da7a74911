"""A ``learner`` without ``--key`` or ``--out`` chooses them, so that the same command finds its round again."""

import json
import re
import shutil
import signal
import sys
import time
from contextlib import ExitStack, closing
from functools import partial
from pathlib import Path
from subprocess import DEVNULL, PIPE, Popen

import pytest
from support.commands.ended_learner import NO_REPORT, end_at_once
from support.commands.printed_output import replacing
from support.features import has_mode
from support.network.free_ports import free_ports

from p2p_labeldp.cli import learner_files, main
from p2p_labeldp.cli.options.round_source import learner_store
from p2p_labeldp.network import kept_round
from p2p_labeldp.protocol.stored_events import Recorded, Rostered
from p2p_labeldp.runtime.sockets.host import Host

pytestmark = pytest.mark.usefixtures("own_state")

TABLE = ["features.csv", "--classes", "no,yes", "--epsilon", "1"]
WITH_MAIL = ["--peers=3", "--set=exchange.mail=120", "--set=clusters.minimum_size=3"]
UPDATES = ["--set=updates.rounds=1", "--set=data.peers=3"]
EACH_KIND = pytest.mark.parametrize("kind", [[], UPDATES], ids=["labels", "updates"])
NOTE = Path("out/unfinished.json")
YEAR = 365 * 86_400


@pytest.fixture
def learner(tmp_path, monkeypatch, capsys):
    """Runs a learner on one port, until a signal or a typed ``end``. Returns its status, its id and its messages."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("p2p_labeldp.cli.finished_learner.LISTENING_SECONDS", 0.0)
    Path("features.csv").write_text("age\n" + "".join(f"{20 + i * 7 % 23}\n" for i in range(40)))
    listen, start = f"--listen=127.0.0.1:{free_ports(1)[0]}", Host.start

    def run(*arguments, stop=None):
        with monkeypatch.context() as patch:
            if stop is None:
                end_at_once(patch)
            else:
                patch.setattr(Host, "start", lambda *a, **k: (start(*a, **k), signal.raise_signal(stop)))
            status = main(replacing(["learner", *TABLE, listen], arguments))
        said = capsys.readouterr().err
        return status, "".join(re.findall(r"the learner is (\w+)@", said)), said

    return run


@pytest.mark.medium
@pytest.mark.parametrize("stop", [signal.SIGTERM, signal.SIGINT])
@pytest.mark.parametrize("kind", [[], UPDATES], ids=["labels", "updates"])
def test_the_same_command_continues_saves_and_then_opens_no_new_round(learner, own_state, kind, stop):
    status, first, said = learner(*kind, stop=stop)
    out = Path(re.search(r"the result will be saved in (\S+)", said)[1])
    key = Path(re.search(r"the learner's secret key is\s+(\S+)", said)[1])
    assert (status, key.is_relative_to(own_state), has_mode(key, 0o600)) == (143, True, True)
    status, second, said = learner(*kind, "--log-json")
    assert (status, second, "it resumes" in said) == (NO_REPORT, first, True)
    saved = {file: file.read_bytes() for file in out.iterdir()}
    assert out / "result.json" in saved
    assert not any(key.read_bytes().strip() in content for content in saved.values())
    assert f"its result is in {out}; a new" in learner(*kind)[2]
    assert saved == {file: file.read_bytes() for file in out.iterdir()}


@pytest.mark.medium
@pytest.mark.parametrize(
    "other", ["--label=smokes", "--epsilon=0.5", "--peers=30", "--set=exchange.mail=120", "--out=elsewhere"]
)
def test_another_round_leaves_the_interrupted_one_alone(learner, other):
    _, first, _ = learner(stop=signal.SIGTERM)
    status, second, said = learner(other)
    assert (status, second != first, "it resumes" in said) == (NO_REPORT, True, False)
    assert learner()[1] == first
    assert len(list(Path().glob("*/result.json"))) == 2


@pytest.mark.medium
def test_the_order_of_settings_and_the_spelling_of_the_table_do_not_matter(learner, monkeypatch):
    settings = ["--set=exchange.mail=120", "--set=clusters.minimum_size=3"]
    _, first, _ = learner(*settings, stop=signal.SIGTERM)
    monkeypatch.setitem(globals(), "TABLE", ["./features.csv", *TABLE[1:]])
    assert learner(*reversed(settings))[1] == first


@pytest.mark.medium
@pytest.mark.parametrize("kind", [WITH_MAIL, UPDATES], ids=["labels", "updates"])
def test_no_new_round_takes_the_port_at_which_peers_wait(learner, tmp_path, monkeypatch, kind):
    port = free_ports(1)[0]
    arguments = [*kind, f"--listen=127.0.0.1:{port}"]
    Path("own.json").write_text(json.dumps({"features": {"age": 30}, "label": "no"}))
    main(["keygen", "own.key"])
    program = [sys.executable, "-m", "p2p_labeldp"]
    with ExitStack() as running:
        start = partial(Popen, stderr=PIPE, stdout=DEVNULL, text=True)
        leader = running.enter_context(start([*program, "learner", *TABLE, *arguments]))
        running.callback(leader.terminate)
        address = next(match[0] for line in leader.stderr if (match := re.search(r"\w{64}@[\d.:]+", line)))
        own = ["own.json", "--key=own.key", "--classes=no,yes", f"--learner={address}", "--max-epsilon=inf"]
        peer = running.enter_context(start([*program, "peer", *own, *(["--updates"] if kind is UPDATES else [])]))
        running.callback(peer.kill)
        assert any("1 of 3" in line for line in leader.stderr)

    monkeypatch.setattr("p2p_labeldp.cli.finished_learner.answer", lambda *_: None)  # the killed peer never returns
    Path("elsewhere").mkdir()
    shutil.copy("features.csv", "elsewhere")
    for directory, more in ("elsewhere", []), (".", ["--label=smokes"]), (".", ["--out=out"]):
        monkeypatch.chdir(tmp_path / directory)
        status, learner_id, said = learner(*arguments, *more)
        assert (status, learner_id) == (2, "")
        assert f"opened in {tmp_path} with this command" in said
        assert f"--listen=127.0.0.1:{port}\n" in said
    assert learner(*kind, "--out=beside")[0] == NO_REPORT  # on another port
    assert learner(*arguments)[1] == address.partition("@")[0]
    assert learner(*arguments, "--out=out")[0] == NO_REPORT


def noted_key():
    return json.loads(NOTE.read_text())["key"]


def store_with(key, event):
    """Stores an event in an interrupted round, and returns that round."""
    with closing(learner_store(key, state=None, used=None, new_state=False)) as store:
        store(event)
        return kept_round.of(store)


def a_peer_joins(key):
    return store_with(key, Recorded(peer="learner", records=(b"a record",)))


def set_date(monkeypatch, now):
    began, clock = time.time(), time.time
    monkeypatch.setattr(time, "time", lambda: now + clock() - began)


@pytest.mark.medium
@EACH_KIND
def test_the_directory_leads_to_its_round_from_another_state_directory_and_path(learner, monkeypatch, tmp_path, kind):
    _, first, _ = learner(*kind, "--out=out", stop=signal.SIGTERM)
    key = Path(noted_key())
    assert key.read_text().strip() not in NOTE.read_text()
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "other state"))
    shutil.move("out", "moved")
    _, second, said = learner(*kind, "--out=moved")
    assert (second, "it resumes" in said) == (first, True)
    assert not any(key.parent.name.encode() in file.read_bytes() for file in Path("moved").iterdir())


@pytest.mark.medium
@EACH_KIND
def test_a_round_goes_on_without_its_directory(learner, kind):
    _, first, _ = learner(*kind, "--out=out", stop=signal.SIGTERM)
    shutil.rmtree("out")
    _, second, said = learner(*kind, "--out=out")
    assert (second, "it resumes" in said) == (first, True)


@pytest.mark.medium
@EACH_KIND
def test_no_other_run_takes_the_directory_of_an_interrupted_round(learner, own_state, tmp_path, capsys, kind):
    learner(*kind, "--out=out", stop=signal.SIGTERM)
    key = noted_key()
    main(["keygen", "other.key"])
    shutil.move(own_state, tmp_path / "unmounted")
    for more in [], ["--key=other.key"]:
        status, learner_id, said = learner(*kind, "--out=out", *more)
        assert (status, learner_id, repr(key) in said) == (2, "", True)
    assert main(["run", "iris", "--engine=population", "--out=out"]) == 2
    assert "waits for the result of a round" in capsys.readouterr().err
    NOTE.unlink()  # as the error says
    assert learner(*kind, "--out=out")[0] == NO_REPORT


@pytest.mark.medium
@EACH_KIND
def test_a_round_is_found_to_its_end_wherever_its_folders_move(learner, own_state, monkeypatch, tmp_path, kind):
    _, first, _ = learner(*kind, "--out=out", stop=signal.SIGTERM)
    Path("out").rename("moved")
    (tmp_path / "home").mkdir()
    shutil.move(own_state, tmp_path / "home")
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "home"))
    assert learner(*kind, "--out=moved")[:2] == (NO_REPORT, first)
    assert "its result is in moved" in learner(*kind, "--out=moved")[2]
    Path("moved").rename("final")
    assert "its result is in final" in learner(*kind, "--out=final")[2]
    assert len(list(tmp_path.glob("home/*/learners/*/*.key"))) == 1


@pytest.mark.medium
def test_a_forgotten_key_is_named(learner):
    main(["keygen", "own.key"])
    _, first, _ = learner("--out=out", "--key=own.key", stop=signal.SIGTERM)
    status, _, said = learner("--out=out")
    assert (status, repr(str(Path("own.key").absolute())) in said) == (2, True)
    assert learner("--out=out", "--key=own.key")[1] == first


@pytest.mark.medium
def test_a_damaged_note_opens_no_new_round(learner):
    learner("--out=out", stop=signal.SIGTERM)
    NOTE.write_text("[]")
    status, learner_id, said = learner("--out=out")
    assert (status, learner_id, "unfinished.json" in said) == (2, "", True)


@pytest.mark.medium
@EACH_KIND
def test_the_round_and_its_note_are_stored_before_the_address_is_printed(learner, monkeypatch, kind):
    def crash(options, files, _what):
        raise OSError("crashed")

    with monkeypatch.context() as patch:
        for module in "learner", "optional.update_learner":
            patch.setattr(f"p2p_labeldp.cli.{module}.say_how_it_is_kept", crash)
        status, first, _ = learner(*kind, "--out=out")
    assert (status, len(first), NOTE.exists()) == (1, 64, True)
    _, second, said = learner(*kind, "--out=out")
    assert (second, "it resumes" in said) == (first, True)


@pytest.mark.medium
@pytest.mark.parametrize("kind", [WITH_MAIL, UPDATES], ids=["labels", "updates"])
def test_a_round_holds_its_port_only_until_it_expires(learner, monkeypatch, kind):
    learner(*kind, "--out=out", stop=signal.SIGTERM)
    key = noted_key()
    expires = a_peer_joins(key).expires
    shutil.rmtree("out")
    set_date(monkeypatch, expires - 600)
    status, _, said = learner("--out=next")
    assert (status, key in said) == (2, True)
    set_date(monkeypatch, expires + 600)
    assert learner("--out=next")[0] == NO_REPORT


@pytest.mark.medium
@pytest.mark.parametrize("is_deleted", [False, True])
def test_an_expired_round_without_spent_labels_gives_its_directory_to_another(learner, monkeypatch, is_deleted):
    _, first, _ = learner("--out=out", stop=signal.SIGTERM)
    if is_deleted:
        shutil.rmtree("out")
    set_date(monkeypatch, time.time() + YEAR)
    status, second, _ = learner("--out=out", "--epsilon=0.5")
    assert (status, second != first, NOTE.exists()) == (NO_REPORT, True, False)


@pytest.mark.medium
def test_the_same_command_continues_an_expired_round_because_the_date_may_be_wrong(learner, monkeypatch):
    _, first, _ = learner("--out=out", stop=signal.SIGTERM)
    set_date(monkeypatch, time.time() + YEAR)
    assert learner("--out=out")[1] == first


@pytest.mark.medium
def test_an_expired_round_with_spent_labels_keeps_its_key(learner, monkeypatch):
    learner("--out=out", stop=signal.SIGTERM)
    store_with(noted_key(), Rostered(peer="learner", rosters=()))
    shutil.rmtree("out")
    set_date(monkeypatch, time.time() + YEAR)
    status, _, said = learner("--out=out", "--epsilon=0.5")
    assert (status, "go back to the signed value" in said) == (2, True)


@pytest.mark.medium
def test_a_new_round_in_the_same_directory_has_a_new_key(learner):
    _, first, _ = learner("--out=out")
    shutil.move("out", "last-week")
    _, second, _ = learner("--out=out", stop=signal.SIGTERM)
    assert first != second == learner("--out=out")[1]


@pytest.mark.medium
def test_a_new_key_of_the_same_name_gets_a_new_directory(learner):
    for _ in range(2):
        main(["keygen", "learner.key"])
        assert learner("--key=learner.key")[0] == NO_REPORT
        for file in Path().glob("learner.key*"):
            file.unlink()
    signers = {json.loads(file.read_text())["statement"]["round"] for file in Path().glob("*/guarantee.json")}
    assert len(signers) == 2


def test_the_name_of_the_directory_never_changes(learner, monkeypatch):
    """After an update, an interrupted command would otherwise open a new round."""
    names = []
    monkeypatch.setattr(
        "p2p_labeldp.cli.learner.LabelLearner.lead", lambda _self, _options, files: names.append(files.out)
    )
    options = "--listen=127.0.0.1:7800 --label=ill --peers=20 --adversary=malicious --clusters=1 --keep=age"
    main(["learner", *TABLE, *options.split(), "--model=logistic_regression", "--set=exchange.mail=120"])
    assert names == ["results-96342449"]


@pytest.mark.parametrize("kind", [[], UPDATES], ids=["labels", "updates"])
def test_a_named_question_needs_a_key_because_a_chosen_one_lasts_for_one_round(learner, kind):
    status, learner_id, said = learner(*kind, "--set=exchange.question=exam")
    assert (status, learner_id) == (2, "")
    assert "--key: missing; exchange.question" in said


def test_without_a_place_for_its_key_a_learner_opens_no_round(learner, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(Path("features.csv").absolute()))
    status, learner_id, said = learner()
    assert (status, learner_id) == (2, "")
    assert "--key: missing, and none can be kept" in said


@pytest.mark.medium
def test_without_a_place_for_its_result_a_learner_opens_no_round(learner, monkeypatch):
    monkeypatch.setattr(learner_files, "_digest", lambda _: "taken")
    Path("results-taken").touch()
    status, learner_id, said = learner()
    assert (status, learner_id) == (2, "")
    assert "--out: 'results-taken'" in said


@pytest.mark.medium
def test_a_result_never_holds_the_key(learner, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(Path("out/state").absolute()))
    assert learner("--out=out")[:2] == (2, "")
