"""Real processes on real sockets give the same round as the other engines, and none outlasts its launcher.

The rounds are small, and run on the simulated clock.
"""

import collections
import dataclasses
import math
import os
import re
import signal
import struct
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import numpy as np
import pytest
from scipy.stats import chi2
from support import depth
from support.features import needs
from support.rounds.every_engine import accuracy, population_result
from support.rounds.launched_round import (
    EARLY,
    MOMENTS,
    SIZES,
    assert_that_a_signal_leaves_no_process,
    play_without_learner,
    processes_of,
    suspend_processes,
    wait_for,
    with_simulated_clock,
    write_faults,
)

from p2p_labeldp import config, events, experiment
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.engines import virtual
from p2p_labeldp.engines.processes import launcher
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Asked, Ended, Gathered, Joined, Outcome
from p2p_labeldp.experiment import preparation
from p2p_labeldp.protocol.manifest import Deadlines

pytestmark = [pytest.mark.processes, needs("forked peers")]

ROUNDS = depth.choose(
    usual={0: (2, 1), 5: (10, 1)},
    full=dict(enumerate([(2, 1), (2, 1), (3, 1), (3, 6), (10, 6), (10, 5)])),  # 520 peers in all
)
"""For each seed, the number of classes and of clusters of each size. The two usual rounds differ in their adversary,
in how the flip is chosen, and in whether peers share a process."""
PACKED = 3, 4, 5  # seeds of the rounds with 26 peers in each process
MALICIOUS = 1, 2, 5  # seeds of the rounds against a malicious learner; the others are against a curious one
AT_ONCE = 3  # simultaneous rounds, which also tests that runs can share a computer


@pytest.fixture(scope="module")
def rounds(round_of):
    """Runs the rounds, and maps each seed to its round and result."""

    def play(seed):
        classes, repeats = ROUNDS[seed]
        parameters = {"target_epsilon": 1.0} if seed % 2 else {"flip_probability": 0.2}
        parameters |= EARLY | {"classes": tuple(map(str, range(classes))), "quorum": repeats * sum(SIZES)}
        parameters["adversary"] = "malicious" if seed in MALICIOUS else "curious"
        packed = sum(SIZES) if seed in PACKED else 1
        local = with_simulated_clock(round_of(seed=seed, sizes=SIZES * repeats, **parameters), peers_per_process=packed)
        return seed, (local, launcher.play(local))

    with ThreadPoolExecutor(AT_ONCE) as pool:
        return dict(pool.map(play, ROUNDS))


@pytest.mark.slow
def test_three_engines_give_the_same_round(rounds):
    for local, played in rounds.values():
        transcript, reports = population_result(local)
        assert events.transcript(played.events) == transcript
        assert events.transcript(virtual.play(local).events) == transcript
        collected = played.collected.reports
        assert [(report.peer, report.cluster, report.label) for report in collected] == reports
        features = np.array([report.features for report in collected])
        assert accuracy(local, features, reports) == accuracy(local, local.features, reports)


@pytest.mark.slow
def test_every_peer_reports(rounds):
    for local, played in rounds.values():
        ends = [event for event in played.events if isinstance(event, Ended)]
        assert collections.Counter(event.outcome for event in ends) == {Outcome.REPORTED: len(local)}


@pytest.mark.slow
def test_another_seed_gives_another_transcript(rounds):
    assert len({tuple(events.transcript(played.events)) for _, played in rounds.values()}) == len(ROUNDS)


# At the usual depth, test_three_engines_give_the_same_round shows that the selections are those of the population
# engine, and test_selected_members_are_uniform_over_the_cluster in test_population.py that those are uniform.
@pytest.mark.full_depth
@pytest.mark.slow
def test_the_selected_member_is_uniform_over_the_cluster_with_the_peer_itself(rounds):
    """Tests 520 selections of real peers: the rank of the selected member, and self-selections against 1/s.

    A correct engine fails either test with probability below 1e-6 (chi-square tail; each cell expects 20).
    """
    ranks, selves, expected_selves = {size: collections.Counter() for size in SIZES}, 0, 0.0
    for local, played in rounds.values():
        cluster = {event.peer: event.cluster for event in played.events if isinstance(event, Joined)}
        members = collections.defaultdict(list)
        for peer in sorted(cluster):
            members[cluster[peer]].append(peer)
        for event in played.events:
            if isinstance(event, Asked):
                own_cluster = members[cluster[event.peer]]
                ranks[len(own_cluster)][own_cluster.index(event.mate)] += 1
                selves += event.mate == event.peer
                expected_selves += 1 / len(own_cluster)
        assert len(local) == len(cluster)
    total = sum(sum(counts.values()) for counts in ranks.values())
    assert total == 520
    statistic = freedom = 0.0
    for size, counts in ranks.items():
        expected = sum(counts.values()) / size
        statistic += sum((counts[rank] - expected) ** 2 / expected for rank in range(size))
        freedom += size - 1
    assert chi2.sf(statistic, freedom) > 1e-6
    # Bernstein: |selves - mean| <= sqrt(2 v x) + 2 x / 3 but with probability 2 exp(-x), x = 15; v <= mean
    assert abs(selves - expected_selves) <= (2 * expected_selves * 15) ** 0.5 + 10


