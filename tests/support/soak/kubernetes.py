"""Rounds on a real Kubernetes, for ``make soak-kubernetes``: nodes are drained, cut off and lost, and pods are ended.

    PYTHONPATH=tests python -m support.soak.kubernetes [CASE ...] [--image FILE]

``local-cluster`` starts a Docker engine that builds the image, and then a cluster of three nodes that are 40 ms apart.
Both are removed at the end. Each case has a namespace with restricted Pod Security, and runs the commands that
``deploy k8s`` prints, on the unchanged files. Every fault happens during the exchange.

Without a fault all peers must report, and after one at least 95 %. If a node is lost for good, the round must instead
do what its learner has announced. No label may be released twice, two pods of one Job may never run at once, and
``verify`` must accept the fetched result. Before each fault, every node is searched for the round's keys, and must have
only those of its own pods.
"""

import argparse
import json
import os
import random
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import yaml

from p2p_labeldp import events
from p2p_labeldp.deployment.kubernetes import LEARNER
from p2p_labeldp.network.exits import Exit
from support.soak.containers import ALL_REFUSED, too_strict, wait_until
from support.soak.kubernetes_faults import (
    Choice,
    Victims,
    another_node,
    one_shard,
    the_learner,
    the_learners_node,
)
from support.soak.kubernetes_round import AdvisedRound, Round, UpdatesRun
from support.soak.local_cluster import SCRIPT, Cluster, run, started

SCRIPTS = Path(__file__).parents[3] / "configs/deploy"
IMAGE, SHARD_IMAGE = "localhost/p2p-labeldp:1", "localhost/p2p-labeldp-shard:1"
LEAST_SHARE = 0.95  # of the peers that must report after a fault
LATE_SECONDS = 40  # longer than the cluster's DNS remembers that the learner's name did not exist
SHORT_PATIENCE = 600  # seconds; the learner then goes on after half as many if it can, instead of after 15 minutes
LEEWAY_SECONDS = 90  # an announced time is rounded up to a minute, and the learner looks twice a minute
KILLING_SECONDS = 9  # a pod is killed ten seconds after its deletion, which is timed a moment later
AT_ONCE = 4  # cases that leave the nodes alone

TABLE_ROWS = 75  # `deploy` makes 60 peers of them, in eight shards
TABLE = "../patients.csv --label diagnosis"
UPDATES = f"{TABLE} --set updates.central_epsilon=2 --set data.test_share=0.2"
SMALL = "breast-cancer --peers 24 --shards 2 --clusters 1"
SPREAD = "breast-cancer --peers 40 --shards 8"


def without_fault(round_: Round) -> str:
    """Runs a round as ``deploy`` says."""
    round_.follow("start the round")
    return round_.check_result(least_share=1.0)


def with_late_learner(round_: Round) -> str:
    """Starts the learner long after the peers."""
    round_.kubectl("create", "-f", "round/peers.yaml")
    wait_until(lambda: round_.logged("listening", round_.shards) == round_.peers, "all peers listened")
    time.sleep(LATE_SECONDS)
    round_.kubectl("create", "-f", "round/learner.yaml")
    return round_.check_result(least_share=1.0)


def _limit_to_a_tenth_of_a_core(round_: Round) -> None:
    limits = {"limits": [{"type": "Container", "default": {"cpu": "100m"}}]}
    limit_range = {"apiVersion": "v1", "kind": "LimitRange", "metadata": {"name": "slow"}, "spec": limits}
    (round_.folder / "limits.json").write_text(json.dumps(limit_range))
    round_.kubectl("create", "-f", "limits.json")


def with_a_tenth_of_a_core(round_: Round) -> str:
    """Runs a round in a namespace that limits every container. No pod may be replaced."""
    _limit_to_a_tenth_of_a_core(round_)
    line = without_fault(round_)
    assert len(round_.pods) == len(round_.secrets), "a slow pod was replaced"
    return line


