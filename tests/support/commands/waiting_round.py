"""A learner and four peers as commands, whose cluster waits for a member that is away."""

import itertools
import json
from contextlib import ExitStack, contextmanager
from pathlib import Path

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.randomness import Secret
from support.commands.forked import Command
from support.network.free_ports import free_ports

LEARNER, PEERS = "learner", ("a", "b", "c", "d")


class WaitingRound:
    """The files and commands of one round with the default patience. The pool needs all four peers."""

    def __init__(self, folder: Path, running: ExitStack):
        self.folder, self.out, self._running = folder, folder / "out", running
        self._logs = (folder / f"logs-{number}" for number in itertools.count())
        ports = dict(zip((LEARNER, *PEERS), free_ports(5), strict=True))
        secrets = {name: bytes([place + 1]) * 32 for place, name in enumerate(ports)}
        for name, secret in secrets.items():
            (folder / f"{name}.key").touch(0o600)
            (folder / f"{name}.key").write_text(secret.hex() + "\n")
        learner = f"{Keys(Secret(secrets[LEARNER]).identity()).peer_id.hex()}@127.0.0.1:{ports[LEARNER]}"
        (folder / "features.csv").write_text("x,y\n0.5,1.5\n1.5,0.5\n2.5,4.5\n3.5,2.5\n")
        self.commands = {
            LEARNER: f"learner {folder}/features.csv --classes no,yes --epsilon 1 --key {folder}/learner.key --out"
            f" {self.out} --listen 127.0.0.1:{ports[LEARNER]} --set exchange.quorum=4 --set clusters.minimum_size=3"
            " --clusters 1 --set mechanism.tolerated_loss=0 --set network.gossip_period=0.1"
        }
        self.shards = {}
        for place, name in enumerate(PEERS):
            example = {"features": [place, 1.0], "label": ("no", "yes")[place % 2]}
            (folder / f"{name}.json").write_text(json.dumps(example))
            self.commands[name] = (
                f"peer {folder}/{name}.json --key {folder}/{name}.key --classes no,yes --max-epsilon 1 --json"
                f" --listen 127.0.0.1:{ports[name]} --learner {learner}"
            )
            member = {"key": secrets[name].hex(), "port": ports[name], "example": example}
            shard = {"learner": learner, "classes": ["no", "yes"], "host": "127.0.0.1", "peers": [member]}
            (folder / f"{name}.shard").touch(0o600)
            (folder / f"{name}.shard").write_text(json.dumps(shard))
            self.shards[name] = f"shard {folder}/{name}.shard --state {folder}/{name}-state --json"

    def start(self, name, *options):
        """Starts a party, or starts it again."""
        return self._running.enter_context(Command(*self.commands[name].split(), *options, logs=next(self._logs)))

    def until_it_waits(self, *learner_options):
        """Returns the learner, a, b and c, when these have accepted their roster. The peer d has joined and crashed."""
        learner, away = self.start(LEARNER, *learner_options), self.start("d")
        learner.says(r"join: 1 (of \d+ )?peers? joined")
        away.kill()
        present = [self.start(name) for name in "abc"]
        for peer in present:
            peer.says(r"local epsilon \S+ at delta 0")
        return learner, *present


@contextmanager
def waiting_round(folder):
    """Gives a ``WaitingRound``, and kills its parties at the end."""
    with ExitStack() as running:
        yield WaitingRound(folder, running)
