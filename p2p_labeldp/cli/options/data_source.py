"""Options that choose a configuration or a user's table, and say how the table is read."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from typing import TYPE_CHECKING, Annotated, Any

import typer

from p2p_labeldp.cli.options import configured_table, saved_source
from p2p_labeldp.cli.options.settings import Shortcuts, as_overrides, refuse_flip_with_epsilon, refuse_other_value
from p2p_labeldp.cli.output.answers import options_of, refuse_given
from p2p_labeldp.common_settings import CLUSTER_SIZE, CLUSTERS, EPSILON
from p2p_labeldp.config import Config, from_mapping, load, unused_keys
from p2p_labeldp.config.clusters import check_one_of
from p2p_labeldp.config.data import TABLE_SUFFIXES
from p2p_labeldp.config.given import Given
from p2p_labeldp.config.reading import saved_settings
from p2p_labeldp.config.saved_runs import SavedSettings
from p2p_labeldp.config.uses import Use
from p2p_labeldp.data import class_lists
from p2p_labeldp.errors import ConfigurationError, renaming_field

if TYPE_CHECKING:
    from p2p_labeldp.data.user_tables import Choices
    from p2p_labeldp.mechanisms.kinds import Kind

DEFAULT = "breast-cancer"
_READING = ("classes", "leave_out", "keep", "separator", "decimal", "encoding", "read", "sheet")
OF_A_TABLE = {f"data.{name}": option for name, option in options_of(("csv", "label", *_READING)).items()}
OF_ROUNDS = {"seed": "--seed", "engine": "--engine"}
OF_BOTH = {setting.key: setting.option for setting in (CLUSTERS, CLUSTER_SIZE, EPSILON)}
"""Option that sets each configuration key or parameter, for error messages."""

READING_OPTIONS = "--leave-out --keep --read --sheet --separator --decimal --encoding"
"""The options that say how a table is read, in the order of a command's help."""
TABLES = TABLE_SUFFIXES

Configuration = Annotated[
    str | None,
    typer.Argument(
        metavar="[NAME|PATH|TABLE]",
        help=f"A configuration, a saved run, or a table such as patients.xlsx. Default: {DEFAULT}.",
        show_default=False,
    ),
]
Csv = Annotated[str | None, typer.Option(metavar="FILE", help="A table of your own, of any kind, with a header line.")]
Label = Annotated[str | None, typer.Option(metavar="COLUMN", help="The column whose values are protected.")]
Classes = Annotated[str | None, typer.Option(metavar="A,B", help="Label classes. Default: those in the column.")]
LeaveOut = Annotated[
    list[str] | None, typer.Option(metavar="COLUMN", help="Do not use this column as a feature; may be repeated.")
]
Keep = Annotated[
    list[str] | None,
    typer.Option(metavar="COLUMN", help="Use this column even if it looks like an identifier; may be repeated."),
]
Separator = Annotated[str | None, typer.Option(metavar="C", help="Field separator. Default: detected.")]
Decimal = Annotated[str | None, typer.Option(metavar=".|,", help="Decimal sign. Default: detected.")]
Encoding = Annotated[str | None, typer.Option(metavar="NAME", help="Text encoding. Default: detected.")]
Read = Annotated[
    list[str] | None,
    typer.Option(
        metavar="COLUMN:TEXT=READING",
        help="Read TEXT as READING, or as missing if that is empty. COLUMN:number or COLUMN:category sets the type.",
    ),
]
Sheet = Annotated[str | None, typer.Option(metavar="NAME", help="Sheet of a workbook. Default: the one with a table.")]
Clusters = Annotated[
    int | None, typer.Option(metavar="N", help="Clusters before merging. Default: as configured, or suggested.")
]
ClusterSize = Annotated[
    int | None, typer.Option(metavar="S", help="Clusters of S members or a few more. Replaces --clusters.")
]
Epsilon = Annotated[
    float | None, typer.Option(metavar="E", help="Target epsilon against the learner. Default: as configured, or 1.")
]
Seed = Annotated[
    int | None,
    typer.Option(
        metavar="N",
        help="Seed of all random choices, 0 to 2^64 - 1. Default: 0; with --csv none.",
        show_default=False,
    ),
]
Overrides = Annotated[
    list[str] | None,
    typer.Option("--set", metavar="SECTION.KEY=VALUE", help="Replace a value of the configuration; may be repeated."),
]
Mechanism = Annotated[
    str | None, typer.Option(metavar="KEY|FILE.py:NAME", help="A mechanism.kind, or your own class; also MODULE:NAME.")
]
DataDir = Annotated[
    str | None, typer.Option("--data-dir", metavar="DIR", help="Files of image sets; see `p2p-labeldp data`.")
]


