"""Options that choose the round of a deployed learner, and its state file. `manifest create` shares the former."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import asdict, replace
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, TypeAlias

import typer

from p2p_labeldp.cli.options import data_source, update_source
from p2p_labeldp.cli.output.answers import refuse_given
from p2p_labeldp.config import Config
from p2p_labeldp.config.given import Given
from p2p_labeldp.config.public_features import UPDATES_SUFFIX, not_for_labels, refuse_updates
from p2p_labeldp.config.reading import gives_tolerated_loss
from p2p_labeldp.config.uses import Use
from p2p_labeldp.data import class_lists
from p2p_labeldp.errors import ConfigurationError, renaming_field
from p2p_labeldp.network.options import keys_of

if TYPE_CHECKING:
    from p2p_labeldp.crypto.keys import Keys
    from p2p_labeldp.experiment.preparation import PreparedRun
    from p2p_labeldp.experiment.public_round import PublicRound
    from p2p_labeldp.network.store import Store
    from p2p_labeldp.protocol.manifest import Manifest
    from p2p_labeldp.updates.public_run import PublicRun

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
DEFAULT = "by-hand"
"""The configuration of a learner whose command names none."""
_NEEDS_TABLE = (
    "given without a table; name the file of the public questions as the first argument, such as questions.csv"
)
_PUBLIC = ".public.json"  # ``public_round.SUFFIX``, whose module is slow to import
ORDER = "classes epsilon clusters leave_out keep read sheet separator decimal encoding"
"""The ``RoundOptions`` that the commands have."""


class RoundOptions(data_source.TableOptions):
    """Group of the options for a table that has features and no labels."""

    label: Annotated[
        str | None,
        typer.Option(
            metavar="NAME", help="Name of the label, by which `predict` finds it. The table must not have it."
        ),
    ]
    classes: Annotated[
        str | None, typer.Option(metavar="A,B", help="Classes of the peers' labels, in order. Needed with a table.")
    ]


def chosen(
    source: str, overrides: list[str] | None, options: RoundOptions, say: Callable[[str], None]
) -> Config | PublicRound:
    """Returns the round of labels of a configuration, of a table of public features, or of a file of ``deploy``."""
    if source.endswith(UPDATES_SUFFIX):
        raise not_for_labels()
    asked = _subject(source, overrides, options)
    if asked is not None and update_source.is_asked_for(asked):
        raise not_for_labels()
    return _of_labels(source, asked, overrides, options, say)


def round_or_run(
    source: str, overrides: list[str] | None, options: RoundOptions, say: Callable[[str], None]
) -> Config | PublicRound | PublicRun:
    """Like ``chosen``, but returns a run of private updates if the settings ask for one."""
    if (run := update_source.in_file(source, overrides or (), options, say)) is not None:
        return run
    asked = _subject(source, overrides, options)
    if asked is None or not update_source.is_asked_for(asked):
        return _of_labels(source, asked, overrides, options, say)
    _warn_of_split_name(options, say)
    named = replace(options, label="label") if asked.own else options
    return update_source.of_learner(update_source.for_updates(asked, named, overrides or ()), say, label=options.label)


def _subject(source: str, overrides: list[str] | None, options: RoundOptions) -> data_source.Subject | None:
    """Checks the options, and returns the configuration or table that they select; None for a file of ``deploy``."""
    is_table = source.lower().endswith(data_source.TABLES)
    is_public_round = source.endswith(_PUBLIC)
    if is_table and options.classes is None:
        raise ConfigurationError("missing; name the classes of the peers' labels, such as no,yes", field="--classes")
    if is_table:  # a configuration with a table must name a label, but no column is read as such
        options = replace(options, label="label")
    else:
        unused = replace(options, epsilon=None, clusters=options.clusters if is_public_round else None)
        not_a_table = f"given, but {source!r} is not a table; leave it out"
        refuse_given(asdict(unused), _NEEDS_TABLE if source == DEFAULT else not_a_table)
    return None if is_public_round else options.subject(source, seed=None, overrides=overrides, deployed=True)


def _of_labels(
    source: str,
    asked: data_source.Subject | None,
    overrides: list[str] | None,
    options: RoundOptions,
    say: Callable[[str], None],
) -> Config | PublicRound:
    if asked is not None:
        asked.check_keys(Use("learner", source="features" if asked.own else "data"), say)

    from p2p_labeldp.experiment import config_checks, public_round

    if asked is not None:
        config_checks.check_run_by_peers(asked.config)  # before a table is read and clustered
    if asked is not None and not asked.own:
        public_round.warn_of_configured_table(asked.config, say)
        return asked.config
    if asked is None:
        target = [] if options.epsilon is None else [f"mechanism.target_epsilon={options.epsilon}"]
        with renaming_field(data_source.OF_BOTH if target else {}):
            public = public_round.read(source, [*(overrides or []), *target])
        refuse_updates(public.config, overrides or ())
        epsilon = {"mechanism.target_epsilon": ("--epsilon", options.epsilon)}
        given = Given.of(public.config, None, overrides or (), epsilon)
        data_source.warn_of_keys(public.config, Use("learner", source="plan"), given, say)
        return public
    _warn_of_split_name(options, say)
    with renaming_field({**asked.options, "data.csv": "TABLE"}):
        public = public_round.of_table(asked.config, suggest=not asked.fixed, say=say, label=options.label)
    say(f"{update_source.FEATURE_ORDER}: {', '.join(public.reading.features)}")
    return public


def _warn_of_split_name(options: RoundOptions, say: Callable[[str], None]) -> None:
    """A learner has no labels, so nothing else would show that a comma has split the name of a class."""
    if warning := class_lists.split_name_warning(options.classes or ""):
        say(f"warning: {warning}")


@contextmanager
def with_signed_columns(
    planned: Config | PublicRound | PublicRun,
    envelope: bytes | None,
    *,
    keys: Keys,
    plan: Callable[[Callable[[str], None]], Config | PublicRound | PublicRun],
    say: Callable[[str], None],
) -> Iterator[Config | PublicRound | PublicRun]:
    """Yields the round with the columns of the manifest in ``envelope``. The block reads its table in the same way.

    ``plan`` has given ``planned``. Its argument receives the notes on the table.
    """
    if envelope is not None:
        from p2p_labeldp.legacy import signed_columns  # legacy: earlier versions chose other columns of a small table

        if warning := signed_columns.warning_if_earlier(planned, envelope, keys, lambda: plan(lambda _note: None)):
            say(f"warning: {warning}")
            with signed_columns.earlier_rules():
                yield plan(lambda line: say(line) if line.startswith(update_source.FEATURE_ORDER) else None)
            return
    yield planned


def with_signed_count(
    planned: Config | PublicRound,
    signed: Manifest | None,
    *,
    source: str,
    overrides: list[str] | None,
    options: RoundOptions,
) -> Config | PublicRound:
    """Returns the ``chosen`` round. If its clusters were suggested, it gets as many as the learner has ``signed``."""
    from p2p_labeldp.experiment import deployed_learner, public_round

    if not isinstance(planned, public_round.PublicRound) or not (
        count := deployed_learner.differing_cluster_count(planned, signed)
    ):
        return planned
    asked = _subject(source, overrides, options)
    if asked is None or asked.fixed:
        return planned
    return chosen(source, overrides, replace(options, clusters=count), lambda _note: None)


def early_warnings(prepared: PreparedRun, source: str, overrides: list[str] | None, options: RoundOptions) -> list[str]:
    """Returns what the report of the ``chosen`` round would warn of, as far as that is known before it opens."""
    from p2p_labeldp.reports.early_warnings import of_real_round

    asked = _subject(source, overrides, options)
    warnings = of_real_round(prepared, has_fixed_count=asked is None or asked.fixed)
    if asked is None:  # the file has fitted clusters, and a larger minimum size would only exclude the small ones
        return [f"{warning}; give these options to `deploy`, which wrote this round" for warning in warnings]
    return warnings


def loss_is_given(source: str, overrides: list[str] | None) -> bool:
    """Returns whether the tolerated loss of the ``chosen`` round is not a default. A file of ``deploy`` has one."""
    table = source.lower().endswith(data_source.TABLES)
    return source.endswith(_PUBLIC) or gives_tolerated_loss(None if table else source, overrides or ())


def learner_store(key: str, *, state: str | None, used: str | None, new_state: bool) -> Store:
    """Opens the state file of a learner's key."""
    from p2p_labeldp.network import key_state

    return key_state.open_beside(Path(key), peer_id=keys_of(key)[1], state=state, used=used, new_state=new_state)


def is_planned_by_deploy(source: str, chosen: Config | PublicRound | PublicRun) -> bool:
    """Whether the learner's file is one that ``deploy`` writes, and the round is closed, so that no owner can join."""
    if isinstance(chosen, Config) or not source.endswith((_PUBLIC, UPDATES_SUFFIX)):
        return False
    return chosen.config.policy.enrolment_key is not None
