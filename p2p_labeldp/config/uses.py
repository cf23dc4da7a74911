"""The ways in which a configuration is used: by which command, in which pipeline, and on which engine.

A Python function counts as the command that does the same. So ``simulate`` is ``run`` and ``open_round`` is
``learner``. ``manifest create`` is ``learner`` too, because it prepares that command's round.
"""

from collections.abc import Collection
from dataclasses import dataclass, field
from typing import Literal

Pipeline = Literal["labels", "updates"]
type Source = Literal["data", "features", "plan"]

ENGINES = ("population", "virtual", "processes")
_PIPELINES = {"labels": "rounds of labels", "updates": "private updates"}


@dataclass(frozen=True, slots=True)
class Use:
    """One way to use a configuration.

    Args:
        command: Name of the command.
        pipeline: Whether the peers release labels or private updates.
        engine: The engine, for a command that has a choice.
        source: Where a deployed learner's rows come from: the configured ``data``, a table of public ``features``, or
            the ``plan`` that ``deploy`` wrote. It is ignored when uses are compared.
    """

    command: str
    pipeline: Pipeline = "labels"
    engine: str | None = None
    source: Source = field(default="data", compare=False)


type Uses = frozenset[Use]

ALL = (
    *(Use("run", "labels", engine) for engine in ENGINES),
    Use("compare"),
    *(Use(command, "labels", engine) for command in ("measure", "audit") for engine in ENGINES),
    Use("learner"),
    Use("deploy"),
    *(Use("federate", "updates", engine) for engine in ENGINES),
    Use("learner", "updates"),
    Use("deploy", "updates"),
)
"""Every use, in the order in which the manual lists them."""


def of(*commands: str, pipeline: Pipeline = "labels") -> Uses:
    """Returns the uses of these commands in one pipeline, on all their engines."""
    return frozenset(use for use in ALL if use.command in commands and use.pipeline == pipeline)


def on(*engines: str) -> Uses:
    """Returns the uses of all commands on these engines."""
    return frozenset(use for use in ALL if use.engine in engines)


def engines_of(uses: Collection[Use], command: str) -> list[str]:
    """Returns the engines on which ``command`` is among the ``uses``."""
    return [use.engine for use in ALL if use in uses and use.command == command and use.engine]


def described(uses: Collection[Use]) -> str:
    """Lists uses for a reader, such as "rounds of labels: `run` (virtual, processes), `learner`"."""
    parts = []
    for pipeline, name in _PIPELINES.items():
        chosen = [use for use in ALL if use in uses and use.pipeline == pipeline]
        if chosen:
            parts.append(f"{name}: {commands_of(chosen)}")
    return "; ".join(parts)


def commands_of(uses: Collection[Use]) -> str:
    """Lists the commands of these uses. A command that lacks some of its engines has the others in brackets."""
    engines = {use.command: engines_of(uses, use.command) for use in ALL if use in uses}
    return ", ".join(
        f"`{command}` ({', '.join(some)})" if 0 < len(some) < len(ENGINES) else f"`{command}`"
        for command, some in engines.items()
    )
