"""Says what to type in place of an option that a command does not have.

Typer suggests the option with the most similar spelling, such as --read for --repeats. But users often spell well, and
only expect a setting under another name, or as an option when it is a key of the configuration.
"""

import re
from collections.abc import Collection, Iterator
from contextlib import contextmanager

from p2p_labeldp.common_settings import FLIP, LOSS, PEERS, QUORUM, SETTINGS
from p2p_labeldp.config import uses
from p2p_labeldp.config.scopes import SCOPES
from p2p_labeldp.errors import ConfigurationError

_READING_OPTION = re.compile(r"--(classes|decimal|encoding|keep|leave-out|read|separator|sheet)\b")
_MEANINGS = {
    "--delta": ("updates.delta",),  # in resampling it follows from the size of a cluster
    "--latency": ("conditions.delay",),
    "--mechanism": ("mechanism.kind",),
    "--topology": ("topology.kind",),
    "--test-size": ("data.test_share",),
    "--cluster-size": ("--size",),
    "--size": ("--cluster-size",),
    "--sizes": ("--cluster-size",),
    "--eps": ("--epsilon",),
    "--random-state": ("--seed",),
    **dict.fromkeys(("--repeats", "--repetitions", "--runs"), ("--trials",)),
    **dict.fromkeys(("--users", "--nodes", "--clients", "--participants"), ("--peers",)),
}
"""The keys and options that an unknown option can mean. Any other option can mean the keys of its own name."""
_ELSEWHERE = {
    "--loss": "only `run` and `audit` simulate lost messages",
    "--message-loss": "only `run` and `audit` simulate lost messages",
    "--epsilons": "`compare --epsilons` tries several values",
}
"""Options that only other commands have."""


def advice_for(unknown: str, *, command: str, options: Collection[str]) -> str | None:
    """Returns what to do in place of an ``unknown`` option of a command with these ``options``, if that is known."""
    if unknown in LOSS.options and "--tolerated-loss" in options:
        return f"{_ELSEWHERE[unknown]}; for members that fail, use --tolerated-loss"
    if unknown in FLIP.options and command == "compare":
        return "all mechanisms are compared at the same epsilon, so use --epsilon"
    meant = _meant_by(unknown, command=command, options=options)
    return _ELSEWHERE.get(unknown) if meant is None else f"use {meant}"


def _meant_by(unknown: str, *, command: str, options: Collection[str]) -> str | None:
    """Returns the first meaning of an option that has an effect on the command."""
    name = unknown.removeprefix("--").replace("-", "_")
    meanings = _MEANINGS.get(unknown) or [key for key in SCOPES if name in (key, key.rpartition(".")[2])]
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
        if not _READING_OPTION.search(str(exc)):
            raise
        remedy = "such options belong to `look` and `run`, so for this command make the change in a copy of the table"
        raise ConfigurationError(f"{exc.message}; {remedy}", field=exc.field, code=exc.code) from exc
