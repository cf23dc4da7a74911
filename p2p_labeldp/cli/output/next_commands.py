"""The commands that a user may want after a round, written so that a shell runs them as printed."""

import itertools
import math
import os
import shutil
import sys
from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import NamedTuple

from p2p_labeldp.cli.options import size_sweep
from p2p_labeldp.reports.terminal import layout

_PROGRAM = "p2p-labeldp"
_MOST_PEERS = 2000  # of a suggested deployment, which runs on one computer
_START_MINUTES = 30  # for Kubernetes to pull the image and start all pods


class NextCommand(NamedTuple):
    """A command and its purpose, such as "run the round". It is ours, unless its words begin with another program."""

    purpose: str
    words: Sequence[str]

    @property
    def line(self) -> str:
        """The command as a shell takes it."""
        return command_line(self.words)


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
    configuration: str, settings: Sequence[str], *, peers: int, has_fixed_flip: bool = False
) -> list[NextCommand]:
    """Returns the commands that measure and deploy resampling. ``settings`` are values for ``--set``.

    The measurement always has a fixed flip probability, because epsilon falls with the cluster size only then. It is
    that of the user's configuration if they wrote or changed one, and otherwise the quick one.
    """
    from p2p_labeldp.config.changes import as_options, parsed
    from p2p_labeldp.config.scopes import SCOPES
    from p2p_labeldp.config.sources import known
    from p2p_labeldp.config.uses import Use

    def chosen(use: Use, settings: Sequence[str]) -> list[str]:
        """Returns the configuration, with those settings that the next command does not ignore."""
        scopes = {setting: SCOPES.get(parsed(setting).key) for setting in settings}
        used = [setting for setting, scope in scopes.items() if scope is None or use in scope.uses]
        return [as_argument(configuration), *as_options(used)]

    # A deployment gets the number of peers from --peers, and a measurement needs all rows for its large clusters.
    has_chosen_peers = any(parsed(setting).key == "data.peers" for setting in settings)
    settings = [setting for setting in settings if parsed(setting).key != "data.peers"]
    without_target = [setting for setting in settings if parsed(setting).key != "mechanism.target_epsilon"]
    measured = chosen(Use("measure", engine="population"), without_target)
    if measured == [configuration] and configuration in known():
        measure = _quick_measurement_words()
    else:
        flip = [] if has_fixed_flip else as_options([size_sweep.FIXED_FLIP])
        measure = ["measure", *measured, *flip, "--sizes", "8,32,128", "--out", first_free_name("measured")]
    commands = [NextCommand("measure the privacy", measure)]
    if peers <= _MOST_PEERS:
        sizes = ["--peers", str(peers)] if has_chosen_peers else []  # `deploy` knows how many shards they need
        deploy = ["deploy", "compose", *chosen(Use("deploy"), settings), *sizes, "--out", first_free_name("round")]
        commands.append(NextCommand("deploy in containers", deploy))
    return commands


def with_compose(directory: str, *, table: str | None, builds: bool = False) -> list[NextCommand]:
    """Returns the commands that run a Compose file, which perhaps ``builds`` its images, use its result, and clean up.

    None of them deletes a volume, because the volumes have the result and the record of released labels.
    """
    from p2p_labeldp.deployment.compose import LEARNER, RESULT

    compose = ["docker", "compose", "-f", _file(directory, "compose.yaml")]
    result = _result_of(directory)
    return [
        NextCommand("build missing images and run the round" if builds else "run the round", [*compose, "up"]),
        # Without the dot, a second copy would go into a subdirectory of the first.
        NextCommand("fetch the result", [*compose, "cp", f"{LEARNER}:{RESULT}/.", result]),
        *_with_result(result, table),
        NextCommand(_cleaning_up("volumes"), [*compose, "down"]),
    ]


