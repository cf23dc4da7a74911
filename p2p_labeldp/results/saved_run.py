"""Reads a saved run for the report page: totals, sizes and times.

No label, name or label request leaves this module, so the page cannot show one.
"""

import hashlib
import json
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path, PurePath
from typing import Any

import msgspec

from p2p_labeldp import events
from p2p_labeldp.config import saved_sweeps
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import (
    Accepted,
    Counted,
    Ended,
    Event,
    Pooled,
    Ready,
    Rejected,
    Settled,
    Signed,
    SumEnded,
    Tallied,
)
from p2p_labeldp.results import result as results
from p2p_labeldp.results.adversaries import SITE, mechanism_code
from p2p_labeldp.results.result import Result, infer_engine
from p2p_labeldp.results.verdict import Usefulness, Verdict


@dataclass(frozen=True, slots=True, kw_only=True)
class Phase:
    """Name, start and end of a phase, in seconds since the round opened."""

    name: str
    begin: float
    end: float


@dataclass(frozen=True, slots=True, kw_only=True)
class RunTotals:
    """Totals of a run's events.

    Args:
        phases: Phases in order; empty if the events have no times.
        reasons: Number of peers that did not report, by reason.
        holding: Minimum pool size of each cluster.
        refused: Number of refused messages.
        last_report: Time of the last accepted report; None if there is none.
    """

    phases: Sequence[Phase]
    reasons: Mapping[str, int]
    holding: Mapping[int, int]
    refused: int
    last_report: float | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class SavedRun:
    """A saved run: the name of its directory, its result, its configuration by section, and totals of its events."""

    name: str
    result: Result
    config: Mapping[str, Mapping[str, Any]]
    happened: RunTotals

    @property
    def mechanism(self) -> str:
        """``resampling``, ``permute`` (a trusted shuffler), or the name of a central mechanism."""
        return mechanism_code(str(self.config["mechanism"]["kind"]), str(self.config["exchange"]["kind"]))

    @property
    def data(self) -> str:
        """Name of the data set, or file name of the user's table.

        The directory is left out because the page can be shared.
        """
        data = self.config.get("data", {})
        if data.get("csv") is not None:
            return f"{PurePath(str(data['csv'])).name}, labels: {data.get('label')}"
        return str(data.get("name") or "not stated")

    @property
    def engine(self) -> str:
        """Description of the run's engine."""
        return {
            "population": "arrays in memory, without messages",
            "virtual": "peers on a simulated network",
            "processes": "processes on a network",
        }[infer_engine(self.result)]


def read(directory: str | Path) -> SavedRun:
    """Reads the directory of a saved run.

    Raises:
        ConfigurationError: A file is missing or invalid.
    """
    saved_sweeps.refuse(directory, field="DIR")
    path = Path(directory)
    try:
        result = results.from_json((path / "result.json").read_bytes())
        config_bytes = (path / "config.json").read_bytes()
        config = json.loads(config_bytes)
        with (path / "facts.jsonl").open("rb") as lines:
            happened = add_up(events.decode(line) for line in lines)
    except (OSError, ValueError) as exc:  # a path with a null character is a ValueError, too
        reason = exc.strerror if isinstance(exc, OSError) else exc
        raise ConfigurationError(f"{str(path)!r} is not the directory of a saved run: {reason}", field="DIR") from exc
    except ConfigurationError as exc:
        raise ConfigurationError(f"{str(path)!r} is not a complete run: {exc}", field="DIR") from exc
    if hashlib.sha256(config_bytes).hexdigest() != result.config_hash:
        raise ConfigurationError(f"{str(path)!r} has the config.json of another run", field="DIR")
    if result.open_to_all is None and _is_of_real_peers(result):  # earlier versions saved only the setting
        key = config.get("policy", {}).get("enrolment_key")
        result = msgspec.structs.replace(result, open_to_all=key is None)
    if result.round_seconds is None and result.messages is not None:  # earlier versions saved only the events
        result = msgspec.structs.replace(result, round_seconds=happened.last_report)
    if (learner := result.learner) is not None and learner.method == "plain" and "corrected" in learner.fitted_to:
        from p2p_labeldp.migrations.corrected_runs import method_of_result  # migration: up to 0.15.0, this was `plain`

        learner = msgspec.structs.replace(learner, method=method_of_result(learner.method, learner.fitted_to))
        result = msgspec.structs.replace(result, learner=learner)
    result = msgspec.structs.replace(result, verdict=corrected_verdict(result.verdict))
    return SavedRun(name=path.resolve().name, result=result, config=config, happened=happened)