@dataclass(frozen=True, slots=True, kw_only=True)
class Subject:
    """Input of ``run`` or ``compare``: the configuration or table that the command line selects.

    Args:
        title: Name or path that the user gave.
        config: The configuration. For a table without ``--clusters``, the number of clusters is not chosen yet.
        own: Whether the command line names a table in place of a configuration.
        fixed: Whether the number of clusters or their size was given.
        seed: Seed of all random choices. None takes them from the operating system.
        options: Option that sets each configuration key, for error messages.
        changes: The values of ``--set``, followed by the options of ``OF_BOTH`` in the same form.
        given: The keys that the user gave, in the file or on the command line.
        saved: The saved run that is repeated, if any.
    """

    title: str
    config: Config
    own: bool
    fixed: bool
    seed: int | None
    options: Mapping[str, str]
    changes: Sequence[str] = ()
    given: Given = field(default_factory=Given)
    saved: SavedSettings | None = None

    @property
    def has_table(self) -> bool:
        """Whether the rows are those of a user's table, wherever it was named."""
        return self.config.data.csv is not None

    @property
    def file(self) -> str | None:
        """Name or path of the configuration; None for a table."""
        return None if self.own else self.title

    def check_keys(self, use: Use, say: Callable[[str], None] | None = None) -> None:
        """Refuses the given keys that have no effect, or warns of them through ``say``, by default on stderr."""
        if self.saved is not None:
            saved_source.check_pipeline(self.saved, use)
        with renaming_field(self.options):
            warn_of_keys(self.config, use, self.given, say)


def warn_of_keys(config: Config, use: Use, given: Given, say: Callable[[str], None] | None = None) -> None:
    """Like ``Subject.check_keys``, for a configuration from another source."""
    for sentence in unused_keys.check(config, use, given):
        warning = given.with_typed_names(sentence)
        if say is None:
            from p2p_labeldp.reports.terminal import layout  # only now, because a peer starts without it

            layout.say(f"warning: {warning}")
        else:
            say(f"warning: {warning}")


