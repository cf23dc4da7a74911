"""The table of engines. It imports none of them, so that a command can check its option at once."""

from __future__ import annotations

from typing import NamedTuple

from p2p_labeldp.errors import ConfigurationError


class EngineKind(NamedTuple):
    """Describes what an engine runs."""

    has_peers: bool
    """Whether the state machines of peers exchange messages. Otherwise all peers are rows of arrays."""
    has_processes: bool
    """Whether the peers are processes of the operating system, with sockets and keys."""


_TABLE = {
    "processes": EngineKind(has_peers=True, has_processes=True),
    "virtual": EngineKind(has_peers=True, has_processes=False),
    "population": EngineKind(has_peers=False, has_processes=False),
}
ENGINES = tuple(_TABLE)


def named(engine: str) -> EngineKind:
    """Returns the description of an engine. Raises ``ConfigurationError`` if there is none of this name."""
    if engine not in ENGINES:
        raise ConfigurationError(f"{engine!r} given; it must be one of {', '.join(ENGINES)}", field="engine")
    return _TABLE[engine]
