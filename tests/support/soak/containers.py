"""Runs rounds in real containers that are killed, paused or disconnected, for ``make soak-containers``.

    PYTHONPATH=tests python -m support.soak.containers [CASE ...] [--table FILE --label COLUMN]

The three images of configs/deploy/build-image must exist. The case ``seeded`` uses the study image, and its transcript
must equal that of the virtual engine for the same seed. The other cases use the deployed image with the files that
``p2p-labeldp deploy compose`` writes: ``no-fault``, ``faults``, whose faults are drawn from the seed, ``refusal``,
the orderly restarts of ``restarts``, the early stops of ``late_up`` and ``ctrl_c``, and the commands of
``named_service``. Each round must end, with one outcome for each peer, and nothing may be released twice. This is
checked in the output and the state files of the containers.
"""

import argparse
import io
import json
import os
import random
import re
import shutil
import signal
import sqlite3
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, redirect_stderr, redirect_stdout
from dataclasses import dataclass, replace
from pathlib import Path

import msgspec

from p2p_labeldp import config, events, experiment, randomness
from p2p_labeldp.cli.app import main as command
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.deployment.compose import LEARNER, shard_host
from p2p_labeldp.engines import virtual
from p2p_labeldp.engines.interface import draw_secrets, peer_specs
from p2p_labeldp.events import Accepted, Asked, Ended, Event, Flipped, Listed, Listening, Outcome, Reason, Signed
from p2p_labeldp.mechanisms.resampling import mate_index
from p2p_labeldp.optional.fault_search.checks.no_repeats import violations
from p2p_labeldp.protocol import stored_events
from p2p_labeldp.runtime.address import Address, parse_address
from support.commands.printed_output import last_of_each

PORT = 7741
PHASES = {"join": 50, "exchange": 20, "closing": 30, "report": 15}  # seconds; two busy cores start 21 containers
GRACE = 90.0  # beyond the last deadline
PATIENCE_SECONDS = 600  # for any one step
ALL_REFUSED = "no peer has reported (refused: 12)"  # the last line of a shard with twelve peers
KINDS = ("kill", "pause", "cut")
CASES = (
    *("seeded", "no-fault", "faults", "restart-learner", "restart-all", "stop-and-up", "end-and-up", "lost-volume"),
    *("refusal", "late-up", "named-service", "ctrl-c-terminal", "ctrl-c-pipe", "ctrl-c-gap"),
)


def docker(*arguments: str, check: bool = True) -> str:
    """Returns the output of a Docker command."""
    done = subprocess.run(["docker", *arguments], capture_output=True, text=True, check=False)
    if check and done.returncode:
        raise RuntimeError(f"docker {' '.join(arguments[:3])}: {done.stderr.strip()}")
    return done.stdout.strip()


def wait_until(condition: Callable[[], object], what: str, *, pause: float = 2.0) -> None:
    """Returns when the condition holds. ``pause`` is the seconds between two looks."""
    end = time.monotonic() + PATIENCE_SECONDS
    while not condition():
        assert time.monotonic() < end, f"waited in vain until {what}"
        time.sleep(pause)


def settings(peers: int) -> list[str]:
    """Settings of a small round with one cluster."""
    phases = [f"exchange.deadlines.{name}={seconds}" for name, seconds in PHASES.items()]
    return [f"clusters.minimum_size={peers // 2}", "clusters.count=1", "mechanism.tolerated_loss=0.3", *phases]


# -- a seeded round ---------------------------------------------------------------------------------------------------


