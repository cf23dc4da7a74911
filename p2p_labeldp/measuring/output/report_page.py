"""The report page of a measurement. It has the sentences and tables of the terminal, and so the same digits."""

from collections.abc import Iterator, Sequence

from p2p_labeldp.measuring.output import figures, printed_answer, printed_tables, scores
from p2p_labeldp.measuring.output.saved_measurement import SavedMeasurement
from p2p_labeldp.measuring.row import Row
from p2p_labeldp.reports.html import markup, svg_charts
from p2p_labeldp.reports.html.figures import SIZE
from p2p_labeldp.reports.html.svg_charts import Series
from p2p_labeldp.reports.html.text_sections import html_of
from p2p_labeldp.reports.measurements import percent


def render(named: Sequence[tuple[str, SavedMeasurement]]) -> str:
    """Returns the page of some measurements, each with the name of its directory."""
    title = "Measurement report: " + ", ".join(name for name, _ in named)
    sections = [(name, section(one, key=f"m{number}")) for number, (name, one) in enumerate(named, start=1)]
    return markup.filled("measurements.html", title=title, sections=sections)


def section(measurement: SavedMeasurement, *, key: str) -> str:
    """Returns the HTML of one measurement, without a heading. ``key`` is the prefix of the ids of its figures."""
    rows = measurement.rows
    level = f"The intervals and lower bounds of epsilon have {percent(rows[0].confidence)} confidence."
    return markup.filled(
        "measurement.html",
        answer=html_of(printed_answer.sections(rows, data=measurement.data, more=level)),
        figures=[_epsilons(rows, key), _scores(rows, key)] if rows[1:] else [],  # a single size gives no curve
        in_full=html_of(printed_answer.in_full(rows, verbose=True)),
        settings=list(_settings(rows)),
        other_rows=measurement.other_rows,
    )


def _epsilons(rows: Sequence[Row], key: str) -> str:
    """Plots the calculated and the measured epsilon against the cluster size."""
    bands = list(map(figures.band, rows))
    estimates = [(band.cluster_size, *band.estimate) for band in bands if band.estimate is not None]
    series = [
        Series(name=figures.name_of_line(rows), style="learner", points=[(b.cluster_size, b.exact) for b in bands]),
        Series(
            name=figures.name_of_points(rows),
            style="measured",
            points=[(size, value) for size, _, value, _ in estimates],
            line=False,
            bars=[(size, low, high) for size, low, _, high in estimates],
        ),
        Series(name="at least", style="other", points=[(b.cluster_size, b.measured) for b in bands], line=False),
    ]
    if printed_tables.can_trust_flips(rows):
        series.append(Series(name="local epsilon", style="local", points=[(b.cluster_size, b.local) for b in bands]))
    said = "Epsilon by cluster size. “At least” is the lower bound that an attack on plain rounds has reached."
    chart = svg_charts.curves(series, x_log=True, x_label=SIZE, y_label="epsilon")
    return markup.figure(chart, key=f"{key}-measured", title="Epsilon against cluster size", said=said)


def _scores(rows: Sequence[Row], key: str) -> str:
    """Plots the leading score against the real size of the clusters. Returns an empty text without any model."""
    score = scores.leading(rows)
    fullest = scores.fullest(rows, score)
    if fullest is None:
        return ""
    means = [(scores.real_size(row), scores.mean_of(row, score)) for row in rows]
    points = [(size, mean.value) for size, mean in means if mean.value is not None]
    bars = [(size, mean.low, mean.high) for size, mean in means if mean.low is not None and mean.high is not None]
    series = [Series(name="trained on reports, 95 % interval", style="learner", points=points, line=False, bars=bars)]
    baselines = {
        "local": ("without privacy", fullest.non_private),
        "other": (score.baseline_name, fullest.without_knowledge),
    }
    for style, (name, value) in baselines.items():
        if value is not None:
            series.append(Series(name=name, style=style, points=[(size, value) for size, _ in points]))
    said = f"The {score.printed} of the models on held-out rows, by the size that their clusters really had."
    chart = svg_charts.curves(series, x_log=True, x_label=SIZE, y_label=score.printed)
    return markup.figure(chart, key=f"{key}-scores", title="Models against cluster size", said=said)


def _settings(rows: Sequence[Row]) -> Iterator[tuple[str, str]]:
    first = rows[0]
    yield "Mechanism", first.mechanism or "resampling"
    yield "Engine", first.engine
    yield "Seed", str(first.seed)
    yield "Trials", ", ".join(dict.fromkeys(f"{row.trials:,}" for row in rows))
    yield "Version", ", ".join(dict.fromkeys(row.version for row in rows))
    yield "Configuration SHA-256", first.config_hash
