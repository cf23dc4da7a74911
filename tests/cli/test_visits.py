"""What ``peer --once`` and ``shard --once`` print, and their exit statuses. The learner runs in another thread."""

import asyncio
import json
import os
import re
import signal
import sqlite3
import ssl
import threading
import time
from contextlib import closing, contextmanager
from pathlib import Path
from queue import Queue
from unittest import mock

import pytest
from support.commands.forked import Command
from support.features import needs
from support.network.free_ports import free_ports
from support.network.learner_keys import forget_question

from p2p_labeldp import open_round
from p2p_labeldp.cli import main
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.network import options, visits
from p2p_labeldp.network.store import Store

ROWS = [[0.0], [1.0], [2.0]]
AGAIN = r"The round goes on: run this command again by \d{4}-\d\d-\d\d \d\d:\d\d UTC\. "


@pytest.fixture(autouse=True)
def _own_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(visits, "FIRST_ANSWER_SECONDS", 300.0)  # the computer can be busy
    monkeypatch.setattr(visits, "MAX_VISIT_SECONDS", 300.0)
    for name in ("http_proxy", "HTTP_PROXY"):
        monkeypatch.delenv(name, raising=False)


@contextmanager
def learner(key=None, question=None):
    addresses, done = Queue(), threading.Event()

    async def serve():
        settings = {"clusters.minimum_size": 3, "exchange.mail": 3600}
        settings |= {"exchange.question": question} if question else {}
        given = {"classes": ["no", "yes"], "epsilon": 1.0, "listen": "127.0.0.1:0", "peers": 3, "settings": settings}
        forget_question(key)
        async with open_round(ROWS, clusters=1, key=key, **given) as opened:
            addresses.put(opened.address)
            await asyncio.to_thread(done.wait)

    thread = threading.Thread(target=asyncio.run, args=(serve(),))
    thread.start()
    try:
        yield addresses.get(timeout=300)
    finally:
        done.set()
        thread.join()


@pytest.mark.slow
def test_the_status_and_the_last_line_of_each_visit_say_what_to_do(capsys):
    seen = []
    for number, row in enumerate(ROWS):
        Path(f"{number}.json").write_text(json.dumps({"features": row, "label": "yes"}))
        main(["keygen", f"{number}.key"])
    with learner() as address:
        for number in [0, 1, 2] * 6:
            if (number, 0) not in [(one[0], one[1]) for one in seen]:
                capsys.readouterr()
                own = f"peer {number}.json --key {number}.key --classes no,yes --learner {address} --max-epsilon 1"
                seen.append((number, main([*own.split(), "--once", "--json"]), capsys.readouterr()))
    statuses, printed = zip(*((status, output) for number, status, output in seen if number == 0), strict=True)
    assert statuses == (6, *[7] * (len(statuses) - 2), 0)
    assert re.search(AGAIN + "Label free so far\n$", printed[0].err)
    assert re.search(AGAIN + "Label spent: it counts as released\n$", printed[1].err)
    assert "The learner carries the encrypted calls between this peer and 2 of the other 2 members" in printed[1].err
    assert (printed[1].err.count("assuming"), printed[1].err.count("assumes"), printed[1].err.count("relay")) == (
        1,
        0,
        0,
    )
    assert ["accepts a roster only until 2" in one.err for one in (printed[0], printed[-1])] == [True, False]
    assert "cannot check by gossip" in printed[-1].err
    second, last = json.loads(printed[1].out), json.loads(printed[-1].out)
    assert (second["outcome"], second["spent"], second["return_by"][-1]) == ("waiting", True, "Z")
    assert set(last) == {"peer", "outcome", "reason"}


@pytest.mark.slow
def test_a_shard_without_ports_visits_for_all_its_peers(capsys):
    members = [
        {"key": f"{n + 1:02}" * 32, "port": 0, "example": {"features": row, "label": "no"}}
        for n, row in enumerate(ROWS)
    ]
    with learner() as address:
        Path("shard.json").write_text(
            json.dumps({"learner": address, "classes": ["no", "yes"], "host": "", "peers": members})
        )
        statuses = []
        while len(statuses) < 7 and 0 not in statuses:
            statuses.append(main(["shard", "shard.json", "--state", "state", "--once"]))
    assert statuses[0] in (6, 7)
    assert statuses[-1] == 0
    assert capsys.readouterr().out.splitlines()[-3:] == ["reported"] * 3