def study_round(*, peers: int, seed: int) -> int:
    """Runs a round of the study image, whose transcript must equal that of the virtual engine. Returns the length of
    the transcript."""
    overrides = last_of_each([*settings(peers), "clusters.count=2", "clusters.minimum_size=8", f"data.peers={peers}"])
    prepared = experiment.prepare(config.load("breast-cancer", overrides), engine="processes", seed=seed)
    run = prepared.study
    tag = f"p2p-study-{os.getpid()}"
    docker("network", "create", "--internal", tag)
    running: list[subprocess.Popen[bytes]] = []
    names: list[str] = []
    heard: list[Event] = []
    listening = threading.Semaphore(0)

    def start(host: str, stdin: bytes, *arguments: str) -> subprocess.Popen[bytes]:
        name = f"{tag}-{host}"
        options = ["--rm", "-i", "--read-only", "--cap-drop", "ALL", "--network", tag, "--network-alias", host]
        process = subprocess.Popen(
            ["docker", "run", *options, "--name", name, "p2p-labeldp-study", *arguments],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        )
        names.append(name)
        running.append(process)
        assert process.stdin is not None
        process.stdin.write(stdin)
        process.stdin.close()
        return process

    def hear(process: subprocess.Popen[bytes]) -> None:
        assert process.stdout is not None
        for line in process.stdout:
            event = events.decode(line)
            heard.append(event)
            if isinstance(event, Listening):
                listening.release()

    try:
        learner = start(LEARNER, msgspec.msgpack.encode(run.terms), "learner", LEARNER, "7800")
        assert learner.stdout is not None
        where = Address(*parse_address(learner.stdout.readline().decode().strip()))
        ids = [Keys(randomness.replay(seed, i).identity()).peer_id for i in range(peers)]
        specs = peer_specs(
            run,
            secrets=draw_secrets(run),
            ids=ids,
            places=[(f"peer-{i}", PORT) for i in range(peers)],
            learner=where,
        )
        for spec in specs:
            blank = msgspec.structs.replace(spec, seed=0)  # the entry point takes it
            start(spec.host, msgspec.msgpack.encode(blank), "peer", str(seed))
        readers = [threading.Thread(target=hear, args=(process,)) for process in running]
        for reader in readers:
            reader.start()
        for _ in range(peers):
            assert listening.acquire(timeout=300), "not every peer listens"
        docker("kill", "--signal", "USR1", names[0])
        for reader in readers:
            reader.join(sum(PHASES.values()) + GRACE)
            assert not reader.is_alive(), "the round did not end"
    finally:
        docker("rm", "--force", *names, check=False)
        for process in running:
            process.wait()
        docker("network", "rm", tag, check=False)
    transcript = events.transcript(heard)
    assert transcript == events.transcript(virtual.play(run).events), "not the virtual engine's transcript"
    assert transcript != events.transcript(virtual.play(replace(run, seed=seed + 1)).events), "any seed would do"
    return len(transcript)


# -- deployed ----------------------------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True, kw_only=True)
class Fault:
    """A container is stopped or disconnected ``at`` seconds after the start, for ``lasting`` seconds."""

    kind: str
    service: str
    at: float
    lasting: float


def drawn(rng: random.Random, *, services: Sequence[str], count: int) -> list[Fault]:
    """Draws the faults of one round, in order of time. A round without faults ends within its exchange phase."""
    end = PHASES["join"] + PHASES["exchange"]
    found = []
    for kind, service in zip(KINDS * count, rng.sample(list(services), count), strict=False):
        at = rng.uniform(10.0, 0.9 * end)
        found.append(Fault(kind=kind, service=service, at=at, lasting=rng.uniform(2.0, 25.0)))
    return sorted(found, key=lambda fault: fault.at)


