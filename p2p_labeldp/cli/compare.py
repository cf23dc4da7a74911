"""``compare``: accuracy and trust assumptions of several mechanisms. ``usage/compare.py`` has its options."""

import sys
from contextlib import ExitStack
from functools import partial
from pathlib import Path

import numpy as np

from p2p_labeldp import comparing, experiment
from p2p_labeldp.cli.options import data_source
from p2p_labeldp.cli.output import answers, next_commands, progress, run_command, table_notes
from p2p_labeldp.cli.output.screen import Screen
from p2p_labeldp.cli.usage.compare import CompareOptions
from p2p_labeldp.comparing import curves_result
from p2p_labeldp.comparing.computing.trials import check_epsilons
from p2p_labeldp.comparing.output import printed_answer, printed_curves, result_files, verdict
from p2p_labeldp.comparing.output.result_files import FIGURE, TABLE
from p2p_labeldp.comparing.row import name_of
from p2p_labeldp.config import Config
from p2p_labeldp.config.epsilon_list import with_epsilon
from p2p_labeldp.config.origins import with_value
from p2p_labeldp.experiment import cluster_remarks, default_count, division, fitted_clusters
from p2p_labeldp.experiment.request import JobRequest
from p2p_labeldp.mechanisms import no_privacy
from p2p_labeldp.mechanisms.kinds import Kind
from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.results import run_directory
from p2p_labeldp.user_io.wording import counted

_USUAL_EPSILONS = (0.25, 0.5, 1, 2, 4, 8)


def main(options: CompareOptions) -> None:
    """Compares the mechanisms at one epsilon, or at each of ``--epsilons``. It saves the figure before it prints."""
    kind = data_source.kind_of(options.mechanism)
    source = options.source
    with answers.refusing("epsilons", **source.options), ExitStack() as until_saved:  # errors name options, not keys
        comparing.check(source.config, seed=source.seed, trials=options.trials)
        check_epsilons(options.epsilon_list)
        directory = None if options.out is None else until_saved.enter_context(run_directory.claimed(options.out))
        if source.has_table:  # says how it is read, and warns of what its columns reveal
            with table_notes.asking():
                screen = Screen(quiet=options.quiet, verbose=options.verbose)
                JobRequest(settings=source.resolved, listener=screen).check_table()
        configs = _choose_clusters(options)
        result = _run_trials(options, configs, kind)
        has_figure = False
        if isinstance(result, comparing.Curves):
            with progress.long_step("drawing the figure", say=not options.quiet):
                has_figure = directory is not None and result_files.write(result, directory)
    if not options.quiet:
        _say_if_clusters_are_larger(source, options.data_dir)
    if isinstance(result, comparing.Curves):
        _show_curves(options, result, has_figure=has_figure)
    elif options.as_json:
        answers.answer(comparing.plain(result), as_json=True)
    else:
        _show_answer(options, configs[0], result)


def _choose_clusters(options: CompareOptions) -> list[Config]:
    """Returns the configuration of each epsilon, with the suggested clusters if the user has chosen none."""
    source = options.source
    config = source.config
    configs = [with_epsilon(config, epsilon) for epsilon in options.epsilon_list] or [config]
    note = None if options.quiet else table_notes.note
    if not default_count.is_suggested(source.resolved, engine="population", note=note):
        return configs
    if options.epsilon_list:  # the suggested number of clusters can depend on epsilon
        return [default_count.with_suggested(one, engine="population", seed=source.seed) for one in configs]
    split = experiment.split_of(config, seed=source.seed)
    suggestion = table_notes.suggestion_for(config, split, seed=source.seed, say=not options.quiet, engine="population")
    if not options.quiet:
        table_notes.say_suggestion(suggestion, noise=True, verbose=options.verbose)
    return [with_value(config, "clusters.count", suggestion.count)]


def _run_trials(
    options: CompareOptions, configs: list[Config], kind: Kind | None
) -> comparing.Comparison | comparing.Curves:
    trials = options.trials
    each = f", each at {counted(len(configs), 'epsilon')}" if options.epsilon_list else ""
    with progress.long_step(f"0 of {trials} trials done{each}", say=not options.quiet) as step:

        def on_step(steps: int) -> None:
            done = steps // len(configs)
            rest = "; DP-SGD is left" if done == trials else each  # it runs after all trials
            step.update(f"{done} of {trials} trials done{rest}", steps / len(configs) / (trials + 1))

        at_one = partial(comparing.compare, configs[0], on_trial=on_step)
        at_several = partial(comparing.compare_epsilons, configs, on_step=on_step)
        run = at_several if options.epsilon_list else at_one
        seed = options.source.seed
        return run(seed=seed, trials=trials, data_directory=options.data_dir, kind=kind, dask=options.dask)


