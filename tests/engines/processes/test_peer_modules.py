"""Modules that a peer process loads. Children inherit them from the zygote, which first runs a few peers itself."""

import subprocess
import sys

import pytest


@pytest.mark.slow
@pytest.mark.parametrize(
    ("zygote", "loads_updates"),
    [("p2p_labeldp.engines.processes.zygote", False), ("p2p_labeldp.optional.updates.engines.zygote", True)],
)
def test_only_a_peer_of_private_updates_loads_their_package(zygote, loads_updates):
    program = (
        f"import sys, {zygote} as zygote; zygote.warm_up();"
        "print(any(name.startswith('p2p_labeldp.optional.updates') for name in sys.modules))"
    )
    done = subprocess.run([sys.executable, "-c", program], check=True, capture_output=True, text=True)
    assert done.stdout.split() == [str(loads_updates)]
