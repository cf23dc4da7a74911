"""Finds out whether the arguments of `learner` or `deploy` ask for private updates, and reads the data for them."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import asdict, replace
from typing import TYPE_CHECKING

from p2p_labeldp.cli.options.data_source import Subject, TableOptions, warn_of_keys
from p2p_labeldp.cli.options.settings import Shortcuts, as_overrides
from p2p_labeldp.cli.output.answers import refuse_given
from p2p_labeldp.config.given import Given
from p2p_labeldp.config.public_features import asks_for_updates, given_updates
from p2p_labeldp.config.uses import Use
from p2p_labeldp.errors import renaming_field

if TYPE_CHECKING:
    from p2p_labeldp.optional.updates.experiment import Prepared
    from p2p_labeldp.optional.updates.public_run import PublicRun

FEATURE_ORDER = "each peer's features, in order"


def is_asked_for(source: Subject) -> bool:
    """Returns whether a configuration or table comes with settings of private updates."""
    return asks_for_updates(source.config, source.changes, source=source.file)


def for_updates(
    source: Subject,
    options: TableOptions,
    overrides: Sequence[str],
    shortcuts: Shortcuts | None = None,
) -> Subject:
    """Reads the options again as `federate` does: ``--epsilon`` is the central epsilon, and there are no clusters."""
    of_clusters = {"clusters": options.clusters, "cluster_size": options.cluster_size}
    refuse_given(of_clusters, "given, but private updates have no clusters; leave it out")
    if options.epsilon is None:
        return source
    plain = replace(options, epsilon=None, csv=source.title if source.own else options.csv)
    shortcuts = {**(shortcuts or {}), **_epsilon(options)}
    return plain.subject(source.file, seed=None, overrides=list(overrides), deployed=True, shortcuts=shortcuts)


def _epsilon(options: TableOptions) -> Shortcuts:
    return {"updates.central_epsilon": ("--epsilon", options.epsilon)}


def prepared(source: Subject, say: Callable[[str], None], *, brief: bool = False) -> Prepared:
    """Reads labelled data, and says which rows are not protected. No line depends on a protected row.

    With ``brief``, many notes on how columns are read become one line.
    """
    from p2p_labeldp.cli.output import table_notes
    from p2p_labeldp.data.user_tables import UnsettledTable
    from p2p_labeldp.experiment import public_round
    from p2p_labeldp.optional.updates import public_run

    try:
        with renaming_field(source.options):
            prepared_run = public_run.prepared_for(
                source.config, given=given_updates(source.changes, source=source.file)
            )
    except UnsettledTable as exc:
        raise table_notes.unsettled(exc) from exc
    for note in prepared_run.brief_notes if brief else prepared_run.notes:
        say(f"note: {note}")
    for warning in prepared_run.warnings:
        say(f"warning: {warning}")
    public_round.warn_of_published_cells(prepared_run.public.reading, prepared_run.public.features, say)
    return prepared_run


def of_learner(source: Subject, say: Callable[[str], None], *, label: str | None = None) -> PublicRun:
    """Returns the run of a configuration, or of a public table, which has labels only if ``data.label`` is set.

    ``label`` names the label of a table that has none.
    """
    from p2p_labeldp.experiment import preparation, public_round
    from p2p_labeldp.optional.updates import public_run
    from p2p_labeldp.optional.updates.public_rows import PublicRows

    source.check_keys(Use("learner", "updates", source="features" if source.own else "data"), say)
    if not source.own:
        return public_run.of(prepared(source, say))
    config = source.config
    data = source.config.data
    with renaming_field({**source.options, "data.csv": "TABLE"}):
        if any(change.partition("=")[0].strip() == "data.label" for change in source.changes):
            refuse_given({"label": label}, "given together with data.label, which names the label too; leave it out")
            public = PublicRows.of_table(source.title, label=data.label or "", choices=preparation.choices_of(data))
            public_round.warn_of_published_cells(public.reading, public.features, say)
        else:
            rows, reading = public_round.read_features(config, say=say, label=label)
            public = PublicRows.of(reading, rows, (), "public rows")
        run = public_run.of_public_rows(config, public, given=given_updates(source.changes))
    say(f"note: {public.declaration}")
    say(f"{FEATURE_ORDER}: {', '.join(public.reading.features)}")
    return run


def in_file(
    file: str, overrides: Sequence[str], options: TableOptions, shortcuts: Shortcuts, say: Callable[[str], None]
) -> PublicRun:
    """Returns the run in a file that `deploy` wrote for private updates."""
    from p2p_labeldp.optional.updates import public_run

    refuse_given(asdict(replace(options, epsilon=None)), f"given, but {file!r} is not a table; leave it out")
    typed = shortcuts if options.epsilon is None else {**shortcuts, **_epsilon(options)}
    with renaming_field({key: option for key, (option, _) in typed.items()}):
        run = public_run.read(file, [*overrides, *as_overrides(typed)])
    given = Given.of(run.config, None, overrides, typed)
    warn_of_keys(run.config, Use("learner", "updates", source="plan"), given, say)
    return run