def with_kubernetes(
    directory: str,
    *,
    table: str | None,
    longest_seconds: float = 0.0,
    images: Mapping[str, str] | None = None,
    tag: str | None = None,
) -> list[NextCommand]:
    """Returns the commands that run the Kubernetes files in a directory, use their result, and clean up.

    The command that waits allows for a round of ``longest_seconds``. ``images`` maps each image that the files name
    to the one of ours that it stands for. With it, the commands begin with building and pushing them. None of the
    commands deletes a claim, because creating the files again would then release every label again. With the
    deployment's ``tag``, none can show another one's result, which is in the learner's log too.
    """
    from p2p_labeldp.deployment.kubernetes import CLEAN_UP, JOB_HAS_ENDED, LEARNER, READER, result_path

    peers, learner, reader = (["-f", _file(directory, f"{name}.yaml")] for name in ("peers", "learner", "result"))
    result = _result_of(directory)
    timeout = f"--timeout={_START_MINUTES + math.ceil(longest_seconds / 60)}m"
    selector = ["-l", f"app={LEARNER},round=p2p-{tag}"]
    job = [f"job/{LEARNER}"] if tag is None else ["job", *selector]
    log = job if tag is None else [*selector, "--tail=-1"]  # with a selector, the default is ten lines
    running = partial(NextCommand, "run the round")
    following = partial(NextCommand, "follow its log (again if the learner had not started)")
    waiting = partial(NextCommand, "wait for its end")
    fetching = partial(NextCommand, "fetch the result")
    return [
        *_publishing(directory, images or {}),
        running(["kubectl", "create", *peers, *learner]),
        following(["kubectl", "logs", "-f", *log, "--ignore-errors"]),
        waiting(["kubectl", "wait", timeout, f"--for={JOB_HAS_ENDED}", *job]),
        fetching(["kubectl", "create", *reader]),
        fetching(["kubectl", "wait", "--timeout=5m", "--for=condition=Ready", f"pod/{READER}"]),
        fetching(["kubectl", "cp", f"{READER}:{result_path(tag)}", result]),
        *_with_result(result, table),
        NextCommand(_cleaning_up("claims"), ["kubectl", *CLEAN_UP]),
    ]


def ending(directory: str, *, kubernetes: bool) -> NextCommand:
    """Returns the command that ends the round of a deployment. Stopping its containers only interrupts it."""
    from p2p_labeldp.deployment import compose
    from p2p_labeldp.deployment.kubernetes import END_ROUND

    with_compose = ["docker", "compose", "-f", _file(directory, "compose.yaml"), *compose.END_ROUND]
    return NextCommand(
        "end a round whose learner says that it cannot go on", ["kubectl", *END_ROUND] if kubernetes else with_compose
    )


def _cleaning_up(storage: str) -> str:
    return f"remove all but the {storage}, which keep the labels from being released again"


def _publishing(directory: str, images: Mapping[str, str]) -> list[NextCommand]:
    """Returns the commands that build the images, and bring those with a name of the user's into their registry."""
    from p2p_labeldp.deployment import build_context
    from p2p_labeldp.deployment.image_names import is_taggable
    from p2p_labeldp.deployment.plan import IMAGE, SHARD_IMAGE

    context = _file(directory, build_context.FOLDER)
    taggable = {name: ours for name, ours in images.items() if is_taggable(name)}
    building = partial(NextCommand, "build the images unless the cluster has them")
    pushing = partial(NextCommand, "push them")
    commands = []
    for ours in dict.fromkeys(taggable.values()):
        kind = ["--build-arg", build_context.FOR_SHARDS] if ours == SHARD_IMAGE else []
        commands.append(building(["docker", "build", *kind, "-t", ours, context]))
    for name, ours in taggable.items():
        if name not in (IMAGE, SHARD_IMAGE):
            commands.append(pushing(["docker", "tag", ours, name]))
            commands.append(pushing(["docker", "push", name]))
    return commands


def _file(directory: str, name: str) -> str:
    return as_argument(str(Path(directory, name)))


def _result_of(directory: str) -> str:
    """Returns a new name for a deployment's result. Into an existing directory, ``cp`` would copy a subdirectory."""
    return as_argument(first_free_name(f"{Path(directory)}-result"))


def _with_result(result: str, table: str | None) -> list[NextCommand]:
    check = NextCommand("check it", ["verify", result])
    if table is None:
        return [check, NextCommand("write a page", ["report", result])]
    return [check, NextCommand("predict", ["predict", result, as_argument(table)])]


def command_line(words: Sequence[str]) -> str:
    """Returns the line to paste. Unless the words begin with another program, it starts ours."""
    from p2p_labeldp.data.user_tables.findings import quoted

    line = quoted(words if words and words[0] in ("docker", "kubectl") else [*_program(), *words])
    # PowerShell takes a line that begins with quotes for a text, unless its operator & comes first.
    return f"& {line}" if sys.platform == "win32" and line.startswith('"') else line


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
