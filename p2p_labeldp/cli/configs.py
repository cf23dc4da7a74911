"""``configs``: lists the bundled configurations."""

from p2p_labeldp import config
from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.wording import counted

HELP = """\
`run`, `measure`, `deploy` and `federate` accept these names.

Example:

\b
    p2p-labeldp configs
"""


def command() -> None:
    rows = [(name, _describe_config(config.load(name))) for name in config.known()]
    layout.show([layout.TextSection("", [layout.listing(rows)])])


def _describe_config(configuration: config.Config) -> str:
    mechanism = configuration.mechanism
    clusters = configuration.clusters
    updates = configuration.updates
    peers = "a peer for each training row" if configuration.data.peers is None else f"{configuration.data.peers} peers"
    if updates != config.Updates():
        kind = "masked updates" if updates.masked else "updates"
        return (
            f"{configuration.data.name}, {peers}; for `federate`: {updates.rounds} rounds of {kind}, central epsilon"
            f" {updates.central_epsilon:g} at delta = {updates.delta:g}"
        )
    noise = (
        f"flip probability {mechanism.flip_probability:g}"
        if mechanism.target_epsilon is None
        else f"epsilon {mechanism.target_epsilon:g} at delta = 1/size^2"
    )
    count = counted(clusters.count, "cluster")
    return (
        f"{configuration.data.name}, {peers}; {count}, merged until each has {clusters.minimum_size} members; {noise}"
    )