def deleted_during_imports(round_: Round) -> str:
    """Deletes the first pod of a shard, and then of the learner, at its slow start. Neither may need to be killed."""

    def seconds_to_end(job: str) -> float:
        def running() -> list[str]:
            return [pod.name for pod in round_.pods if pod.job == job and round_.cluster.process_of(pod)]

        wait_until(running, f"a pod of {job} ran", pause=0.1)
        (name,) = running()
        round_.kubectl("delete", "pod", name, "--wait=false")
        began = time.monotonic()
        wait_until(lambda: name not in running(), f"{name} ended", pause=0.1)
        assert not round_.log([job]), f"{name} had finished its imports"
        return time.monotonic() - began

    _limit_to_a_tenth_of_a_core(round_)
    round_.kubectl("create", "-f", "round/peers.yaml")
    of_shard = seconds_to_end(round_.shards[0])
    round_.kubectl("create", "-f", "round/learner.yaml")
    of_learner = seconds_to_end(LEARNER)
    round_.kubectl("delete", "-f", "limits.json")
    line = f"the shard ended after {of_shard:.1f} s, and the learner after {of_learner:.1f} s"
    assert max(of_shard, of_learner) < KILLING_SECONDS, line
    return f"{line}; {round_.check_result(least_share=1.0)}"


def with_second_deployment(round_: Round) -> str:
    """Lets another deployment follow. It must fetch nothing before the clean-up, and its own result after it."""
    without_fault(round_)
    first = (round_.result / "guarantee.json").read_text()
    round_.write_files(f"{SMALL} --epsilon 2 --image {IMAGE}")
    for purpose in ("start the round", "mount the result", "fetch the result"):
        with suppress(AssertionError):
            round_.follow(purpose)
    assert not round_.result.exists(), "it fetched the first deployment's result"
    round_.follow("clean up", "undo a failed start", "start the round")
    second = (round_.fetch_result() / "guarantee.json").read_text()
    assert second != first, "it fetched the first deployment's result"
    return "each deployment fetched its own result"


def created_again(round_: Round) -> str:
    """Creates the files again beside their claims. The learner's commands must fetch the result of the first round."""
    shutil.copy(round_.folder / "round/peers.yaml", round_.folder / "copy.yaml")
    without_fault(round_)
    first = (round_.result / "guarantee.json").read_text()
    shutil.rmtree(round_.result)
    round_.follow("clean up")
    with suppress(AssertionError):  # its claims exist already
        round_.kubectl("create", "-f", "copy.yaml", "-f", "round/learner.yaml")
    round_.wait_for_end([LEARNER, *round_.shards])
    *fetch, _clean_up = re.findall(r"^ *kubectl (.*)$", round_.learner_said(), re.MULTILINE)
    for command in fetch:
        round_.kubectl(*shlex.split(command))
    assert (round_.result / "guarantee.json").read_text() == first, "the round ran again"
    return "the round was over, and the learner's commands fetched its result"


def without_claims(round_: Round) -> str:
    """Repeats the start after the claims were deleted, and after the namespace was. It must create nothing."""

    def start_in_vain() -> None:
        with suppress(AssertionError):
            round_.follow("start the round")
        assert not round_.get("jobs,secrets")["items"], "the round started again"

    without_fault(round_)
    round_.clean_up()
    start_in_vain()
    round_.kubectl("delete", "namespace", round_.name)
    round_.kubectl("create", "namespace", round_.name)
    start_in_vain()
    return "the round did not start again"


def after_a_failed_start(round_: Round) -> str:
    """Lets only one shard start, because the other's name is taken. The printed remedy must lead to a whole round."""
    round_.kubectl("create", "job", round_.shards[1], "--image", IMAGE)  # Pod Security refuses its pod
    with suppress(AssertionError):
        round_.follow("start the round")
    wait_until(lambda: round_.logged("listening", round_.shards), "the first shard listened")
    assert not round_.get("jobs", "-l", f"app={LEARNER}")["items"], "the learner started although the keys were kept"
    round_.kubectl("delete", "job", round_.shards[1])
    round_.follow("undo a failed start")
    return without_fault(round_)


