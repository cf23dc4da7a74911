"""The commands that a user may want after a round, written so that a shell runs them as printed."""

import itertools
import os
import shutil
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from msgspec.structs import replace

from p2p_labeldp.config import Config, size_sweep
from p2p_labeldp.config.changes import as_options, parsed
from p2p_labeldp.config.origins import DEFAULTS
from p2p_labeldp.config.scopes import SCOPES
from p2p_labeldp.config.sources import known
from p2p_labeldp.config.uses import Use
from p2p_labeldp.reports.terminal import layout

_PROGRAM = "p2p-labeldp"
_OTHER_PROGRAMS = ("docker", "kubectl", "rm", "del")
_MOST_PEERS = 2000  # of a suggested deployment, which runs on one computer


class NextCommand(NamedTuple):
    """A command and its purpose, such as "run the round". It is ours, unless its words begin with another program.

    The commands in ``then`` follow in the same line, and each runs only if the one before it has succeeded.
    """

    purpose: str
    words: Sequence[str]
    then: Sequence[Sequence[str]] = ()

    @property
    def line(self) -> str:
        """The command as a shell takes it."""
        return " && ".join(map(command_line, [self.words, *self.then]))


def section(commands: Sequence[NextCommand], *more: layout.Part, in_order: bool = False) -> layout.TextSection:
    """Returns the section "Next": what the commands are for, the commands, and then ``more``.

    They are alternatives, unless they must be run ``in_order``.
    """
    return layout.TextSection("Next", [*explained(commands, in_order=in_order), *more])


def explained(commands: Sequence[NextCommand], *, in_order: bool = False) -> list[layout.Part]:
    """Returns a sentence with the purposes of the commands, followed by the commands."""
    if not commands:
        return []
    *first, last = dict.fromkeys(command.purpose for command in commands)
    purposes = f"{', '.join(first)}, {'and' if in_order else 'or'} {last}" if first else last
    lines = layout.Commands([command.line for command in commands], numbered=in_order)
    return [f"{purposes[0].upper()}{purposes[1:]}:", lines]


def of_saved_run(directory: str, *, claimed: bool = False, table: str | None = None) -> layout.TextSection:
    """Returns the section "Next" for a saved run. The arguments are those of ``with_saved_run``.

    In our images, commands would name a path that the user's computer does not have, so it only says where the run is.
    """
    if os.environ.get("P2P_LABELDP_CONTAINER"):
        fetch = "fetch it with `docker compose cp` or `kubectl cp`"
        return section([], f"The result is in this container's {directory}; {fetch}.")
    return section(with_saved_run(directory, claimed=claimed, table=table))


def with_saved_run(directory: str, *, claimed: bool = False, table: str | None = None) -> list[NextCommand]:
    """Returns the commands that check and show a saved run, and that score a ``table`` with it.

    A ``claimed`` guarantee cannot be checked.
    """
    path = as_argument(directory)
    commands = [] if claimed else [NextCommand("check the saved run", ["verify", path])]
    commands.append(NextCommand("write a page with all details", ["report", path]))
    if table is not None:
        commands.append(NextCommand("predict", ["predict", path, as_argument(table)]))
    return commands


def quick_measurement() -> str:
    """Returns the command that draws epsilon falling with the cluster size."""
    return command_line(_quick_measurement_words())


def _quick_measurement_words() -> list[str]:
    return ["measure", size_sweep.QUICK_CONFIGURATION, "--out", first_free_name("sizes")]


