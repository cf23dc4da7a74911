"""The entry point for tests that gives deployed parties of private updates a seed, which no command accepts.

    python seeded_updates.py SEED ARGUMENT...    runs the command p2p-labeldp

Only the random numbers differ from a deployment. A peer's `label_id` must be its number in the seeded run.
"""

import sys
from dataclasses import replace
from types import SimpleNamespace

from p2p_labeldp.cli import main
from p2p_labeldp.optional.updates import deployed_learner, peer, preparation
from p2p_labeldp.randomness import Replay

COMMAND = (sys.executable, "-P", __file__)


def use_seed(seed, patch=setattr):
    prepare, machine = preparation.prepare, peer.UpdatePeer.machine

    def seeded_machine(own, manifest):
        return machine(replace(own, randomness=Replay(seed, int(own.example.label_id))), manifest)

    patch(preparation, "prepare", lambda config, **given: prepare(config, **given | {"seed": seed}))
    patch(deployed_learner, "randomness", SimpleNamespace(secure=lambda: Replay(seed, 0)))
    patch(peer.UpdatePeer, "machine", seeded_machine)


if __name__ == "__main__":
    use_seed(int(sys.argv[1]))
    sys.exit(main(sys.argv[2:]))