def without_peers(round_: Round) -> str:
    """Starts only the learner, whose Job must fail at its deadline."""
    round_.kubectl("create", "-f", "round/learner.yaml")
    round_.wait_for_end([LEARNER], expected="Failed")
    return "no reports, and the Job failed"


def refused_by_all(round_: Round) -> str:
    """Runs a round that all peers refuse. The Job of each shard must fail with its first pod."""
    file = round_.folder / "round/peers.yaml"
    objects = list(yaml.safe_load_all(file.read_text()))
    for secret in (one for one in objects if one["kind"] == "Secret"):
        secret["stringData"] = {name: too_strict(shard) for name, shard in secret["stringData"].items()}
    file.write_text(yaml.safe_dump_all(objects))
    round_.follow("start the round")
    round_.wait_for_end(round_.shards, expected="Failed")
    for job in round_.shards:
        pods = round_.get("pods", "-l", f"job-name={job}")["items"]
        statuses = [pod["status"]["containerStatuses"][0]["state"]["terminated"]["exitCode"] for pod in pods]
        assert statuses == [Exit.REFUSED], f"the pods of {job} ended with {statuses}"
        assert any(ALL_REFUSED in line.values() for line in round_.log([job])), f"{job} did not say why it failed"
    return "the Job of each shard failed with its first pod"


def ended_by_hand(round_: Round) -> str:
    """Ends a round whose peers never come, with the command that the learner prints."""
    round_.kubectl("create", "-f", "round/learner.yaml")
    _end_as_advised(round_, "to end it early")
    return "the printed command ended the round"


def _end_as_advised(round_: Round, purpose: str) -> None:
    """Ends a round without reports by the command that follows these words. The printed wait must then return."""
    advice = re.compile(f"{purpose}.*, run `kubectl (.*?)`")
    wait_until(lambda: advice.search(round_.learner_said()), "the learner named the command")
    with suppress(AssertionError):  # the container can end before the command does
        round_.kubectl(*shlex.split(advice.findall(round_.learner_said())[0]))
    wait_until(lambda: "the round is over; reports: 0" in round_.learner_said(), "the round was over")
    round_.wait_for_end([LEARNER], expected="Failed")
    round_.follow("wait for its end")


def _paused_in_the_exchange(choose: Choice, round_: Round) -> Victims:
    round_.follow("start the round")
    wait_until(lambda: {pod.job for pod in round_.pods} == set(round_.secrets), "all pods ran", pause=0.25)
    victims = Victims(round_, choose(list(round_.pods)))
    victims.pause_in_the_exchange()
    round_.check_secrets()
    return victims


def with_fault(fault: Callable[[Victims], None], choose: Choice, round_: Round) -> str:
    """Runs a round in whose exchange the fault hits the chosen pods."""
    victims = _paused_in_the_exchange(choose, round_)
    fault(victims)
    line = f"it hit {victims}; {round_.check_result(least_share=LEAST_SHARE)}"
    assert "will end without reports" not in round_.learner_said(), "the learner gave up a cluster that reported"
    return line + "".join(f"; the learner last said: {said.strip()}" for said in round_.announcements()[-1:])


