"""``measure``: the guarantee, the measured epsilon and the accuracy for each cluster size.

- ``row``: the figures of one cluster size, which are the columns of ``measure.csv``, ``--json`` and ``frame()``
- ``record``: all rows, with what else the output needs
- ``computing/``: audits the rounds of each size, and trains its models
- ``output/``: the printed tables, the figures and the files
- ``result``: what the function returns, which is the record with methods that show it

The function is in ``api/measurement.py``, and the command in ``cli/measure.py``. This module imports nothing from
``computing/``, so that ``audit`` can use a part of the package without loading all that trains models.
"""

from p2p_labeldp.measuring.row import Row

__all__ = ["Row"]
