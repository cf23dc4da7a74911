"""``learner`` without labels, and its signals and statuses. Whole rounds are in ``tests/api/test_take_part.py``."""

import asyncio
import errno
import json
import os
import re
import signal
import socket
import tempfile
from contextlib import nullcontext
from pathlib import Path

import pytest
from support.commands.ended_learner import NO_REPORT, end_at_once
from support.commands.printed_output import replacing
from support.features import WINDOWS
from support.network.free_ports import free_ports

from p2p_labeldp import config, open_round
from p2p_labeldp.cli import main
from p2p_labeldp.cli.options import round_source
from p2p_labeldp.experiment import suggested_clusters
from p2p_labeldp.experiment.real_round import public_round, result_directory
from p2p_labeldp.network.collector_host import stored_round
from p2p_labeldp.results import run_directory
from p2p_labeldp.runtime.sockets.host import Host

TABLE = ["features.csv", "--classes", "no,yes", "--epsilon", "1"]
SHORT = [f"--set=exchange.deadlines.{one}" for one in ("join=0.1", "exchange=1.6", "closing=0.1", "report=0.1")]
KEPT = ["--key", "k", "--out", "out"]


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("features.csv").write_text("age,ward\n" + "".join(f"{20 + i * 7 % 23},{'ab'[i % 2]}\n" for i in range(40)))
    monkeypatch.setattr("p2p_labeldp.cli.finished_learner.LISTENING_SECONDS", 0.0)
    main(["keygen", "k"])


def learner(*arguments):
    return main(replacing(["learner", "--listen", f"127.0.0.1:{free_ports(1)[0]}"], arguments))


def terminate_when_open(monkeypatch):
    start = Host.start
    monkeypatch.setattr(Host, "start", lambda *a, **k: (start(*a, **k), signal.raise_signal(signal.SIGTERM)))


def opened_store():
    return round_source.learner_store("k", state=None, used=None, new_state=False)


def round_in_state():
    store = opened_store()
    try:
        return stored_round(store)
    finally:
        store.close()


def test_learner_runs_the_manifest_of_a_table_without_labels(monkeypatch, capsys):
    assert main(["manifest", "create", *TABLE, "--key", "k", "--out", "m"]) == 0
    assert "each peer's features, in order: age, ward=b" in capsys.readouterr().err
    assert main(["manifest", "show", "m", "--json"]) == 0
    shown = json.loads(capsys.readouterr().out)
    assert (shown["classes"], shown["features"], shown["target_epsilon"]) == (["no", "yes"], 2, 1)
    end_at_once(monkeypatch)
    assert learner(*TABLE, "--key", "k", "--manifest", "m", "--out", "out") == NO_REPORT
    assert json.loads(Path("out/guarantee.json").read_text())["statement"]["round"] == shown["round"]


@pytest.mark.medium
@pytest.mark.parametrize(
    ("arguments", "text"),
    [
        (["features.csv"], "--classes: missing"),
        (["features.csv", "--classes", "yes"], "--classes: "),
        (["missing.csv", "--classes", "no,yes"], "TABLE: "),
        ([*TABLE, "--clusters", "41"], "--clusters: 41 given"),
        ([*TABLE, "--set", "exchange.quorum=5"], "20 members are needed in a cluster, but 5 peers"),
        ([*TABLE, "--set", "exchange.quorum=5"], "such as --cluster-size 5"),
        (["iris", "--classes", "no,yes"], "--classes: given, but 'iris' is not a table"),
        (["--label", "cheated", "--classes", "no,yes"], "given without a table; name the file"),
        ([f"missing{public_round.SUFFIX}"], "can't be read: No such file"),
        (["heart.invite", "--epsilon", "1"], "--epsilon: given, but a study does not use it"),
    ],
)
def test_wrong_source_is_refused(capsys, arguments, text):
    assert learner(*arguments) == 2
    assert text in capsys.readouterr().err.splitlines()[-1]


def test_kept_column_with_the_classes_gets_a_warning_even_if_quiet(monkeypatch, capsys):
    terminate_when_open(monkeypatch)
    assert learner("features.csv", "--classes", "A,B", "--keep", "ward", "--quiet") == 143
    assert "warning: column 'ward' holds the classes" in capsys.readouterr().err


