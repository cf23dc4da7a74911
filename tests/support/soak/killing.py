"""Rounds of real processes that are killed with SIGKILL and started again.

    PYTHONPATH=tests python -m support.soak.killing --kills 200

Each round has a learner and seven peers. Each one is a process that runs the normal command with a key, a state file
and real connections. A plan, drawn before the round, says which process is killed, either at some time or right after
its n-th event is on disk. It is then started again by the same command. All stored events and all label requests are
recorded, and nothing may have happened twice after the round. The processes are forked from one that has imported
everything, so a restart takes milliseconds.

By default a round has fixed deadlines, so a peer that is away at the wrong moment can miss it. With ``--patient`` it
has a quorum and a grace period, as a real round has by default, and then every peer must report.
"""

import argparse
import asyncio
import gc
import importlib
import io
import json
import os
import random
import shutil
import signal
import socket
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Callable
from contextlib import closing, redirect_stdout, suppress
from dataclasses import dataclass, field
from pathlib import Path

import msgspec

from p2p_labeldp.cli import main as command
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.events import Ended, Event
from p2p_labeldp.network import collector_host, key_state, store
from p2p_labeldp.network.exits import Exit
from p2p_labeldp.network.options import keys_of
from p2p_labeldp.optional.fault_search.checks.no_repeats import violations
from p2p_labeldp.protocol import stored_events, timetable
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.messages import Call
from p2p_labeldp.protocol.peer.rules.channel import Channel
from p2p_labeldp.protocol.round_outcome import Collected
from p2p_labeldp.protocol.round_parameters import RoundParameters
from p2p_labeldp.protocol.stored_events import TookPool
from p2p_labeldp.randomness import Secret
from p2p_labeldp.runtime.effects import Send
from p2p_labeldp.runtime.machine import StateMachine
from p2p_labeldp.runtime.sockets.host import Host
from p2p_labeldp.runtime.sockets.stop_signals import Stopping

PEERS, LEARNER = 7, 7  # the learner's index among the parties
DEADLINES = Deadlines(join=6.0, exchange=12.0, closing=15.0, report=18.0)
PATIENCE_SECONDS = 8.0  # after the last deadline
GRACE_SECONDS = 120  # of a patient round
POLL_SECONDS = 0.005
LONGEST_POLL_SECONDS = 0.1  # a longer one counts as this long, because the parties have probably not run either
KILLS_A_ROUND = 6
EARLY_SHARE = 0.25  # of the deadlines, about as long as a round with early endings takes
MAX_FACTS, MAX_AWAY_SECONDS = 10, 1.0
LAZY_MODULES = ("api.peer_start", "cli.output.peer_ending", "cli.output.peer_guarantee", "network.deployed_peers")


@dataclass
class Kill:
    """Kills one process, either at some time or after its n-th event (of a class), and restarts it later."""

    victim: int
    at: float | None
    event: int | None
    away: float
    kind: str = ""


def plan(rng: random.Random, pace: float) -> list[Kill]:
    """Draws the kills of one round, half of them at events."""
    kills = []
    for i in range(KILLS_A_ROUND):
        victim = rng.randrange(PEERS + 1)
        at, event = (rng.uniform(0.0, pace * DEADLINES.report), None) if i % 2 else (None, rng.randint(1, MAX_FACTS))
        kills.append(Kill(victim, at, event, rng.uniform(0.0, MAX_AWAY_SECONDS)))
    return kills


@dataclass
class Outcome:
    """Results of one round."""

    kills: int = 0
    at_facts: int = 0
    found: list[str] = field(default_factory=list)
    ends: Counter[str] = field(default_factory=Counter)
    reports: int = 0