@pytest.fixture
def visit(capsys):
    """Returns a function that makes a visit, and returns its status and its last line."""
    for number, row in enumerate(ROWS):
        Path(f"{number}.json").write_text(json.dumps({"features": row, "label": "yes"}))
        main(["keygen", f"{number}.key"])

    def run(address, number=0, how="--once"):
        own = f"peer {number}.json --key {number}.key --classes no,yes --learner {address} --max-epsilon 1 {how}"
        return main(own.split()), capsys.readouterr().err.splitlines()[-1]

    return run


def spend_labels(visit, address):
    free = [0, 1, 2]
    while free:
        free = [number for number in free if visit(address, number)[0] == 6]


def nobody():
    return f"{'ab' * 32}@127.0.0.1:{free_ports(1)[0]}"


def full_disk(step):
    error = sqlite3.OperationalError("database or disk is full")
    error.sqlite_errorname = "SQLITE_FULL"
    return mock.patch.object(Store, step, side_effect=error)


@pytest.mark.parametrize("how", ["--once", "--no-exit-status", "--updates"])
def test_a_locked_state_file_and_a_full_disk_are_faults(visit, how):
    with closing(Store(Path("0.key.state"), peer_id=options.keys_of("0.key")[1])):
        locked = visit(nobody(), how=how)
    with full_disk("_open"):
        full = visit(nobody(), how=how)
    assert [(status, "this command again" in line) for status, line in (locked, full)] == [(1, True)] * 2


@pytest.mark.slow
def test_a_learner_on_a_full_disk_has_a_status_after_which_its_service_restarts(visit):
    with full_disk("_open"):
        assert main(["learner", "by-hand", "--key", "0.key"]) == 1


@pytest.mark.slow
def test_a_disk_that_fills_during_a_visit_keeps_the_round(visit):
    member = {"key": "01" * 32, "port": 0, "example": {"features": [0], "label": "no"}}
    with learner() as address, full_disk("_append"):
        status, line = visit(address)
        shard = {"learner": address, "classes": ["no", "yes"], "host": "", "peers": [member]}
        Path("shard.json").write_text(json.dumps(shard))
        assert status == main(["shard", "shard.json", "--state", "state", "--once"]) == 1
    assert line.endswith("round is kept: repair the fault, and run this command again")


@pytest.mark.slow
def test_without_a_learner_the_round_may_be_over_and_after_the_limit_it_is(visit, monkeypatch):
    with learner() as address:
        spend_labels(visit, address)
    monkeypatch.setattr(visits, "FIRST_ANSWER_SECONDS", 0.01)
    status, line = visit(address)
    assert (status, "The round may be over, but can last until 2" in line) == (7, True)
    right = time.time
    monkeypatch.setattr(time, "time", lambda: right() + 40 * 86_400)
    for beginning in ("no report: the round has ended", "nothing was sent now"):
        status, line = visit(address)
        assert (status, line[: len(beginning)]) == (4, beginning)


@pytest.mark.slow
@pytest.mark.parametrize(("status", "label"), [(3, "Label free"), (4, "Label spent")])
def test_the_last_line_after_leaving_says_whether_the_label_is_spent(visit, status, label):
    with learner() as address:
        spend_labels(visit, address) if status == 4 else visit(address)
        found, line = visit(address, how="--once --leave")
    assert found == status
    assert f"for good, and has erased the round's secrets; the learner was told. {label}" in line


@pytest.mark.slow
@needs("signals")
def test_a_learner_saves_its_result_and_then_stays_for_its_visitors(visit, tmp_path):
    main(["keygen", "learner.key"])
    Path("rows.csv").write_text("a,b\n0.5,1.5\n1.5,0.5\n2.25,2.5\n")
    for number in range(3):
        Path(f"{number}.json").write_text(json.dumps({"features": [1, number], "label": "no"}))
    words = (
        f"--classes no,yes --epsilon 1 --clusters 1 --listen 127.0.0.1:{free_ports(1)[0]}"
        " --set clusters.minimum_size=3 --set exchange.quorum=3 --set exchange.mail=7200"
    )
    command = "learner", "rows.csv", "--key", "learner.key", "--out", "out", *words.split()
    for number in (0, 1):  # it does so again after a reboot
        with Command(*command, logs=tmp_path / f"logs-{number}") as running:
            if not number:
                spend_labels(visit, address := running.says(r"the learner is (\S+);")[1])
                running.says("a peer must have its roster by 2")
                os.kill(running.process.pid, signal.SIGUSR1)
            until = running.says("tells those that return, at most until (.*?) UTC")[1]
            assert until > time.strftime("%Y-%m-%d %H:%M", time.gmtime(time.time() + 3600))
            assert Path("out/result.json").exists()
            assert visit(address, number)[0] == 4
            running.process.terminate()
            running.output()
            assert running.process.exitcode == 4


