"""``compare``: accuracy and trust assumptions of several mechanisms on the same data, at the same epsilon."""

from __future__ import annotations

from typing import Annotated

import typer
from msgspec.structs import replace

from p2p_labeldp.cli.options import data_source
from p2p_labeldp.cli.options.groups import grouped
from p2p_labeldp.cli.output import answers, next_commands
from p2p_labeldp.config import Config
from p2p_labeldp.config.uses import Use

HELP = """\
All mechanisms of `run` are compared with DP-SGD and with no privacy, at the same epsilon. --mechanism FILE.py:NAME adds
your own. Each one runs several times on the population engine, each time with new held-out rows and random choices. The
confidence interval of the mean accuracy accounts for rows that trials share.

The verdict compares resampling with flipping alone, by the AUC if there are two classes. There, flipping alone also
gets fits that know the flip probability, which `run` does not have, and its best fit counts.

The same epsilon does not mean the same protection. The table says against whom epsilon holds, and the answer ends
with the command that trains the best mechanism as it was scored. --json also says who sees the true labels, and what is
released.

The options are those of `run`. No setting depends on labels, but the accuracies do: they are computed from the true
labels of all rows. Only compare on data that you may see, and do not publish the accuracies as private results.
With --dask, the workers get your table with its labels.

Examples:

\b
    p2p-labeldp compare --csv patients.csv --label diagnosis --epsilon 1
    p2p-labeldp compare digits --epsilon 0.5 --trials 20 --json
"""


class _Options(data_source.TableOptions):
    epsilon: Annotated[
        float | None, typer.Option(metavar="E", help="Epsilon of every mechanism. Default: as configured, or 1.")
    ]


@grouped("table", _Options, after=data_source.AS_IN_RUN)
def command(
    configuration: data_source.Configuration = None,
    trials: Annotated[int, typer.Option(metavar="N", help="Runs of each mechanism, 2 to 1000.")] = 10,
    seed: data_source.Seed = None,
    overrides: data_source.Overrides = None,
    data_dir: data_source.DataDir = None,
    as_json: Annotated[bool, typer.Option("--json", help="Print the comparison as one JSON object.")] = False,
    quiet: answers.Quiet = False,
    mechanism: data_source.Mechanism = None,
    dask: answers.Dask = None,
    verbose: answers.Verbose = False,
    *,
    table: _Options,
) -> None:
    source = table.subject(configuration, seed=seed, overrides=overrides)
    source.check_keys(Use("compare"))

    from p2p_labeldp.api import comparing, own_mechanism
    from p2p_labeldp.cli.output import progress, table_notes
    from p2p_labeldp.reports.terminal import comparison_table, layout

    config = source.config
    kind = None if mechanism is None else own_mechanism.kind_of(mechanism)
    with answers.refusing(**source.options):
        comparing.check(config, seed=source.seed, trials=trials)
        if source.own and source.fixed:
            table_notes.read_aloud(config, say=not quiet, brief=not verbose)
        elif source.own:
            config, suggestion = table_notes.chosen_clusters(
                config, seed=source.seed, fixed=False, say=not quiet, brief=not verbose, engine="population"
            )
            if not quiet:
                table_notes.say_suggestion(suggestion, noise=True, verbose=verbose)
        else:
            table_notes.warn_of_revealing_columns(config, say=not quiet)
        with progress.long_step(f"0 of {trials} trials done", say=not quiet) as step:

            def on_trial(number: int) -> None:
                last = "; DP-SGD is left" if number == trials else ""  # it runs after all trials
                step.update(f"{number} of {trials} trials done{last}", number / (trials + 1))

            comparison = comparing.compare(
                config,
                seed=source.seed,
                trials=trials,
                data_directory=data_dir,
                on_trial=on_trial,
                kind=kind,
                dask=dask,
            )
    if not quiet:
        _say_if_clusters_are_larger(source, data_dir)
    record = comparing.plain(comparison)
    if as_json:
        answers.answer(record, as_json=True)
        return
    best = comparison_table.recommended(record)
    purpose = f"train {comparison_table.name_of(best)}, the best private mechanism that `run` has"
    words = _training_words(source, table, config, mechanism=best["key"], method=best["method"], data_dir=data_dir)
    following = next_commands.section([next_commands.NextCommand(purpose, words)])
    layout.show([*comparison_table.compared(record, title=source.title, verbose=verbose), following])


def _training_words(
    source: data_source.Subject, table: _Options, config: Config, *, mechanism: str, method: str, data_dir: str | None
) -> list[str]:
    """Returns the ``run`` command that trains a row of the comparison, with the same clusters and the same method."""
    from p2p_labeldp.cli.output import run_command

    trained = replace(config, mechanism=replace(config.mechanism, kind=mechanism))
    words = run_command.of_data(source, table)
    words += [] if source.fixed else ["--clusters", str(config.clusters.count)]
    words += run_command.settings(source, trained, engine="population", without="learner.method")
    words += [] if data_dir is None else ["--data-dir", data_dir]
    words += ["--mechanism", mechanism, "--set", f"learner.method={method}", "--engine", "population"]
    return [*words, "--out", next_commands.first_free_name("trained")]


def _say_if_clusters_are_larger(source: data_source.Subject, data_dir: str | None) -> None:
    """Tries the clusters that the user has asked for. Those of the trials differ only by their held-out rows."""
    import numpy as np

    from p2p_labeldp import experiment
    from p2p_labeldp.cli.output import progress
    from p2p_labeldp.experiment import cluster_remarks, fitted_clusters
    from p2p_labeldp.reports.terminal import layout

    config = source.config
    count_is_given = "clusters.count" in source.given
    if not count_is_given and config.clusters.size is None:
        return
    with progress.long_step("finding clusters"):
        split = experiment.split_of(config, seed=source.seed, data_directory=data_dir)
        features = split.train_features
        seed = experiment.PUBLIC_SEED if source.seed is None else source.seed
        clustered = fitted_clusters.fit(features, config.clusters, split.label_space.classes, seed=seed)
    sizes = np.bincount(clustered.clusters).tolist()
    if remark := cluster_remarks.remark(config, sizes, features, count_is_given=count_is_given):
        layout.say(f"note: {remark}")
