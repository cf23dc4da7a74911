"""Ten problems that users of other systems have reported, each with its number. They must not happen here."""

import asyncio
import collections
import contextlib
import json
import os
import re
import signal
import socket
import subprocess
import sys
import threading
import time
from functools import partial
from pathlib import Path

import pytest
from support import depth
from support.features import WINDOWS, needs
from support.network.free_ports import free_ports
from support.network.own_clock import on_own_clock
from support.network.raw_http import ADA, BEN, Place, ask, client, clock, listening, parsed, request, send
from support.rounds.faulty_peers import Scene
from support.rounds.launched_round import MOMENTS, assert_that_a_signal_leaves_no_process, processes_of
from support.rounds.restarting_peers import LEARNER, RestartingRound
from support.rounds.round_setup import REPORTED
from support.rounds.rules import ADVERSARIES
from support.rounds.socket_round import SKEW, play

from p2p_labeldp.engines import virtual
from p2p_labeldp.engines.processes import launcher
from p2p_labeldp.events import Asked, Ended, Joined, Outcome, Reason, transcript
from p2p_labeldp.network import peers as peer_process
from p2p_labeldp.network.label_peer import FINISH_SECONDS
from p2p_labeldp.network.monitoring import SHUTDOWN_SECONDS as OPERATORS_SECONDS
from p2p_labeldp.protocol.manifest import GRACE_SECONDS, Deadlines
from p2p_labeldp.protocol.messages import CallReply, Refusal
from p2p_labeldp.reports.dashboard.server import FAREWELL_SECONDS
from p2p_labeldp.runtime.sockets.http import ClientLimits, HttpClient, HttpServer
from p2p_labeldp.runtime.sockets.http.connection import SHUTDOWN_SECONDS

if not WINDOWS:
    import resource

NOT_IN_POOL = (Outcome.ABSTAINED, Reason.NOT_IN_POOL)


# -- 1: all peers restart and one comes back with an older sequence number ------------------------------------------

PEERS, RESTART = 12, 8.0  # seconds after the opening; the join deadline is at 16


def restarted(study, *, loses):
    """Restarts all peers one after the other. The first one returns last, at another address and with its clock set
    back. Returns the peers that know its new address two gossip periods later."""
    lives = RestartingRound(study, loses=loses)

    def restart(name):
        lives.network.kill(lives.parties[name].keys.peer_id)
        lives.moved = name == 0
        lives.start(name)

    for i, name in enumerate((*range(1, PEERS), 0)):
        lives.network.at(RESTART + 0.2 * i, partial(restart, name))
    lives.network.run(RESTART + 0.2 * (PEERS - 1) + 2 * study.terms.gossip_period)
    me = lives.parties[0].keys.peer_id
    seen = [lives.machines[name].directory.find(me) for name in range(1, PEERS)]
    return [entry is not None and entry.content.host == "elsewhere-0" for entry in seen]


@pytest.fixture(scope="module", params=ADVERSARIES)
def twelve(round_of, request):
    return round_of(seed=3, sizes=(PEERS,), adversary=request.param)


@pytest.mark.medium
def test_1_after_a_restart_of_all_peers_one_with_an_older_clock_is_known_within_two_gossip_periods(twelve):
    assert all(restarted(twelve, loses=()))


def test_1_without_its_stored_sequence_number_it_is_not(twelve):
    from p2p_labeldp.protocol.stored_events import JoinedAs

    assert not all(restarted(twelve, loses=(JoinedAs,)))


# -- 2: a restarted peer with its old key is refused as a replayer --------------------------------------------------


async def test_2_a_restarted_peer_with_its_old_key_is_served_and_a_replay_is_refused():
    heard = []
    async with listening(lambda sender, body: heard.append(sender) or b"ok") as (_, ben):
        data, _ = request(ben)
        assert parsed(await send(ben, data)).status == 200
        for _ in range(2):  # two clients with the same key, as before and after a restart
            async with client() as life:
                assert await life.post(ADA, ben, b"question", timeout=60) == b"ok"
        assert parsed(await send(ben, data)).status == 409
        assert len(heard) == 3


async def test_2_a_restarted_member_answers_peers_that_asked_before():
    async with listening(lambda *_: b"first", port=free_ports(1)[0]) as (server, ben):
        data, _ = request(ben)
        assert parsed(await send(ben, data)).status == 200
        await server.close()
        again = HttpServer(BEN, lambda *_: b"second", wall_clock=clock)
        await again.start("127.0.0.1", ben.port)
        try:
            async with client() as asker:
                assert await asker.post(ADA, ben, b"question", timeout=60) == b"second"
        finally:
            await again.close()


# -- 3: clocks ------------------------------------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.parametrize(("off", "expected"), [(1.0, REPORTED), (6.0, REPORTED), (600.0, SKEW)])
@on_own_clock
async def test_3_a_clock_1_or_6_seconds_off_works_and_one_600_off_ends_as_clock_skew(
    tmp_path, monkeypatch, off, expected
):
    monkeypatch.setattr(peer_process, "HttpClient", partial(HttpClient, wall_clock=lambda: time.time() + off))
    ends, _, _ = await play(tmp_path, keep=None)
    assert ends == [expected] * 3


