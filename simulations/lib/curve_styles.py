"""The name and the look that each mechanism has in all figures. The colours are those of ``compare --epsilons``."""

from dataclasses import dataclass
from typing import Any

from p2p_labeldp.reports import plots


@dataclass(frozen=True, slots=True, kw_only=True)
class Style:
    """How a curve is named and drawn, in Matplotlib's terms."""

    name: str
    colour: str
    marker: str = ""
    line: str = "-"

    def options(self, **changes: Any) -> dict[str, Any]:
        """Returns the keyword arguments of ``plot`` or ``errorbar``."""
        return {"label": self.name, "color": self.colour, "marker": self.marker, "linestyle": self.line} | changes


RESAMPLING = Style(name="resampling", colour=plots.MODEL, marker="^")
RANDOMIZED_RESPONSE = Style(name="randomized response", colour=plots.FLIPPING, marker="s")
WITHOUT_PRIVACY = Style(name="without privacy", colour=plots.LOCAL, line=":")
DP_SGD = Style(name="DP-SGD", colour=plots.DP_SGD, marker="D", line="--")
SHUFFLER = Style(name="trusted shuffler", colour=plots.SHUFFLE, line="-.")
CLUSTER_RR = Style(name="ClusterRR", colour="tab:blue", marker="o")
ONE_STAGE = Style(name="RRWithPrior, one stage", colour="tab:cyan", marker="d")
TWO_STAGES = Style(name="RRWithPrior, two stages", colour="tab:brown", marker="v")

OTHER_COLOURS = ("tab:blue", "tab:red", "black", "tab:cyan", "tab:brown", "tab:pink", "tab:olive", "navy")
"""Colours for a figure without these mechanisms. None is that of resampling or of randomized response."""