@pytest.mark.parametrize(
    ("place", "expected"),
    [
        ("learner.example:7400", ("learner.example", 7400, False)),
        ("https://learner.example", ("learner.example", 443, True)),
        ("https://learner.example:8443/", ("learner.example", 8443, True)),
        ("https://[::1]", ("::1", 443, True)),
    ],
)
def test_the_address_of_a_learner_can_ask_for_tls(place, expected):
    address, is_secure = options.parse_learner_address(f"{'0' * 64}@{place}", "--learner")
    assert (address.host, address.port, is_secure) == expected


def test_only_a_peer_without_a_port_can_use_tls_without_a_certificate():
    client = options.load_peer_tls(None, None, None, has_port=False, is_secure=True).client
    assert (client.verify_mode, client.check_hostname) == (ssl.CERT_REQUIRED, True)
    assert options.load_peer_tls(None, None, None, has_port=False, is_secure=False) is None
    with pytest.raises(ConfigurationError, match=r"^--tls-certificate: missing"):
        options.load_peer_tls(None, None, None, has_port=True, is_secure=True)


def visit_as_peer(address, label_id, *options, label="yes", quiet=True):
    if not Path("own.key").exists():
        main(["keygen", "own.key"])
    Path("own.json").write_text(json.dumps({"features": ROWS[0], "label": label}))
    own = f"peer own.json --key own.key --classes no,yes --learner {address} --max-epsilon 1 --label-id {label_id}"
    return main([*own.split(), "--once", *["--quiet"] * quiet, *options])


def visit_as_shard(address, label_id, *options, label="yes", count=1):
    examples = [{"features": row, "label": label} for row in ROWS[:count]]
    members = [
        {"key": f"{n + 1:02}" * 32, "port": 0, "example": one, "label_id": label_id} for n, one in enumerate(examples)
    ]
    content = {"learner": address, "classes": ["no", "yes"], "host": "", "peers": members}
    Path("shard.json").write_text(json.dumps(content))
    return main(["shard", "shard.json", "--state", "state", "--once", *options])


@pytest.mark.slow
@pytest.mark.parametrize("command", [visit_as_peer, visit_as_shard])
def test_an_answer_is_refused_in_another_question_with_the_way_out(command, capsys):
    for question, status in ("mood", 6), (None, 5):
        with learner("learner.key", question) as address:
            assert command(address, "week-1", **{"quiet": False} if command is visit_as_peer else {}) == status
    way_out = "a new label_id in FILE" if command is visit_as_shard else "a new --label-id. Label free"
    assert way_out in " ".join(capsys.readouterr().err.split())


@pytest.mark.slow
@pytest.mark.parametrize("command", [visit_as_peer, visit_as_shard])
def test_a_replaced_round_blocks_neither_its_repeat_nor_the_next_question(command, capsys):
    for label_id, question in ("week-1", "mood"), ("week-1", "mood"), ("week-3", None):
        with learner("learner.key", question) as address:
            assert command(address, label_id) == 6
            assert command(address, "mistyped") == 2
        error = capsys.readouterr().err
        assert f"run `peer` with --leave --label-id {label_id}" in error
        assert ("its state file as --state" in error) == (command is visit_as_shard)


@pytest.mark.slow
def test_a_peer_leaves_the_round_of_another_learner_without_its_old_label(capsys):
    with learner() as first, learner() as second:
        assert visit_as_peer(first, "week-1") == 6
        assert visit_as_peer(first, "week-1", label=None) == 2
        assert visit_as_peer(second, "week-2") == 2
        assert (
            f"--leave --label-id week-1 and the address of its learner, whose id is {first[:64]}"
            in capsys.readouterr().err
        )
        assert visit_as_peer(first, "week-1", "--leave", label=None) == 3
        assert visit_as_peer(second, "week-2") == 6


@pytest.mark.slow
def test_a_shard_needs_no_spent_labels_and_does_not_repeat_their_outcomes_for_the_next_question():
    with learner("learner.key") as address:
        for _ in range(2):
            visit_as_shard(address, "week-1", count=3)
        assert any(visit_as_shard(address, "week-1", label=None, count=3) == 0 for _ in range(6))
    with learner("learner.key") as address:
        assert visit_as_shard(address, "week-1", count=3) == 0
        assert visit_as_shard(address, "week-2", count=3) in (6, 7)
