"""Computes the guarantee, the measured epsilon and the accuracy for each cluster size.

- ``row``: results and settings for one cluster size
- ``resampling_audit``: runs the rounds of one cluster and measures its epsilon
- ``one_size``: measures one cluster size
- ``saved_rows``: the file from which an interrupted sweep continues
- ``result_files``: the table and the figure of a sweep
- ``sweep``: measures many sizes in parallel
"""

from __future__ import annotations

from p2p_labeldp.studies.measuring.one_size import Question, measure, planned_flip
from p2p_labeldp.studies.measuring.row import Row
from p2p_labeldp.studies.measuring.saved_rows import Kept
from p2p_labeldp.studies.measuring.sweep import check, sweep

__all__ = ["Kept", "Question", "Row", "check", "measure", "planned_flip", "sweep"]