@pytest.mark.slow
def test_signal_keeps_the_round_and_no_report_fails_also_after_a_restart(monkeypatch, capsys):
    with monkeypatch.context() as patch:
        terminate_when_open(patch)
        assert learner(*TABLE, *SHORT, *KEPT) == 143
    began = round_in_state()
    assert os.listdir("out") == ["unfinished.json"]
    assert learner(*TABLE, *SHORT, *KEPT) == 3
    assert json.loads(Path("out/guarantee.json").read_text())["statement"]["round"] == began
    assert learner(*TABLE, *SHORT, *KEPT) == 3
    said = capsys.readouterr().err
    assert "the round is over, and its result is in out" in said
    assert "--set exchange.question=NAME" in said  # for the round that the organiser will try next
    main(["keygen", "other"])
    assert learner(*TABLE, *KEPT, "--key", "other") == 2


@pytest.mark.slow
@pytest.mark.parametrize("kind", [[], ["--set=updates.rounds=1", "--set=data.peers=3"]], ids=["labels", "updates"])
def test_result_with_other_settings_is_not_shown_as_the_new_one(monkeypatch, capsys, kind):
    end_at_once(monkeypatch)
    same = [*TABLE, *kind, "--key", "k", "--out", "out"]
    assert learner(*same) == NO_REPORT
    for other, named in [(["--epsilon", "0.5"], "epsilon"), (["--classes", "ill,well"], "classes")]:
        assert learner(*replacing(same, other)) == 2
        assert re.search(f"--out: .* differs in .*{named}", capsys.readouterr().err)
    assert learner(*same) == (0 if kind else NO_REPORT)


@pytest.mark.slow
def test_result_is_recognised_if_it_has_flips_in_place_of_an_epsilon(monkeypatch):
    end_at_once(monkeypatch)
    same = [*TABLE[:3], "--set", "mechanism.flip_probability=0.4", "--key", "k", "--out", "out"]
    assert learner(*same) == NO_REPORT
    assert json.loads(Path("out/config.json").read_text())["mechanism"]["flip_probability"] == 0.4
    assert learner(*same) == NO_REPORT


@pytest.mark.slow
@pytest.mark.parametrize("kind", [[], ["--set=updates.rounds=1", "--set=data.peers=3"]], ids=["labels", "updates"])
def test_result_of_another_question_is_not_shown_as_the_new_one(monkeypatch, capsys, kind):
    end_at_once(monkeypatch)
    same = [*TABLE, *kind, "--key", "k", "--out", "out"]
    assert learner(*same, "--label", "cheated") == NO_REPORT
    assert learner(*same, "--label", "smokes") == 2
    assert "differs in --label; a new round needs another directory" in capsys.readouterr().err
    assert learner(*same, "--label", "cheated") == (0 if kind else NO_REPORT)


@pytest.mark.slow
def test_finished_round_keeps_the_clusters_that_an_earlier_version_suggested(monkeypatch, capsys):
    end_at_once(monkeypatch)
    same = [*TABLE, "--set=clusters.minimum_size=3", "--key", "k", "--out", "out"]
    with monkeypatch.context() as earlier:
        earlier.setattr(suggested_clusters, "count_for", lambda *_a, **_k: 2)
        assert learner(*same) == NO_REPORT
    assert learner(*same) == NO_REPORT
    assert "the round is over" in capsys.readouterr().err
    assert learner(*same, "--clusters", "3") == 2
    assert "differs in clusters.count" in capsys.readouterr().err


def test_result_of_an_earlier_round_does_not_erase_the_unfinished_one(monkeypatch):
    named = [*TABLE, "--set=exchange.question=exam"]
    with monkeypatch.context() as patch:
        end_at_once(patch)
        assert learner(*named, *KEPT) == NO_REPORT
    terminate_when_open(monkeypatch)
    assert learner(*named, "--key", "k") == 143
    assert learner(*named, *KEPT) == 2
    assert round_in_state() is not None


