"""Duration and CPU time of a table's round in containers, beside the time of a bare signed request.

    python benchmarks/large_deployment.py TABLE --label COLUMN [OPTIONS OF DEPLOY...]

It needs Docker with Compose, the images that ``configs/deploy/build-image`` builds, and idle cores. It runs the
commands of the guide: ``deploy compose``, ``up``, ``cp``, ``verify`` and ``predict``. The CPU time is that of all
containers, so the cost of a call includes starting, gossip, polls, reports and training. The floor is a signed aiohttp
request on a new connection, at both ends. It is measured in the same image, before and after the round.

The exit status is 1 unless 99 % of the peers report, and 99 % knew their cluster by gossip.
"""

import argparse
import json
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from lost_shard import Deployment, compose_program, cpu_seconds, deploy, events_of, output_of

from p2p_labeldp.engines.phase_lengths import calls_among

LEAST_SHARE = 0.99
PROGRAM = sys.executable, "-m", "p2p_labeldp"


def request_milliseconds() -> float:
    """Runs ``http_cost.py`` in the shards' image, and returns the CPU time of its signed request."""
    script = Path(__file__).with_name("http_cost.py").read_text(encoding="utf-8")
    container = "docker", "run", "--rm", "--network", "none", "--entrypoint", "python", "p2p-labeldp-shard"
    printed = output_of(*container, "-c", script)
    microseconds = re.findall(r"(\d+) us of CPU", printed)[0]
    return int(microseconds) / 1000


def run_round(deployment: Deployment, result: Path) -> tuple[float, list[str]]:
    """Runs the round, and fetches its ``result``. Returns its seconds, and the logs of its containers."""
    compose = *compose_program(), "--progress", "quiet", "--file", str(deployment.file)
    try:
        began = time.monotonic()
        subprocess.run([*compose, "up"], check=True)
        seconds = time.monotonic() - began
        output_of(*compose, "cp", "learner:/state/result", str(result))
        return seconds, [output_of("docker", "logs", name) for name in deployment.containers.values()]
    finally:
        output_of(*compose, "down", "--volumes", "--timeout", "0")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("table")
    parser.add_argument("--label", required=True, help="column of the labels")
    given, for_deploy = parser.parse_known_args()
    with tempfile.TemporaryDirectory(prefix="p2p-large-deployment-") as scratch:
        folder = Path(scratch, "round")
        saved = Path(scratch, "result")
        deployment = deploy(folder, [given.table, "--label", given.label, *for_deploy])
        floor_before = request_milliseconds()
        seconds, logs = run_round(deployment, saved)
        floor_after = request_milliseconds()
        subprocess.run([*PROGRAM, "verify", saved], check=True)
        subprocess.run([*PROGRAM, "predict", saved, folder / "held-out.csv"], stdout=subprocess.DEVNULL, check=True)
        result = json.loads((saved / "result.json").read_bytes())

    peers = sum(deployment.peers.values())
    reported = result["outcomes"].get("reported", 0)
    knew_cluster = result["gossip"]["knew_cluster"]
    warnings = sum(event["level"] == "warning" for log in logs for event in events_of(log))
    print(f"{reported:,} of {peers:,} peers reported in {seconds:.0f} s; {knew_cluster:,} knew their cluster by gossip")
    print(f"the shards logged {warnings:,} warnings")

    cpu = sum(map(cpu_seconds, logs))
    calls = calls_among([cluster["size"] for cluster in result["clusters"]])
    call_milliseconds = 1000 * cpu / calls
    ratio = call_milliseconds / ((floor_before + floor_after) / 2)
    print(f"{cpu:.0f} s of CPU time, or {call_milliseconds:.2f} ms for each of {calls:,} calls")
    print(f"bare signed request: {floor_before:.2f} ms before, {floor_after:.2f} ms after; ratio {ratio:.1f}")
    return int(min(reported, knew_cluster) < LEAST_SHARE * peers)


if __name__ == "__main__":
    sys.exit(main())
