"""Passes on what ``run`` would advise for the runs of a sweep: each advice once, with the points that it applies to.

``reports.result_warnings`` and ``reports.loss_advice`` decide what is due for one run, and which value would help. A
sweep saves that with the run. At the end it takes the value that helps all runs, and says how to give it to this very
sweep, where the setting may be varied or given already.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

import msgspec

from p2p_labeldp.common_settings import ADVERSARY, CLUSTER_SIZE, EPSILON, CommonSetting
from p2p_labeldp.config.changes import EXCLUSIVE, parsed
from p2p_labeldp.config.grid import Grid, Point
from p2p_labeldp.defaults import LOSS_IF_PEERS_LEAVE
from p2p_labeldp.experiment import loss_remedy
from p2p_labeldp.reports import loss_advice, result_warnings
from p2p_labeldp.results.result import MAIL, TOLERATED_LOSS, ConditionsResult, Result
from p2p_labeldp.sweeping.computing.setting_names import name_of, text_of
from p2p_labeldp.sweeping.record import LOST_CLUSTERS, AdviceEntry
from p2p_labeldp.user_io.remedies import Wording, with_options

_LOST_REPORTS = "lost-reports"
_STRICTER_THAN_REAL = "low-tolerated-loss"


class _Words(NamedTuple):
    """A warning without the numbers of one run. ``otherwise`` is the remedy if no value of the ``setting`` helps."""

    problem: str
    setting: CommonSetting | None = None
    otherwise: str = ""


_WARNINGS = {
    "large-epsilon": _Words("epsilon gives only weak protection", EPSILON),
    "outside-proof": _Words("calls could fail, which the proof does not cover", ADVERSARY),
    "small-clusters": _Words(
        "delta is large, because clusters are small", CLUSTER_SIZE, "use more peers for larger ones"
    ),
    "delta": _Words("delta is too large for so many peers", otherwise="leave out mechanism.delta"),
    "unverified": _Words("the data differ from the published data set", otherwise="fetch it again to compare results"),
}
"""The warnings that are passed on, by their code. A sweep's answer has the others in its notes, or warns of them."""


class Advice(msgspec.Struct):
    """What ``run`` would advise for one run: the ``code`` of its warning, and the ``value`` that helps, if any.

    Lost clusters also have a ``remedy`` in words, the ``tolerated_loss`` that they had, and the clause with the
    remedy's ``limit`` in real rounds. If the network has cost clusters or reports, ``settings`` replaces the ``value``.
    """

    code: str
    value: Any = None
    remedy: str = ""
    tolerated_loss: float | None = None
    limit: str = ""
    settings: dict[str, Any] = {}


_ByPoint = Mapping[Point, Sequence[Advice]]


def of_run(result: Result, tolerated_loss: float) -> list[Advice]:
    """Returns the advice for one run."""
    advice = [] if result.conditions is None else list(_after_losses(result, result.conditions, tolerated_loss))
    for caution in result_warnings.due(result):
        if caution.code in _WARNINGS:
            advice.append(Advice(caution.code, _value_in(caution.option, _WARNINGS[caution.code].setting)))
    return advice


def _after_losses(result: Result, conditions: ConditionsResult, tolerated_loss: float) -> Iterator[Advice]:
    remedy = str(loss_advice.remedy(result, conditions))
    limit = loss_advice.limit_in_real_rounds(result, conditions) if remedy else ""
    if conditions.remedy:
        code = LOST_CLUSTERS if conditions.lost_clusters else _LOST_REPORTS
        yield Advice(code, limit=limit, settings=conditions.remedy)
    elif conditions.lost_clusters:
        is_exact = conditions.leaving and not conditions.settings.affect_messages
        yield Advice(
            LOST_CLUSTERS, conditions.tolerated_loss_needed if is_exact else None, remedy, tolerated_loss, limit
        )
    if loss_advice.is_stricter_than_real_rounds(result, conditions):
        yield Advice(_STRICTER_THAN_REAL)


def _value_in(option: str, setting: CommonSetting | None) -> Any:
    if not option or setting is None:
        return None
    return parsed(setting.key + "=" + option.removeprefix(setting.option).strip()).value


def of_sweep(grid: Grid, by_point: _ByPoint) -> list[AdviceEntry]:
    """Returns ``Sweep.advice``. ``by_point`` has every point that could run, with the advice of all its runs."""
    entries = [
        *_about_lost_clusters(grid, by_point),
        *_about_the_network(grid, by_point),
        *_about_real_rounds(grid, by_point),
        *_about_warnings(grid, by_point),
    ]
    return [entry | {"remedy": str(grid.first.entry.reader(entry["remedy"]))} for entry in entries]


def _entry(
    grid: Grid, code: str, points: Sequence[Point], problem: str, remedy: str, settings: dict[str, Any]
) -> AdviceEntry:
    named = [dict(zip(grid.varied, point, strict=True)) for point in points]
    return {"code": code, "points": named, "problem": problem, "remedy": remedy, "settings": settings}


def _with_code(by_point: _ByPoint, code: str) -> dict[Point, list[Advice]]:
    chosen = {point: [one for one in advice if one.code == code] for point, advice in by_point.items()}
    return {point: advice for point, advice in chosen.items() if advice}


