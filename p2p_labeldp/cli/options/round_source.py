"""Options that choose the round of a deployed learner, and its state file. `manifest create` shares the former."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import asdict, dataclass, field, replace
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, TypeAlias

import typer

from p2p_labeldp.cli.optional import update_source
from p2p_labeldp.cli.options import configured_table, data_source
from p2p_labeldp.cli.options.settings import Settings, Shortcuts, as_overrides
from p2p_labeldp.cli.output.answers import refuse_given
from p2p_labeldp.common_settings import PEERS, QUORUM
from p2p_labeldp.config import Config, unused_keys
from p2p_labeldp.config.given import Given
from p2p_labeldp.config.public_features import UPDATES_SUFFIX, not_for_labels, refuse_updates
from p2p_labeldp.config.reading import gives_tolerated_loss
from p2p_labeldp.config.uses import Use
from p2p_labeldp.data import class_lists
from p2p_labeldp.errors import ConfigurationError, renaming_field
from p2p_labeldp.network.options import keys_of

if TYPE_CHECKING:
    from p2p_labeldp.data.clustering import Clustering
    from p2p_labeldp.experiment.preparation import PreparedRun
    from p2p_labeldp.experiment.public_round import PublicRound
    from p2p_labeldp.network.store import Store
    from p2p_labeldp.optional.updates.public_run import PublicRun

_Say: TypeAlias = Callable[[str], None]
Plan: TypeAlias = "Config | PublicRound | PublicRun"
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
_JOIN = "exchange.deadlines.join"
_SECONDS_BY_HAND = 600  # in which people can start their peers


class RoundOptions(data_source.TableOptions):
    """Group of the options for a table that has features and no labels."""

    csv: None  # the table is the command's first argument
    label: Annotated[
        str | None,
        typer.Option(
            metavar="NAME", help="Name of the label, by which `predict` finds it. The table must not have it."
        ),
    ]
    classes: Annotated[
        str | None, typer.Option(metavar="A,B", help="Classes of the peers' labels, in order. Needed with a table.")
    ]


class RoundSettings(Settings):
    """Group of the common settings of a real round."""

    peers: Annotated[
        int | None,
        typer.Option(metavar="N", help="Number of peers to wait for. They get at least ten minutes to join."),
    ]
    loss: None


@dataclass(frozen=True)
class CommandSource:
    """The round that a command's first argument and its options describe, as a ``learner_start.RoundSource``."""

    name: str
    overrides: list[str] | None
    options: RoundOptions
    say: _Say
    settings: Settings = field(default_factory=Settings)

    @cached_property
    def subject(self) -> data_source.Subject | None:
        """The configuration or table; None for a file of ``deploy``. It is kept, since a pipe is read only once."""
        of_labels = self._shortcuts(updates=False)
        asked = _subject(self.name, self.overrides, self.options, of_labels)
        if asked is None or self.settings.peers is None:
            return asked
        if update_source.is_asked_for(asked):
            return _subject(self.name, self.overrides, self.options, self._shortcuts(updates=True))
        if _hurries_people(asked):
            waiting = {_JOIN: (QUORUM.option, _SECONDS_BY_HAND)}
            return _subject(self.name, self.overrides, self.options, {**of_labels, **waiting})
        return asked

    def _shortcuts(self, *, updates: bool) -> Shortcuts:
        return self.settings.shortcuts(self.overrides, peers=PEERS if updates else QUORUM)

    def _for_updates(self, asked: data_source.Subject) -> data_source.Subject:
        named = replace(self.options, label="label") if asked.own else self.options
        return update_source.for_updates(asked, named, self.overrides or (), self._shortcuts(updates=True))

    def round_of_labels(self) -> Config | PublicRound:
        """Like ``plan``, but refuses private updates."""
        if self.name.endswith(UPDATES_SUFFIX) or (self.subject and update_source.is_asked_for(self.subject)):
            raise not_for_labels()
        return _of_labels(self, self.subject, self.say)

    def check(self) -> None:
        """Refuses wrong options before anything slow is imported. Warnings are left to ``plan``."""
        if self.name.endswith(UPDATES_SUFFIX):
            return
        asked = self.subject
        if asked is not None and update_source.is_asked_for(asked):
            self._for_updates(asked)
        elif asked is not None:
            with renaming_field(asked.options):
                unused_keys.refuse(asked.config, Use("learner", source="features" if asked.own else "data"))

    def plan(
        self, clusters: int | None = None, *, signed: Clustering | None = None, notes: _Say = lambda _note: None
    ) -> Plan:
        """Returns the round of labels, or a run of private updates if the settings ask for one."""
        if clusters is not None:
            return replace(self, options=replace(self.options, clusters=clusters)).plan(signed=signed, notes=notes)
        options, overrides = self.options, self.overrides or ()
        if self.name.endswith(UPDATES_SUFFIX):
            return update_source.in_file(self.name, overrides, options, self._shortcuts(updates=True), notes)
        asked = self.subject
        if asked is None or not update_source.is_asked_for(asked):
            return _of_labels(self, asked, notes, signed)
        _warn_of_split_name(options, notes)
        return update_source.of_learner(self._for_updates(asked), notes, label=options.label)

    def plan_with_warning(self, warning: str) -> Plan:
        self.say(f"warning: {warning}")
        return self.plan(notes=lambda line: self.say(line) if line.startswith(update_source.FEATURE_ORDER) else None)

    def has_fixed_count(self) -> bool:
        asked = self.subject
        return asked is None or asked.fixed

    def gives_tolerated_loss(self) -> bool:
        file = None if self.name.lower().endswith(data_source.TABLES) else self.name
        return self.name.endswith(_PUBLIC) or gives_tolerated_loss(file, self.overrides or ())  # `deploy` writes one

    def has_owners(self, plan: Plan) -> bool:
        """Whether people can join with peers of their own. They cannot if ``deploy`` has planned a closed round."""
        if isinstance(plan, Config) or not self.name.endswith((_PUBLIC, UPDATES_SUFFIX)):
            return True
        return plan.config.policy.enrolment_key is None

    def hurries_owners(self, prepared: PreparedRun) -> bool:
        """Whether joining is too short to start peers by hand, although the user has not chosen its length."""
        parameters = prepared.deployed_terms
        is_chosen = self.subject is None or _JOIN in self.subject.given
        return not (parameters.quorum or is_chosen) and parameters.deadlines.join < _SECONDS_BY_HAND

    def early_warnings(self, prepared: PreparedRun) -> list[str]:
        """Returns what the report of this round would warn of, as far as that is known before it opens."""
        from p2p_labeldp.reports.early_warnings import of_real_round

        warnings = of_real_round(prepared)
        if self.name.endswith(_PUBLIC):  # its clusters are fitted, and a larger minimum would only exclude small ones
            return [f"{warning}; give these options to `deploy`, which wrote this round" for warning in warnings]
        return warnings


