"""Time, CPU time and memory of a round of a thousand peer processes.

    python benchmarks/thousand_peers.py [--peers 1000]

The round has default settings. Memory is the private memory of each process: VmRSS would also count what forked
processes share. Reading it takes CPU time, so ``rounds.py 1000`` gives the better time.
"""

from __future__ import annotations

import argparse
import json
import re
import resource
import statistics
import subprocess
import sys
import time
from pathlib import Path

SETTINGS = {"data.name": "synthetic", "clusters.count": 25}
LOOK_AT = "in a roster", "done with the exchange"  # lines of progress


def private_kilobytes() -> list[int]:
    """Returns the private memory of the zygote and of each process that it forked, in kilobytes."""
    found = []
    for entry in Path("/proc").iterdir():
        if entry.name.isdigit():
            try:
                if b"p2p_labeldp.engines.processes.zygote" in (entry / "cmdline").read_bytes():
                    text = (entry / "smaps_rollup").read_text()
                    found.append(sum(map(int, re.findall(r"^Private_(?:Clean|Dirty):\s+(\d+)", text, re.M))))
            except OSError:  # the process has ended
                continue
    return found


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--peers", type=int, default=1000)
    peers = parser.parse_args().peers
    command = [sys.executable, "-m", "p2p_labeldp", "run", "breast-cancer", "--json"]
    for key, value in {**SETTINGS, "data.peers": peers}.items():
        command += ["--set", f"{key}={value}"]
    began = time.monotonic()
    with subprocess.Popen(command, text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as run:
        seen = {}
        for step in LOOK_AT:
            next(line for line in run.stderr if step in line)
            seen[step] = private_kilobytes()
        result = json.loads(run.communicate()[0])
    took = time.monotonic() - began
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    cpu = used.ru_utime + used.ru_stime
    print(f"{peers} peers: {result['outcomes']}, {took:.1f} s, {cpu:.0f} s of CPU, {1000 * cpu / peers:.0f} ms a peer")
    for step, sizes in seen.items():
        if sizes:
            print(
                f"{step}: {len(sizes)} processes, private memory median "
                f"{statistics.median(sizes) / 1024:.1f} MiB, largest {max(sizes) / 1024:.1f} MiB"
            )
    return 0 if result["outcomes"] == {"reported": peers} else 1


if __name__ == "__main__":
    sys.exit(main())