class Round:
    """One round in its own directory.

    Args:
        directory: Folder for keys, state files and records.
        kills: The plan.
        forgetful: Classes of events that are silently not stored, as a control.
        pace: Factor for the lengths of the phases, for a busy computer.
        early: Whether phases end when all peers are done.
        patient: Whether the round has a grace period, so that all peers must report.
    """

    def __init__(
        self, directory: Path, kills: list[Kill], forgetful: tuple[str, ...], pace: float, early: bool, patient: bool
    ) -> None:
        self._early, self._grace = early, GRACE_SECONDS * patient
        self._directory, self._forgetful, self._pace = directory, forgetful, pace
        self._give_up = pace * DEADLINES.report + self._grace + PATIENCE_SECONDS
        self._at_facts = {i: [k for k in kills if k.victim == i and k.event] for i in range(PEERS + 1)}
        self._at_instants = sorted((k for k in kills if k.at is not None), key=lambda k: k.at or 0.0)
        self._running: dict[int, int] = {}  # pid -> party
        self._starts: list[tuple[float, int]] = []
        self._told_to_end: dict[int, float] = {}  # pid -> time of the next signal
        self._ended: set[int] = set()
        self._now = 0.0  # seconds since the start, without those in which the computer stalled
        self._lives: Counter[int] = Counter()  # of each party
        self._pending: dict[int, Kill] = {}  # party -> the kill at an event that is planned for its current process
        self.outcome = Outcome()
        names = [str(directory / f"{i}.key") for i in range(PEERS + 1)]
        for i, name in enumerate(names):
            Path(name).write_text(Secret(os.urandom(32)).to_hex())
            (directory / f"{i}.json").write_text(json.dumps({"features": [i / 10], "label": "no" if i % 2 else "yes"}))
        self._ids = [keys_of(name)[1] for name in names]
        self._reserved = [_reserved() for _ in names]
        self._ports = [one.getsockname()[1] for one in self._reserved]

    # -- the processes ----------------------------------------------------------------------------------------------

    def play(self) -> Outcome:
        # The forks inherit this until their command has a handler. The signal repeats each second.
        signal.signal(signal.SIGUSR1, signal.SIG_IGN)
        previous_poll = time.monotonic()
        for party in (LEARNER, *range(PEERS)):
            self._start(party)
        while len(self._ended) <= PEERS:
            poll = time.monotonic()
            self._now += min(poll - previous_poll, LONGEST_POLL_SECONDS)
            previous_poll = poll
            now = self._now
            self._reap(now)
            while self._starts and self._starts[0][0] <= now:
                self._start(self._starts.pop(0)[1])
            while self._at_instants and (self._at_instants[0].at or 0.0) <= now:
                self._kill(self._at_instants.pop(0))
            if now > self._give_up or self._ended >= set(range(PEERS)):
                for pid, party in self._running.items():
                    if now > self._give_up + 4.0:
                        self.outcome.found.append(f"party {party} does not end within four seconds of SIGUSR1")
                        os.kill(pid, signal.SIGKILL)
                        self._ended.add(party)
                    elif now > self._told_to_end.get(pid, 0.0) and (party == LEARNER or now > self._give_up):
                        self._told_to_end[pid] = now + 1.0
                        os.kill(pid, signal.SIGUSR1)
            time.sleep(POLL_SECONDS)
        for one in self._reserved:
            one.close()
        self._check()
        return self.outcome

    def _start(self, party: int) -> None:
        if self._at_facts[party]:
            self._pending[party] = self._at_facts[party].pop(0)
        pid = os.fork()
        if pid == 0:
            status = 1
            try:
                status = self._live(party)
            except BaseException as exc:
                print(f"{type(exc).__name__}: {exc}", file=sys.stderr, flush=True)
            finally:
                os._exit(status)
        self._running[pid] = party
        self._lives[party] += 1

    def _kill(self, kill: Kill) -> None:
        for pid, party in self._running.items():
            if party == kill.victim:
                os.kill(pid, signal.SIGKILL)
                _, status = os.waitpid(pid, 0)
                del self._running[pid]
                self._over(party, status, kill.away)
                return

    def _reap(self, now: float) -> None:
        for pid, party in list(self._running.items()):
            done, status = os.waitpid(pid, os.WNOHANG)
            if done:
                del self._running[pid]
                kill = self._pending.pop(party, None)
                self._over(party, status, 0.0 if kill is None else kill.away, at_fact=kill is not None)
        self._starts.sort()

    def _over(self, party: int, status: int, away: float, *, at_fact: bool = False) -> None:
        if os.WIFSIGNALED(status) and os.WTERMSIG(status) == signal.SIGKILL:
            self.outcome.kills += 1
            self.outcome.at_facts += at_fact
            self._complete_journal(party)
            self._starts.append((self._now + away, party))
            return
        self._ended.add(party)
        if os.waitstatus_to_exitcode(status) not in (Exit.REPORTED, Exit.FREE, Exit.SPENT, Exit.REFUSED, Exit.STOPPED):
            self.outcome.found.append(f"party {party} ended with status {status}: {self._said(party)}")

    # -- in a child -------------------------------------------------------------------------------------------------

    def _live(self, party: int) -> int:
        for number, name in ((1, "out"), (2, "err")):
            os.dup2(os.open(self._directory / f"{party}.{name}", os.O_CREAT | os.O_APPEND | os.O_WRONLY), number)
        journal = os.open(self._directory / f"{party}.facts", os.O_CREAT | os.O_APPEND | os.O_WRONLY)
        asks = os.open(self._directory / f"{party}.asks", os.O_CREAT | os.O_APPEND | os.O_WRONLY)
        self._tap(journal, asks, self._pending.get(party))
        return self._learn() if party == LEARNER else self._take_part(party)

    def _tap(self, journal: int, asks: int, kill: Kill | None) -> None:
        write, call, count = store.Store.__call__, Channel.call, 0

        def stored(self_: store.Store, event: Event) -> None:
            nonlocal count
            if type(event).__name__ not in self._forgetful:
                write(self_, event)
            count += kill is not None and kill.kind in ("", type(event).__name__)
            if kill is not None and count == kill.event:
                os.kill(os.getpid(), signal.SIGKILL)
            os.write(journal, _journal_entry(event))

        wanting: set[Call] = set()  # on the network, nobody but the called member can tell them from the others
        send = Host._send_request

        def called(self_: Channel, *, wanted: bytearray) -> Call:
            made = call(self_, wanted=wanted)
            wanting.update([made] * wanted[0])
            return made

        async def sent(self_: Host, machine: StateMachine, request: Send) -> None:
            # A call is made before the selection is stored, but leaves after that. Only one that leaves counts.
            if isinstance(request.message, Call) and request.message in wanting:
                os.write(asks, request.to.peer_id)
            await send(self_, machine, request)

        store.Store.__call__ = stored  # type: ignore[method-assign, assignment]  # the tap
        Channel.call = called  # type: ignore[method-assign, assignment]  # the tap
        Host._send_request = sent  # type: ignore[method-assign, assignment]  # the tap

    def _take_part(self, party: int) -> int:
        address = [f"{self._ids[i]}@127.0.0.1:{self._ports[i]}" for i in range(PEERS + 1)]
        arguments = [str(self._directory / f"{party}.json"), "--key", str(self._directory / f"{party}.key"), "--json"]
        arguments += ["--classes", "no,yes", "--listen", f"127.0.0.1:{self._ports[party]}", "--quiet"]
        arguments += ["--learner", address[LEARNER]]
        for other in {(party + 1) % PEERS, (party + 3) % PEERS}:
            arguments += ["--contact", address[other]]
        return command(["peer", *arguments])

    def _learn(self) -> int:
        timetable.LEAST_LOOPBACK_SECONDS = timetable.LEAST_EXCHANGE_SECONDS  # time for killed peers to come back
        clustering = Clustering(mean=[0.0], scale=[1.0], centroids=[[0.0]], cluster_of_centroid=[0])
        parameters = RoundParameters(
            classes=("no", "yes"),
            clustering=clustering.to_payload(),
            target_epsilon=1.0,
            flip_probability=None,
            tolerated_loss=0.4,
            minimum_size=3,
            deadlines=DEADLINES,
            gossip_period=0.25,
            study=False,
            quorum=PEERS if self._early else 0,
        )
        parameters = parameters.slowed(self._pace).with_grace_period(self._grace, keep_join=False)
        key = self._directory / f"{LEARNER}.key"
        disk = key_state.open_beside(key, peer_id=self._ids[LEARNER])
        keys = Keys(Secret(keys_of(str(key))[0]).identity())
        setup = collector_host.LearnerSetup(
            keys=keys,
            host="127.0.0.1",
            port=self._ports[LEARNER],
            sink=lambda _: None,
            announce=lambda _: None,
            store=disk,
            linger=collector_host.LINGER_SECONDS,
        )

        async def serve(stopping: Stopping):
            return await collector_host.run_learner(lambda: asyncio.sleep(0, parameters), setup, stopping.event())

        with Stopping() as stopping:
            partial = self._directory / "collected.partial"
            partial.write_bytes(msgspec.msgpack.encode(asyncio.run(serve(stopping))))
            partial.rename(self._directory / "collected")
        return 0

    # -- afterwards -------------------------------------------------------------------------------------------------

    def _said(self, party: int) -> str:
        return (self._directory / f"{party}.err").read_text()[-300:].strip()

    def _journal(self, party: int) -> list[Event]:
        """Returns all events that a party has stored. Its state file lacks those that it has erased since."""
        data, events = (self._directory / f"{party}.facts").read_bytes(), []
        while data:
            size = int.from_bytes(data[:4], "big")
            events.append(stored_events.decode(data[4 : 4 + size]))
            data = data[4 + size :]
        return events

    def _complete_journal(self, party: int) -> None:
        """Adds the event that a killed party had stored, but not yet written to its journal.

        The state file is read from a copy, so that the party itself has to recover the original.
        """
        name = f"{party}.key.state"
        if not (self._directory / f"{party}.facts").exists():
            return
        with tempfile.TemporaryDirectory() as folder:
            for file in self._directory.glob(f"{name}*"):
                shutil.copy(file, folder)
            with closing(store.Store(Path(folder, name), peer_id=self._ids[party])) as copy:
                on_disk = [*copy.facts(), *store._read_all_releases(copy._db)]
        recorded = self._journal(party)
        with (self._directory / f"{party}.facts").open("ab") as journal:
            journal.writelines(_journal_entry(event) for event in on_disk if event not in recorded)

    def _check(self) -> None:
        events, found = [event for party in range(PEERS + 1) for event in self._journal(party)], self.outcome.found
        with suppress(FileNotFoundError):
            collected = msgspec.msgpack.decode((self._directory / "collected").read_bytes(), type=Collected)
            reports = {report.peer: report.label for report in collected.reports}
            self.outcome.reports = len(reports)
            found += violations(events, reports=reports)
        if self._grace and self.outcome.reports < PEERS:
            found.append(f"only {self.outcome.reports} of {PEERS} peers reported")
        pools = Counter(event.peer for event in events if isinstance(event, TookPool))
        found += [f"{who} took {count} pools" for who, count in pools.items() if count > 1]
        for party in range(PEERS):
            asked = (self._directory / f"{party}.asks").read_bytes()
            if len({asked[i : i + 32] for i in range(0, len(asked), 32)}) > 1:
                found.append(f"an ask of party {party} left for a second mate")
            said = (self._directory / f"{party}.out").read_text().splitlines()
            if len(set(said)) != 1 or len(said) > self._lives[party]:  # a restarted party can print its outcome again
                found.append(f"party {party} told {len(said)} outcomes")
                continue
            told = json.loads(said[0])
            self.outcome.ends[f"{told['outcome']} ({told['reason']})" if told["reason"] else told["outcome"]] += 1
            lived = {(f.outcome, f.reason) for f in events if isinstance(f, Ended) and f.peer == self._ids[party]}
            if lived and lived != {(told["outcome"], told["reason"])}:
                found.append(f"party {party} persisted {lived} and told {told}")


