"""``compare``: calls the function ``compare``, and prints its result. ``usage/compare.py`` has the options."""

import inspect
import sys
from collections.abc import Sequence
from pathlib import Path

from p2p_labeldp import comparing
from p2p_labeldp.api.comparison import CompareListener, compare
from p2p_labeldp.cli.output import answers, next_commands, progress, run_command, table_notes
from p2p_labeldp.cli.output.screen import Screen
from p2p_labeldp.cli.usage.compare import CompareOptions
from p2p_labeldp.comparing import curves_result
from p2p_labeldp.comparing.output import printed_answer, printed_curves, verdict
from p2p_labeldp.comparing.output.result_files import FIGURE, TABLE
from p2p_labeldp.comparing.row import name_of
from p2p_labeldp.config import Config
from p2p_labeldp.config.origins import with_value
from p2p_labeldp.data.datasets import Split
from p2p_labeldp.experiment import cluster_remarks
from p2p_labeldp.experiment.request import JobRequest
from p2p_labeldp.mechanisms import no_privacy
from p2p_labeldp.reports.terminal import layout

_USUAL_EPSILONS = (0.25, 0.5, 1, 2, 4, 8)


def main(options: CompareOptions) -> None:
    """Compares the mechanisms at one epsilon, or at each of ``--epsilons``, and prints the result."""
    source = options.source
    screen = _CompareScreen(options)
    request = JobRequest(settings=source.resolved, data_directory=options.data_dir, out=options.out, listener=screen)
    with answers.refusing("epsilons", **source.options):  # errors name the option, and not its key
        result = inspect.unwrap(compare)(  # its decorator would reword the errors for Python
            request,
            epsilons=options.epsilon_list or None,
            trials=options.trials,
            mechanism=options.mechanism,
            dask=options.dask,
        )
    if not options.quiet:
        with progress.long_step("finding clusters"):
            remark = cluster_remarks.of_request(request)
        if remark:
            screen.note(remark)
    if isinstance(result, comparing.Curves):
        _show_curves(options, result, has_figure=screen.has_figure)
    elif options.as_json:
        answers.answer(comparing.plain(result), as_json=True)
    else:
        _show_answer(options, screen.config, result)


class _CompareScreen(Screen, CompareListener):
    """Also describes the suggested clusters, and keeps what it has heard for the answer."""

    config: Config

    def __init__(self, options: CompareOptions) -> None:
        super().__init__(quiet=options.quiet, verbose=options.verbose)
        self._options = options
        self.has_figure = False

    def clusters_are_chosen(self, configs: Sequence[Config], *, suggested_for: Split | None) -> None:
        self.config = configs[0]
        if suggested_for is not None and not self.quiet and not self._options.epsilon_list:
            source = self._options.source
            found = table_notes.suggestion_for(
                source.config, suggested_for, seed=source.seed, say=True, engine="population"
            )
            table_notes.say_suggestion(found, noise=True, verbose=self.verbose)

    def files_are_written(self, *, has_figure: bool) -> None:
        self.has_figure = has_figure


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
    has_own_clusters = config.data.groups is not None or (source.fixed and config.clusters == source.config.clusters)
    replaced = ["mechanism.kind", "learner.method"]
    if not has_own_clusters:
        replaced.append("clusters.count")
        words += ["--clusters", str(config.clusters.count)]
    words += run_command.settings(source, trained, engine="population", without=tuple(replaced))
    words += [] if options.data_dir is None else ["--data-dir", options.data_dir]
    words += ["--mechanism", mechanism, "--set", f"learner.method={method}", "--engine", "population"]
    return [*words, "--out", next_commands.first_free_name("trained")]
