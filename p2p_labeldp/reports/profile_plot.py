"""The figure of privacy profiles, which shows delta against epsilon for each adversary."""

import math
from collections.abc import Mapping, Sequence
from typing import Any

from p2p_labeldp.reports import plots


def privacy_profiles(epsilons: Sequence[float], deltas: Mapping[str, Sequence[float]], *, axes: Any = None) -> Any:
    """Plots delta against epsilon, and returns the axes. ``deltas`` has one value for each epsilon, by adversary.

    The default axes are new ones of ``pyplot``, which a notebook shows. Given ``axes`` keep the user's style.
    """
    with plots.given_or_new(axes) as panel:
        for adversary, values in deltas.items():
            panel.plot(epsilons, [value if value > 0 else math.nan for value in values], label=adversary)
        panel.set(xlabel="epsilon", ylabel="delta", yscale="log")
        panel.legend()
    return panel
