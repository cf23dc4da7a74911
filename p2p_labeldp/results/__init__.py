"""Result of a run, its guarantees, and a signed statement.

- ``result``: the result and its JSON form
- ``json_text``: JSON in which an infinite epsilon is the text "inf"
- ``round_guarantees``: guarantee of each cluster, and against each adversary
- ``mechanism_guarantees``, ``masked_rounds``, ``feature_sums``: guarantees of the mechanisms other than resampling
- ``worst_cluster``: the largest epsilon of many rosters; ``peer_guarantee``: what holds for the label of one peer
- ``privacy_curves``: delta by epsilon, and epsilon by cluster size
- ``held_out_counts``: the noisy table of counts, from which all figures about held-out labels are computed
- ``verdict``: whether the trained model is useful; ``risk_figures``: AUC and calibration for two classes
- ``leading_score``: which score judges a model in every command, and when its accuracy would mislead
- ``class_shares``: the share of each class in one cluster; ``share_intervals``: in several, and from masked counts
- ``adversaries``: their names and order, also in a study among sites, and what each rule of resampling may claim
- ``cluster_counts``: the reported classes of each cluster, from which shares and effects are estimated
- ``effects``: the odds ratio of each feature, which ``feature_odds`` estimates with the fit of ``log_odds_ratios``
- ``effect_lists``: the clearest odds ratios and their short names, for an output without room for all
- ``separation``: how well the clusters separate each column
- ``gossip_spread``: how many peers knew their whole cluster when the rosters were signed
- ``missing_reports``: why a real learner has no report of a member, and why that shows no selection
- ``turnout``: who reported or fell silent and why clusters were lost, as far as the learner knows
- ``run_directory``, ``saved_run``: write the files of a run, and read their totals
- ``noisy_table``: ``noisy.csv``, with the labels of ``label_cells``; ``readme``: the page that explains the files
- ``report_rows``: compares the rows of that table with the accepted reports
- ``unfinished``: the note by which the directory of a real round says where that round is kept
- ``run_files``: the names of the files that only some runs have
- ``peer_table``: ``peers.csv``, which has a row for each peer of a seeded simulation
- ``pipelines``: tells the files of private updates from those of a round of labels
- ``versions``: the software that made a result
- ``saved_model``: the fitted model of a user's table, and scores of new rows
- ``spreadsheet_text``: escapes text that a spreadsheet would run as a formula
- ``output_files``: replaces the table of a sweep or a measurement, completely or not at all
- ``statement``: the signed guarantee of a run, and its verification
- ``epsilon_scale``: which epsilon is strong or weak; ``rounding``: upper bounds, always rounded up
"""

from p2p_labeldp.migrations.pickled_names import add_former_names

add_former_names(__name__)  # migration: pickles name definitions that were here
