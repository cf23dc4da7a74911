"""Says before any label is spent that a round can estimate few effects, and what would give more. It reads no label.

``effect_forecast`` finds both. A model that only has to predict can be good without any effect, so this is a note, and
not a warning.
"""

from collections.abc import Sequence

import numpy as np

from p2p_labeldp.data import copies, user_tables
from p2p_labeldp.data.clustering import Clustering, Floats, Ids
from p2p_labeldp.data.user_tables.columns.column_readings import ColumnReading, NumberColumn
from p2p_labeldp.experiment.configured_data import PUBLIC_SEED
from p2p_labeldp.experiment.effect_forecast import KINDS, EffectForecast, RoundDesign
from p2p_labeldp.experiment.preparation import PreparedRun
from p2p_labeldp.mechanisms import uniform_rr
from p2p_labeldp.results import feature_odds, separation
from p2p_labeldp.user_io.remedies import Wording
from p2p_labeldp.user_io.wording import counted

_MIN_ROWS_PER_CLUSTER = 5  # fewer rows miss most of the mixed columns; see `benchmarks/mixed_features.py sample`
_INVENTED_PEOPLE = 4000
_MORE_ROWS = "give more rows like the peers' own, to learn what helps"
_NAMES_WIDTH = 36  # so that the note has two rows of 80 columns


def of_round(prepared: PreparedRun) -> str:
    """Returns the note for a user's table whose rows are at hand; empty if none is due."""
    split = prepared.split
    if split.name != user_tables.NAME or len(split.label_space) != 2 or prepared.kind.key not in KINDS:
        return ""
    design = RoundDesign.of(prepared.config, has_groups=split.train_groups is not None)
    rows, reading = split.train_features, prepared.reading
    columns = reading.columns if reading else feature_odds.plain_columns(split.feature_names, rows.shape[1])
    return of_rows(rows, prepared.clusters, columns, design)


def of_rows(
    rows: Floats, clusters: Ids, columns: Sequence[ColumnReading], design: RoundDesign, people: int | None = None
) -> str:
    """Returns the note for the peers' own rows, or for a sample of so many ``people``. There must be two classes."""
    if not rows.size or not _is_due(design, clusters):
        return ""
    forecast = EffectForecast(design=design, columns=columns, rows=rows, clusters=clusters, people=people or len(rows))
    estimable = forecast.estimable()
    return _problem(estimable, columns) + _remedy(forecast) if forecast.are_few(estimable) else ""


def of_public_table(
    rows: Floats, fitted: Clustering, columns: Sequence[ColumnReading], design: RoundDesign, people: int | None
) -> str:
    """Returns the note for a learner's table, which may be a sample of the ``people``, or only a few invented rows.

    Clusters that were fitted to a few rows separate these rows perfectly, but not the people who will join. So they are
    tried on people who combine the table's values freely. That finds too few effects if real answers are related.
    """
    if len(rows) >= _MIN_ROWS_PER_CLUSTER * copies.count_originals(fitted):
        return of_rows(rows, fitted.assign(rows), columns, design, people)
    invented = invent_people(rows, columns)
    clusters = fitted.assign(invented)
    if not _is_due(design, clusters):
        return ""
    people = people or len(invented)
    forecast = EffectForecast(design=design, columns=columns, rows=invented, clusters=clusters, people=people)
    estimable = forecast.estimable()
    return _problem(estimable, columns) + _MORE_ROWS if forecast.are_few(estimable) else ""


def _is_due(design: RoundDesign, clusters: Ids) -> bool:
    """A round with one cluster is meant to give only the shares, or has a warning of its own."""
    return design.kind == uniform_rr.KIND.key or (design.kind in KINDS and bool(clusters.min() < clusters.max()))


def invent_people(rows: Floats, columns: Sequence[ColumnReading]) -> Floats:
    """Draws each column by itself: a category as often as the rows have it, and a number between those of the rows."""
    rng = np.random.default_rng(PUBLIC_SEED)
    rows = rows[np.lexsort(rows.T)]  # their order could depend on labels
    people = rows[rng.integers(len(rows), size=_INVENTED_PEOPLE)]
    for column, places in separation.with_places(columns):
        values = rows[:, places]
        if isinstance(column, NumberColumn):
            numbers = np.quantile(values, rng.random(_INVENTED_PEOPLE), axis=0)
            are_whole = np.array_equal(values, values.round())
            people[:, places] = numbers.round() if are_whole else numbers
        else:
            people[:, places] = rng.choice(values, _INVENTED_PEOPLE)
    return people


def _problem(estimable: Sequence[str], columns: Sequence[ColumnReading]) -> str:
    if not estimable:
        return "this round is unlikely to estimate any effect; "
    names = separation.listed(estimable, _NAMES_WIDTH, among=[column.name for column in columns])
    return f"of {len(columns):,} columns, expect effects only for {names}; "


def _remedy(forecast: EffectForecast) -> str:
    if size := forecast.better_size():
        option = Wording(f"--cluster-size {size}", python=f"cluster_size={size}", plain=f"clusters of {size}")
        return "to get most of them, use " + option
    if count := forecast.columns_that_can_stay():
        return f"keep at most {counted(count, 'column')}, such as the first{f' {count}' if count > 1 else ''}"
    return "choose groups of more similar people" if forecast.design.has_groups else "it needs more people or clusters"