# -- 4: more messages than the cache holds ----------------------------------------------------------------------------


async def test_4_a_message_is_processed_once_even_after_more_messages_than_the_cache_holds():
    heard = []
    async with listening(lambda _, body: heard.append(body) or b"ok", nonce_capacity=8) as (_, ben):
        first, _ = request(ben, body=b"first")
        assert parsed(await send(ben, first)).status == 200
        answers = [await ask(ben, body=b"%d" % i) for i in range(20)]
        assert (503, b"busy") in answers
        assert parsed(await send(ben, first)).status == 409
        assert heard.count(b"first") == 1


# -- 5: a POST that is sent twice -----------------------------------------------------------------------------------


@pytest.mark.medium
@pytest.mark.parametrize("adversary", ["curious", "malicious"])
def test_5_after_a_lost_answer_a_repeated_call_gives_the_same_reports(round_of, adversary):
    run, lost = round_of(seed=5, sizes=(12,), adversary=adversary), set()

    def tamper(machine, message, sender, reply):
        if isinstance(reply, CallReply) and (sender, machine.peer_id) not in lost:
            lost.add((sender, machine.peer_id))
            return Refusal("lost", retry=True)
        return reply

    scene = Scene(run, tamper=tamper).play()
    assert len(lost) >= 12
    assert set(scene.ends().values()) == {REPORTED}
    assert transcript(scene.network.events) == transcript(Scene(run).play().network.events)


# -- 6: a suspended member --------------------------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.processes
def test_6_peers_that_selected_a_suspended_member_abstain_and_the_round_ends_in_time(round_of):
    """No phase can end early here, so each is long enough for a computer that stalls for ten seconds."""
    deadlines = Deadlines(join=50.0, exchange=80.0, closing=120.0, report=140.0)
    run = round_of(seed=7, sizes=(12,), deadlines=deadlines, gossip_period=0.4, tolerated_loss=0.5)
    drawn = {event.peer: event.mate for event in virtual.play(run).events if isinstance(event, Asked)}
    member, _ = collections.Counter(member for peer, member in drawn.items() if peer != member).most_common(1)[0]
    joined, ended, stopped = set(), set(), []

    def suspend(pid):
        os.kill(pid, signal.SIGSTOP)
        stopped.append(pid)

    def stop_one(event):
        """Suspends the member in the middle of the join phase, until all others have ended."""
        if isinstance(event, Joined):
            joined.add(event.peer)
            if len(joined) == len(run):
                pid = in_the_order_of_their_forks(processes_of(os.getpid()))[member]
                threading.Timer((deadlines.join - event.at) / 2, suspend, (pid,)).start()
        elif isinstance(event, Ended) and event.peer != member:
            ended.add(event.peer)
            if len(ended) == len(run) - 1:
                os.kill(*stopped, signal.SIGCONT)

    played = launcher.play(run, on_event=stop_one)  # on the real clock: a suspended process holds the simulated one
    ends = {event.peer: event for event in played.events if isinstance(event, Ended)}
    assert len(ends) == len(run)
    asked_it = [ends[peer] for peer in drawn if drawn[peer] == member != peer]
    assert asked_it
    assert {(end.outcome, end.reason) for end in asked_it} == {NOT_IN_POOL}
    assert all(end.at <= deadlines.report + GRACE_SECONDS for peer, end in ends.items() if peer != member)


def in_the_order_of_their_forks(pids):
    """Returns the peer processes without the zygote and the learner, in the order of their start. Process ids grow, and
    start again after the kernel's maximum."""
    parents = {pid: int(re.search(r"PPid:\t(\d+)", Path(f"/proc/{pid}/status").read_text())[1]) for pid in pids}
    forks = [pid for pid in pids if parents[pid] != os.getpid()]
    most = int(Path("/proc/sys/kernel/pid_max").read_text())
    _learner, *peers = sorted(forks, key=lambda pid: (pid - parents[pid]) % most)
    return peers


# -- 7: an answer two rounds late -----------------------------------------------------------------------------------


def late_by_two_rounds(run, nonces):
    """Each peer gets the answer that the same member gave it two rounds before."""
    first = Scene(run, nonce=nonces[0]).play()
    sealed_labels = {(to, sender): reply for _, sender, to, _, reply in first.traffic if isinstance(reply, CallReply)}

    def tamper(machine, message, sender, reply):
        return sealed_labels[machine.peer_id, sender] if isinstance(reply, CallReply) else reply

    return Scene(run, nonce=nonces[-1], tamper=tamper).play()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("adversary", "ending"),
    [("malicious", (Outcome.ABSTAINED, Reason.NO_POOL)), ("curious", NOT_IN_POOL)],
)
def test_7_an_answer_that_arrives_two_rounds_late_is_refused_by_the_round_in_its_encryption(
    round_of, adversary, ending
):
    run = round_of(seed=5, sizes=(12,), adversary=adversary)
    nonces = [bytes([i]) * 16 for i in range(3)]
    assert set(late_by_two_rounds(run, nonces).ends().values()) == {ending}
    assert set(late_by_two_rounds(run, nonces[:1]).ends().values()) == {REPORTED}  # the control: the same round


