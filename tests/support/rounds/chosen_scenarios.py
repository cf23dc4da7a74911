"""The search for faults on seeds that need not be consecutive, so that a small sweep can keep the useful ones."""

from collections.abc import Iterable
from typing import Any, NamedTuple

from p2p_labeldp.optional.fault_search import search


class Findings(NamedTuple):
    failures: list[search.Failure]
    reports: int
    outcomes: set[str]


def search_seeds(seeds: Iterable[int], preset: str, **options: Any) -> Findings:
    """Runs the scenario of each seed. ``options`` are fields of ``search.ScenarioKind``."""
    summaries = [search.search(seed, search.ScenarioKind(preset=preset, **options), 1) for seed in seeds]
    failures = [failure for summary in summaries for failure in summary.failures]
    outcomes = {outcome for summary in summaries for outcome in summary.outcomes}
    return Findings(failures, sum(summary.reports for summary in summaries), outcomes)
