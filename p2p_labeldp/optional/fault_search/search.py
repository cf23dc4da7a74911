"""Runs the scenarios of many seeds, and reduces failing ones to the faults that make them fail."""

import itertools
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable
from contextlib import closing
from dataclasses import dataclass, replace
from functools import partial

import msgspec

from p2p_labeldp.engines import tasks
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.optional.fault_search import scenario, sum_scenario, turnout_faults, visit_faults
from p2p_labeldp.optional.fault_search.checks import invariants
from p2p_labeldp.optional.fault_search.letter_run import LetterScenarioRun
from p2p_labeldp.optional.fault_search.scenario import Scenario, ScenarioResult
from p2p_labeldp.optional.fault_search.scenario_run import ScenarioRun
from p2p_labeldp.optional.fault_search.shrinking import needed_faults
from p2p_labeldp.optional.fault_search.studies import run as study_run
from p2p_labeldp.optional.fault_search.studies import scenario as study_scenario
from p2p_labeldp.optional.fault_search.studies.scenario import StudyScenario
from p2p_labeldp.optional.fault_search.turnout_run import TurnoutScenarioRun
from p2p_labeldp.optional.fault_search.visit_run import VisitScenarioRun
from p2p_labeldp.runtime.virtual.faults import AnyFault

SCENARIOS_A_TASK = 50  # on Dask; about a second of work


class Failure(msgspec.Struct, frozen=True, kw_only=True):
    """A scenario that violates an invariant.

    ``faults`` lists the faults needed to cause the violation, and ``kept`` their indices among the scenario's faults.
    """

    seed: int
    broken: list[str]
    trace_hash: str
    kept: list[int]
    faults: tuple[AnyFault, ...]


class Summary(msgspec.Struct, frozen=True, kw_only=True):
    """Results of many scenarios."""

    first_seed: int
    preset: str
    scenarios: int
    messages: int
    reports: int
    outcomes: dict[str, int]
    mates_drawn: int
    mate_p_value: float
    failures: list[Failure]
    adversary: str | None = None  # as it was given
    sites: int | None = None
    rounds: int = 0

    @property
    def has_biased_selection(self) -> bool:
        """Whether a test over all scenarios finds that peers do not select a member uniformly."""
        return self.mate_p_value < invariants.MATE_FAILURE

    @property
    def failed(self) -> bool:
        """Whether a scenario violates an invariant, or the selection of members is biased."""
        return bool(self.failures) or self.has_biased_selection


def draw(seed: int, preset: str, *, mechanism: str, early_endings: bool, adversary: str | None = None) -> Scenario:
    """Draws the scenario of a seed for ``resampling`` or ``masked_counts``. Only the first has an ``adversary``.

    Raises:
        ConfigurationError: An argument is unknown or out of range, or does not fit the others.
    """
    if mechanism == "resampling":
        return scenario.draw(seed, preset, early_endings=early_endings, adversary=adversary)
    if mechanism != "masked_counts":
        raise ConfigurationError(f"{mechanism!r} given; it must be resampling or masked_counts", field="--mechanism")
    if adversary is not None:
        raise ConfigurationError(f"{adversary!r} given, but masked counts have none; leave it out", field="--adversary")
    return sum_scenario.draw(seed, preset, early_endings=early_endings)


@dataclass(frozen=True, slots=True, kw_only=True)
class ScenarioKind:
    """What a search simulates: studies of so many ``sites``, or otherwise rounds, with the faults of a ``preset``.

    With ``early_endings``, a phase ends as soon as all peers are done.

    Raises:
        ConfigurationError: A field does not fit a study.
    """

    preset: str
    mechanism: str = "resampling"
    early_endings: bool = False
    adversary: str | None = None
    sites: int | None = None

    def __post_init__(self) -> None:
        if self.sites is None:
            return
        for option, value, allowed, reason in (
            ("--mechanism", self.mechanism, ("resampling",), "a study runs only resampling"),
            ("--adversary", self.adversary, (None, "malicious"), "a study always protects against a malicious learner"),
            ("--early-endings", self.early_endings, (False,), "a study always ends as soon as all sites are done"),
        ):
            if value not in allowed:
                raise ConfigurationError(f"given with --sites, but {reason}; leave it out", field=option)

    def scenario(self, seed: int) -> Scenario | StudyScenario:
        """Draws the scenario of a seed."""
        if self.sites is not None:
            return study_scenario.draw(seed, preset=self.preset, sites=self.sites)
        return draw(
            seed, self.preset, mechanism=self.mechanism, early_endings=self.early_endings, adversary=self.adversary
        )