# -- 8: ten thousand hosts ------------------------------------------------------------------------------------------


@pytest.mark.slow
@needs("a limit of open files")
async def test_8_ten_thousand_distinct_hosts_from_one_client_need_no_more_descriptors_than_it_has_connections():
    hosts = depth.choose(usual=1000, full=10_000)  # both are far more than the 60 free descriptors
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    hits = collections.Counter()

    async def hang_up(_, writer):
        hits[writer.get_extra_info("sockname")[0]] += 1
        writer.close()

    server = await asyncio.start_server(hang_up, "0.0.0.0", 0, backlog=1024)
    port = server.sockets[0].getsockname()[1]
    try:
        async with client(ClientLimits(max_connections=16)) as c:
            used = max(int(name) for name in os.listdir("/proc/self/fd")) + 1
            resource.setrlimit(resource.RLIMIT_NOFILE, (used + 60, hard))

            async def post(i):
                with contextlib.suppress(Exception):  # the responses are unsigned, so none is accepted
                    await c.post(ADA, Place(BEN.peer_id, f"127.2.{i // 250}.{i % 250 + 1}", port), b"", timeout=300)

            await asyncio.gather(*(post(i) for i in range(hosts)))
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))
        server.close()
        await server.wait_closed()
    assert len(hits) == hosts  # no request lacked a descriptor


# -- 9: the launcher is killed --------------------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.processes
@pytest.mark.parametrize("moment", MOMENTS)
def test_9_two_seconds_after_the_launcher_is_killed_no_peer_runs_and_a_new_start_works(moment, tmp_path):
    for start in ("first", "next"):
        assert_that_a_signal_leaves_no_process(signal.SIGKILL, moment, tmp_path / start)


# -- 10: SIGUSR1 while a viewer is connected --------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.processes
def test_10_sigusr1_ends_a_learner_within_three_seconds_and_its_results_are_saved_as_incomplete(tmp_path):
    at, operator, page = free_ports(3)
    command = [sys.executable, "-m", "p2p_labeldp", "learner", "by-hand", "--listen", f"127.0.0.1:{at}"]
    command += [
        "--operator",
        f"127.0.0.1:{operator}",
        "--dashboard",
        f"127.0.0.1:{page}",
        "--out",
        str(tmp_path / "out"),
        "--log-json",
    ]
    learner = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    try:
        for expected in ("dashboard: http://", "the learner is"):
            assert json.loads(learner.stderr.readline())["text"].startswith(expected)
        with (
            socket.create_connection(("127.0.0.1", operator)) as watching,
            socket.create_connection(("127.0.0.1", page)) as events,
            socket.create_connection(("127.0.0.1", at)) as half,
        ):
            events.sendall(b"GET /events HTTP/1.1\r\nhost: localhost\r\n\r\n")
            assert events.recv(1 << 16).startswith(b"HTTP/1.1 200")
            watching.sendall(b"GET /readyz HTTP/1.1\r\nhost: x\r\n\r\n")
            assert watching.recv(1 << 16).startswith(b"HTTP/1.1 200")
            half.sendall(b"POST /p2p/v1 HTTP/1.1\r\ncontent-length: 10\r\n")
            before = cpu_seconds(learner.pid)
            learner.send_signal(signal.SIGUSR1)
            _, status, used = os.wait4(learner.pid, 0)
            learner.returncode = os.waitstatus_to_exitcode(status)
            told = b"".join(iter(lambda: events.recv(1 << 16), b""))
    finally:
        learner.kill()
        learner.communicate()
    assert learner.returncode == 3
    # Checks timeouts and CPU time, which is mostly training. Elapsed time would depend on the computer's load.
    longest = max(FINISH_SECONDS, FAREWELL_SECONDS)  # a peer's, a learner's
    assert SHUTDOWN_SECONDS + OPERATORS_SECONDS + longest <= 2.5
    assert used.ru_utime + used.ru_stime - before < 2.0
    assert b"the round was stopped early" in told
    assert b"event: end" in told
    result = json.loads((tmp_path / "out" / "result.json").read_text())
    assert result["complete"] is False
    assert (tmp_path / "out" / "facts.jsonl").exists()


def cpu_seconds(pid):
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


@pytest.mark.medium
def test_10_a_finished_round_is_not_marked_as_incomplete(twelve):
    assert RestartingRound(twelve).play().collected.complete
    lives = RestartingRound(twelve)
    before_the_reports = twelve.terms.deadlines.join + 1
    lives.network.at(before_the_reports, lives.machines[LEARNER].close, before_the_reports)
    lives.network.run(30.0)
    assert not lives.collected.complete