def _about_lost_clusters(grid: Grid, by_point: _ByPoint) -> Iterator[AdviceEntry]:
    """Yields one entry for the points that a tolerated loss would have saved, and one for each other remedy."""
    savable: dict[Point, list[Advice]] = {}
    by_other_remedy: dict[str, list[Point]] = defaultdict(list)
    for point, advice in _with_code(by_point, LOST_CLUSTERS).items():
        if any(one.settings for one in advice):
            continue
        if beyond_saving := [one for one in advice if one.value is None]:
            by_other_remedy[beyond_saving[0].remedy + beyond_saving[0].limit].append(point)
        else:
            savable[point] = advice
    if savable:
        runs = [one for advice in savable.values() for one in advice]
        worst = max(runs, key=lambda one: one.value)
        problem = "clusters were lost, because " + _explain_limit(grid, {one.tolerated_loss for one in runs})
        remedy = worst.remedy + _how_to_tolerate(grid, list(savable), list(by_point)) + worst.limit
        yield _entry(grid, LOST_CLUSTERS, list(savable), problem, remedy, {TOLERATED_LOSS: worst.value})
    for remedy, points in by_other_remedy.items():
        yield _entry(grid, LOST_CLUSTERS, points, "clusters were lost", remedy, {})


def _about_the_network(grid: Grid, by_point: _ByPoint) -> Iterator[AdviceEntry]:
    """Yields one entry for all points whose network has cost reports, with the largest value of each setting."""
    advised = {point: [one for one in advice if one.settings] for point, advice in by_point.items()}
    points = [point for point, advice in advised.items() if advice]
    runs = [one for point in points for one in advised[point]]
    if not runs:
        return
    settings = loss_remedy.for_all([one.settings for one in runs])
    remedy = loss_advice.would_save_reports(settings)
    varied = [key for key in settings if key in grid.varied]
    if len(varied) == len(settings) and all(settings[key] not in grid.varied[key] for key in varied):
        remedy += with_options(", so add that to {}", "--vary")
    if MAIL not in settings:
        remedy += max((one.limit for one in runs), key=len)
    loses_clusters = all(any(one.code == LOST_CLUSTERS for one in advised[point]) for point in points)
    code, problem = (LOST_CLUSTERS, "clusters were lost") if loses_clusters else (_LOST_REPORTS, "reports were lost")
    yield _entry(grid, code, points, problem, remedy, settings)


def _about_real_rounds(grid: Grid, by_point: _ByPoint) -> Iterator[AdviceEntry]:
    if points := list(_with_code(by_point, _STRICTER_THAN_REAL)):
        remedy = "a real round has " + loss_advice.setting(TOLERATED_LOSS, LOSS_IF_PEERS_LEAVE)
        yield _entry(grid, _STRICTER_THAN_REAL, points, "reports were lost with a low tolerated loss", remedy, {})


def _explain_limit(grid: Grid, tolerated_losses: set[float | None]) -> str:
    if len(tolerated_losses) > 1:
        return "more members were missing than tolerated"
    [share] = tolerated_losses
    name = "tolerated loss" if TOLERATED_LOSS in grid.first.given else "default tolerated loss"
    return f"only {share:g} of their members may be missing (the {name})"


def _how_to_tolerate(grid: Grid, affected: Sequence[Point], finished: Sequence[Point]) -> str:
    """Returns the end of the sentence that names the tolerated loss."""
    if TOLERATED_LOSS in grid.varied:
        is_tried = _has_unaffected_value(grid, TOLERATED_LOSS, affected, finished)
        return "" if is_tried else with_options(", so add that value to {}", "--vary")
    instead = " in place of yours" if TOLERATED_LOSS in grid.first.typed else ""
    return Wording(", so give that with --set", python=", so give that in settings") + instead


def _about_warnings(grid: Grid, by_point: _ByPoint) -> Iterator[AdviceEntry]:
    for code, (problem, setting, otherwise) in _WARNINGS.items():
        affected = _with_code(by_point, code)
        if not affected:
            continue
        values = {one.value for advice in affected.values() for one in advice}
        if setting is None or None in values:  # a value that one point would refuse is no remedy for the sweep
            yield _entry(grid, code, list(affected), problem, otherwise, {})
            continue
        value = max(values)
        remedy = _how_to_set(grid, setting, value, list(affected), list(by_point))
        yield _entry(grid, code, list(affected), problem, remedy, {setting.key: value})


def _how_to_set(
    grid: Grid, setting: CommonSetting, value: Any, affected: Sequence[Point], finished: Sequence[Point]
) -> str:
    """Says how this sweep gets the value. Returns nothing if one of its varied values helps already."""
    rivals = [setting.key, *EXCLUSIVE.get(setting.key, ())]
    varied = next((key for key in rivals if key in grid.varied), None)
    if varied is not None and _has_unaffected_value(grid, varied, affected, finished):
        return ""
    text = text_of(value)
    if varied == setting.key:
        return f"add {text} to the values of {name_of(varied)}"
    if varied is not None:
        option = Wording(f"--vary {setting.option[2:]}={text}", python=f"vary={{{setting.name!r}: [{value!r}]}}")
        return "use " + option + f" in place of {varied}"
    option = Wording(f"{setting.option} {text}", python=f"settings={{{setting.key!r}: {value!r}}}")
    typed = next((grid.first.names[key] for key in rivals if key in grid.first.typed), None)
    return "use " + option + ("" if typed is None else f" in place of your {typed}")


def _has_unaffected_value(grid: Grid, key: str, affected: Sequence[Point], finished: Sequence[Point]) -> bool:
    position = list(grid.varied).index(key)
    return bool({point[position] for point in finished} - {point[position] for point in affected})