def _journal_entry(event: Event) -> bytes:
    line = stored_events.encode(event)
    return len(line).to_bytes(4, "big") + line


def _reserved() -> socket.socket:
    """Reserves a port: the socket is bound but does not listen. Only servers with SO_REUSEADDR, such as ours, can use
    the port."""
    one = socket.socket()
    one.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    one.bind(("127.0.0.1", 0))
    return one


def soak(
    plans: list[list[Kill]],
    *,
    kills: int,
    pace: float,
    forgetful: tuple[str, ...],
    say: Callable[[str], None],
    early: bool,
    patient: bool,
) -> Outcome:
    """Runs rounds until ``kills`` processes were killed, some at events and some at instants.

    Whether a planned kill finds its victim alive depends on the computer's load, so one round can lack either kind.
    """
    total = Outcome()
    for number, drawn in enumerate(plans, start=1):
        if total.kills >= kills and 0 < total.at_facts < total.kills:
            break
        with tempfile.TemporaryDirectory() as directory:
            done = Round(Path(directory), drawn, forgetful, pace, early, patient).play()
        total.kills += done.kills
        total.at_facts += done.at_facts
        total.reports += done.reports
        total.ends += done.ends
        total.found += [f"round {number}: {line}" for line in done.found]
        verdict = done.found or "nothing twice, nothing lost"
        say(f"round {number}: {done.kills} killed, {done.reports} reports, {dict(done.ends)}: {verdict}")
    return total


