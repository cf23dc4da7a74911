"""Processes with real connections train the model of the other engines, also if a learner or peer is killed."""

import asyncio
import os
import signal
import subprocess
import sys

import msgspec
import pytest
from support.inputs.twelve_peers import LABELS, TERMS, local_run
from support.network.free_ports import free_ports

from p2p_labeldp import events
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.events import Averaged, Contributed, Ended, Outcome
from p2p_labeldp.optional.updates.engines import launcher, virtual
from p2p_labeldp.optional.updates.engines.interface import TrainedModel, specs_of
from p2p_labeldp.optional.updates.engines.learner import Order
from p2p_labeldp.optional.updates.peer import run_contributors
from p2p_labeldp.optional.updates.protocol.manifest import open_federation
from p2p_labeldp.runtime.address import Address

pytestmark = [pytest.mark.processes, pytest.mark.slow]

QUICK = msgspec.structs.replace(TERMS, round_seconds=60.0, poll_seconds=0.1)


def test_processes_train_the_model_of_the_other_engines():
    heard = []
    played = launcher.play(local_run(simulated_clock=True, terms=QUICK), on_event=heard.append)
    assert played.model == virtual.play(local_run()).model
    assert [event.outcome for event in played.facts if isinstance(event, Ended)] == [Outcome.REPORTED] * len(LABELS)
    assert sum(isinstance(event, Contributed) for event in heard) == len(LABELS) * TERMS.rounds
    assert [event.answers for event in heard if isinstance(event, Averaged)] == [len(LABELS)] * TERMS.rounds
    assert played.messages > 4 * len(LABELS) * TERMS.rounds  # two requests each, and their replies
    assert played.bytes > 0
    assert open_federation(played.manifest, keys=played.keys, learner=played.keys.peer_id).manifest.rounds == 8


def test_packed_peers_and_peers_without_a_seed_train_too():
    packed = launcher.play(local_run(simulated_clock=True, terms=QUICK, peers_per_process=5))
    assert packed.model == virtual.play(local_run()).model
    own = launcher.play(local_run(simulated_clock=True, terms=QUICK, seed=None, peers_per_process=12))
    assert own.model.complete
    assert own.model.parameters != packed.model.parameters


def test_a_killed_peer_delays_one_round_only():
    # The first round has to be longer than the pause between two looks whether it is open: six seconds.
    one = local_run(simulated_clock=True, terms=msgspec.structs.replace(QUICK, round_seconds=20.0, poll_seconds=1.0))
    killed = []

    def on_event(event):
        if isinstance(event, Averaged) and event.round == 1 and not killed:
            victim = next(pid for pid in peers_of(os.getpid()) if pid not in killed)
            os.kill(victim, signal.SIGKILL)
            killed.append(victim)

    played = launcher.play(one, on_event=on_event)
    assert played.model.complete
    answers = [event.answers for event in played.facts if isinstance(event, Averaged)]
    assert answers[:2] == [12, 12]
    assert answers[-1] == 11
    outcomes = [event.outcome for event in played.facts if isinstance(event, Ended)]
    assert sorted(outcomes) == [Outcome.FAILED] + [Outcome.REPORTED] * 11


def peers_of(launching):
    """Returns the process ids of the zygote's children, except the learner, which leads a session of its own."""
    found = []
    for entry in filter(str.isdigit, os.listdir("/proc")):
        try:
            with open(f"/proc/{entry}/stat") as file:
                parent, _group, session = map(int, file.read().rpartition(")")[2].split()[1:4])
            with open(f"/proc/{parent}/stat") as file:
                grandparent = int(file.read().rpartition(")")[2].split()[1])
        except OSError, ValueError:
            continue
        if grandparent == launching and session == parent:
            found.append(int(entry))
    return found


class Learner:
    """A learner process that can be started again with the same key and state."""

    def __init__(self, state, terms):
        self.state, self.terms, self.port = state, terms, free_ports(1)[0]
        self.reading, self.writing = os.pipe()
        self._unread, self._over = b"", -1
        self.process = None

    def start(self):
        self.process = subprocess.Popen(
            [sys.executable, "-m", "p2p_labeldp.optional.updates.engines.learner", str(os.getpid()), str(self.writing),
             "127.0.0.1", str(self.port), "22" * 32],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, pass_fds=(self.writing,),
        )  # fmt: skip
        self.process.stdout.readline()  # where it listens
        order = Order(terms=self.terms, seed=5, state=str(self.state))
        self.process.stdin.write(msgspec.msgpack.encode(order))
        self.process.stdin.close()

    def kill(self):
        self.process.kill()
        self.process.wait()
        self.process.stdout.close()

    def trained(self):
        data = self.process.stdout.read()
        self.process.wait()
        self.process.stdout.close()
        return msgspec.msgpack.decode(data, type=TrainedModel)

    def wait_for_round(self, number):
        """Returns when the learner has finished a round."""
        while self._over < number:
            *lines, self._unread = (self._unread + os.read(self.reading, 4096)).split(b"\n")
            rounds = [event.round for event in map(events.decode, lines) if isinstance(event, Averaged)]
            self._over = max([self._over, *rounds])


async def test_a_learner_killed_between_rounds_continues_with_the_same_model(tmp_path):
    learner = Learner(tmp_path / "learner.state", QUICK)
    learner.start()
    where = Address(Keys(bytes.fromhex("22" * 32)).peer_id, "127.0.0.1", learner.port)
    peers = asyncio.ensure_future(
        run_contributors(specs_of(local_run(terms=QUICK), learner=where), lambda _event: None, stopped=asyncio.Event())
    )
    loop = asyncio.get_running_loop()
    for number in (1, 4):
        await loop.run_in_executor(None, learner.wait_for_round, number)
        learner.kill()
        learner.start()
    await peers
    model = await loop.run_in_executor(None, learner.trained)
    os.close(learner.reading)
    os.close(learner.writing)
    whole = virtual.play(local_run()).model
    assert model == whole
