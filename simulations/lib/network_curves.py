"""Runs all curves of a simulation of a network, and writes the table, the figure and the result."""

import math
from collections.abc import Iterable, Iterator
from dataclasses import asdict, replace

from lib.finished import once
from lib.frame import Simulation
from lib.network_picture import draw
from lib.network_rounds import (
    EPSILONS,
    HONEST,
    MANY_CLIENTS,
    NOT_PRIVATE,
    REDUCED,
    Curve,
    Data,
    Plan,
    one_thread,
    run_curve,
)
from lib.network_table import Claims, Row, failures, header

FOLDERS = {
    "data-dir": "directory of the data set's files",
    "parts": "folder for finished curves, which a later run reads",
}
QUICK = "4 rounds of 4 clients at eps1 = 500; checks only the number of parameters"


def curves(plan: Plan) -> list[Curve]:
    """Returns all curves to run."""
    moments = [(REDUCED, epsilon) for epsilon in plan.levels] + [(HONEST, epsilon) for epsilon in plan.honest]
    return [
        Curve(noise=NOT_PRIVATE, epsilon=math.inf, mode="clipped", rounds=plan.rounds),
        *(Curve(noise=noise, epsilon=epsilon, mode="moments", rounds=plan.rounds) for noise, epsilon in moments),
        Curve(noise=REDUCED, epsilon=max(plan.levels), mode="exact", rounds=plan.every),
    ]


def quick(plan: Plan) -> Plan:
    """Returns a plan that only shows that the code runs."""
    return replace(plan, rounds=4, cohort=4.0, every=2, levels=EPSILONS[-1:], honest=EPSILONS[-1:])


def train(plan: Plan, curve: Curve, data: Data) -> Iterator[Row]:
    """Runs a curve and measures it on held-out rows."""
    for at in run_curve(plan, curve, data):
        seen = plan.network.predict(at.parameters, plan.seen(data.test)) == data.test_labels
        yield Row(
            noise=curve.noise,
            epsilon_direction=curve.epsilon,
            mode=curve.mode,
            round=at.round,
            accuracy=round(float(seen.mean()), 4),
            tested=len(seen),
            sigma=at.sigma,
            honest_sigma=at.honest_sigma,
            central_epsilon=at.central_epsilon,
            central_delta=plan.target[1],
            rate=at.rate,
            reports=at.reports,
            refused=at.refused,
            cpu_seconds=at.cpu_seconds,
            parameters=plan.network.dimension,
            population=plan.population,
            expected_cohort=plan.cohort,
            images=plan.images,
            data="verified" if data.verified else "unverified",
        )


def play(plan: Plan, chosen: Iterable[Curve], data: Data, simulation: Simulation) -> list[Row]:
    """Runs all curves. Those that an earlier run saved are read."""
    one_thread()
    rows: list[Row] = []
    for curve in chosen:
        rows += once(simulation, curve.name, Row, lambda curve=curve: _with_progress(curve, train(plan, curve, data)))
    return rows


def _with_progress(curve: Curve, rows: Iterable[Row]) -> Iterator[Row]:
    for row in rows:
        print(f"{curve.name:<30} round {row.round:>4}  {row.accuracy:.4f}  {row.cpu_seconds:7.1f} s", flush=True)
        yield row


def run(
    simulation: Simulation,
    plan: Plan,
    data: Data,
    *,
    claims: Claims,
    title: str,
    many_clients: tuple[Plan, Data] | None = None,
) -> int:
    """Runs all curves, writes table and figure, and returns the exit status.

    ``many_clients`` has the plan and the data of one more curve, which a quick run leaves out.
    """
    if simulation.quick:
        plan = quick(plan)
    rows = play(plan, curves(plan), data, simulation)
    if many_clients and not simulation.quick:
        large_plan, large_data = many_clients
        curve = Curve(noise=MANY_CLIENTS, epsilon=max(EPSILONS), mode="moments", rounds=large_plan.rounds)
        rows += play(large_plan, [curve], large_data, simulation)
    simulation.write_table((asdict(row) for row in rows), header=header(rows, plan))
    draw(rows, simulation, plan, title)
    found = list(failures(rows, plan, claims))
    if simulation.quick:
        found = [line for line in found if "parameters" in line]
    return simulation.verdict(
        found, held="the number of parameters is right" if simulation.quick else "all claims hold"
    )
