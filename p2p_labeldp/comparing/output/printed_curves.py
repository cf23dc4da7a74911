"""What ``compare --epsilons`` prints. Python and a notebook show the same sections.

Each epsilon is a column, and only as many as fit are shown, so that the answer has the same height for any number.
"""

from collections.abc import Iterator, Sequence

from p2p_labeldp.comparing.output import curve_lines
from p2p_labeldp.comparing.output import printed_tables as comparison_table
from p2p_labeldp.comparing.output import scores as compared_scores
from p2p_labeldp.comparing.output.curve_lines import NO_PRIVACY, Line, Record
from p2p_labeldp.comparing.output.scores import CONSTANT
from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.reports.terminal.layout import Bullets, Marked, Part, TextSection, TextTable, Tone
from p2p_labeldp.results.leading_score import Score
from p2p_labeldp.results.rounding import digits_up, places_up

_MOST_COLUMNS = 7
_TABLE_WIDTH = 78
_MOST_LISTED = 3


def sections(record: Record, *, verbose: bool = False) -> list[TextSection]:
    """Returns the scores, the guarantees and the verdict. With ``verbose``, the scores are those of all points."""
    lines = curve_lines.drawn_lines(record)
    return [
        TextSection("Scores", _all_scores(record) if verbose else _main_scores(record, lines)),
        TextSection("Privacy", _guarantees(record, lines)),
        TextSection("Verdict", _verdict(record)),
    ]


def _main_scores(record: Record, lines: Sequence[Line]) -> list[Part]:
    metric = record["metric"]
    epsilons = _shown_epsilons(record["epsilons"], name_width=max(len(line.name) for line in lines))
    rows = []
    for line in lines:
        scores = {point["epsilon"]: f"{point[metric]:.3f}" for point in line.points}
        rows.append([line.name, *(scores.get(epsilon, "-") for epsilon in epsilons)])
    count = len(record["epsilons"])
    some = f", at {len(epsilons)} of the {count} epsilons" if len(epsilons) < count else ""
    parts: list[Part] = [
        _introduction(record, some),
        TextTable(rows, ["epsilon", *(f"{epsilon:g}" for epsilon in epsilons)]),
    ]
    return parts + _left_out(
        [point for point in record["points"] if point["key"] in record["drawn"]], with_reason=False
    )


def _shown_epsilons(epsilons: Sequence[float], *, name_width: int) -> Sequence[float]:
    """Returns as many epsilons as fit beside each other, evenly spread from the first to the last."""
    column_width = 2 + max(len("0.000"), *(len(f"{epsilon:g}") for epsilon in epsilons))
    count = min(_MOST_COLUMNS, (_TABLE_WIDTH - name_width) // column_width)
    if len(epsilons) <= count:
        return epsilons
    return [epsilons[round(column * (len(epsilons) - 1) / (count - 1))] for column in range(count)]


def _introduction(record: Record, which: str = "") -> str:
    metric = Score(record["metric"])
    trials = compared_scores.trials_behind(record["comparisons"][0], metric)
    without, constant = (curve_lines.reference(record, key, metric) for key in (NO_PRIVACY, CONSTANT))
    return (
        f"Mean {metric.printed} of {trials} on {record['data']}{which}; {without:.3f} without privacy,"
        f" {metric.baseline_name} {constant:.3f}. It uses the true labels, so it is not private."
    )


def _all_scores(record: Record) -> list[Part]:
    metric = Score(record["metric"])
    rows = []
    for point in record["points"]:
        if not point["left_out"] and point["key"] not in (NO_PRIVACY, CONSTANT):
            low, high = point[f"{metric}_low"], point[f"{metric}_high"]
            ends = "none" if low is None else f"{low:.3f} to {high:.3f}"
            guarantee = digits_up(point["delta"]), places_up(point["local_epsilon"])
            rows.append([point["name"], f"{point['epsilon']:g}", f"{point[metric]:.3f}", ends, *guarantee])
    headings = ["mechanism", "epsilon", metric.printed, f"{record['confidence']:.0%} interval", "delta", "local"]
    central = Bullets([comparison_table.CENTRAL])
    return [_introduction(record), TextTable(rows, headings), central, *_left_out(record["points"], with_reason=True)]


def _left_out(points: Sequence[Record], *, with_reason: bool) -> list[Part]:
    """Says for each mechanism with missing points where these are. The reason is that of the first."""
    by_name: dict[str, list[Record]] = {}
    for point in points:
        if point["left_out"]:
            by_name.setdefault(point["name"], []).append(point)
    notes = []
    for name, missing in by_name.items():
        reason = f": {missing[0]['left_out']}" if with_reason else ""
        notes.append(f"{name} cannot run {_at([point['epsilon'] for point in missing])}{reason}")
    return [Bullets(notes)] if notes else []


def _guarantees(record: Record, lines: Sequence[Line]) -> list[Part]:
    rows = [(line.mechanism, line.against, digits_up(line.delta), line.trusted) for line in lines]
    local = " to ".join(dict.fromkeys(map(places_up, lines[0].local_epsilons)))
    return [
        TextTable(rows, ("mechanism", "epsilon holds against", "delta", "sees labels"), sides="<<><"),
        f"{curve_lines.about_learner(record)} If a member helps the learner, only a local epsilon of {local} holds."
        f" {comparison_table.about_real_peers(record['comparisons'][0])}",
    ]


def _verdict(record: Record) -> list[Part]:
    useless = [one["epsilon"] for one in record["comparisons"] if comparison_table.against_constant(one)]
    sentences = list(_against_flipping(record))
    tone = Tone.WARNING if all(one["against_flipping"]["within_noise"] for one in record["comparisons"]) else Tone.GOOD
    if len(useless) == len(record["epsilons"]):
        tone = Tone.BAD
        sentences.insert(0, "No private model clearly beats the best constant at any of these epsilons.")
    elif useless:
        sentences.append(f"No private model clearly beats the best constant {_at(useless)}.")
    parts: list[Part] = [Marked(tone, sentences[0], " ".join(sentences[1:]))]
    return [*parts, layout.warning(record["unconverged"])] if record["unconverged"] else parts


def _against_flipping(record: Record) -> Iterator[str]:
    """Yields sentences that say at which epsilons the paired difference shows a winner."""
    differences = {one["epsilon"]: one["against_flipping"] for one in record["comparisons"]}
    better = [epsilon for epsilon, difference in differences.items() if difference["low"] > 0]
    worse = [epsilon for epsilon, difference in differences.items() if difference["high"] < 0]
    if better:
        yield f"Resampling beats flipping alone {_at(better)}{f', and loses {_at(worse)}' if worse else ''}."
    elif worse:
        yield f"Resampling loses to flipping alone {_at(worse)}."
    else:
        yield "At each epsilon, the difference between resampling and flipping alone is within the noise."
    if 0 < len(better) + len(worse) < len(differences):
        yield "Elsewhere the difference is within the noise."
    if not record["has_strong_fit"]:
        yield comparison_table.WITHOUT_STRONG_FIT


def _at(epsilons: Sequence[float]) -> str:
    """Names some epsilons in a few words, as in ``at epsilon 0.5 and 1``."""
    *first, last = (f"{epsilon:g}" for epsilon in epsilons)
    if len(epsilons) > _MOST_LISTED:
        return f"at {len(epsilons)} epsilons from {first[0]} to {last}"
    return f"at epsilon {', '.join(first)} and {last}" if first else f"at epsilon {last}"
