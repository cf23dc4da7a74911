"""``compare``: the scores of several mechanisms on one table at the same epsilon, and which party each one trusts.

- ``row``: the figures of one mechanism, which are the columns of ``compare.csv``, ``--json`` and ``frame()``
- ``curves_result``: what the function returns for several epsilons
- ``computing/``: runs the trials, and sums them up
- ``output/``: the printed tables, the figure and the files

The function is in ``api/compare.py``, and the command in ``cli/compare.py``.

A comparison reads all true labels, and its accuracies are not private. Show it only to people who may see the labels.
"""

from p2p_labeldp.comparing.computing.difference import PairedDifference
from p2p_labeldp.comparing.computing.trials import TRIALS, check, compare, compare_epsilons
from p2p_labeldp.comparing.curves_result import CurvePoint, Curves
from p2p_labeldp.comparing.row import READS, Compared, Comparison, plain

__all__ = [
    "READS",
    "TRIALS",
    "Compared",
    "Comparison",
    "CurvePoint",
    "Curves",
    "PairedDifference",
    "check",
    "compare",
    "compare_epsilons",
    "plain",
]