@pytest.mark.slow
def test_the_zygote_starts_while_the_data_are_prepared_and_ends_if_that_fails(monkeypatch):
    def prepare(*_, **__):
        wait_for(lambda: processes_of(os.getpid()), seconds=300)  # a new process shows its command late
        raise ConfigurationError("it runs")

    monkeypatch.setattr(preparation, "prepare", prepare)
    with pytest.raises(ConfigurationError, match="it runs"):
        experiment.run(config.from_mapping({"data": {"name": "iris"}}), engine="processes", seed=0)
    assert not processes_of(os.getpid())


# The ninth test of end_to_end/test_known_problems.py makes the same check with SIGKILL.
@pytest.mark.slow
@pytest.mark.parametrize("number", depth.cases(["SIGKILL", "SIGINT", "SIGTERM"], usual=["SIGINT", "SIGTERM"]))
@pytest.mark.parametrize("moment", MOMENTS)
def test_no_process_is_left_two_seconds_after_the_launcher_is_ended(number, moment, tmp_path):
    assert_that_a_signal_leaves_no_process(signal.Signals[number], moment, tmp_path / "logs")


MARK = b"\x3f\xe0MARK"  # the first six bytes of a number near 1/2; the last two number the peer


def marked(local):
    """Returns the round in which each peer's second feature contains its ordinal."""
    features = local.features.copy()
    features[:, 1] = [struct.unpack(">d", MARK + i.to_bytes(2, "big"))[0] for i in range(len(local))]
    return dataclasses.replace(local, features=features)


def memory_of(pid):
    """Yields the content of each region of memory that a process can write."""
    regions = re.findall(r"^([0-9a-f]+)-([0-9a-f]+) rw", Path(f"/proc/{pid}/maps").read_text(), re.M)
    with open(f"/proc/{pid}/mem", "rb", buffering=0) as memory:
        for first, last in regions:
            try:
                memory.seek(int(first, 16))
                yield memory.read(int(last, 16) - int(first, 16))
            except OSError:  # a region that can't be read
                continue


def holds(pid):
    """Returns the peers whose marked features are in the memory of a process, in MessagePack's or native byte order."""
    found = set()
    for content in memory_of(pid):
        found |= {content[at.end() : at.end() + 2] for at in re.finditer(re.escape(MARK), content)}
        found |= {content[at.start() - 2 : at.start()][::-1] for at in re.finditer(re.escape(MARK[::-1]), content)}
    return {int.from_bytes(ordinal, "big") for ordinal in found}


@pytest.mark.slow
def test_a_peer_process_holds_only_its_own_example(round_of):
    """Searches the memory of the running processes, including freed memory that was not overwritten."""
    local = marked(with_simulated_clock(round_of(seed=1, sizes=(5, 5), **EARLY | {"quorum": 10})))
    seen = {}
    joined = []

    def look(event):
        joined.append(isinstance(event, Joined))
        if sum(joined) == len(local) and not seen:
            pids = processes_of(os.getpid())
            with suspend_processes(pids):
                seen.update({pid: holds(pid) for pid in pids})

    launcher.play(local, on_event=look)
    held = sorted(seen.values(), key=len)
    assert [len(examples) for examples in held] == [0, 0] + [1] * len(local)  # learner and zygote, then the peers
    assert set.union(*held) == set(range(len(local)))


def descriptors_of(pid):
    """Returns what each open descriptor of a process refers to."""
    return {int(link.name): str(link.readlink()) for link in Path(f"/proc/{pid}/fd").iterdir()}