def _warm_up() -> None:
    """Does the imports that each peer would otherwise repeat after its fork. They take half of its CPU time."""
    for name in LAZY_MODULES:
        importlib.import_module(f"p2p_labeldp.{name}")
    with redirect_stdout(io.StringIO()):
        command(["peer", "--help"])  # the first command imports the program
    gc.freeze()  # otherwise each fork visits, and so copies, all imported objects


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--kills", type=int, default=200)
    parser.add_argument("--pace", type=float, default=1.0, help="How much longer the phases are.")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--forget", action="append", default=[], metavar="KIND", help="Events that are not stored.")
    parser.add_argument(
        "--kill", action="append", default=[], metavar="PARTY:N[:KIND]", help="One round; kills at event N."
    )
    parser.add_argument("--json", action="store_true", help="Print the summary as one JSON object.")
    parser.add_argument("--early-endings", action="store_true", help="End each phase when all peers are done.")
    parser.add_argument("--patient", action="store_true", help="The same with a grace period; all peers must report.")
    given = parser.parse_args()
    early = given.early_endings or given.patient

    def say(line: str) -> None:
        if not given.json:
            print(line, flush=True)

    _warm_up()
    rng = random.Random(given.seed)
    length = given.pace * (EARLY_SHARE if early else 1.0)
    plans = [plan(rng, length) for _ in range(10 + given.kills)]  # all drawn before the first round
    if given.kill:
        asked = [(*text.split(":"), "")[:3] for text in given.kill]
        plans = [[Kill(int(victim), None, int(event), 0.3, kind) for victim, event, kind in asked]]
    forgetful = tuple(given.forget)
    total = soak(
        plans, kills=given.kills, pace=given.pace, forgetful=forgetful, say=say, early=early, patient=given.patient
    )
    summary = {
        "seed": given.seed,
        "kills": total.kills,
        "at_facts": total.at_facts,
        "at_instants": total.kills - total.at_facts,
        "reports": total.reports,
        "ends": dict(total.ends),
        "found": total.found,
    }
    print(json.dumps(summary))
    return 1 if total.found else 0


if __name__ == "__main__":
    sys.exit(main())