def going_on_without_a_node(round_: Round) -> str:
    """Loses a node that the round can do without. It must go on when the learner first said that it would."""
    announced = re.compile(r"(\d+) s  cluster 0 will go on without the missing members in about (\d+) min")
    victims = _paused_in_the_exchange(another_node, round_)
    with victims.lost():
        wait_until(lambda: announced.search(round_.learner_said()), "the learner said when it would go on")
        said_at, minutes = map(int, announced.findall(round_.learner_said())[0])
        due = said_at + 60 * minutes
        time.sleep(60 * (minutes - 2))
        facts = (round_.fetch_result() / "facts.jsonl").read_bytes().splitlines()
        round_.clean_up()  # before the node is back, which would start its shards again
    saved = list(map(events.decode, facts))
    (pooled_at,) = (event.at for event in saved if isinstance(event, events.Pooled))
    reports = sum(isinstance(event, events.Accepted) for event in saved)
    line = f"it lost {victims}; the pool was announced for {due} s and came at {pooled_at:.0f} s; {reports} reported"
    assert abs(pooled_at - due) <= LEEWAY_SECONDS, line
    assert reports, line
    assert "to end the round" not in round_.learner_said(), "the learner offered to end a round that then finished"
    return line


def stuck_without_a_node(round_: Round) -> str:
    """Loses a node that the round needs. The learner must say so, and must still wait when its timeouts are over."""
    victims = _paused_in_the_exchange(another_node, round_)
    with victims.lost():
        wait_until(lambda: "cannot go on" in round_.learner_said(), "the learner said that it could not go on")
        time.sleep(SHORT_PATIENCE / 2 + LEEWAY_SECONDS)
        assert "will go on" not in round_.learner_said(), "the learner also said that it would go on"
        assert not round_.is_ending(), "the round went on"
        _end_as_advised(round_, "to end the round without any report")
        round_.clean_up()
    return f"it lost {victims}; the round was stuck as announced, and the printed command ended it"


@dataclass(frozen=True, slots=True)
class Case:
    """Arguments of ``deploy k8s``, and the function that runs the round and returns a line about it.

    A case that is ``alone`` has the cluster to itself, because its fault hits a whole node.
    """

    arguments: str
    play: Callable[[Round], str]
    alone: bool = False
    kind: type[Round] = Round


CASES = {
    "failed-probe": Case(TABLE, partial(with_fault, Victims.fail_probe, one_shard)),
    "no-fault": Case(f"{SMALL} --shard-image {SHARD_IMAGE}", without_fault),
    "slow-pods": Case(TABLE, with_a_tenth_of_a_core),
    "early-delete": Case(SMALL, deleted_during_imports),
    "second-deployment": Case(SMALL, with_second_deployment),
    "created-again": Case(SMALL, created_again),
    "deleted-claims": Case(SMALL, without_claims),
    "failed-start": Case(SMALL, after_a_failed_start),
    "masked-counts": Case(f"{SMALL} --set mechanism.kind=masked_counts", without_fault),
    "late-learner": Case(SMALL, with_late_learner),
    "no-peers": Case(f"{SMALL} --set exchange.deadlines.join=10 --set exchange.deadlines.exchange=10", without_peers),
    "refusal": Case(SMALL, refused_by_all),
    "end-waiting": Case(SMALL, ended_by_hand),
    "delete-shard": Case(f"{TABLE} --shards 2", partial(with_fault, Victims.delete, one_shard)),
    "kill-shard": Case(f"{TABLE} --shards 2", partial(with_fault, Victims.kill, one_shard)),
    "kill-learner": Case(f"{TABLE} --shards 2", partial(with_fault, Victims.kill, the_learner)),
    "drain": Case(TABLE, partial(with_fault, Victims.drain, another_node), alone=True),
    "drain-learner": Case(TABLE, partial(with_fault, Victims.drain, the_learners_node), alone=True),
    "drain-updates": Case(UPDATES, partial(with_fault, Victims.drain, another_node), alone=True, kind=UpdatesRun),
    "drain-updates-learner": Case(
        UPDATES, partial(with_fault, Victims.drain, the_learners_node), alone=True, kind=UpdatesRun
    ),
    "cut": Case(TABLE, partial(with_fault, Victims.cut, another_node), alone=True),
    "cut-learner": Case(TABLE, partial(with_fault, Victims.cut, the_learners_node), alone=True),
    "lost-node": Case(SPREAD, going_on_without_a_node, alone=True, kind=AdvisedRound),
    "lost-node-stuck": Case(f"{SPREAD} --set exchange.patience={SHORT_PATIENCE}", stuck_without_a_node, alone=True),
}


