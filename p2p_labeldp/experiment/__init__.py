"""One experiment, from configuration to result: data, clustering, a round on one of three engines, guarantee, model.

``prepare`` checks the configuration and starts nothing. ``run`` also runs the round. All engines get the same features,
labels, clusters, flip probabilities and seed, and their results are treated alike.

Only the population engine runs central mechanisms, and the trusted shuffler (``exchange.kind = "permute"``) that
resampling is compared with.

A user's table has no seed by default. Private random choices then come from the operating system, and public ones
(held-out rows, the start of KMeans) from a fixed seed. The files of such a run may be shared. They contain no label
requests, and no figure that was computed from the peers' true labels.

True labels reach only the peers and the two baselines of accuracy. Clustering, topology and planning see features and
sizes only.

Every round ends in ``conclusion``, which builds the ``Result``, so a new figure of the result goes there. A local run
gets there from ``run_experiment``, and a real round or a study from ``deployed_result``.

``suggested_clusters`` chooses the number of clusters for a table, and ``default_count`` says when a configuration gets
that number. ``fitted_clusters`` forms them, and ``cluster_remarks`` says if they are much larger than the user asked
for. ``config_checks`` refuses impossible settings, and ``training`` chooses how the model is trained. ``learner_start``
prepares a real round, or resumes it with its ``signed_times``. ``deployed_learner`` runs it, and ``low_turnout`` tells
what absent peers would cost. ``organiser`` shows who has joined such a round, and starts it early. ``single_cluster``
gives the class proportions where a model cannot use the features.
"""

from p2p_labeldp.experiment.config_checks import ENGINES, MAX_PROCESSES, check_engine, with_kind
from p2p_labeldp.experiment.preparation import PUBLIC_SEED, PreparedRun, minimum_size, own_table, prepare, split_of
from p2p_labeldp.experiment.run_experiment import Run, accuracy, run, save_run, versions
from p2p_labeldp.experiment.run_round import NoProgress, Progress, Release
from p2p_labeldp.experiment.training import baseline_accuracies

__all__ = [
    "ENGINES",
    "MAX_PROCESSES",
    "PUBLIC_SEED",
    "PreparedRun",
    "Progress",
    "Release",
    "Run",
    "NoProgress",
    "accuracy",
    "check_engine",
    "save_run",
    "minimum_size",
    "own_table",
    "prepare",
    "run",
    "split_of",
    "versions",
    "with_kind",
    "baseline_accuracies",
]
