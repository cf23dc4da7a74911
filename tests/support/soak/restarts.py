"""The cases of ``make soak-containers`` in which an operator restarts or ends a round with Compose's own commands.

Each round is what ``p2p-labeldp deploy compose`` writes for a table, with default settings. The accident happens as
soon as the first peer has accepted its roster, so labels are spent and the exchange has only begun.
"""

import json
import os
import re
import shlex
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from p2p_labeldp.deployment.compose import LEARNER
from support.soak.containers import Deployment, check, docker, releases, selections, wait_until
from support.soak.kubernetes import write_table

LEAST_SHARE = 0.97  # of the peers that must report
STOPPED_SECONDS = 300
ROUND_SECONDS = 900  # after the accident
ADVICE_TO_END = re.compile("run `docker compose ([^`]*)` to end the round")


def stop_and_up(deployment: Deployment) -> None:
    """Stops all containers, and starts them five minutes later."""
    deployment.compose("stop")
    time.sleep(STOPPED_SECONDS)
    deployment.compose("up", "--detach")


ACCIDENTS: dict[str, Callable[[Deployment], None]] = {
    "restart-learner": lambda deployment: deployment.compose("restart", LEARNER),
    "restart-all": lambda deployment: deployment.compose("restart"),
    "stop-and-up": stop_and_up,
}


@contextmanager
def in_the_exchange(case: str, table: Path | None, label: str) -> Iterator[tuple[Deployment, Path]]:
    """Gives a running round in which a peer has just accepted its roster, and a folder for copies."""
    with tempfile.TemporaryDirectory(prefix="p2p-containers-") as name:
        scratch = Path(name)
        if table is None:
            write_table(table := scratch / "patients.csv")
        arguments = [str(table), "--label", label]
        deployment = Deployment(scratch / "round", arguments, project=f"p2p-soak-{os.getpid()}-{case}")
        try:
            deployment.compose("up", "--detach")
            command = ["docker", "logs", "--follow", deployment.container(deployment.services[0])]
            with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as log:
                assert log.stderr is not None
                assert any('"event": "committed"' in line for line in log.stderr), "no peer accepted a roster"
                log.terminate()
            yield deployment, scratch
        except AssertionError as exc:
            raise AssertionError(f"{exc}\n{deployment.log(LEARNER)[-3000:]}") from exc
        finally:
            deployment.compose("down", "--volumes", "--timeout", "1")


def final_outcomes(deployment: Deployment) -> dict[str, dict[str, str]]:
    """Returns the outcome of each peer. A restarted shard prints it again, and it must then be the same."""
    found: dict[str, dict[str, str]] = {}
    for said in (line for lines in deployment.outcomes().values() for line in lines):
        assert found.setdefault(said["peer"], said) == said, f"a peer has two outcomes: {said}"
    assert len(found) == deployment.peers, f"{len(found)} of {deployment.peers} peers have an outcome"
    return found


def survives(case: str, table: Path | None, label: str) -> str:
    """Runs a round with one of the ``ACCIDENTS``, checks it, and returns a line about it."""
    with in_the_exchange(case, table, label) as (deployment, scratch):
        began = time.time()
        ACCIDENTS[case](deployment)
        deployment.wait(seconds=ROUND_SECONDS)
        seconds = time.time() - began
        found, learnt, outcomes = (
            deployment.kept(scratch / "kept"),
            deployment.learnt(scratch),
            final_outcomes(deployment),
        )
        check(([one] for one in outcomes.values()), found + selections(deployment.shards(), found, learnt), learnt)
        released = [peer for file in scratch.glob("kept/*/*.state") for peer in releases(file)]
        assert len(released) == len(set(released)), "a label was released twice"
        assert "it resumes its interrupted round" in deployment.log(LEARNER), "the round was over before the accident"
        reports = json.loads((scratch / "result" / "result.json").read_text())["outcomes"].get("reported", 0)
        told = sum(one["outcome"] == "reported" for one in outcomes.values())
        line = (
            f"{reports} of {deployment.peers} reported, and {told} have a receipt, {seconds:.0f} s after the accident"
        )
        assert told >= LEAST_SHARE * deployment.peers, line
        return line


def is_ended(case: str, table: Path | None, label: str) -> str:
    """Stops half of the shards, ends the round with the command that the learner prints, and starts all again."""
    with in_the_exchange(case, table, label) as (deployment, _):
        docker("stop", *map(deployment.container, deployment.services[::2]))
        wait_until(lambda: ADVICE_TO_END.search(deployment.log(LEARNER)), "the learner said how to end the round")
        advised = ADVICE_TO_END.findall(deployment.log(LEARNER))
        words = shlex.split(advised[-1])
        subprocess.run([*deployment.program, *words], capture_output=True, check=True)
        wait_until(lambda: "the round is over; reports" in deployment.log(LEARNER), "the round was over")
        docker("wait", deployment.container(LEARNER))
        began = time.time()
        deployment.compose("up", "--detach")
        shards = list(map(deployment.container, deployment.services))
        running = "inspect", "--format", "{{.State.Running}}", *shards
        wait_until(lambda: "true" not in docker(*running), "the shards ended")
        return f"all {len(final_outcomes(deployment))} peers have an outcome, {time.time() - began:.0f} s after `up`"


def is_refused(case: str, table: Path | None, label: str) -> str:
    """Deletes one shard's volume, then all volumes, and then the markers too. Each time, ``up`` must start no party.

    After the first loss, the commands that the check prints must finish the round and fetch its result.
    """
    with in_the_exchange(case, table, label) as (deployment, scratch):
        shard = deployment.container(deployment.services[0])
        name_of_state = '{{range .Mounts}}{{if eq .Destination "/state"}}{{.Name}}{{end}}{{end}}'
        volume = docker("inspect", "--format", name_of_state, shard)
        deployment.compose("down")
        docker("volume", "rm", volume)
        advice = _refusal(deployment)
        assert "the volume of peers-0 is gone" in advice
        fetch, go_on, _ = map(shlex.split, re.findall(r"^  docker compose (.*)$", advice, re.MULTILINE))
        deployment.compose(*go_on[2:])  # without its file, because the soak has a project of its own
        subprocess.run([*deployment.program, *fetch], capture_output=True, check=True)
        reports = json.loads(Path(fetch[-1], "result.json").read_text())["outcomes"]["reported"]
        deployment.compose("down", "--volumes")
        assert "volumes are gone" in _refusal(deployment)
        deployment.compose("down", "--volumes")
        for marker in scratch.glob("round/secrets/*.used"):
            marker.unlink()
        assert "volumes are new" in _refusal(deployment)
        return f"{reports} of {deployment.peers} reported without the lost shard; no party started with a new volume"


def _refusal(deployment: Deployment) -> str:
    """Runs ``up``, which must fail without starting a party, and returns what the check has printed."""
    with pytest.raises(RuntimeError, match="check"):
        deployment.compose("up", "--detach")
    parties = map(deployment.container, (LEARNER, *deployment.services))
    assert set(docker("inspect", "--format", "{{.State.Status}}", *parties).split()) == {"created"}
    return subprocess.run(["docker", "logs", deployment.container("check")], capture_output=True, text=True).stderr
