"""``sweep``: a round for every combination of some settings, each with the same seeds. ``config.grid`` has these.

- ``row``: the figures of one run, which are the columns of ``runs.csv``, ``--json`` and ``frame()``
- ``means``: the means of the runs at one point
- ``record``: all rows, with what else the output needs
- ``computing/``: checks the points, and runs those that are not saved yet
- ``output/``: the printed table, the figure and the files
- ``result``: what the function returns, which is the record with methods that show it

The function is in ``api/sweeps.py``, and the command in ``cli/sweep.py``.
"""

from p2p_labeldp.sweeping.result import Sweep

__all__ = ["Sweep"]
