"""The table of engines. It imports none of them, so that a command can check its option at once."""

from typing import NamedTuple

from p2p_labeldp.errors import ConfigurationError, check_choice
from p2p_labeldp.user_io.remedies import with_options


class EngineKind(NamedTuple):
    """Describes what an engine runs."""

    has_peers: bool
    """Whether the state machines of peers exchange messages. Otherwise all peers are rows of arrays."""
    has_processes: bool
    """Whether the peers are processes of the operating system, with sockets and keys."""

    @property
    def has_virtual_network(self) -> bool:
        """Whether messages stay in memory, where the clock is virtual."""
        return self.has_peers and not self.has_processes


_TABLE = {
    "processes": EngineKind(has_peers=True, has_processes=True),
    "virtual": EngineKind(has_peers=True, has_processes=False),
    "population": EngineKind(has_peers=False, has_processes=False),
}
ENGINES = tuple(_TABLE)
DEFAULT = "processes"
"""Engine of ``run`` and ``federate``, unless the round is too large for it."""
MAX_PROCESSES = 1500
"""Largest number of peer processes for a user's table. Their round takes a few minutes on two cores."""


def named(engine: str) -> EngineKind:
    """Returns the description of an engine. Raises ``ConfigurationError`` if there is none of this name."""
    check_choice(engine, "engine", ENGINES)
    return _TABLE[engine]


def check_peers(engine: str, peers: int | None) -> None:
    """Refuses a number of peers for each audited round if the engine has none."""
    if peers is not None and not named(engine).has_peers:
        engines = with_options("{} or {}", "--engine processes", "--engine virtual")
        raise ConfigurationError(f"{peers} given; it needs " + engines, field="peers")
