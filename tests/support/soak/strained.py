"""Deployed rounds on real sockets under strain: with lost messages, on a busy computer, or with another version.

    PYTHONPATH=tests python -m support.soak.strained --loss 0.2 --rounds 3          # needs root
    PYTHONPATH=tests python -m support.soak.strained --peers 100 --shards 10 --busy 2
    PYTHONPATH=tests python -m support.soak.strained --other OLD/bin/python --other-shards 3
    PYTHONPATH=tests python -m support.soak.strained --other OLD/bin/python --other-shards 6 --other-learner \\
        --patient --upgrade-at committed

The commands `learner` and `shard` run the round. With --loss each runs in its own network namespace, all messages pass
through ``dropping_proxy``, and the virtual engine predicts the same round. With --upgrade-at, the parties of the other
version are killed during the round, and this version goes on with their files.
"""

import argparse
import json
import random
import secrets
import socket
import subprocess
import sys
import tempfile
import time
from collections import Counter
from contextlib import ExitStack
from pathlib import Path

from p2p_labeldp import config, experiment
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.engines import virtual
from p2p_labeldp.randomness import Secret
from support.network.hosts import Hosts

PROXY = Path(__file__).parents[1] / "network" / "dropping_proxy.py"

DATA, LOOPBACK = "breast-cancer", "127.0.0.1"
PHASES = {"join": 120, "exchange": 30, "closing": 20, "report": 20}
CLI = ("-P", "-c", "import sys; from p2p_labeldp.cli import main; sys.exit(main(sys.argv[1:]))")
SEEDS = 20  # of the prediction


def settings(peers, *, patient=False):
    deadlines = [f"exchange.deadlines.{name}={seconds}" for name, seconds in PHASES.items() if not patient]
    sizes = [f"data.peers={peers}", f"exchange.quorum={peers}", f"clusters.count={max(1, peers // 30)}"]
    return [*sizes, "network.gossip_period=1", *deadlines]


def prepared(peers, *more, seed):
    return experiment.prepare(config.load(DATA, [*settings(peers), *more]), engine="virtual", seed=seed).study


def free_ports(count):
    """Returns ports below those of outgoing connections, which could take one before its party listens."""
    found = []
    for port in random.sample(range(20_000, 30_000), 10 * count):
        with socket.socket() as probe:
            if len(found) < count and probe.connect_ex((LOOPBACK, port)):
                found.append(port)
    return found


def write_shards(folder, options, *, learner, host, ports):
    run, keys = prepared(options.peers, seed=0), [secrets.token_bytes(32) for _ in ports]
    ids = [Keys(Secret(key).identity()).peer_id.hex() for key in keys]
    peers = [
        {
            "key": keys[i].hex(),
            "port": ports[i],
            "example": {"features": run.features[i].tolist(), "label": run.terms.classes[run.labels[i]]},
            "contacts": [f"{ids[j]}@{host}:{ports[j]}" for j in run.neighbours[i]],
        }
        for i in range(options.peers)
    ]
    shared = {"learner": learner, "classes": run.terms.classes, "host": host, "limits": {"max_epsilon": 5}}
    for shard in range(options.shards):
        (folder / f"{shard}.json").write_text(json.dumps({**shared, "peers": peers[shard :: options.shards]}))


