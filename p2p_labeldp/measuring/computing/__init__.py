"""Computes the rows of a measurement.

- ``settings``: the settings of a measurement, and their checks
- ``all_sizes``: measures all sizes, in parallel; ``effort``: whether several jobs are worth suggesting
- ``saved_rows``: the file from which an interrupted measurement continues
- ``one_size``: fills the row of one cluster size; ``colluder``: what one member who helps the learner costs
- ``cluster_audit``: runs the rounds of one cluster and measures its epsilon, also for ``audit``
- ``variant_audit``: the same for a user's class with ``sample``, which may or may not be resampling
- ``peer_plan``: the rule, the number and the time of the rounds of real peers
- ``small_clusters``: further rounds of real peers, in which rare cases are frequent
- ``suggested_run``: the settings of the rounds behind the accuracy; ``model_quality``: trains and tests their models
"""