TO_END = "type 'end' in the learner's window" if WINDOWS else f"run `kill -USR1 {os.getpid()}`"


@pytest.mark.parametrize(
    ("options", "status"), [([], 143), (KEPT, 143), (["--exit-status"], 143), (["--no-exit-status"], 0)]
)
def test_sigterm_only_interrupts_and_an_option_only_changes_the_status(monkeypatch, capsys, options, status):
    terminate_when_open(monkeypatch)
    same = [*TABLE, *options, "--listen", f"127.0.0.1:{free_ports(1)[0]}"]
    assert learner(*same) == status
    assert f"only interrupt the round; to end it early, {TO_END}" in capsys.readouterr().err
    learner(*same)
    assert "it resumes its interrupted round" in capsys.readouterr().err


def test_a_round_without_reports_can_have_the_status_0(monkeypatch):
    end_at_once(monkeypatch)
    assert [learner(*TABLE, *KEPT, "--no-exit-status") for _ in range(2)] == [0, 0]


@pytest.mark.parametrize("options", [KEPT, [*KEPT, "--no-exit-status"]])
def test_locked_file_is_a_fault(options):
    store = opened_store()
    assert learner(*TABLE, *options) == 1
    store.close()
    with run_directory.claimed("out"):
        assert learner(*TABLE, *options) == 1


@pytest.mark.filterwarnings("ignore::UserWarning")
@pytest.mark.parametrize("room_later", [True, False])
async def test_call_without_a_key_keeps_its_result_on_a_full_disk(monkeypatch, tmp_path, caplog, room_later):
    has_failed_twice = asyncio.Event()
    loop = asyncio.get_running_loop()
    write, failures = run_directory.RunDirectory.write, []

    def full(directory, **files):
        if directory.path.name != "out" or (room_later and len(failures) == 2):
            return write(directory, **files)
        failures.append(directory)
        if len(failures) == 2:
            loop.call_soon_threadsafe(has_failed_twice.set)
        raise OSError(errno.ENOSPC, "No space left on device")

    async def at_once(*_):
        pass

    monkeypatch.setattr("p2p_labeldp.network.collector_host._wait_for_end_of_round", at_once)
    monkeypatch.setattr(run_directory.RunDirectory, "write", full)
    monkeypatch.setattr(result_directory, "_RETRY_SECONDS", 0.01)
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    with nullcontext() if room_later else pytest.raises(OSError, match="is saved in") as failure:
        async with open_round([[age] for age in range(40)], classes=[0, 1], listen="127.0.0.1:0", out="out") as opened:
            await (opened.result() if room_later else has_failed_twice.wait())
    assert caplog.text.count("tries again until there is room") == 1
    (saved,) = (file.parent for file in tmp_path.glob("*/result.json"))
    assert saved.name == "out" if room_later else saved.name in str(failure.value)
    assert main(["verify", str(saved)]) == 0


@pytest.mark.skipif(not os.path.isdir("/dev/fd"), reason="needs a path for a pipe")
def test_a_configuration_in_a_pipe_is_read_only_once(capsys):
    reading, writing = os.pipe()
    os.write(writing, b'[data]\nname = "iris"')
    os.close(writing)
    assert main(["learner", f"/dev/fd/{reading}", "--listen", "nowhere"]) == 2
    os.close(reading)
    assert "--listen" in capsys.readouterr().err  # which is checked after the round is planned


@pytest.mark.medium
def test_a_size_without_effect_on_a_planned_round_keeps_its_minimum_size():
    planned = public_round.of(public_round.prepare_deployed(config.load("iris")))
    Path(f"r{public_round.SUFFIX}").write_text(planned.to_json())
    assert public_round.read(f"r{public_round.SUFFIX}", ["clusters.size=10"]).config == planned.config


@pytest.mark.medium
def test_a_port_that_is_taken_names_the_option_and_the_remedy(capsys):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        assert main(["learner", "--listen", f"127.0.0.1:{taken.getsockname()[1]}"]) == 2
    assert re.search("--listen: cannot listen on .* choose another one", capsys.readouterr().err)