def _say_if_clusters_are_larger(source: data_source.Subject, data_dir: str | None) -> None:
    """Tries the clusters that the user has asked for. Those of the trials differ only by their held-out rows."""
    config = source.config
    count_is_given = "clusters.count" in source.resolved.given
    if not count_is_given and config.clusters.size is None:
        return
    with progress.long_step("finding clusters"):
        split = experiment.split_of(config, seed=source.seed, data_directory=data_dir)
        features = split.train_features
        seed = experiment.PUBLIC_SEED if source.seed is None else source.seed
        of_size = division.of_given_size(
            config, rows=len(features), origin=division.PeerOrigin.SIMULATED, seed=source.seed
        )
        clustered = fitted_clusters.fit(
            features, config.clusters, split.label_space.classes, seed=seed, division=of_size
        )
    sizes = np.bincount(clustered.clusters).tolist()
    if remark := cluster_remarks.remark(config, sizes, features, count_is_given=count_is_given):
        layout.say(f"note: {remark}")


def _show_curves(options: CompareOptions, curves: comparing.Curves, *, has_figure: bool) -> None:
    """Prints the curves, and where their files are, or how to get them."""
    if options.out is None:
        files = layout.TextSection("Next", ["Add --out DIR to save the figure, and all means with their intervals."])
    elif has_figure:
        figure = Path(options.out, FIGURE)
        files = layout.TextSection("Saved", [f"{figure} and .svg; {TABLE} has all means and intervals."])
    else:
        files = layout.TextSection("Saved", [f"{Path(options.out, TABLE)} has the numbers."])
    if not options.as_json:
        layout.show([*printed_curves.sections(curves, verbose=options.verbose), files])
        return
    if options.out is not None and not options.quiet:
        layout.show([files], sys.stderr)
    answers.answer(curves_result.plain(curves), as_json=True)


def _show_answer(options: CompareOptions, config: Config, comparison: comparing.Comparison) -> None:
    sections = printed_answer.sections(comparison, title=options.source.title, verbose=options.verbose)
    layout.show([*sections, _what_to_do_next(options, config, comparison)])


def _what_to_do_next(options: CompareOptions, config: Config, comparison: comparing.Comparison) -> layout.TextSection:
    """Suggests training the best mechanism, unless its model is hardly better than a constant."""
    if questions := table_notes.before_private_run(config):  # the answers can change which mechanism is best
        return next_commands.section([], f"{questions} Answer first, and compare again.")
    best = verdict.recommended(comparison)
    if not verdict.hardly_beats_constant(comparison, best.key):
        limit = "" if best.deployable else ", though real peers cannot run it"
        purpose = f"train {name_of(best)}, the best private mechanism that `run` has{limit}"
        assert best.method is not None  # every mechanism of `run` trains on released labels
        words = _training_words(options, config, mechanism=best.key, method=best.method)
        return next_commands.section([next_commands.NextCommand(purpose, words)])
    if verdict.hardly_beats_constant(comparison, no_privacy.KIND.key):
        advice = "Even the model without privacy is of little use, so try other features, more rows or another --model."
    else:
        epsilon = comparison.epsilon
        larger = ",".join(f"{one:g}" for one in (epsilon, *(usual for usual in _USUAL_EPSILONS if usual > epsilon)))
        advice = f"To find an epsilon that is large enough, compare with --epsilons {larger} instead."
    on_columns = "".join(f" {sentence}." for sentence in table_notes.advice_on_columns(config))
    return next_commands.section([], f"No mechanism of `run` is worth training here.{on_columns} {advice}")


def _training_words(options: CompareOptions, config: Config, *, mechanism: str, method: str) -> list[str]:
    """Returns the ``run`` command that trains a row of the comparison, with the same clusters and the same method."""
    source = options.source
    trained = with_value(config, "mechanism.kind", mechanism)
    words = run_command.of_data(source, options.table)
    has_own_clusters = source.fixed and config.clusters == source.config.clusters
    words += [] if has_own_clusters else ["--clusters", str(config.clusters.count)]
    words += run_command.settings(source, trained, engine="population", without="learner.method")
    words += [] if options.data_dir is None else ["--data-dir", options.data_dir]
    words += ["--mechanism", mechanism, "--set", f"learner.method={method}", "--engine", "population"]
    return [*words, "--out", next_commands.first_free_name("trained")]
