"""``sweep``: a round for every combination of some settings, each with the same seeds. ``config.grid`` has these.

- ``row``: the figures of one run, which are the columns of ``runs.csv``, ``--json`` and ``frame()``
- ``result``: what the function returns
- ``computing/``: checks the points, and runs those that are not saved yet
- ``output/``: the printed table, the figure and the files

The function is in ``api/sweep.py``, and the command in ``cli/sweep.py``.
"""

from p2p_labeldp.sweeping.result import Sweep

__all__ = ["Sweep"]
