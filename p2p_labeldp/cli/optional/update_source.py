"""Reads the data of private updates, for `learner` and `deploy`."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from p2p_labeldp.cli.options.data_source import Subject, TableOptions
from p2p_labeldp.cli.options.round_source import RoundOptions, SourceKind, feature_order
from p2p_labeldp.cli.options.settings import Settings
from p2p_labeldp.cli.output.answers import refuse_given
from p2p_labeldp.config.table_preview import choices_of
from p2p_labeldp.errors import renaming_field

if TYPE_CHECKING:
    from p2p_labeldp.data.clustering import Clustering
    from p2p_labeldp.optional.updates.preparation import Prepared
    from p2p_labeldp.optional.updates.public_run import PublicRun


class UpdateSource(SourceKind):
    """Plans a run of private updates."""

    def adjusted(self, asked: Subject, options: RoundOptions, settings: Settings) -> Subject:
        refuse_clusters(options)
        return asked

    def read(self, file: str) -> PublicRun:
        from p2p_labeldp.optional.updates import public_run

        return public_run.read(file)

    def plan(
        self,
        asked: Subject,
        say: Callable[[str], None],
        *,
        label: str | None,
        clusters: int | None,
        signed: Clustering | None,
        is_new: bool,
    ) -> PublicRun:
        return of_learner(asked, say, label=label, is_new=is_new)


def refuse_clusters(options: TableOptions) -> None:
    """Refuses the options that choose clusters."""
    of_clusters = {"clusters": options.clusters, "cluster_size": options.cluster_size}
    refuse_given(of_clusters, "given, but private updates have no clusters; leave it out")


def prepared(source: Subject, say: Callable[[str], None], *, brief: bool = False, is_new: bool = True) -> Prepared:
    """Reads labelled data, and says which rows are not protected. No line depends on a protected row.

    With ``brief``, many notes on how columns are read become one line.
    """
    from p2p_labeldp.cli.output import table_notes
    from p2p_labeldp.data.user_tables import UnsettledTable
    from p2p_labeldp.experiment.real_round import public_round
    from p2p_labeldp.optional.updates import public_run

    try:
        with renaming_field(source.options):
            prepared_run = public_run.prepared_for(source.resolved, is_new=is_new)
    except UnsettledTable as exc:
        raise table_notes.unsettled(exc) from exc
    for note in prepared_run.brief_notes if brief else prepared_run.notes:
        say(f"note: {note}")
    for warning in prepared_run.warnings:
        say(f"warning: {warning}")
    public_round.warn_of_published_cells(prepared_run.public.reading, prepared_run.public.features, say)
    return prepared_run


def of_learner(source: Subject, say: Callable[[str], None], *, label: str | None, is_new: bool) -> PublicRun:
    """Returns the run of a configuration, or of a public table, which has labels only if ``data.label`` is set.

    ``label`` names the label of a table that has none. A run that ``is_new`` stops at an open question.
    """
    from p2p_labeldp.experiment.real_round import public_round
    from p2p_labeldp.optional.updates import public_run
    from p2p_labeldp.optional.updates.public_rows import PublicRows

    if not source.own:
        return public_run.of(prepared(source, say, is_new=is_new))
    config = source.config
    data = source.config.data
    with renaming_field({**source.options, "data.csv": "TABLE"}):
        if "data.label" in source.resolved.typed:
            refuse_given({"label": label}, "given together with data.label, which names the label too; leave it out")
            public = PublicRows.of_table(source.title, label=data.label or "", choices=choices_of(data), is_new=is_new)
            public_round.warn_of_published_cells(public.reading, public.features, say)
        else:
            rows, reading = public_round.read_features(config, say=say, label=label, is_new=is_new)
            public = PublicRows.of(reading, rows, (), "public rows")
        run = public_run.of_public_rows(source.resolved, public)
    say(f"note: {public.declaration}")
    say(feature_order(public.reading))
    return run
