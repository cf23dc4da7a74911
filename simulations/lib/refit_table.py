"""The table of ``refit_pretrained.py``: its rows by curve, and each curve's share of the possible gain."""

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace
from statistics import fmean

import p2p_labeldp
from lib.network_rounds import MODES, NOT_PRIVATE, SEED
from lib.refit_tasks import ALPHA, FROM_ZEROS, PLAN, WORDS, WRONG

LEVELS, EIGHTH = (4.0, 16.0, 64.0), 8
"""eps1, and the divisor of d for one more value."""
MIDDLE, SWEPT = 16.0, 64.0
"""eps1 of the curves that draw every report, and of smaller rounds."""


@dataclass(frozen=True, kw_only=True)
class Row:
    """One measurement: the model after ``round`` rounds on held-out rows, and the guarantees for all rounds."""

    task: str
    noise: str
    epsilon_direction: float
    mode: str
    expected_cohort: float
    round: int
    accuracy: float
    loss: float
    tested: int
    sigma: float
    honest_sigma: float
    central_epsilon: float
    central_delta: float
    local_epsilon: float
    most_reports: int
    local_epsilon_of_all: float
    log_prior: float
    log_success_one: float
    log_success_all: float
    rate: float
    reports: int
    cpu_seconds: float
    parameters: int
    population: int
    rows: int
    data: str
    seed: int = SEED
    version: str = p2p_labeldp.__version__


def levels(parameters: int) -> tuple[float, ...]:
    """Returns the values of eps1 for a task with this number of parameters."""
    return (*LEVELS, parameters / EIGHTH)


def of(
    rows: Sequence[Row], task: str, noise: str, epsilon: float, *, cohort: float | None = None, mode: str | None = None
) -> list[Row]:
    """Returns a curve in the order of its rounds, by default the one with the most clients per round.

    Accuracy and loss are means over the seeds.
    """
    means = []
    for by_seed in _by_round(rows, task, noise, epsilon, cohort=cohort, mode=mode):
        accuracy, loss = fmean(row.accuracy for row in by_seed), fmean(row.loss for row in by_seed)
        means.append(replace(by_seed[0], accuracy=accuracy, loss=loss))
    return means


def final_accuracies(rows: Sequence[Row], task: str, noise: str, epsilon: float) -> list[float]:
    """Returns the accuracy of each seed after the last round, with the most clients per round."""
    return [row.accuracy for row in _by_round(rows, task, noise, epsilon)[-1]]


def _by_round(
    rows: Sequence[Row], task: str, noise: str, epsilon: float, *, cohort: float | None = None, mode: str | None = None
) -> list[list[Row]]:
    mode = mode or ("clipped" if noise == NOT_PRIVATE else "moments")
    found = [
        row for row in rows if (row.task, row.noise, row.epsilon_direction, row.mode) == (task, noise, epsilon, mode)
    ]
    wanted = cohort or max((row.expected_cohort for row in found), default=0.0)
    curve = [row for row in found if row.expected_cohort == wanted]
    return [[row for row in curve if row.round == number] for number in sorted({row.round for row in curve})]


def cohorts(rows: Sequence[Row], task: str) -> list[float]:
    """Returns the expected numbers of clients per round of a task, in ascending order."""
    return sorted({row.expected_cohort for row in rows if row.task == task})


def share(rows: Sequence[Row], curve: Sequence[Row]) -> float:
    """Returns a curve's share of the gain that refitting has without privacy: in accuracy for images, in loss for
    words."""
    plain = of(rows, curve[0].task, NOT_PRIVATE, math.inf)

    def worth(row: Row) -> float:
        return -row.loss if row.task in (WORDS, FROM_ZEROS) else row.accuracy

    start = worth(plain[0])
    return (worth(curve[-1]) - start) / (worth(plain[-1]) - start)


def header(rows: Sequence[Row], notes: Sequence[str]) -> list[str]:
    """Returns the header lines of the table."""
    lines = [
        MODES,
        f"central_epsilon is that of sigma at central_delta; the honest sigma is for ({PLAN.target[0]:g},"
        f" {PLAN.target[1]:g})",
        "local_epsilon is of one report, against the learner; most_reports is what no client exceeds but with"
        " probability 1e-6; local_epsilon_of_all is theirs together",
        "log_prior: natural log of the best chance to reconstruct a client's data before any report, a uniform prior;"
        " log_success_one, log_success_all: of its bound after one report and after most_reports",
        f"reconstructed is, of images, features to within {ALPHA:g} in direction; of words, all but {WRONG}",
        "loss is in nats",
        *notes,
    ]
    if any(row.data == "unverified" for row in rows):
        lines.append("unverified: the data files are not the published ones")
    return lines
