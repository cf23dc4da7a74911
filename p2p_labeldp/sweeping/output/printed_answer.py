"""What ``sweep`` prints: the table of its means, with the advice and the notes."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.results.leading_score import Score
from p2p_labeldp.sweeping.means import PointMeans
from p2p_labeldp.sweeping.output import captions, printed_tables, quantities, scores
from p2p_labeldp.sweeping.output.setting_labels import value_of
from p2p_labeldp.sweeping.record import NOT_PRIVATE, AdviceEntry, SweepRecord, points_of
from p2p_labeldp.user_io import remedies
from p2p_labeldp.user_io.remedies import Reader, Wording, with_options
from p2p_labeldp.user_io.wording import counted

_LINES = 22  # of one screen, without those that name the saved files
_FEWEST_POINTS = 4  # that are shown in any case


def sections(sweep: SweepRecord, *, verbose: bool = False, reader: Reader = str) -> list[layout.TextSection]:
    """Returns the means as a table, with its notes. Without ``verbose``, it has only what fits on one screen."""
    if verbose:
        return _sections(sweep, points_of(sweep), sweep.advice, verbose=True, reader=reader)
    for points, advice in _ever_shorter(sweep):
        answer = _sections(sweep, points, advice, verbose=False, reader=reader)
        if len(layout.as_text(answer, width=printed_tables.WIDTH).splitlines()) <= _LINES:
            break
    return answer


def for_python(sweep: SweepRecord) -> str:
    """Returns the same as text, in which the remedies name arguments in place of options."""
    return layout.as_text(sections(sweep, reader=remedies.for_python), width=printed_tables.WIDTH)


def _ever_shorter(sweep: SweepRecord) -> Iterator[tuple[list[PointMeans], Sequence[AdviceEntry]]]:
    """Yields the points and the advice to show. First it leaves out points, and then the least important advice."""
    advice = sweep.advice
    _, *others = sweep.varied.values()
    fewest = min(_LINES, max([_FEWEST_POINTS, *map(len, others)]))  # so that each value of these has a row
    for most in range(_LINES, fewest - 1, -1):
        yield printed_tables.chosen_points(sweep, most), advice
    for entries in range(len(advice) - 1, 0, -1):
        yield printed_tables.chosen_points(sweep, fewest), advice[:entries]


def _sections(
    sweep: SweepRecord, shown: Sequence[PointMeans], advice: Sequence[AdviceEntry], *, verbose: bool, reader: Reader
) -> list[layout.TextSection]:
    points = len(points_of(sweep))
    table, has_all_columns = printed_tables.table(sweep, shown, verbose=verbose)
    rest: list[str] = []
    if len(shown) < points or not has_all_columns:
        rest.append(Wording("--verbose", python=".means") + f" has all columns of all {points} points.")
    if len(advice) < len(sweep.advice):
        rest.append(Wording("--verbose", python=".advice") + " has more advice.")
    rest += [*_about_costs(sweep), *captions.guarantee(sweep), *_about_mark(sweep), NOT_PRIVATE]
    notes = " ".join(map(reader, rest))
    cautions = " ".join(captions.cautions(sweep))
    heading = f"{captions.title(sweep)} on the {sweep.engine} engine, means of {counted(sweep.trials, 'trial')}"
    remarks = list(filter(None, [*_advice(sweep, advice, verbose=verbose), cautions, notes]))
    means: list[layout.Part] = [heading, table, *_baselines(sweep), *_about_scores(sweep, shown)]
    return [layout.TextSection("", means), layout.TextSection("", remarks)]


def _advice(sweep: SweepRecord, entries: Sequence[AdviceEntry], *, verbose: bool) -> Iterator[str]:
    for entry in entries:
        remedy = f"; {entry['remedy']}" if entry["remedy"] else ""
        yield f"{captions.where(sweep.varied, entry['points'])}, {entry['problem']}{remedy}."
        if verbose and 1 < len(entry["points"]) < len(points_of(sweep)) and len(sweep.varied) > 1:
            listed = (_values_at(sweep, point) for point in entry["points"])
            yield f"These points are {', '.join(listed)}."


def _values_at(sweep: SweepRecord, point: Mapping[str, Any]) -> str:
    texts = (value_of(key, value, sweep.varied[key]) for key, value in point.items())
    return f"({', '.join(texts)})"


def _baselines(sweep: SweepRecord) -> Iterator[str]:
    """Yields a sentence for each score, with what a reader should compare it to."""
    for score in scores.shown(sweep):
        points = [point for point in points_of(sweep) if not scores.is_misleading(sweep, point, score)]
        at_points = [scores.baselines(point, score) for point in points]
        non_private, unknowing = (_score_span([one[name] for one in at_points]) for name in at_points[0])
        baseline = "by guessing" if score is Score.AUC else "for the best constant"
        yield f"The {score.printed} is {non_private} without privacy, and {unknowing} {baseline}."


def _score_span(values: Sequence[float | None]) -> str:
    known = [value for value in values if value is not None]
    if not known:  # as in the pickle of an earlier version
        return "not known"
    return " to ".join(dict.fromkeys(f"{end:.3f}" for end in (min(known), max(known))))


def _about_scores(sweep: SweepRecord, shown: Sequence[PointMeans]) -> Iterator[str]:
    """Explains the scores that stand in parentheses, or are left out."""
    if any(scores.is_too_optimistic(sweep, point) for point in shown):
        yield "A score in parentheses is too optimistic: it omits the runs without a model."
    if any(scores.is_misleading(sweep, point, Score.ACCURACY) for point in shown):
        yield "The accuracy is left out where the model flags rare cases at a low threshold."


def _about_costs(sweep: SweepRecord) -> Iterator[str]:
    if sweep.engine != "population":
        unit = quantities.time_unit(sweep)
        yield f"{unit.name.capitalize()} are {sweep.clock}, and messages are for each peer."
    elif not captions.has_unproved_points(sweep):  # no peers run a user's mechanism
        yield with_options("For time and messages, use {}.", "--engine virtual")


def _about_mark(sweep: SweepRecord) -> Iterator[str]:
    if captions.has_unproved_points(sweep):
        cause = "" if sweep.engine == "population" else " on that network"
        yield f"At *, {captions.what_is_proved(sweep)}{cause}."
