"""``measure``: the guarantee, the measured epsilon and the accuracy for each cluster size.

- ``row``: the figures of one cluster size, which are the columns of ``measure.csv``, ``--json`` and ``frame()``
- ``record``: all rows, with what else the output needs
- ``computing/``: audits the rounds of each size, and trains its models
- ``output/``: the printed tables, the figures and the files
- ``result``: what the function returns, which is the record with methods that show it

The function is in ``api/measurement.py``, and the command in ``cli/measure.py``.
"""

from p2p_labeldp.measuring.computing.all_sizes import check, finished, sweep
from p2p_labeldp.measuring.computing.one_size import measure
from p2p_labeldp.measuring.computing.saved_rows import SavedRows
from p2p_labeldp.measuring.computing.settings import MeasureSettings, planned_flip
from p2p_labeldp.measuring.row import Row

__all__ = ["MeasureSettings", "Row", "SavedRows", "check", "finished", "measure", "planned_flip", "sweep"]