def play(drawn: Scenario | StudyScenario) -> ScenarioResult:
    """Simulates a scenario, and checks the invariants of its mechanism."""
    if isinstance(drawn, StudyScenario):
        return study_run.play(drawn)
    if drawn.study.terms.mail in visit_faults.MAIL_SECONDS:
        return VisitScenarioRun(drawn).verdict()
    if drawn.study.terms.mail == turnout_faults.MAIL_SECONDS:
        return TurnoutScenarioRun(drawn).verdict()
    if drawn.study.terms.mail:
        return LetterScenarioRun(drawn).verdict()
    run = ScenarioRun if drawn.study.terms.masking is None else sum_scenario.SumScenarioRun
    return run(drawn).verdict()


def only[Drawn: Scenario | StudyScenario](drawn: Drawn, places: Iterable[int]) -> Drawn:
    """Returns the scenario with only the faults at ``places``. A wrong index raises ``ConfigurationError``."""
    indices = sorted(set(places))
    if indices and not 0 <= indices[0] <= indices[-1] < len(drawn.faults):
        raise ConfigurationError(
            f"{indices} given; the scenario has {len(drawn.faults)} faults, counted from 0", field="--only"
        )
    return replace(drawn, faults=tuple(drawn.faults[i] for i in indices))


def shrink(drawn: Scenario | StudyScenario) -> list[int]:
    """Returns the indices of a minimal subset of the scenario's faults that still violates an invariant."""
    return needed_faults(len(drawn.faults), lambda kept: bool(play(only(drawn, kept)).broken))


def search(
    first_seed: int,
    kind: ScenarioKind,
    count: int,
    *,
    enough: int = 10,
    watch: Callable[[ScenarioResult], None] = lambda _: None,
    dask: str | None = None,
) -> Summary:
    """Runs the scenarios of ``count`` consecutive seeds.

    Args:
        enough: Number of failing scenarios after which the search stops.
        watch: Gets the result of each scenario.
        dask: Address of a Dask scheduler, whose workers run the scenarios. The summary is the same.
    """
    outcomes = Counter[str]()
    shifts: dict[int, dict[int, int]] = defaultdict(Counter)
    failures: list[Failure] = []
    messages = reports = finished = rounds = 0
    seeds = range(first_seed, first_seed + count)
    step = 1 if dask is None else SCENARIOS_A_TASK
    parts = [seeds[start : start + step] for start in range(0, count, step)]
    with closing(tasks.results(partial(_play_all, kind), parts, dask=dask, ordered=True)) as results:
        for verdict in itertools.chain.from_iterable(results):
            watch(verdict)
            finished += 1
            rounds += verdict.rounds
            messages += verdict.messages
            reports += verdict.reports
            outcomes.update(verdict.outcomes)
            for size, shift in verdict.shifts:
                shifts[size][shift] += 1
            if verdict.broken:
                failures.append(failure(kind.scenario(verdict.seed), verdict))
                if len(failures) >= enough:
                    break
    return Summary(
        first_seed=first_seed,
        preset=kind.preset,
        scenarios=finished,
        messages=messages,
        reports=reports,
        outcomes=dict(sorted(outcomes.items())),
        mates_drawn=sum(sum(counts.values()) for counts in shifts.values()),
        mate_p_value=invariants.mate_p_value(shifts),
        failures=failures,
        adversary=kind.adversary,
        sites=kind.sites,
        rounds=rounds,
    )


def _play_all(kind: ScenarioKind, seeds: range) -> list[ScenarioResult]:
    return [play(kind.scenario(seed)) for seed in seeds]


def failure(drawn: Scenario | StudyScenario, verdict: ScenarioResult) -> Failure:
    """Reduces a failing scenario to the faults that are needed to make it fail."""
    kept = shrink(drawn)
    return Failure(
        seed=drawn.seed,
        broken=verdict.broken,
        trace_hash=verdict.trace_hash,
        kept=kept,
        faults=tuple(drawn.faults[i] for i in kept),
    )