def build_image(scratch: Path) -> Path:
    """Builds the images on a new base, and returns their archive."""
    engine, archive = scratch / "docker", scratch / "image.tar"
    environment = {**os.environ, "DOCKER_HOST": f"unix://{engine}/docker.sock", "PYTHON": sys.executable}
    with started("docker", engine):
        run(SCRIPTS / "make-base", "base", env=environment)
        run(SCRIPTS / "build-image", "base", env=environment)
        run("docker", "tag", "p2p-labeldp", IMAGE, env=environment)
        run("docker", "tag", "p2p-labeldp-shard", SHARD_IMAGE, env=environment)
        run("docker", "save", "--output", archive, IMAGE, SHARD_IMAGE, env=environment)
    return archive


def write_table(file: Path, rows: int = 300) -> None:
    """Writes a table of patients whose diagnosis follows from their features, with a few exceptions."""
    rng = random.Random(0)
    lines = ["age,pressure,ward,diagnosis"]
    for _ in range(rows):
        ill = rng.random() < 0.5
        age, pressure = rng.gauss(45 + 20 * ill, 8), rng.gauss(120 + 25 * ill, 10)
        lines.append(f"{age:.0f},{pressure:.1f},{rng.choice(['east', 'west'])},{'ill' if ill else 'well'}")
    file.write_text("\n".join(lines) + "\n")


def passes(cluster: Cluster, name: str) -> bool:
    """Runs a case in a folder beside the cluster's, and prints a line about it."""
    case = CASES[name]
    round_ = case.kind(cluster, cluster.directory.with_name(name))
    began = time.monotonic()
    try:
        round_.deploy(f"{case.arguments} --image {IMAGE}")
        with round_.watched():
            line = case.play(round_)
        round_.clean_up()
    except AssertionError as exc:
        print(f"{name}: FAILED: {str(exc)[:1200]}", flush=True)
        # Its pods would keep their share of the cores, and the next case would have to drain them.
        round_.kubectl("delete", "--ignore-not-found", "namespace", name)
        return False
    print(f"{name}: {line} ({time.monotonic() - began:.0f} s)", flush=True)
    return True


def main() -> int:
    """Runs the cases, and returns 1 if one failed. The cluster's logs then stay."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("cases", nargs="*", metavar="CASE", help=f"default: {', '.join(CASES)}")
    parser.add_argument("--image", type=Path, metavar="FILE", help=f"from `docker save {IMAGE} {SHARD_IMAGE}`")
    given = parser.parse_args()
    if unknown := set(given.cases) - set(CASES):
        parser.error(f"{', '.join(unknown)} given; the cases are {', '.join(CASES)}")
    if status := subprocess.run([SCRIPT, "check"], check=False).returncode:
        return status
    if given.image is None and shutil.which("debootstrap") is None:
        parser.exit(77, "missing: debootstrap, from Debian, to make a base image\n")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    scratch = Path(tempfile.mkdtemp(prefix="p2p-cluster-"))
    cluster = Cluster(scratch / "cluster")
    write_table(scratch / "patients.csv", TABLE_ROWS)
    archive = given.image or build_image(scratch)
    names = given.cases or list(CASES)
    with ThreadPoolExecutor(AT_ONCE) as pool, started("up", cluster.directory):
        cluster.command("load", archive)
        passed = list(pool.map(partial(passes, cluster), [name for name in names if not CASES[name].alone]))
        passed += [passes(cluster, name) for name in names if CASES[name].alone]
    if not all(passed):
        print(f"the files and logs are in {scratch}")
        return 1
    shutil.rmtree(scratch)
    return 0


if __name__ == "__main__":
    sys.exit(main())
