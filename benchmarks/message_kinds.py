"""Counts the messages of a round on the virtual engine by their purpose. A request and its reply are two messages.

    python benchmarks/message_kinds.py [--seeds N] [--short] [KEY=VALUE ...]

Without settings, the round is the demo. These are some other rounds to try:

    exchange.adversary=malicious
    data.name=synthetic data.peers=10000 clusters.count=100
    data.name=synthetic data.peers=10000 clusters.count=100 topology.kind=random_regular

The first line of each round says how many peers knew their whole cluster before the roster, which is counted at the
peers, and how many rosters had to carry records. ``--short`` prints only that line.
"""

import argparse
from collections import Counter
from unittest import mock

from p2p_labeldp import config, experiment
from p2p_labeldp.engines import virtual
from p2p_labeldp.events import Traffic
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.messages import Digest, Message, Offer, Push, RosterReply
from p2p_labeldp.results import gossip_spread
from p2p_labeldp.runtime.virtual.network import VirtualNetwork

LEARNER = virtual.transparent_keys(b"learner").peer_id
WITH_RECORDS = "roster with records"


def purpose(sender: bytes, to: bytes, request: Message, reply: Message) -> str:
    """Returns what a request was for."""
    if isinstance(request, Digest) and sender == LEARNER:
        return "the learner's survey" if request.root else "the learner collects records"
    if isinstance(request, Digest) and isinstance(reply, Offer) and reply.cluster is not None:
        return "search in other clusters"
    if isinstance(request, Digest) and request.root:
        return "records handed down" if request.records else "witness"
    if isinstance(request, Digest | Push):
        return "own record for the learner" if to == LEARNER else "members merge records"
    if isinstance(request, RosterReply):
        return WITH_RECORDS if request.records else "roster"
    return type(request).__name__


def count(settings: list[str], seed: int, *, short: bool) -> None:
    """Runs one round, and prints its messages and their bytes."""
    local = experiment.prepare(config.load("breast-cancer", settings), engine="virtual", seed=seed).study
    messages, size, send_reply = Counter[str](), Counter[str](), VirtualNetwork._reply

    def counting(network, process, request, reply, *more):
        kind = purpose(request.sender, request.to, request.message, reply)
        messages[kind] += 2
        size[kind] += 0 if short else len(wire.encode(request.message)) + len(wire.encode(reply))
        send_reply(network, process, request, reply, *more)

    with mock.patch.object(VirtualNetwork, "_reply", counting):
        played = virtual.play(local)
    gossip, peers = gossip_spread.of_events(played.events, fan_out=local.terms.fan_out), len(local)
    total = sum(event.messages for event in played.events if isinstance(event, Traffic))
    print(
        f"seed {seed}: {len(played.collected.reports):,} reports, {total:,} messages with the learner's,"
        f" {played.messages / peers:.1f} from each peer; {gossip_spread.sentence(gossip)};"
        f" {messages[WITH_RECORDS] // 2} rosters with records"
    )
    messages["manifest, and lost requests"] = total - messages.total()
    for kind, number in [] if short else messages.items():
        print(f"    {kind:30}{number / peers:7.2f} messages and {size[kind] / peers:7.0f} bytes, divided by the peers")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("settings", nargs="*")
    parser.add_argument("--seeds", type=int, default=1)
    parser.add_argument("--short", action="store_true")
    options = parser.parse_args()
    for seed in range(options.seeds):
        count(options.settings, seed, short=options.short)


if __name__ == "__main__":
    main()