def with_configuration(
    configuration: str, settings: Sequence[str], *, peers: int, config: Config | None = None
) -> list[NextCommand]:
    """Returns the commands that measure and deploy resampling. ``settings`` are the ``--set`` of ``config``.

    The measurement always has a fixed flip probability, because epsilon falls with the cluster size only then. It is
    that of the user's configuration if they wrote or changed one, and otherwise the quick one.
    """
    config = config or DEFAULTS

    def chosen(use: Use, settings: Sequence[str], config: Config) -> list[str]:
        """Returns the configuration, with those settings that the next command does not ignore."""
        scopes = {setting: SCOPES.get(parsed(setting).key) for setting in settings}
        used = [setting for setting, scope in scopes.items() if scope is None or scope.includes(config, use)]
        return [as_argument(configuration), *as_options(used)]

    # A deployment gets the number of peers from --peers, and a measurement needs all rows for its large clusters.
    has_chosen_peers = any(parsed(setting).key == "data.peers" for setting in settings)
    settings = [setting for setting in settings if parsed(setting).key != "data.peers"]
    has_fixed_flip = config.mechanism.flip_probability is not None
    replaced = ["mechanism.target_epsilon"] + ([] if has_fixed_flip else ["mechanism.flip_probability"])
    to_measure = [setting for setting in settings if parsed(setting).key not in replaced]
    flip = [] if has_fixed_flip else [size_sweep.FIXED_FLIP]
    with_flip = config if has_fixed_flip else _with_any_flip(config)
    measured = chosen(Use("measure", engine="population"), to_measure, with_flip)
    if measured == [configuration] and configuration in known():
        measure = _quick_measurement_words()
    else:
        measure = ["measure", *measured, *as_options(flip), "--sizes", "8,32,128", "--out", first_free_name("measured")]
    commands = [NextCommand("measure the privacy", measure)]
    # Peers in containers have ports and stay online, so they cannot stand for people without a port.
    if peers <= _MOST_PEERS and not config.conditions.without_port:
        sizes = ["--peers", str(peers)] if has_chosen_peers else []  # `deploy` knows how many shards they need
        deploy = [
            "deploy",
            "compose",
            *chosen(Use("deploy"), settings, config),
            *sizes,
            "--out",
            first_free_name("round"),
        ]
        purpose = "deploy without the simulated faults" if config.conditions.affect_round else "deploy in containers"
        commands.append(NextCommand(purpose, deploy))
    return commands


def _with_any_flip(config: Config) -> Config:
    return replace(config, mechanism=replace(config.mechanism, flip_probability=0.1, target_epsilon=None))


def command_line(words: Sequence[str]) -> str:
    """Returns the line to paste. Unless the words begin with another program, it starts ours."""
    from p2p_labeldp.data.user_tables.findings import quoted

    line = quoted(words if words and words[0] in _OTHER_PROGRAMS else [*_program(), *words])
    # PowerShell takes a line that begins with quotes for a text, unless its operator & comes first.
    return f"& {line}" if sys.platform == "win32" and line.startswith('"') else line


def as_started(line: str) -> str:
    """Returns one of our commands with the words that start this program in place of its name."""
    return command_line([]) + line.removeprefix(_PROGRAM)


def _program() -> list[str]:
    """Returns the words that start this program. After ``make demo``, for example, it is not on the search path."""
    started = Path(sys.argv[0])
    if shutil.which(_PROGRAM) is None:
        if started.name.removesuffix(".exe") == _PROGRAM:
            return [_near(sys.argv[0])]
        if started.parts[-2:] == ("p2p_labeldp", "__main__.py"):
            return [_near(sys.executable), "-m", "p2p_labeldp"]
    return [_PROGRAM]


def _near(program: str) -> str:
    """On Windows, names a program below the working directory by its relative path, which seldom needs quotes.

    A line without them runs both in PowerShell and in cmd.
    """
    if sys.platform != "win32" or not Path(program).absolute().is_relative_to(Path.cwd()):
        return program
    return os.path.join(os.curdir, os.path.relpath(program))


def as_argument(path: str) -> str:
    """Returns the path in a form that a command cannot take for an option."""
    return f".{os.sep}{path}" if path.startswith("-") else path


def first_free_name(name: str) -> str:
    """Returns the first of ``name``, ``name-2``, ... that is not in the working directory."""
    names = itertools.chain([name], (f"{name}-{number}" for number in itertools.count(2)))
    return next(free for free in names if not os.path.lexists(free))
