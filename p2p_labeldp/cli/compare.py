"""``compare``: accuracy and trust assumptions of several mechanisms. ``usage/compare.py`` has its options."""

from __future__ import annotations

import numpy as np
from msgspec.structs import replace

from p2p_labeldp import experiment
from p2p_labeldp.api import comparing
from p2p_labeldp.cli.options import data_source, default_clusters
from p2p_labeldp.cli.output import answers, next_commands, progress, run_command, table_notes
from p2p_labeldp.cli.usage.compare import CompareOptions
from p2p_labeldp.config import Config
from p2p_labeldp.experiment import cluster_remarks, fitted_clusters
from p2p_labeldp.mechanisms.kinds import Kind
from p2p_labeldp.reports.terminal import comparison_table, layout


def main(options: CompareOptions) -> None:
    """Chooses the clusters, runs the trials of all mechanisms, and prints the comparison."""
    source = options.source
    kind = data_source.kind_of(options.mechanism)
    with answers.refusing(**source.options):  # errors name the option, and not its key
        comparing.check(source.config, seed=source.seed, trials=options.trials)
        config = _describe_data_and_choose_clusters(options)
        comparison = _run_trials(options, config, kind)
    if not options.quiet:
        _say_if_clusters_are_larger(source, options.data_dir)
    if options.as_json:
        answers.answer(comparing.plain(comparison), as_json=True)
    else:
        _show_answer(options, config, comparison)


def _describe_data_and_choose_clusters(options: CompareOptions) -> Config:
    """Says how a table is read. Returns the configuration, with the suggested clusters if the user has chosen none."""
    source = options.source
    config = source.config
    if source.has_table:
        table_notes.read_aloud(config, say=not options.quiet, brief=not options.verbose)
    if not default_clusters.are_suggested(
        source, config, engine="population", say=None if options.quiet else layout.say
    ):
        return config
    split = experiment.split_of(config, seed=source.seed)
    suggestion = table_notes.suggestion_for(config, split, seed=source.seed, say=not options.quiet, engine="population")
    if not options.quiet:
        table_notes.say_suggestion(suggestion, noise=True, verbose=options.verbose)
    return table_notes.with_suggested_clusters(suggestion, config)


def _run_trials(options: CompareOptions, config: Config, kind: Kind | None) -> comparing.Comparison:
    trials = options.trials
    with progress.long_step(f"0 of {trials} trials done", say=not options.quiet) as step:

        def on_trial(number: int) -> None:
            last = "; DP-SGD is left" if number == trials else ""  # it runs after all trials
            step.update(f"{number} of {trials} trials done{last}", number / (trials + 1))

        return comparing.compare(
            config,
            seed=options.source.seed,
            trials=trials,
            data_directory=options.data_dir,
            on_trial=on_trial,
            kind=kind,
            dask=options.dask,
        )


def _say_if_clusters_are_larger(source: data_source.Subject, data_dir: str | None) -> None:
    """Tries the clusters that the user has asked for. Those of the trials differ only by their held-out rows."""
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


def _show_answer(options: CompareOptions, config: Config, comparison: comparing.Comparison) -> None:
    record = comparing.plain(comparison)
    best = comparison_table.recommended(record)
    purpose = f"train {comparison_table.name_of(best)}, the best private mechanism that `run` has"
    words = _training_words(options, config, mechanism=best["key"], method=best["method"])
    following = next_commands.section([next_commands.NextCommand(purpose, words)])
    layout.show([*comparison_table.compared(record, title=options.source.title, verbose=options.verbose), following])


def _training_words(options: CompareOptions, config: Config, *, mechanism: str, method: str) -> list[str]:
    """Returns the ``run`` command that trains a row of the comparison, with the same clusters and the same method."""
    source = options.source
    trained = replace(config, mechanism=replace(config.mechanism, kind=mechanism))
    words = run_command.of_data(source, options.table)
    words += (
        [] if source.fixed and config.clusters == source.config.clusters else ["--clusters", str(config.clusters.count)]
    )
    words += run_command.settings(source, trained, engine="population", without="learner.method")
    words += [] if options.data_dir is None else ["--data-dir", options.data_dir]
    words += ["--mechanism", mechanism, "--set", f"learner.method={method}", "--engine", "population"]
    return [*words, "--out", next_commands.first_free_name("trained")]