class Deployment:
    """A round started by Compose. ``arguments`` are those of ``deploy compose``."""

    def __init__(self, directory: Path, arguments: Sequence[str], *, project: str) -> None:
        self.project = project
        self._file = directory / "compose.yaml"
        self._killed: set[str] = set()
        with redirect_stdout(io.StringIO()), redirect_stderr(io.StringIO()) as said:
            assert command(["deploy", "compose", *arguments, "--out", str(directory)]) == 0, said.getvalue()
        self.peers = sum(len(json.loads(shard)["peers"]) for shard in self.shards())
        plugin = subprocess.run(["docker", "compose", "version"], capture_output=True, check=False).returncode == 0
        self.program = ["docker", "compose"] if plugin else ["docker-compose"]

    def command(self, *arguments: str) -> list[str]:
        """Returns a Compose command, for the plugin or the separate program."""
        place = ["--project-name", self.project, "--project-directory", str(self._file.parent)]
        return [*self.program, *place, "--file", str(self._file), *arguments]

    def compose(self, *arguments: str) -> None:
        """Runs a Compose command."""
        done = subprocess.run(
            self.command(*arguments),
            capture_output=True,
            text=True,
            check=False,
            env={**os.environ, "COMPOSE_HTTP_TIMEOUT": "300"},
        )
        if done.returncode:
            raise RuntimeError(f"{' '.join(self.program)} {arguments[0]}: {done.stderr[-500:]}")

    def container(self, service: str) -> str:
        """Returns the id of a service's container."""
        labels = (f"com.docker.compose.project={self.project}", f"com.docker.compose.service={service}")
        found = docker("ps", "-aq", *(text for label in labels for text in ("--filter", f"label={label}")))
        assert found, f"no container of {service}"
        return found.split()[0]

    @property
    def services(self) -> list[str]:
        """Returns the services of the peers."""
        return [shard_host(i) for i in range(len(self.shards()))]

    def log(self, service: str) -> str:
        """Returns what a service has written to standard error, in all its starts."""
        command = ["docker", "logs", self.container(service)]
        wrapped = subprocess.run(command, capture_output=True, text=True, check=True).stderr
        return re.sub(r"\n  (?! *\d+ (?:s|min)  )", " ", wrapped)  # an indented row without a time goes on

    def inflict(self, fault: Fault, *, back: bool) -> None:
        """Starts or ends a fault."""
        container, network = self.container(fault.service), f"{self.project}_round"
        match fault.kind, back:
            case "kill", False:
                if docker("ps", "-q", "--filter", f"id={container}"):  # it may have ended by itself
                    docker("kill", container, check=False)
                    self._killed.add(container)
            case "kill", True:
                if container in self._killed:
                    docker("start", container)
            case "pause", _:
                docker("unpause" if back else "pause", container, check=False)
            case "cut", False:
                docker("network", "disconnect", network, container, check=False)
            case "cut", True:
                docker("network", "connect", "--alias", fault.service, network, container, check=False)

    def wait(self, *, seconds: float) -> None:
        """Waits until every container has exited with status 0. A learner without reports has another status."""
        end = time.monotonic() + seconds
        while True:
            left = docker("ps", "-q", "--filter", f"label=com.docker.compose.project={self.project}").split()
            if not left:
                break
            assert time.monotonic() < end, f"{len(left)} containers still run: the round did not end"
            time.sleep(2.0)
        for service in (LEARNER, *self.services):
            status = docker("inspect", "--format", "{{.State.ExitCode}}", self.container(service))
            assert status == "0" or (service == LEARNER and status in ("3", "4")), (
                f"{service} ended with {status}: {docker('logs', '--tail', '5', self.container(service))}"
            )

    def outcomes(self) -> dict[str, list[dict[str, str]]]:
        """Returns the outcome in the output of each peer."""
        found = {}
        for service in self.services:
            said = docker("logs", self.container(service)).splitlines()  # of standard output alone
            found[service] = [json.loads(line) for line in said if line.startswith("{")]
        return found

    def exchanged(self) -> bool:
        """Whether a peer has its pool. Then the calls that count have been answered."""
        return any('"event": "took"' in self.log(service) for service in self.services)

    def shards(self) -> list[bytes]:
        """Returns the files of the shards, which have the keys of the peers."""
        return [file.read_bytes() for file in (self._file.parent / "secrets").glob("shard-*.json")]

    def kept(self, scratch: Path) -> list[Event]:
        """Reads the current state files of the peers."""
        found: list[Event] = []
        scratch.mkdir()
        for service in self.services:
            directory = scratch / service
            docker("cp", f"{self.container(service)}:/state/.", str(directory))
            found += [event for file in directory.glob("*.state") for event in on_disk(file)]
        return found

    def learnt(self, scratch: Path) -> list[Event]:
        """Returns the events of the learner."""
        docker("cp", f"{self.container(LEARNER)}:/state/result", str(scratch))
        return [events.decode(line) for line in (scratch / "result" / "facts.jsonl").read_bytes().splitlines()]


def on_disk(file: Path) -> list[Event]:
    """A peer's log and the releases of its label."""
    database = sqlite3.connect(file)
    try:
        log = [
            events.exported(stored_events.decode(row[0])) for row in database.execute("SELECT fact FROM log ORDER BY n")
        ]
        columns = "label_id, flip_probability, flipped_label, round_id, roster"
        rows = database.execute(f"SELECT {columns} FROM releases").fetchall()
    finally:
        database.close()
    released = [Flipped(peer=file.stem, **dict(zip(columns.split(", "), row, strict=True))) for row in rows]
    return [*(event for event in log if event is not None), *released]


def releases(state: Path) -> list[str]:
    """Returns the peer's id once for each release of its label, as a flipped label or in a masked sum."""
    with closing(sqlite3.connect(state)) as database:
        return [state.stem for _ in database.execute("SELECT 1 FROM releases UNION ALL SELECT 1 FROM sums")]