@dataclass(frozen=True, slots=True, kw_only=True)
class TableOptions:
    """Group of the options that name a table and say how it is read, with the shortcuts for clusters and epsilon."""

    csv: Csv = None
    label: Label = None
    classes: Classes = None
    leave_out: LeaveOut = None
    keep: Keep = None
    separator: Separator = None
    decimal: Decimal = None
    encoding: Encoding = None
    read: Read = None
    sheet: Sheet = None
    clusters: Clusters = None
    epsilon: Epsilon = None
    cluster_size: ClusterSize = None

    def choices(self) -> Choices:
        """Returns the options for the reader of tables."""
        from p2p_labeldp.data.user_tables import Choices

        options = self._reading_options()
        lists: dict[str, Any] = {name: tuple(one) for name, one in options.items() if isinstance(one, list)}
        return Choices(**options | lists)

    def subject(
        self,
        configuration: str | None,
        *,
        seed: int | None,
        overrides: list[str] | None,
        deployed: bool = False,
        shortcuts: Shortcuts | None = None,
    ) -> Subject:
        """Checks the options and returns the configuration that they select, as ``config.load``. Reads no data.

        ``shortcuts`` has the name and value of the command's further options that set a key, by this key.
        """
        csv = self.csv
        data = {"label": self.label, **self._reading_options()}
        if csv is None and configuration is not None and configuration.lower().endswith(TABLES):
            csv = configuration
            configuration = None
        elif (csv or any(data.values())) and configured_table.exists(configuration, csv, overrides or ()):
            overrides = [*configured_table.as_overrides(configuration, {"csv": csv, **data}), *(overrides or ())]
            rest = replace(self, **dict.fromkeys(("csv", "label", *_READING)))
            return rest.subject(configuration, seed=seed, overrides=overrides, deployed=deployed, shortcuts=shortcuts)
        saved = saved_settings(configuration if csv is None else None)
        if not deployed:
            overrides = [*saved_source.simulating_overrides(saved), *(overrides or ())]
        changes = list(overrides or [])
        typed = self.typed_settings(shortcuts or {}, changes)
        of_table = OF_A_TABLE if self.csv is not None else {**OF_A_TABLE, "data.csv": "TABLE"}
        options = _options({} if csv is None else {**of_table, **OF_BOTH}, typed=typed, overrides=changes)
        changes += as_overrides(typed)
        if csv is None:
            refuse_given(data, "given without --csv; add --csv FILE")
        elif configuration is not None:
            raise ConfigurationError(f"given together with {configuration!r}; leave one of them out", field="--csv")
        elif self.label is None:
            raise missing_label(csv)
        own = csv is not None
        title = csv or configuration or DEFAULT
        with renaming_field(options):
            check_one_of(self.cluster_size, self.clusters, count_name="--clusters")
            sections = {"data": {"csv": csv, **data}, "clusters": {"count": 1}}
            if own:
                chosen = from_mapping(sections, changes, deployed=deployed)
            else:
                chosen = load(title, changes, deployed=deployed)
        has_count = any(change.partition("=")[0].strip() == "clusters.count" for change in changes)
        fixed = not own or has_count or chosen.clusters.size is not None
        # The label of a deployed learner's table can be a placeholder, which the user has not typed.
        reading = {"csv": csv, **(self._reading_options() if deployed else data)}
        earlier = {f"data.{name}": (of_table[f"data.{name}"], value) for name, value in reading.items()}
        given = Given.of(chosen, None if own else title, overrides or (), typed, earlier=earlier)
        if saved is not None:
            saved_source.check_data(saved, chosen, given, deployed=deployed)
            seed = saved_source.seed_of(saved, chosen, given, deployed=deployed) if seed is None else seed
        elif seed is None and chosen.data.csv is None:
            seed = 0
        return Subject(
            title=title,
            config=chosen,
            own=own,
            fixed=fixed,
            seed=seed,
            options=options,
            changes=changes,
            given=given,
            saved=saved,
        )

    def typed_settings(self, shortcuts: Shortcuts, overrides: Sequence[str]) -> Shortcuts:
        """Returns the given options that set a key: those of this group, and those among ``shortcuts``."""
        own = {one.key: (one.option, getattr(self, one.name)) for one in (CLUSTERS, CLUSTER_SIZE, EPSILON)}
        options = (*shortcuts.items(), *own.items())  # both can have a key, as with --epsilons and --epsilon
        typed = {key: (option, value) for key, (option, value) in options if value is not None}
        refuse_other_value(CLUSTER_SIZE, self.cluster_size, overrides)
        refuse_flip_with_epsilon(typed, overrides)
        return typed

    def _reading_options(self) -> dict[str, Any]:
        """Returns the given options that say how the table is read, as the section ``data`` has them."""
        values = asdict(self) | {"separator": separator_of(self.separator)}
        if self.classes is not None:
            values["classes"] = list(class_lists.names_in(self.classes))
        return {name: values[name] for name in _READING if values[name] not in (None, [])}


def kind_of(mechanism: str | None) -> Kind | None:
    """Returns the mechanism that the option ``--mechanism`` names, which can be a class in the user's own file."""
    if mechanism is None:
        return None
    from p2p_labeldp.api import own_mechanism  # only now, because it is slow to import

    return own_mechanism.kind_of(mechanism)


def missing_label(csv: str) -> ConfigurationError:
    """Returns the error for a table without ``--label``."""
    return ConfigurationError(
        f"missing; name the column whose values are to be protected{_columns_of(csv)}", field="--label"
    )


def _columns_of(csv: str) -> str:
    """Returns the columns of a table, for an error message; empty if it cannot be read."""
    from p2p_labeldp.data import user_tables

    try:
        names = user_tables.read(csv).names
    except ConfigurationError:
        return ""
    return f"; the table (FILE or --csv) has {', '.join(names[:20])}{', ...' if len(names) > 20 else ''}"


def _options(known: Mapping[str, str], *, typed: Shortcuts, overrides: Sequence[str]) -> dict[str, str]:
    """Maps configuration keys to the command-line options that set them, so that errors can name the option.

    A key that was given with ``--set`` keeps its own name.
    """
    overridden = {override.partition("=")[0].strip() for override in overrides}
    return {
        **OF_ROUNDS,
        **{key: option for key, option in known.items() if key not in overridden},
        **{key: option for key, (option, _) in typed.items()},  # they are applied last
    }


def separator_of(text: str | None) -> str | None:
    """Checks the option ``--separator`` and returns its character. A tab can be given as the word ``tab``."""
    if text is not None and text not in (",", ";", "|", "\t", "\\t", "tab"):
        raise ConfigurationError(f"{text!r} given; it must be ',', ';', '|' or 'tab'", field="--separator")
    return "\t" if text in ("\\t", "tab") else text
