"""Says what to type in place of an option that a command does not have.

Typer suggests the option with the most similar spelling, such as --keep for --peers. But users often spell well, and
only expect a setting under another name, or as an option when it is a key of the configuration.
"""

import re
from collections.abc import Collection, Iterator
from contextlib import contextmanager

from p2p_labeldp.config import uses
from p2p_labeldp.config.scopes import SCOPES
from p2p_labeldp.errors import ConfigurationError

_READING_OPTION = re.compile(r"--(classes|decimal|encoding|keep|leave-out|read|separator|sheet)\b")
_MEANINGS = {
    "--peers": ("data.peers", "exchange.quorum"),
    "--delta": ("updates.delta",),  # in resampling it follows from the size of a cluster
    "--loss": ("conditions.message_loss", "mechanism.tolerated_loss", "--tolerated-loss"),
    "--latency": ("conditions.delay",),
    "--flip": ("mechanism.flip_probability",),
    "--mechanism": ("mechanism.kind",),
    "--topology": ("topology.kind",),
    "--test-size": ("data.test_share",),
    "--cluster-size": ("--sizes",),
    "--size": ("--cluster-size", "--sizes"),
    "--repeats": ("--trials",),
    "--repetitions": ("--trials",),
    "--runs": ("--trials",),
}
"""The keys and options that an unknown option can mean. Any other option can mean the keys of its own name."""


def meant_by(unknown: str, *, command: str, options: Collection[str]) -> str | None:
    """Returns the first meaning of an ``unknown`` option that has an effect on a command with these ``options``."""
    name = unknown.removeprefix("--").replace("-", "_")
    meanings = _MEANINGS.get(unknown) or [key for key in SCOPES if name in (key, key.rpartition(".")[2])]
    if command in ("learner", "manifest"):  # the peers of their round are not rows of the data
        command = "learner"
        meanings = [meaning for meaning in meanings if meaning != "data.peers"]
    own_uses = uses.of(command) or uses.of(command, pipeline="updates")
    for meaning in meanings:
        if meaning in options:
            return meaning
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