def _subject(
    source: str, overrides: list[str] | None, options: RoundOptions, shortcuts: Shortcuts
) -> data_source.Subject | None:
    """Checks the options, and returns the configuration or table that they select; None for a file of ``deploy``."""
    is_table = source.lower().endswith(data_source.TABLES)
    is_public_round = source.endswith(_PUBLIC)
    if is_table and options.classes is None:
        raise ConfigurationError("missing; name the classes of the peers' labels, such as no,yes", field="--classes")
    if is_table:  # a configuration with a table must name a label, but no column is read as such
        options = replace(options, label="label")
    elif not is_public_round and configured_table.exists(source, None, overrides or ()):
        refuse_given({"label": options.label}, "given, but data.label names the label of this table; leave it out")
    else:
        unused = replace(options, epsilon=None)
        if not is_public_round:
            unused = replace(unused, clusters=None, cluster_size=None)
        not_a_table = f"given, but {source!r} is not a table; leave it out"
        refuse_given(asdict(unused), _NEEDS_TABLE if source == DEFAULT else not_a_table)
    if is_public_round:
        return None
    return options.subject(source, seed=None, overrides=overrides, deployed=True, shortcuts=shortcuts)


def _hurries_people(asked: data_source.Subject) -> bool:
    """Whether joining would be too short to start peers by hand, although the user has not chosen its length."""
    exchange = asked.config.exchange
    if exchange.deadlines.join is None:  # a grace period then extends it
        return not exchange.patience_seconds(usual=_SECONDS_BY_HAND)
    return _JOIN not in asked.given and exchange.deadlines.join < _SECONDS_BY_HAND


def _of_labels(
    source: CommandSource, asked: data_source.Subject | None, say: _Say, signed: Clustering | None = None
) -> Config | PublicRound:
    overrides, options = source.overrides, source.options
    if asked is not None:
        asked.check_keys(Use("learner", source="features" if asked.own else "data"), say)

    from p2p_labeldp.experiment import config_checks, public_round

    if asked is not None:
        config_checks.check_run_by_peers(asked.config)  # before a table is read and clustered
    if asked is not None and not asked.own:
        return _of_configuration(asked, say)
    if asked is None:
        typed = options.typed_settings(source.settings.shortcuts(overrides, peers=QUORUM), overrides or ())
        with renaming_field({key: option for key, (option, _) in typed.items()}):
            public = public_round.read(source.name, [*(overrides or []), *as_overrides(typed)])
        refuse_updates(public.config, overrides or ())
        given = Given.of(public.config, None, overrides or (), typed)
        data_source.warn_of_keys(public.config, Use("learner", source="plan"), given, say)
        return public
    _warn_of_split_name(options, say)
    with renaming_field({**asked.options, "data.csv": "TABLE"}):
        public = public_round.of_table(
            asked.config, suggest=not asked.fixed, say=say, label=options.label, signed=signed
        )
    say(f"{update_source.FEATURE_ORDER}: {', '.join(public.reading.features)}")
    return public


def _of_configuration(asked: data_source.Subject, say: _Say) -> Config:
    """Says how the labelled table of a configuration is read, if it has one, and chooses the number of clusters."""
    from p2p_labeldp.cli.options import default_clusters
    from p2p_labeldp.data.user_tables.merged_notes import merged
    from p2p_labeldp.experiment import default_count, preparation, public_round

    config = asked.config if "data.peers" in asked.given else public_round.with_rows_for_quorum(asked.config)
    table = preparation.own_table(config)
    for finding in merged(table.findings) if table else ():
        if not finding.reads_labels:  # the log of a learner is often kept
            say(f"note: {finding.text}")
    public_round.warn_of_configured_table(config, say)
    if default_clusters.are_suggested(asked, config, engine=None, say=say):
        return default_count.with_suggested(config, engine=None, seed=None)
    return config


def _warn_of_split_name(options: RoundOptions, say: _Say) -> None:
    """A learner has no labels, so nothing else would show that a comma has split the name of a class."""
    if warning := class_lists.split_name_warning(options.classes or ""):
        say(f"warning: {warning}")


def learner_store(key: str, *, state: str | None, used: str | None, new_state: bool) -> Store:
    """Opens the state file of a learner's key."""
    from p2p_labeldp.network import key_state

    return key_state.open_beside(Path(key), peer_id=keys_of(key)[1], state=state, used=used, new_state=new_state)
