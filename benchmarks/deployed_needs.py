"""Measures the most memory and open files that the learner and a shard of ``deploy`` use in a round. Linux only.

    python benchmarks/deployed_needs.py --peers 1000 --shards 4 --columns 30

The parties run as processes on loopback addresses, with the arguments that their containers would have. The limits in
``p2p_labeldp/deployment/needs.py`` are based on these figures.
"""

import argparse
import json
import os
import re
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack, suppress
from pathlib import Path

import numpy as np

from p2p_labeldp import config
from p2p_labeldp.deployment import compose, plan

LEARNER = "127.77.0.1"


def write_round(folder: Path, *, peers: int, shards: int, columns: int) -> list[list[str]]:
    """Plans a round on a random table with clusters of about 50. Returns the commands, the learner's first."""
    rows = np.random.default_rng(0).normal(size=(peers, columns))
    lines = [",".join([*(f"{value:.4f}" for value in row), "ab"[int(row[0] > 0)]]) for row in rows]
    (folder / "t.csv").write_text("\n".join([",".join([*(f"x{i}" for i in range(columns)), "state"]), *lines]))
    data = {"csv": str(folder / "t.csv"), "label": "state", "test_share": 0.0}
    chosen = config.from_mapping({"data": data, "clusters": {"count": max(peers // 50, 1)}}, deployed=True)
    hosts = [f"127.77.1.{i + 1}" for i in range(shards)]
    hosting = plan.Hosting(hosts=hosts, learner=LEARNER, cores=1)
    made = plan.make(chosen, hosting, peers=peers, examples=None, settings=[])
    (folder / "secrets").mkdir()
    for name, text in {**compose.secrets(made), made.learner_file: made.public_round}.items():
        (folder / name).write_text(text)
    learner = ["learner", made.learner_file, *(f"--set={one}" for one in made.settings), "--json", "--out", "result"]
    return [
        [*learner, "--listen", f"{LEARNER}:{plan.LEARNER_PORT}", "--key", "secrets/learner.key"],
        *(["shard", f"secrets/shard-{i}.json", "--state", f"state-{i}", "--log-json"] for i in range(shards)),
    ]


def main() -> None:
    """Runs one round, and prints the figures."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    for name, default in (("peers", 200), ("shards", 4), ("columns", 30)):
        parser.add_argument(f"--{name}", type=int, default=default)
    given = vars(parser.parse_args())
    with ExitStack() as stack:
        folder, running = Path(stack.enter_context(tempfile.TemporaryDirectory())), []
        for words in write_round(folder, **given):
            command, quiet = [sys.executable, "-m", "p2p_labeldp", *words], subprocess.DEVNULL
            running.append(stack.enter_context(subprocess.Popen(command, cwd=folder, stdout=quiet, stderr=quiet)))
            stack.callback(running[-1].kill)
        files, mib = [0] * len(running), [0] * len(running)
        while alive := [(i, process.pid) for i, process in enumerate(running) if process.poll() is None]:
            for i, pid in alive:
                with suppress(OSError, TypeError):  # it has just ended
                    files[i] = max(files[i], len(os.listdir(f"/proc/{pid}/fd")))
                    mib[i] = int(re.search(r"VmHWM:\s+(\d+)", Path(f"/proc/{pid}/status").read_text())[1]) >> 10
            time.sleep(0.05)
        outcomes = json.loads((folder / "result/result.json").read_text())["outcomes"]
    print(f"{given}: {outcomes}")
    print(
        f"learner: {mib[0]} MiB, {files[0]} open files; largest shard: {max(mib[1:])} MiB, {max(files[1:])} open files"
    )


if __name__ == "__main__":
    main()