def selections(shards: Iterable[bytes], found: Sequence[Event], learnt: Sequence[Event]) -> list[Event]:
    """Returns a selection for each release of a label in ``found``, to complete those that were read from the logs.

    A peer reports as soon as it is cleared, and then erases its log. So its stored selection often cannot be read in
    time. In a curious roster it follows from the peer's key, and ``check`` finds any difference from one that was read.
    Against a malicious learner nobody can calculate it. A peer whose selection was not read then gets a member whose
    flipped label it has reported, or itself if there is none, which ``check`` finds.
    """
    secrets = [randomness.Secret(bytes.fromhex(one["key"])) for shard in shards for one in json.loads(shard)["peers"]]
    secret_of = {Keys(secret.identity()).peer_id.hex(): secret for secret in secrets}
    cluster_of = {event.peer: event.cluster for event in learnt if isinstance(event, Listed)}
    afresh = {event.cluster for event in learnt if isinstance(event, Signed) and event.adversary == "malicious"}
    read = {event.peer for event in found if isinstance(event, Asked)}
    flipped = {event.peer: event.flipped_label for event in found if isinstance(event, Flipped)}
    reported = {event.peer: event.label for event in learnt if isinstance(event, Accepted)}
    selected: list[Event] = []
    for release in (event for event in found if isinstance(event, Flipped)):
        members = sorted(peer for peer, cluster in cluster_of.items() if cluster == cluster_of[release.peer])
        if cluster_of[release.peer] in afresh:
            fitting = (one for one in members if one in flipped and flipped[one] == reported.get(release.peer))
            selected += [Asked(peer=release.peer, mate=next(fitting, release.peer))] * (release.peer not in read)
            continue
        word = secret_of[str(release.peer)].mate_word(
            label_id=release.label_id, round_id=bytes.fromhex(release.round_id), roster=bytes.fromhex(release.roster)
        )
        selected.append(Asked(peer=release.peer, mate=members[mate_index(word, len(members))]))
    return selected


def check(outcomes: Iterable[list[dict[str, str]]], found: Sequence[Event], learnt: Sequence[Event]) -> Counter[str]:
    """Checks the invariants of one round, and returns the number of peers with each outcome.

    Args:
        outcomes: Outcome that each peer printed.
        found: State files of the peers, after the exchange and after the round, and their ``selections``.
        learnt: Events of the learner.

    Raises:
        AssertionError: An invariant is violated.
    """
    ends = []
    for said in outcomes:
        assert len(said) == 1, f"{len(said)} outcomes of one peer"
        reason = said[0]["reason"]
        ends.append(
            Ended(
                peer=said[0]["peer"],
                outcome=Outcome(said[0]["outcome"]),
                reason=None if reason is None else Reason(reason),
            )
        )
    accepted = [event for event in learnt if isinstance(event, Accepted)]
    told = [event for event in found if not isinstance(event, Ended)]
    wrong = violations([*told, *accepted, *ends], reports={event.peer: event.label for event in accepted})
    assert not wrong, "\n".join(wrong)
    return Counter(f"{end.outcome.value}" + (f" ({end.reason.value})" if end.reason else "") for end in ends)


def _after_the_exchange(deployment: Deployment, scratch: Path) -> list[Event]:
    """Reads the state files of the peers when the first one has its pool. Peers that end erase their logs."""
    end = time.monotonic() + sum(PHASES.values())
    while not deployment.exchanged():
        assert time.monotonic() < end, "no peer got a pool"
        time.sleep(1.0)
    return deployment.kept(scratch)


def deployed_round(*, peers: int, faults: Sequence[Fault], number: int) -> Counter[str]:
    """Runs a round of the deployed image with these faults."""
    scratch = Path(tempfile.mkdtemp(prefix="p2p-containers-"))
    full_phases = "exchange.quorum=0"  # the faults are spread over their whole length
    one_each = ["--peers", str(peers), "--shards", str(peers)]
    arguments = ["breast-cancer", *one_each, *(f"--set={one}" for one in (*settings(peers), full_phases))]
    deployment = Deployment(scratch / "round", arguments, project=f"p2p-soak-{os.getpid()}-{number}")
    try:
        deployment.compose("up", "--detach")
        began = time.monotonic()
        steps = sorted(
            [(fault.at, False, fault) for fault in faults]
            + [(fault.at + fault.lasting, True, fault) for fault in faults],
            key=lambda step: step[:2],
        )
        with ThreadPoolExecutor(1) as beside:
            asked = beside.submit(_after_the_exchange, deployment, scratch / "asked")
            for at, back, fault in steps:
                time.sleep(max(began + at - time.monotonic(), 0.0))
                deployment.inflict(fault, back=back)
            deployment.wait(seconds=sum(PHASES.values()) + GRACE)
            found = asked.result()
        found += deployment.kept(scratch / "kept")
        learnt = deployment.learnt(scratch)
        found += selections(deployment.shards(), found, learnt)
        return check(deployment.outcomes().values(), found, learnt)
    finally:
        deployment.compose("down", "--volumes", "--timeout", "1")
        shutil.rmtree(scratch)


