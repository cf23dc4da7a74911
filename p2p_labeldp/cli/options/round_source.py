"""Options that choose the round of a deployed learner, and its state file. `manifest create` shares the former."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, TypeAlias

import typer

from p2p_labeldp.cli.options import data_source
from p2p_labeldp.errors import ConfigurationError, renaming_field
from p2p_labeldp.network.options import keys_of

if TYPE_CHECKING:
    from p2p_labeldp.config import Config
    from p2p_labeldp.experiment.public_round import PublicRound
    from p2p_labeldp.network.store import Store

Classes: TypeAlias = Annotated[
    str | None, typer.Option(metavar="A,B", help="Classes of the peers' labels, in order. Needed with a table.")
]
LearnerState: TypeAlias = Annotated[
    str | None,
    typer.Option(
        metavar="FILE",
        help="State file from which a restarted learner resumes its round. Default: KEY.state next to the key; none"
        " without --key.",
    ),
]
Used: TypeAlias = Annotated[
    str | None,
    typer.Option(
        metavar="FILE", help="File that records which state file belongs to the key. Default: KEY.used next to the key."
    ),
]
NewState: TypeAlias = Annotated[
    bool, typer.Option("--new-state", help="Create a new state file if the key's old one is lost.")
]
_PUBLIC = ".public.json"  # ``public_round.SUFFIX``, whose module is slow to import


def refuse_given(options: Mapping[str, Any], why: str) -> None:
    """Raises ``ConfigurationError`` for the first of these options, by parameter name, that has a value."""
    for name, value in options.items():
        if value is not None:
            raise ConfigurationError(f"given, but {why}; leave it out", field=f"--{name.replace('_', '-')}")


def chosen(
    source: str, overrides: list[str] | None, options: Mapping[str, Any], say: Callable[[str], None]
) -> Config | PublicRound:
    """Returns the round of a configuration, of a table of public features, or of a file that ``deploy`` wrote.

    Args:
        source: The command's argument.
        overrides: Values of ``--set``.
        options: ``epsilon``, ``clusters`` and the options of a table, as ``data_source.asked`` takes them.
        say: Receives notes on a table.

    Raises:
        ConfigurationError: An option does not fit the source, or the source cannot be read.
    """
    table, public = source.lower().endswith(data_source.TABLES), source.endswith(_PUBLIC)
    if table and options["classes"] is None:
        raise ConfigurationError("missing; name the classes of the peers' labels, such as no,yes", field="--classes")
    if not table:
        usable = {"epsilon"} if public else {"epsilon", "clusters"}
        refuse_given({name: options[name] for name in options if name not in usable}, f"{source!r} is not a table")
    if public:
        from p2p_labeldp.experiment import public_round

        target = [] if options["epsilon"] is None else [f"mechanism.target_epsilon={options['epsilon']}"]
        with renaming_field(data_source.OF_BOTH if target else {}):
            return public_round.read(source, [*(overrides or []), *target])
    label = "label" if table else None  # a configuration with a table must name one, but no column is read as such
    asked = data_source.asked(source, csv=None, label=label, seed=None, overrides=overrides, **options)
    if not table:
        return asked.config

    from p2p_labeldp.experiment import public_round

    with renaming_field({**asked.options, "data.csv": "TABLE"}):
        found = public_round.of_table(asked.config, suggest=not asked.fixed, say=say)
    say(f"each peer's features, in order: {', '.join(found.reading.features)}")
    return found


def learner_store(key: str, *, state: str | None, used: str | None, new_state: bool) -> Store:
    """Opens the state file of a learner's key."""
    from p2p_labeldp.network import store

    return store.open_beside(
        Path(key),
        peer_id=keys_of(key)[1],
        state=None if state is None else Path(state),
        used=None if used is None else Path(used),
        new_state=new_state,
    )