def corrected_verdict(saved: Verdict | None) -> Verdict | None:
    """Returns a verdict from a file as it is shown. An earlier version may have compared with a worse constant."""
    if saved is None or not any(one.rows for one in saved.classes):
        return saved
    rows = {one.label: one.rows for one in saved.classes}
    if rows.get(saved.commonest) != max(rows.values()):
        from p2p_labeldp.migrations.earlier_baselines import (
            with_best_constant,  # migration: up to 0.9.0, it was estimated
        )

        saved = with_best_constant(saved)
    if _is_overrated(saved):
        from p2p_labeldp.migrations.earlier_baselines import (
            as_hardly_useful,  # migration: those versions asked for less
        )

        saved = as_hardly_useful(saved)
    return saved


def _is_overrated(verdict: Verdict) -> bool:
    """Returns whether a verdict calls a model useful that may be no better than the best constant."""
    lowest_accuracy = min(verdict.accuracy, *verdict.interval)
    may_be_beaten = verdict.risk is None and lowest_accuracy <= verdict.constant_accuracy
    is_by_chance = verdict.sentence.startswith("useful only by chance")  # the model of a single cluster
    return verdict.usefulness is Usefulness.USEFUL and (may_be_beaten or is_by_chance)


def _is_of_real_peers(result: Result) -> bool:
    """Whether a result is that of a real learner outside a study. Only real learners count a turnout."""
    return result.turnout is not None and all(view.view != SITE for view in result.views)


def add_up(facts: Iterable[Event]) -> RunTotals:
    """Returns the totals of the events.

    Phase times come from the events that every peer emits at the end of a phase, never from label requests. A deployed
    learner only has its own events, so the time between rosters and first report is one phase. The same holds under the
    rule of the agreed pool, where each cluster goes on as soon as it has its pool.
    """
    times: dict[type[Event], tuple[float, float]] = {}
    reasons: Counter[str] = Counter()
    holding: dict[int, int] = {}
    refused = 0
    for event in facts:
        match event:
            case Ended(reason=reason) if reason is not None:
                reasons[reason.value] += 1
            case Rejected():
                refused += event.count
            case Signed():
                holding[event.cluster] = event.holding_minimum
        if isinstance(event, Signed | Ready | Tallied | Pooled | Accepted | Counted | Settled | SumEnded | Ended):
            first, last = times.get(type(event), (event.at, event.at))
            times[type(event)] = min(first, event.at), max(last, event.at)
    last_report = times[Accepted][1] if Accepted in times else None
    return RunTotals(phases=_phases(times), reasons=reasons, holding=holding, refused=refused, last_report=last_report)


def _phases(times: Mapping[type[Event], tuple[float, float]]) -> list[Phase]:
    latest = max((last for _, last in times.values()), default=0.0)
    if Signed not in times or latest <= 0:  # the population engine has no times
        return []
    signed = times[Signed][1]
    phases = [Phase(name="join", begin=0.0, end=signed)]
    if Accepted not in times:  # a real learner under the rule of 0.2.0 records no end of such a round
        if latest > signed:
            phases.append(Phase(name="without any report", begin=signed, end=latest))
        return phases
    accepted = times[Accepted]
    if Counted in times:
        return [*phases, Phase(name="masked sums", begin=signed, end=accepted[1])]
    if Ready in times and Tallied in times and Pooled not in times:
        ready = times[Ready][0]
        tallied = times[Tallied][1]
        phases.append(Phase(name="exchange", begin=signed, end=ready))
        phases.append(Phase(name="closing", begin=ready, end=tallied))
        begin = tallied
    else:
        name = "exchange and pools" if Pooled in times else "exchange and closing"
        phases.append(Phase(name=name, begin=signed, end=accepted[0]))
        begin = accepted[0]
    return [*phases, Phase(name="reports", begin=begin, end=max(begin, accepted[1]))]