def too_strict(shard: str) -> str:
    """Returns the file of a shard with a limit that the deployment's round exceeds."""
    content = json.loads(shard)
    content["limits"]["max_epsilon"] /= 2
    return json.dumps(content)


def refused_round() -> str:
    """Runs a round that all peers refuse. Each shard must say so, and Docker must not start it again."""
    with tempfile.TemporaryDirectory(prefix="p2p-containers-") as name:
        arguments = ["breast-cancer", "--peers=24", "--shards=2", "--clusters=1"]
        deployment = Deployment(Path(name, "round"), arguments, project=f"p2p-soak-{os.getpid()}-refusal")
        for file in Path(name).glob("round/secrets/shard-*.json"):
            file.write_text(too_strict(file.read_text()))
        try:
            deployment.compose("up", "--detach")
            shards = list(map(deployment.container, deployment.services))
            states = "inspect", "--format", "{{.State.Status}}", *shards
            wait_until(lambda: set(docker(*states).split()) == {"exited"}, "the shards ended")
            restarts = docker("inspect", "--format", "{{.RestartCount}}", *shards).split()
            assert set(restarts) == {"0"}, f"Docker restarted the shards {' and '.join(restarts)} times"
            for service in deployment.services:
                assert ALL_REFUSED in deployment.log(service), deployment.log(service)[-1000:]
        finally:
            deployment.compose("down", "--volumes", "--timeout", "1")
    return "each shard said that its peers had refused, and none was restarted"


def _lines_of(case: str, given: argparse.Namespace) -> Iterator[str]:
    """Runs a case, and yields a line for each of its rounds."""
    from support.soak import ctrl_c, late_up, named_service, restarts  # they import this module

    if case == "seeded":
        yield f"the virtual engine's transcript, {study_round(peers=given.peers, seed=given.seed)} events"
    elif case in ("no-fault", "faults"):
        services = [shard_host(i) for i in range(given.peers)]
        for number in range(1, given.rounds + 1) if case == "faults" else [0]:
            rng = random.Random(f"{given.seed} {number}")
            faults = drawn(rng, services=services, count=given.faults) if number else []
            ended = deployed_round(peers=given.peers, faults=faults, number=number)
            what = "".join(f"{n} {kind}; " for kind, n in Counter(fault.kind for fault in faults).items())
            yield what + ", ".join(f"{n} {name}" for name, n in ended.most_common())
            assert number or ended == {"reported": given.peers}, "without faults every peer reports"
    elif case == "refusal":
        yield refused_round()
    elif case == "late-up":
        yield from late_up.up_after_all_delays()
    elif case == "named-service":
        yield from named_service.try_all_commands()
    elif case == "ctrl-c-gap":
        yield from ctrl_c.measure_gap()
    elif case.startswith("ctrl-c"):
        yield from ctrl_c.interrupt_at_all_moments(in_terminal=case == "ctrl-c-terminal")
    elif case == "lost-volume":
        yield restarts.is_refused(case, given.table, given.label)
    else:
        yield (restarts.survives if case in restarts.ACCIDENTS else restarts.is_ended)(case, given.table, given.label)


def main() -> int:
    """Runs the cases, and returns 1 if one failed."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("cases", nargs="*", metavar="CASE", help=f"default: {', '.join(CASES)}")
    parser.add_argument("--peers", type=int, default=20, help="in the first three cases")
    parser.add_argument("--rounds", type=int, default=3, help="with faults")
    parser.add_argument("--faults", type=int, default=6, help="in each of them")
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--table", type=Path, help="for the restarts; default: 300 made-up patients")
    parser.add_argument("--label", default="diagnosis", help="column of that table")
    given = parser.parse_args()
    if unknown := set(given.cases) - set(CASES):
        parser.error(f"{', '.join(unknown)} given; the cases are {', '.join(CASES)}")
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the containers are removed
    status = 0
    for case in given.cases or CASES:
        try:
            for line in _lines_of(case, given):
                print(f"{case}: {line}", flush=True)
        except AssertionError as exc:
            print(f"{case}: FAILED: {exc}", flush=True)
            status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
