"""One experiment, from configuration to result: data, clustering, a round on one of three engines, guarantee, model.

``prepare`` checks the configuration and starts nothing. ``run`` also runs the round. All engines get the same features,
labels, clusters, flip probabilities and seed, and their results are treated alike.

Only the population engine runs central mechanisms, and the trusted shuffler (``exchange.kind = "permute"``) that
resampling is compared with.

A user's table has no seed by default. Private random choices then come from the operating system, and public ones
(held-out rows, the start of KMeans) from a fixed seed. The files of such a run may be shared. They contain no label
requests, no figure that was computed from the peers' true labels, and only noisy figures about the held-out labels.

True labels reach only the peers and the two baselines of accuracy. Clustering, topology and planning see features and
sizes only.

Every round ends in ``conclusion``, which builds the ``Result``, so a new figure of the result goes there. A local run
gets there from ``run_experiment``, and a real round or a study from ``real_round/``, which has the real learner.

Before a round:

- ``request``: what a command or a Python caller asks of a job, as one object; ``listener``: how they hear of its work
- ``run_plan``: decides what the request of a run has left open; ``default_engine`` chooses the engine for a command
- ``preparation``: turns a configuration into all that an engine needs; ``config_checks`` refuses impossible settings
- ``configured_data``: reads and caches the table or data set of a configuration, and holds out rows
- ``release_check``: the check before any label is released; ``repeat_check`` compares a repeat with its saved run
- ``early_warnings``: the warnings of a result that are known before its round
- ``smallest_roster``: the size that decides delta, also where chance decides the sizes
- ``effects_note``: says that a round can estimate few effects; ``effect_forecast`` finds that out, and tries remedies
- ``logged_notes``: how such a note reaches a Python caller
- ``quicker_engine``: says that arrays are quicker, before long rounds of real peers that only leave
- ``suggested_clusters``: chooses the number of clusters for a table; ``default_count`` says when a configuration gets
  that number
- ``round_clusters``: forms them with ``fitted_clusters``, and with ``division`` for equal rows; ``cluster_remarks``
  says if they are much larger than the user asked for; ``grouped_clusters`` takes the user's groups instead
- ``shared_work``: lets a series of runs share their rows, their clusters and the model without privacy

The round and its result:

- ``run_round``: runs it on one of the engines; ``central_release`` releases all labels at once, without peers
- ``guarantees``: those of the result, for any mechanism; ``conditions``: counts what a bad network did
- ``loss_remedy``: the settings that would probably save the reports which such a network has cost
- ``training``: chooses how the model is trained; ``judging``: tests it on the held-out rows, with noise
- ``single_cluster``: explains why one cluster gives no useful model
- ``shares``: the share of each class, also by the ``unmixed_columns``; ``planned_margin``: its margin, in advance
"""

from p2p_labeldp.engines.processes import check_engine
from p2p_labeldp.experiment.config_checks import ENGINES, with_kind
from p2p_labeldp.experiment.configured_data import PUBLIC_SEED, own_table, split_of
from p2p_labeldp.experiment.preparation import PreparedRun, prepare
from p2p_labeldp.experiment.run_experiment import Run, accuracy, run, save_run
from p2p_labeldp.experiment.run_round import NoProgress, Progress
from p2p_labeldp.experiment.training import baseline_accuracies

__all__ = [
    "ENGINES",
    "PUBLIC_SEED",
    "NoProgress",
    "PreparedRun",
    "Progress",
    "Run",
    "accuracy",
    "baseline_accuracies",
    "check_engine",
    "own_table",
    "prepare",
    "run",
    "save_run",
    "split_of",
    "with_kind",
]
