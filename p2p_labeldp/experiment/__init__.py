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

Before a round:

- ``preparation``: turns a configuration into all that an engine needs; ``config_checks`` refuses impossible settings
- ``release_check``: the check before any label is released; ``repeat_check`` compares a repeat with its saved run
- ``early_warnings``: the warnings of a result that are known before its round
- ``suggested_clusters``: chooses the number of clusters for a table; ``default_count`` says when a configuration gets
  that number
- ``fitted_clusters``: forms them; ``cluster_remarks`` says if they are much larger than the user asked for

The round and its result:

- ``run_round``: runs it on one of the engines; ``central_release`` releases all labels at once, without peers
- ``guarantees``: those of the result, for any mechanism; ``conditions``: counts what a bad network did
- ``training``: chooses how the model is trained
- ``single_cluster``: gives the class proportions where a model cannot use the features

The learner of a real round:

- ``public_round``: all that it needs to open a round, without any label
- ``learner_start``: prepares the round, or resumes it with its signed times; it also promises the fewest flips that the
  learner will sign, so that owners can limit their local epsilon
- ``deployed_learner``: runs the round, and names the settings that come too late for a resumed one
- ``organiser``: shows who has joined, and starts the round early; ``low_turnout`` tells what absent peers would cost
- ``learner_status``: its lines of progress; ``waiting_lines`` says what the waiting clusters will do
- ``result_so_far``: saves a result while some clusters still wait
- ``tolerated_colluders``, ``needed_members``: how many malicious members a masked sum tolerates, and how many must come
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