def play(options, seed):
    """Runs one round, and prints how its peers ended."""
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        log = folder / "log"  # of the shards that will be upgraded
        hosts = stack.enter_context(Hosts(options.shards + 2)) if options.loss else None
        public = hosts.address(0) if hosts else LOOPBACK  # the proxy is on host 0, and the learner on host 1

        def start(host, python, *arguments, **pipes):
            inside = ["ip", "netns", "exec", hosts.name(host)] if hosts else []
            command = [*inside, python, *map(str, arguments)]
            process = stack.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE, text=True, **pipes))
            stack.callback(process.kill)
            return process

        def party(host, other, *arguments):
            bind = hosts.address(host) if hosts else LOOPBACK
            python = options.other if other else sys.executable
            command = (host, python, *CLI, *arguments, "--bind", bind, "--json")
            if options.upgrade_at and other and arguments[0] == "shard":
                return start(*command, "--log-json", stderr=stack.enter_context(log.open("a")))
            return start(*command, "--quiet")

        def shard(i, other):
            return party(2 + i, other, "shard", folder / f"{i}.json", "--state", folder / f"state-{i}")

        def learner(other):
            given = (f"--set={setting}" for setting in settings(options.peers, patient=options.patient))
            listen = f"--listen={public}:{learner_port}"
            return party(1, other, "learner", DATA, listen, "--key", folder / "key", "--out", folder / "out", *given)

        learner_port, *ports = free_ports(options.peers + 1)
        python = options.other if options.other_learner else sys.executable
        learner_id = start(1, python, *CLI, "keygen", folder / "key").communicate()[0].strip()
        write_shards(folder, options, learner=f"{learner_id}@{public}:{learner_port}", host=public, ports=ports)
        if hosts:
            routes = [f"{port}={hosts.address(2 + i % options.shards)}" for i, port in enumerate(ports)]
            given = (options.loss, seed, public, f"{learner_port}={hosts.address(1)}", *routes)
            proxy = start(0, sys.executable, PROXY, *given, stdin=-1)
            assert proxy.stdout.readline() == "ready\n"
        for _ in range(options.busy):
            start(0, sys.executable, "-c", "while True: pass")
        began = time.monotonic()
        shards = [shard(i, i < options.other_shards) for i in range(options.shards)]
        learning = learner(options.other_learner)
        if options.upgrade_at:
            while f'"event": "{options.upgrade_at}"' not in log.read_text():
                assert learning.poll() is None, f"no peer has logged {options.upgrade_at}"
                time.sleep(0.01)
            old = shards[: options.other_shards] + [learning] * options.other_learner
            for process in old:
                process.kill()
            print("killed:", sum(process.wait() < 0 for process in old), "of", len(old), flush=True)
            shards[: options.other_shards] = [shard(i, other=False) for i in range(options.other_shards)]
            learning = learner(other=False) if options.other_learner else learning
        ends = [json.loads(line) for process in shards for line in process.communicate()[0].splitlines()]
        outcomes = Counter(end.get("reason") or end["outcome"] for end in ends)
        print(f"real peers, after {time.monotonic() - began:.0f} s: {dict(outcomes)}", flush=True)
        learning.communicate()
        print("status of the learner:", learning.returncode, flush=True)
        if hosts:
            print("messages, and lost ones:", proxy.communicate("end\n")[0].strip())
        return outcomes["reported"]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--peers", type=int, default=30)
    parser.add_argument("--shards", type=int, default=6, help="processes that share the peers")
    parser.add_argument("--rounds", type=int, default=1)
    parser.add_argument("--loss", type=float, default=0.0, help="share of requests, and of replies, that get lost")
    parser.add_argument("--busy", type=int, default=0, help="busy loops beside the round")
    parser.add_argument("--other", help="Python of another version")
    parser.add_argument("--other-shards", type=int, default=0, help="shards that run the other version")
    parser.add_argument("--other-learner", action="store_true", help="the learner runs the other version")
    parser.add_argument("--upgrade-at", metavar="EVENT", help="in the log of one of --other-shards, such as took")
    parser.add_argument("--patient", action="store_true", help="the learner has its default times, not fixed deadlines")
    options = parser.parse_args()
    if options.upgrade_at and not options.other_shards:
        parser.error("--upgrade-at needs --other-shards")
    reported = sum(play(options, seed) for seed in range(options.rounds))
    print(f"real peers: {reported / options.rounds / options.peers:.1%} report")
    if options.loss:
        loss = f"conditions.message_loss={options.loss}"
        reports = [len(virtual.play(prepared(options.peers, loss, seed=s)).collected.reports) for s in range(SEEDS)]
        print(f"virtual engine: {sum(reports) / SEEDS / options.peers:.1%} report; {sorted(reports)}")


if __name__ == "__main__":
    main()
