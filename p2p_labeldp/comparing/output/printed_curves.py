"""What ``compare --epsilons`` prints. Python and a notebook show the same sections.

Each epsilon is a column, and only as many as fit are shown, so that the answer has the same height for any number.
"""

from collections.abc import Iterator, Sequence

from p2p_labeldp.comparing.output import curve_lines, printed_answer, printed_tables, scores, verdict
from p2p_labeldp.comparing.output.curve_lines import NO_PRIVACY, CurveLine
from p2p_labeldp.comparing.record import WITHOUT_STRONG_FIT, CurvesRecord, PairedDifference
from p2p_labeldp.comparing.row import CONSTANT, CurvePoint
from p2p_labeldp.reports.html.text_sections import html_of
from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.reports.terminal.layout import Bullets, Marked, Part, TextSection, Tone
from p2p_labeldp.results.leading_score import Score
from p2p_labeldp.results.rounding import places_up

_NEXT = TextSection("Next", ["figure() draws these scores, plot() one of your choice, and frame() has all."])
_WIDTH = 80
_MOST_LISTED = 3


def sections(curves: CurvesRecord, *, verbose: bool = False) -> list[TextSection]:
    """Returns the scores, the guarantees and the verdict. With ``verbose``, the scores are those of all points."""
    lines = curve_lines.drawn_lines(curves)
    return [
        TextSection("Scores", _all_scores(curves) if verbose else _main_scores(curves, lines)),
        TextSection("Privacy", _guarantees(curves, lines)),
        TextSection("Verdict", _verdict(curves)),
    ]


def for_notebook(curves: CurvesRecord) -> str:
    """Returns the sections as HTML, with the methods that show more."""
    return html_of([*sections(curves), _NEXT])


def for_python(curves: CurvesRecord) -> str:
    """Returns the same as text."""
    return layout.as_text([*sections(curves), _NEXT], width=_WIDTH)


def _main_scores(curves: CurvesRecord, lines: Sequence[CurveLine]) -> list[Part]:
    epsilons = printed_tables.fitting_epsilons(curves.epsilons, lines)
    count = len(curves.epsilons)
    some = f", at {len(epsilons)} of the {count} epsilons" if len(epsilons) < count else ""
    table = printed_tables.scores_by_epsilon(curves, lines, epsilons)
    drawn = [point for point in curves.points if point.key in curves.drawn]
    return [_introduction(curves, some), table, *_left_out(drawn, with_reason=False)]


def _all_scores(curves: CurvesRecord) -> list[Part]:
    table = printed_tables.all_points(curves)
    central = Bullets([printed_tables.CENTRAL])
    return [_introduction(curves), table, central, *_left_out(curves.points, with_reason=True)]


def _introduction(curves: CurvesRecord, which: str = "") -> str:
    metric = Score(curves.metric)
    trials = scores.trials_behind(curves.comparisons[0], metric)
    without, constant = (curve_lines.reference(curves, key, metric) for key in (NO_PRIVACY, CONSTANT))
    return (
        f"Mean {metric.printed} of {trials} on {curves.data}{which}; {without:.3f} without privacy,"
        f" {metric.baseline_name} {constant:.3f}. It uses the true labels, so it is not private."
    )


def _left_out(points: Sequence[CurvePoint], *, with_reason: bool) -> list[Part]:
    """Says for each mechanism with missing points where these are. The reason is that of the first."""
    by_name: dict[str, list[CurvePoint]] = {}
    for point in points:
        if point.left_out:
            by_name.setdefault(point.name, []).append(point)
    notes = []
    for name, missing in by_name.items():
        reason = f": {missing[0].left_out}" if with_reason else ""
        notes.append(f"{name} cannot run {_at([point.epsilon for point in missing])}{reason}")
    return [Bullets(notes)] if notes else []


def _guarantees(curves: CurvesRecord, lines: Sequence[CurveLine]) -> list[Part]:
    local = " to ".join(dict.fromkeys(map(places_up, lines[0].local_epsilons)))
    return [
        printed_tables.guarantees(lines),
        f"{curve_lines.about_learner(curves)} If a member helps the learner, only a local epsilon of {local} holds."
        f" {printed_answer.about_real_peers(curves.comparisons[0])}",
    ]


def _verdict(curves: CurvesRecord) -> list[Part]:
    useless = [one.epsilon for one in curves.comparisons if verdict.against_constant(one)]
    sentences = list(_against_flipping(curves))
    tone = Tone.WARNING if all(one.within_noise for one in _differences(curves).values()) else Tone.GOOD
    if len(useless) == len(curves.epsilons):
        tone = Tone.BAD
        sentences.insert(0, "No private model clearly beats the best constant at any of these epsilons.")
    elif useless:
        sentences.append(f"No private model clearly beats the best constant {_at(useless)}.")
    parts: list[Part] = [Marked(tone, sentences[0], " ".join(sentences[1:]))]
    return [*parts, layout.warning(curves.unconverged)] if curves.unconverged else parts


def _differences(curves: CurvesRecord) -> dict[float, PairedDifference]:
    """Returns the lead of resampling over flipping alone, by epsilon."""
    return {one.epsilon: one.against_flipping for one in curves.comparisons if one.against_flipping}


def _against_flipping(curves: CurvesRecord) -> Iterator[str]:
    """Yields sentences that say at which epsilons the paired difference shows a winner."""
    differences = _differences(curves)
    better = [epsilon for epsilon, difference in differences.items() if difference.low > 0]
    worse = [epsilon for epsilon, difference in differences.items() if difference.high < 0]
    if better:
        yield f"Resampling beats flipping alone {_at(better)}{f', and loses {_at(worse)}' if worse else ''}."
    elif worse:
        yield f"Resampling loses to flipping alone {_at(worse)}."
    else:
        yield "At each epsilon, the difference between resampling and flipping alone is within the noise."
    if 0 < len(better) + len(worse) < len(differences):
        yield "Elsewhere the difference is within the noise."
    if not curves.has_strong_fit:
        yield WITHOUT_STRONG_FIT


def _at(epsilons: Sequence[float]) -> str:
    """Names some epsilons in a few words, as in ``at epsilon 0.5 and 1``."""
    *first, last = (f"{epsilon:g}" for epsilon in epsilons)
    if len(epsilons) > _MOST_LISTED:
        return f"at {len(epsilons)} epsilons from {first[0]} to {last}"
    return f"at epsilon {', '.join(first)} and {last}" if first else f"at epsilon {last}"
