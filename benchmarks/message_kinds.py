"""Counts the requests of a round by their purpose, beside the fewest that the protocol needs. All are per peer.

    python benchmarks/message_kinds.py [--seeds N] [KEY=VALUE ...]
    python benchmarks/message_kinds.py --deployed [--peers N]

Without settings, the round is the demo on the virtual engine. These are some other rounds to try:

    exchange.adversary=malicious
    conditions.message_loss=0.2
    data.name=synthetic data.peers=10000 clusters.count=100 topology.kind=random_regular

With --deployed, the round is what ``deploy compose`` writes for two shards and clusters of 30. Its commands run as
processes on loopback addresses, which needs Linux.

The learner's requests count too, and so do lost ones. A request and its reply are two messages.
"""

import argparse
import json
import runpy
import subprocess
import sys
import tempfile
from collections import Counter
from pathlib import Path
from typing import Any
from unittest import mock

from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.messages import Digest, Message, Push

PARTY = "--party"  # the first argument with which this script runs a command of the deployment
CALLS = "calls"
POLLS = "polls for the pool"
ADDRESS = "test of the address"
PURPOSES = {  # each with its fewest requests, if the round has that step
    "manifest and columns": 1,
    ADDRESS: 2,
    "own record to the learner": 1,
    "gossip: search for a member": 1,
    "gossip: records to the root": 1,
    "gossip: records from the root": 1,
    "gossip: check with a witness": 1,
    "the learner collects records": 0,
    "the learner asks if gossip is over": 0,
    "roster and timetable": 1,
    CALLS: 1,
    POLLS: 1,
    "report": 1,
    "other": 0,
}
BY_TYPE = {
    **dict.fromkeys(["GetManifest", "GetReading", "GetColumns"], "manifest and columns"),
    **dict.fromkeys(["GetRoster", "RosterReply", "Begin"], "roster and timetable"),
    "CallBack": ADDRESS,
    "Call": CALLS,
    "GetPool": POLLS,
    "Report": "report",
}


def purpose(request: Message, *, from_learner: bool, to_learner: bool) -> str:
    """Returns what a request is for."""
    match request:
        case Push(records=()):
            return ADDRESS
        case Push() if from_learner or to_learner:
            return "own record to the learner"
        case Digest() if from_learner:
            return "the learner asks if gossip is over" if request.root else "the learner collects records"
        case Digest() if request.root:
            return "gossip: records from the root" if request.records else "gossip: check with a witness"
        case Digest() if request.at is not None and not request.records:
            return "gossip: search for a member"
        case Digest() | Push():
            return "gossip: records to the root"
    return BY_TYPE.get(type(request).__name__, "other")


def print_table(requests: Counter[str], sizes: list[int], *, is_malicious: bool, is_deployed: bool) -> None:
    """Prints the requests of a round whose clusters have these ``sizes``."""
    peers = sum(sizes)
    fewest: dict[str, float] = {**PURPOSES, ADDRESS: PURPOSES[ADDRESS] * is_deployed}
    if is_malicious:
        fewest |= {CALLS: sum(size * (size - 1) for size in sizes) / peers, POLLS: 2}
    print(f"    {'purpose':36}requests  fewest")
    for name, least in fewest.items():
        if requests[name]:
            print(f"    {name:36}{requests[name] / peers:8.2f}{least:8.0f}")
    print(f"    {'all':36}{requests.total() / peers:8.2f}{sum(fewest.values()):8.0f}")


