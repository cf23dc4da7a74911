"""``compare``: the scores of several mechanisms on one table at the same epsilon, and which party each one trusts.

- ``row``: the figures of one mechanism, which are the columns of ``compare.csv``, ``--json`` and ``frame()``
- ``record``: all rows, with what else the output needs
- ``computing/``: runs the trials, and sums them up
- ``output/``: the printed tables, the figure and the files
- ``result``, ``curves_result``: what the function returns for one epsilon and for several, which is the record with
  methods that show it

The function is in ``api/comparison.py``, and the command in ``cli/compare.py``.

A comparison reads all true labels, and its accuracies are not private. Show it only to people who may see the labels.
"""

from p2p_labeldp.comparing.computing.trials import TRIALS, check
from p2p_labeldp.comparing.curves_result import Curves, compare_epsilons
from p2p_labeldp.comparing.record import READS, PairedDifference
from p2p_labeldp.comparing.result import Comparison, compare, plain
from p2p_labeldp.comparing.row import Compared, CurvePoint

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