@pytest.mark.slow
def test_the_learner_and_the_peers_share_no_secret_although_one_process_forks_them(round_of, monkeypatch):
    """Each secret is in the memory of one process only, and only the learner has the pipes to and from the launcher."""
    local = with_simulated_clock(round_of(seed=1, sizes=(5,), **EARLY | {"quorum": 5}), seed=None)
    secrets = [os.urandom(32) for _ in range(len(local))]
    monkeypatch.setattr(launcher, "draw_secrets", lambda _local: secrets)
    memory, descriptors = {}, {}

    def look(event):
        if isinstance(event, Joined) and not memory:
            pids = processes_of(os.getpid())
            with suspend_processes(pids):
                memory.update({pid: b"".join(memory_of(pid)) for pid in pids})
                descriptors.update({pid: descriptors_of(pid) for pid in pids})

    played = launcher.play(local, on_event=look)
    learner, peers = played.placement.learner_pid, played.placement.peer_pids
    for owner, secret in zip((learner, *peers), (played.collected.identity, *secrets), strict=True):
        assert [pid for pid, content in memory.items() if secret in content] == [owner]
    for pipe in (descriptors[learner][0], descriptors[learner][1]):
        assert [pid for pid, opened in descriptors.items() if pipe in opened.values()] == [learner]


@pytest.mark.slow
@pytest.mark.parametrize(("adversary", "keeps"), [("curious", True), ("malicious", False)])
def test_a_peer_keeps_its_connections_unless_it_calls_every_member(round_of, adversary, keeps, tmp_path, monkeypatch):
    """Each peer notes whether it still has a connection to the learner when it has the receipt for its report."""
    connections = "__import__('psutil').Process().net_connections('tcp')"
    learner = "__import__('p2p_labeldp').runtime.processes.process_table.inherited().learner"
    is_open = f"{learner} in [found.raddr for found in {connections}]"
    note = f"__import__('pathlib').Path({str(tmp_path)!r}, str(event.peer)).write_text(str({is_open}))"
    write_faults(tmp_path, dict.fromkeys(range(5), note), event="Ended")
    monkeypatch.syspath_prepend(tmp_path)
    launcher.play(with_simulated_clock(round_of(seed=1, sizes=(5,), **EARLY | {"quorum": 5, "adversary": adversary})))
    assert [(tmp_path / str(peer)).read_text() for peer in range(5)] == [str(keeps)] * 5


@pytest.mark.slow
def test_directories_converge_with_the_learner_stopped(round_of, tmp_path):
    deadlines = Deadlines(join=12.0, exchange=14.0, closing=15.0, report=16.0)
    local = round_of(seed=2, sizes=SIZES, deadlines=deadlines, gossip_period=0.4)
    played = play_without_learner(local, start=0.01, directory=tmp_path)  # all peers get the manifest at the time 0
    gathered = [event for event in played.events if isinstance(event, Gathered)]
    assert len(gathered) == len(local)
    assert [event.records for event in gathered] == [SIZES[event.cluster] for event in gathered]
    ends = collections.Counter(event.outcome for event in played.events if isinstance(event, Ended))
    assert ends == {Outcome.UNREACHABLE: len(local)}


@pytest.mark.slow
@pytest.mark.parametrize("packed", depth.cases([7, 64], usual=[7]))  # one of ``rounds`` has all peers in one process
def test_peers_packed_into_processes_have_the_same_transcript(round_of, packed):
    """26 peers in four processes of at most seven, or all in one."""
    local = round_of(seed=4, sizes=SIZES, **EARLY)
    processes = set()

    def look(event):
        if isinstance(event, Joined) and not processes:  # the round opens when all listen
            processes.update(processes_of(os.getpid()))

    played = launcher.play(with_simulated_clock(local, peers_per_process=packed), on_event=look)
    assert events.transcript(played.events) == population_result(local)[0]
    assert len(processes) - 2 == math.ceil(len(local) / packed)  # learner and zygote have none


WARM_FORKS = r"""
import multiprocessing
import os
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.engines.processes import zygote

zygote.warm_up()
keys = Keys(bytes(32))
for _ in range(2):
    child = os.fork()
    if child == 0:
        os.write(1, keys.seal(keys.sealing_public, b"1", info=b"i").hex().encode() + b"\n")
        os._exit(0)
    assert os.waitpid(child, 0)[1] == 0
"""


@pytest.mark.slow
def test_forked_processes_draw_different_ephemeral_keys():
    """Two forks of one warmed-up process seal the same content for the same key, and the results differ.

    This uses another process, because the one that runs the tests can have threads, and forking it could deadlock.
    """
    said = subprocess.run([sys.executable, "-c", WARM_FORKS], capture_output=True, text=True, check=True).stdout
    ciphertexts = [bytes.fromhex(line) for line in said.splitlines()]
    keys = Keys(bytes(32))
    assert len(ciphertexts[0]) == len(ciphertexts[1]) > 32
    assert ciphertexts[0] != ciphertexts[1]
    assert [keys.open(sealed, info=b"i") for sealed in ciphertexts] == [b"1", b"1"]