def count_virtual(settings: list[str], seed: int) -> None:
    """Runs one round on the virtual engine, and prints its requests."""
    # The parties of a deployed round also run this file, and must not load more than they usually do.
    from p2p_labeldp import config, experiment
    from p2p_labeldp.engines import virtual
    from p2p_labeldp.events import Traffic
    from p2p_labeldp.results import gossip_spread
    from p2p_labeldp.runtime.virtual.network import VirtualNetwork

    loaded = config.load("breast-cancer", settings)
    local = experiment.prepare(loaded, engine="virtual", seed=seed).study
    learner = virtual.transparent_keys(b"learner").peer_id
    requests, transmit, reach = Counter[str](), VirtualNetwork._transmit, VirtualNetwork.reached

    def note(sender: bytes, to: bytes, message: Message) -> None:
        requests[purpose(message, from_learner=sender == learner, to_learner=to == learner)] += 1

    def counted_transmit(network: VirtualNetwork, request: Any) -> None:
        note(request.sender, request.to, request.message)
        transmit(network, request)

    def counted_reach(network: VirtualNetwork, to: bytes, message: Message, sender: bytes) -> Message | None:
        note(sender, to, message)
        return reach(network, to, message, sender)

    with mock.patch.multiple(VirtualNetwork, _transmit=counted_transmit, reached=counted_reach):
        played = virtual.play(local)
    gossip = gossip_spread.of_events(played.events, fan_out=local.terms.fan_out)
    total = sum(event.messages for event in played.events if isinstance(event, Traffic))
    print(f"seed {seed}: {len(played.collected.reports):,} reports; {gossip_spread.sentence(gossip)}")
    print(f"a peer causes {total / len(local):.1f} messages, and sends {played.messages / len(local):.1f} of them")
    sizes = [roster.size for roster in played.collected.rosters]
    print_table(requests, sizes, is_malicious=loaded.exchange.adversary == "malicious", is_deployed=False)


def run_party(counts: Path, words: list[str]) -> None:
    """Runs a command of the deployment, and writes its requests to the file ``counts``."""
    from p2p_labeldp.runtime.sockets.http import HttpClient

    requests, post = Counter[str](), HttpClient.post

    def counted_post(client: HttpClient, key: Any, to: Any, body: bytes, **options: Any) -> Any:
        to_learner = to.host == "127.78.0.1"
        requests[purpose(wire.decode(body), from_learner=words[0] == "learner", to_learner=to_learner)] += 1
        return post(client, key, to, body, **options)

    try:
        with mock.patch.object(HttpClient, "post", counted_post), mock.patch("sys.argv", ["p2p-labeldp", *words]):
            runpy.run_module("p2p_labeldp", run_name="__main__")
    finally:
        counts.write_text(json.dumps(requests), encoding="utf-8")


def count_deployed(peers: int) -> None:
    """Runs one deployed round, and prints its requests."""
    from large_deployment import move_to_loopback
    from lost_shard import LEARNER, deploy

    with tempfile.TemporaryDirectory() as scratch:
        folder = Path(scratch, "round")
        deploy(folder, ["breast-cancer", f"--peers={peers}", "--shards=2", "--cluster-size=30"])
        silent = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
        parties = [
            subprocess.Popen([sys.executable, __file__, PARTY, f"{name}.counts", *words], cwd=folder, **silent)
            for name, words in move_to_loopback(folder).items()
        ]
        statuses = [party.wait() for party in parties]
        if any(statuses):
            sys.exit("a party has failed; `large_deployment.py --small` keeps the logs of such a round")
        result = json.loads((folder / LEARNER / "result" / "result.json").read_bytes())
        requests = sum((Counter(json.loads(file.read_bytes())) for file in folder.glob("*.counts")), Counter[str]())
    print(f"{result['outcomes'].get('reported', 0):,} of {peers:,} peers reported")
    print_table(requests, [cluster["size"] for cluster in result["clusters"]], is_malicious=True, is_deployed=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("settings", nargs="*")
    parser.add_argument("--seeds", type=int, default=1)
    parser.add_argument("--deployed", action="store_true")
    parser.add_argument("--peers", type=int, default=120, help="of the deployed round (default: 120)")
    options = parser.parse_args()
    if options.deployed and options.settings:
        parser.error("a deployed round takes no settings")
    for seed in range(options.seeds):
        if options.deployed:
            count_deployed(options.peers)
        else:
            count_virtual(options.settings, seed)


if __name__ == "__main__":
    if sys.argv[1:2] == [PARTY]:
        run_party(Path(sys.argv[2]), sys.argv[3:])
    else:
        main()
