"""Draws the accuracy of a network over the rounds."""

import math
from collections.abc import Sequence

from lib import curve_styles
from lib.frame import Simulation
from lib.network_rounds import EPSILONS, HONEST, MANY_CLIENTS, NOISE_NAMES, NOT_PRIVATE, REDUCED, Plan
from lib.network_table import Row, of_curve


def draw(rows: Sequence[Row], simulation: Simulation, plan: Plan, title: str) -> None:
    """Draws the accuracy over the rounds: with both sigmas by eps1, without privacy, and for guessing."""
    with simulation.figure(size=(8.8, 4.2)) as (_, axis):
        plain = of_curve(rows, NOT_PRIVATE, math.inf)
        axis.plot(plain.keys(), plain.values(), **curve_styles.WITHOUT_PRIVACY.options())
        for noise, mark, colour in ((REDUCED, "o-", (0.1, 0.3, 0.75)), (HONEST, "s-", (0.8, 0.1, 0.1))):
            for epsilon, shade in zip(EPSILONS, (0.35, 0.55, 0.75, 0.95), strict=True):
                if line := of_curve(rows, noise, epsilon):
                    name = f"{NOISE_NAMES[noise]}, ε₁ = {epsilon:g}"
                    axis.plot(line.keys(), line.values(), mark, ms=3, color=(*colour, shade), label=name)
        if many := [row for row in rows if row.noise == MANY_CLIENTS]:
            clients = f"{many[0].expected_cohort:,.0f} of {many[0].population:,} clients"
            name = f"{NOISE_NAMES[HONEST]}, ε₁ = {many[0].epsilon_direction:g},\nbut {clients}"
            rounds, accuracies = [row.round for row in many], [row.accuracy for row in many]
            axis.plot(rounds, accuracies, "D--", ms=4, color="darkred", label=name)
        exact = of_curve(rows, REDUCED, max(EPSILONS), "exact")
        axis.plot(exact.keys(), exact.values(), "x", color="k", label=f"every report drawn, ε₁ = {max(EPSILONS):g}")
        axis.axhline(1 / plan.network.dense[-1], ls="-.", lw=1, color="0.5", label="a guess")
        axis.set(xlabel="round", ylabel="accuracy on held-out images")
        axis.set_title(f"{title}\n{plan.cohort:g} of {plan.population:,} clients in a round", fontsize=11)
        axis.set_ylim(bottom=0)
        axis.grid(alpha=0.25)
        axis.legend(fontsize=9, loc="center left", bbox_to_anchor=(1.0, 0.5), frameon=False)
