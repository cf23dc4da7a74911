"""The options of ``common_settings``. Each is a short way to ``--set`` one key."""

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Annotated, Any, TypeAlias, get_args

import typer

from p2p_labeldp.cli.options.accounted_round import Adversary as Adversary
from p2p_labeldp.common_settings import ADVERSARY, EPSILON, FLIP, LOSS, MODEL, PEERS, Setting
from p2p_labeldp.config import ModelName
from p2p_labeldp.config.reading import parsed
from p2p_labeldp.errors import ConfigurationError

Shortcuts: TypeAlias = Mapping[str, tuple[str, Any]]
"""The name and the value of options, by the key that each sets. The value is None if the option is not given."""

Peers = Annotated[
    int | None, typer.Option(*PEERS.options, metavar="N", help="Number of peers. Default: one for each training row.")
]
Flip = Annotated[
    float | None, typer.Option(*FLIP.options, metavar="F", help="Fixed flip probability, in place of --epsilon.")
]
Model = Annotated[
    str | None,
    typer.Option(*MODEL.options, metavar="NAME", help=f"Model to train: {', '.join(get_args(ModelName))}."),
]
Loss = Annotated[
    float | None, typer.Option(*LOSS.options, metavar="P", help="Share of the messages that the network loses.")
]


@dataclass(frozen=True, slots=True, kw_only=True)
class Settings:
    """Group of the common settings. A command drops those whose key has no effect on it."""

    peers: Peers = None
    flip: Flip = None
    adversary: Adversary = None
    model: Model = None
    loss: Loss = None

    def shortcuts(self, overrides: Sequence[str] | None, *, peers: Setting = PEERS) -> Shortcuts:
        """Returns the given options, unless ``--set`` contradicts one. ``peers`` is the meaning of ``--peers``."""
        shortcuts = {}
        for setting in (peers, FLIP, ADVERSARY, MODEL, LOSS):
            value = getattr(self, setting.name)
            if value is not None:
                refuse_other_value(setting, value, overrides)
                shortcuts[setting.key] = setting.option, value
        return shortcuts


def as_overrides(shortcuts: Shortcuts) -> list[str]:
    """Returns given options as the values of ``--set``. A text is quoted, so that it is never read as a number."""
    return [
        f"{key}={json.dumps(value, ensure_ascii=False) if isinstance(value, str) else value}"
        for key, (_, value) in shortcuts.items()
    ]


def refuse_other_value(setting: Setting, value: object, overrides: Sequence[str] | None) -> None:
    """Refuses an option if ``--set`` gives its key another value. Neither could be said to be the one that is meant."""
    last = dict(map(parsed, overrides or ()))
    if value is not None and last.get(setting.key, value) != value:
        other = "none" if last[setting.key] is None else last[setting.key]
        raise ConfigurationError(
            f"{value} given, but also --set {setting.key}={other}, which is the same setting; give only one",
            field=setting.option,
        )


def refuse_flip_with_epsilon(shortcuts: Shortcuts, overrides: Sequence[str]) -> None:
    """Refuses ``--flip`` together with a typed epsilon, because a user could rely on the one that is not used."""
    is_set = dict(map(parsed, overrides)).get(EPSILON.key) is not None
    if FLIP.key in shortcuts and (is_set or EPSILON.key in shortcuts):
        other = f"--set {EPSILON.key}" if is_set else EPSILON.option
        raise ConfigurationError(
            f"given together with {other}, but each follows from the other; leave one out", field=FLIP.option
        )
