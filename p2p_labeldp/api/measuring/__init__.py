"""Computes the guarantee, the measured epsilon and the accuracy for each cluster size.

- ``function``: ``measure`` as users call it; ``result``: what it returns; ``row``: the results for one cluster size
- ``peer_plan``: the rule, the number and the time of the rounds of real peers
- ``small_clusters``: further rounds of real peers, in which rare cases are frequent
- ``cluster_audit``: runs the rounds of one cluster and measures its epsilon
- ``suggested_run``: the settings of the rounds behind the accuracy; ``model_quality``: trains and tests their models
- ``settings``: the settings of a measurement, and their checks
- ``one_size``: measures one cluster size; ``colluder``: what one member who helps the learner costs
- ``all_sizes``: measures all sizes, in parallel; ``effort``: whether several jobs are worth suggesting
- ``saved_rows``: the file from which an interrupted measurement continues
- ``result_files``: writes the table and the figures of a measurement; ``figures``: their values and words
- ``captions``: what ran and what failed, in the words that the terminal and the figures share
- ``scores``: the leading score of the rows, and its means; ``size_choice``: the size up to which it shows no loss
- ``short_answer``, ``printed_tables``: the answer that the command prints, and all tables with their notes
"""

from p2p_labeldp.api.measuring.all_sizes import check, finished, sweep
from p2p_labeldp.api.measuring.one_size import measure
from p2p_labeldp.api.measuring.row import Row
from p2p_labeldp.api.measuring.saved_rows import SavedRows
from p2p_labeldp.api.measuring.settings import MeasureSettings, planned_flip

__all__ = ["MeasureSettings", "Row", "SavedRows", "check", "finished", "measure", "planned_flip", "sweep"]
