"""Says what to type in place of an option that a command does not have.

Typer suggests the option with the most similar spelling, such as --read for --repeats. But users often spell well, and
only expect a setting under another name, or as an option when it is a key of the configuration.
"""

from collections.abc import Collection, Iterator
from contextlib import contextmanager
from difflib import get_close_matches

from p2p_labeldp.common_settings import LOSS, PEERS, QUORUM, SETTINGS
from p2p_labeldp.config import uses
from p2p_labeldp.config.scopes import SCOPES
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.user_io.remedies import Wording
from p2p_labeldp.user_io.unknown_arguments import KEY_OF, meaning_of

_MEANINGS = {
    "delta": ("updates.delta",),
    "cluster_size": ("--cluster-size", "--size"),
    **dict.fromkeys(("server", "server_address"), ("--learner", "--listen")),
}
"""The keys and options that a word can mean. Any other word can mean the option or the keys of its own name."""
_ELSEWHERE = {
    "loss": "only `run`, `sweep` and `audit` simulate lost messages",
    "vary": "`sweep --vary` tries several values",
    "epsilons": "`compare --epsilons` tries several values",
}
"""Options that only other commands have."""
_WITH_DATA = ("run", "compare", "measure", "deploy", "learner", "federate", "look", "examples")
_IN_COMMANDS = {
    **{(command, "data"): "give it as the first argument, without an option" for command in _WITH_DATA},
    **{
        (command, "delta"): "delta is 1/S^2 in a cluster of S members, so use --cluster-size"
        for command in ("run", "compare", "measure", "deploy", "learner")
    },
    ("run", "rounds"): "there is one round, because each label is released once; `federate` trains in several",
    ("compare", "flip"): "all mechanisms are compared at the same epsilon, so use --epsilon",
    **dict.fromkeys(
        [("peer", "X"), ("peer", "label"), ("peer", "data")],
        "features and label are in a JSON file, which is the first argument; `p2p-labeldp examples` writes such files",
    ),
}
"""What to do in some commands, where no option has the meaning."""
_COMMANDS = {
    **dict.fromkeys(("train", "fit", "start"), "run"),
    **dict.fromkeys(("server", "serve"), "learner"),
    **dict.fromkeys(("client", "node"), "peer"),
    "plot": "compare --epsilons",
}
"""Our command for the usual words of other programs."""
_LIKENESS = 0.75  # as of "sed" and "seed"; Typer's own limit would suggest --out for --rounds


def advice_for(unknown: str, *, command: str, options: Collection[str]) -> str | None:
    """Returns what to do in place of an ``unknown`` option of a command with these ``options``, if that is known."""
    name = unknown.removeprefix("--").replace("-", "_")
    word = meaning_of(name)
    command = "run" if command == "sweep" else command  # it has the same settings
    if word == LOSS.name and "--tolerated-loss" in options:
        return f"{_ELSEWHERE[word]}; for members that fail, use --tolerated-loss"
    if advice := _ELSEWHERE.get(name) or _IN_COMMANDS.get((command, word)):
        return advice
    meant = _meant_by(name, command=command, options=options) or _meant_by(word, command=command, options=options)
    if meant is not None:
        return f"use {meant}"
    similar = get_close_matches(unknown.lstrip("-"), [one.lstrip("-") for one in options], n=1, cutoff=_LIKENESS)
    return f"the most similar one is --{similar[0]}" if similar and len(similar[0]) > 1 else _ELSEWHERE.get(word)


def command_for(word: str) -> str | None:
    """Returns the command that is meant by one of another program, such as ``train``."""
    return _COMMANDS.get(word)


def _meant_by(word: str, *, command: str, options: Collection[str]) -> str | None:
    """Returns the first meaning of a word that has an effect on the command."""
    keys = [key for key in SCOPES if word in (key, key.rpartition(".")[2]) or key == KEY_OF.get(word)]
    meanings = _MEANINGS.get(word) or [f"--{word.replace('_', '-')}", *keys]
    settings = SETTINGS
    if command in ("learner", "manifest"):  # the peers of their round are not rows of the data
        command = "learner"
        settings = tuple(QUORUM if setting is PEERS else setting for setting in SETTINGS)
    option_of = {setting.key: setting.option for setting in settings}
    own_uses = uses.of(command) or uses.of(command, pipeline="updates")
    for meaning in meanings:
        if option_of.get(meaning, meaning) in options:
            return option_of.get(meaning, meaning)
        if "--set" in options and meaning in SCOPES and own_uses & SCOPES[meaning].uses:
            return f"--set {meaning}=VALUE"
    return None


@contextmanager
def without_reading_options() -> Iterator[None]:
    """Adds a remedy to the questions about a table, for a command that lacks the options which answer them."""
    try:
        yield
    except ConfigurationError as exc:
        if not isinstance(exc.wording, Wording):  # only a text that names an option has other words for Python
            raise
        remedy = "such options belong to `look` and `run`, so for this command make the change in a copy of the table"
        raise ConfigurationError(f"{exc.message}; {remedy}", field=exc.field, code=exc.code) from exc
