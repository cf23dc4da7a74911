"""``measure``: privacy and accuracy against cluster size."""

from __future__ import annotations

import json
import sys
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from p2p_labeldp.cli.options import data_source, measuring, size_sweep
from p2p_labeldp.cli.options.data_source import Mechanism, Overrides
from p2p_labeldp.cli.options.groups import grouped
from p2p_labeldp.cli.output import answers, next_commands
from p2p_labeldp.config.given import Given
from p2p_labeldp.config.uses import Use
from p2p_labeldp.defaults import AUDIT_CONFIDENCE
from p2p_labeldp.engines import table
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.reports.terminal import layout

if TYPE_CHECKING:
    from p2p_labeldp.api.measuring import MeasureSettings, Row

HELP = """\
This draws how epsilon and accuracy fall as clusters grow, in less than a minute. The configuration cluster-sizes fixes
the flip probability. Most others fix epsilon, and then show how the flip probability falls.

The command runs many rounds, checks their reports, and estimates how much they reveal. That is a check on the exact
epsilon, and is not itself a guarantee. A failed check is printed first and marked in the figure.

\b
For each cluster size, the result has these figures, and --verbose prints all:
  - the exact epsilon against the learner, at delta = 1/size^2
  - the measured epsilon, with a confidence interval
  - a lower bound on epsilon from plain rounds ("at least"), and whether
    the reports have the stated distribution ("conforms")
  - for comparison: epsilon with a trusted shuffler, epsilon with 1 colluding
    member, the local epsilon, and the order of magnitude in the paper
  - the accuracy of models trained in the clusters of `run --cluster-size`, and
    for two classes their AUC, with confidence intervals

The data are those of a configuration, or your own TABLE with --label and the other table options of `run`. The accuracy
is computed from the true labels, so only measure data that you may see. With more than two classes, epsilon gets an
upper and a lower bound, but no estimate. With --set conditions.leaving=0.25, a quarter of each cluster leaves, and
epsilon and accuracy are those of the members that remain.

By default the rounds are computed with arrays, and no peer runs. The outcomes that determine epsilon are too rare to
occur in plain rounds, so the estimate steers the random draws towards them and corrects for that (umbrella sampling).

With --engine virtual or processes, real peers run the rounds, under the malicious rule as in a real round. Clusters
above 256 members (128 on processes) run the curious rule, to save time. You can choose with --set exchange.adversary.
The estimate "by flip rate" is no attack: it is the formula at the rate at which the peers flipped. The accuracy always
comes from arrays.

--mechanism names another mechanism, such as cluster_rr, or your own class. Such a mechanism gets a lower bound from
20,000 trials, and fails if that bound is above its stated epsilon. A class that has classes = 2, a flip_probability and
sample(labels, rng) is measured like resampling.

The command writes measure.jsonl, measure.csv and a figure (measure.png, .svg and .pdf) to the directory DIR, and a
simpler figure as measure-overview.png and .svg. After an interruption, start the same command again: it skips the sizes
that measure.jsonl already has for the same settings.

Examples:

\b
    p2p-labeldp measure cluster-sizes --sizes 8,64,512,4096 --out runs/sizes
    p2p-labeldp measure patients.csv --label diagnosis --set mechanism.flip_probability=0.1 --sizes 10,20,40 --out mine
    p2p-labeldp measure digits --sizes 8,16,32,64 --jobs 2 --out measured
    p2p-labeldp measure cluster-sizes --engine virtual --out real
    p2p-labeldp measure --mechanism mine.py:Resampling --sizes 8,16 --trials 100000 --out own
"""

SIZES = size_sweep.USUAL.sizes
# Those of `run` without --clusters, because the sizes decide the number of clusters.
_TABLE_OPTIONS = "csv label classes leave_out keep separator decimal encoding read sheet epsilon"


@grouped("source", data_source.TableOptions, after={"steps": _TABLE_OPTIONS})
def command(
    configuration: Annotated[
        str, typer.Argument(metavar="[NAME|PATH|TABLE]", help="Configuration or table to measure.", show_default=True)
    ] = "breast-cancer",
    overrides: Overrides = None,
    out: Annotated[str, typer.Option(metavar="DIR", help="Directory for rows, table and figure.")] = ...,  # type: ignore[assignment]  # typer: required
    sizes: Annotated[
        str, typer.Option(metavar="S,S,...", help=f"Cluster sizes. For cluster-sizes: {size_sweep.QUICK.sizes}.")
    ] = SIZES,
    trials: Annotated[
        int | None,
        typer.Option(
            metavar="N",
            help="Rounds of a cluster for each lower bound. Default: 1,000,000; for cluster-sizes,"
            f" {size_sweep.QUICK.trials:,}; with peers, enough for an interval.",
        ),
    ] = None,
    engine: measuring.Engine = "population",
    peers: measuring.Peers = None,
    mechanism: Mechanism = None,
    seed: measuring.Seed = 0,
    confidence: Annotated[
        float, typer.Option(metavar="C", help="Confidence of each measured epsilon.")
    ] = AUDIT_CONFIDENCE,
    jobs: Annotated[int, typer.Option(metavar="N", help="Sizes measured at the same time, each in a process.")] = 1,
    dask: answers.Dask = None,
    as_json: Annotated[bool, typer.Option("--json", help="Print the rows as one JSON object.")] = False,
    quiet: answers.Quiet = False,
    steps: Annotated[
        int, typer.Option(metavar="N", help=f"{measuring.STEPS_HELP} For cluster-sizes: {size_sweep.QUICK.steps:,}.")
    ] = size_sweep.USUAL.steps,
    context: typer.Context = None,  # type: ignore[assignment]  # typer passes it; other callers need not
    verbose: answers.Verbose = False,
    exit_status: measuring.ExitStatus = False,
    *,
    source: data_source.TableOptions,
) -> None:
    named = None if source.csv is not None and configuration == data_source.DEFAULT else configuration
    subject = source.subject(named, seed=seed, overrides=overrides)  # before slow imports: errors appear at once
    config = subject.config
    defaults = size_sweep.defaults_for(named)
    cluster_sizes = _parse_sizes(defaults.sizes if _is_default(context, "sizes") else sizes)

    from p2p_labeldp.api.measuring import MeasureSettings, check, peer_plan, result_files, saved_rows, sweep
    from p2p_labeldp.cli.output import progress, table_notes

    with answers.refusing("steps", **subject.options):
        table.check_peers(engine, peers)
        if trials is None and engine == "population":  # real peers have a default of their own
            trials = defaults.trials
        if config.data.csv is not None:
            table_notes.read_aloud(config, say=not quiet, brief=not verbose)
        settings = MeasureSettings(
            config=config,
            trials=trials,
            seed=seed,
            confidence=confidence,
            engine=engine,
            peers=peer_plan.default_peers(engine, trials) if peers is None else peers,
            mechanism=mechanism,
            steps=defaults.steps if _is_default(context, "steps") else steps,
        )
        if mechanism is not None:  # the kind decides which other keys have an effect
            kind = {"mechanism.kind": ("--mechanism", settings.config.mechanism.kind)}
            shortcuts = {"mechanism.target_epsilon": ("--epsilon", source.epsilon), **kind}
            given = Given.of(config, subject.file, overrides or (), shortcuts)
            subject = replace(subject, config=settings.config, given=given)
        subject.check_keys(Use("measure", engine=engine))
        check(settings, sizes=cluster_sizes, jobs=jobs, dask=dask)
    directory = Path(out)
    with saved_rows.opened(directory) as rows, answers.refusing(**subject.options):
        saved_sizes = sorted(set(cluster_sizes) & set(rows.answers(settings)))
        count = len(set(cluster_sizes))
        done_count = len(saved_sizes)
        if not quiet and config.mechanism.flip_probability is None and settings.kind is None and settings.code is None:
            _say_that_epsilon_is_fixed(subject)
        with progress.long_step("measuring", say=not quiet) as step:

            def show(doing: str = "") -> None:
                step.update(f"{done_count} of {count} sizes done{doing and '; '}{doing}", done_count / count)

            def on_row(_row: Row) -> None:
                nonlocal done_count
                done_count += 1
                show()

            again = f", {', '.join(map(str, saved_sizes))} measured already" if saved_sizes else ""
            step.announce(f"sizes: {count}, {_trials_text(settings, cluster_sizes)}{again}")
            measured_rows = sweep(
                settings,
                sizes=cluster_sizes,
                kept=rows,
                jobs=jobs,
                dask=dask,
                on_row=on_row,
                playing=lambda number, of: show(f"round {number} of {of}"),
                progress=show,
            )
            step.update("drawing the figure")
            has_figure = result_files.write(measured_rows, directory)
    if as_json:
        _print_json(measured_rows, _saved(directory, has_figure=has_figure), quiet=quiet)
    else:
        runs = mechanism or (f"{engine} engine" if settings.kind is None else settings.kind.key)
        trials_text = _trials_text(settings, cluster_sizes)
        about = f"{subject.title}, {runs}, {trials_text}, confidence {confidence:g}, seed {seed}"
        following = _next(measured_rows, settings, subject, source)
        saved = _saved_in_answer(directory, has_figure=has_figure, verbose=verbose)
        _print_answer(measured_rows, settings, saved, following, about=about, verbose=verbose)
    if exit_status and any(row.verdict == "fail" for row in measured_rows):
        raise typer.Exit(1)


def _saved(directory: Path, *, has_figure: bool) -> str:
    if not has_figure:
        return f"{directory / 'measure.csv'} has the numbers."
    return f"{directory / 'measure.png'} has the figure, and measure.csv its numbers."


def _saved_in_answer(directory: Path, *, has_figure: bool, verbose: bool) -> str:
    if not has_figure:
        return _saved(directory, has_figure=False)
    if not verbose:
        return f"{directory / 'measure.png'} and measure.csv. Add --verbose to print all figures."
    other_forms = "The figure is also there as SVG and PDF, and a simpler one as measure-overview.png."
    return f"{_saved(directory, has_figure=True)} {other_forms}"


def _print_json(rows: Sequence[Row], saved: str, *, quiet: bool) -> None:
    from p2p_labeldp.api.measuring import captions
    from p2p_labeldp.api.measuring.row import plain

    for failure in captions.failures(rows):
        layout.say(f"warning: the measurement failed {failure}")
    for caveat in captions.caveats(rows):
        layout.say(f"warning: no check failed {caveat}")
    if not quiet:
        layout.say(saved)
    typer.echo(json.dumps({"rows": [plain(row) for row in rows]}, allow_nan=False))


def _print_answer(
    rows: Sequence[Row],
    settings: MeasureSettings,
    saved: str,
    following: Sequence[next_commands.NextCommand],
    *,
    about: str,
    verbose: bool,
) -> None:
    from p2p_labeldp.api.measuring import printed_tables, short_answer

    if verbose:
        tables = printed_tables.sections(rows, resamples=settings.resamples)
        sections = short_answer.with_verdict(rows, [layout.TextSection("", [about]), *tables])
    else:
        sections = short_answer.sections(rows, resamples=settings.resamples)
    sections.append(layout.TextSection("Saved", [saved]))
    layout.show([*sections, next_commands.section(following)] if following else sections)


def _next(
    rows: Sequence[Row], settings: MeasureSettings, subject: data_source.Subject, table: data_source.TableOptions
) -> list[next_commands.NextCommand]:
    """Suggests planning and running a round with one of the measured sizes, of which the data have several clusters."""
    from p2p_labeldp.cli.output import run_command

    if settings.code is not None or any(row.verdict == "fail" for row in rows):
        return []
    with_model = [row for row in rows if row.accuracy is not None and not row.single_cluster_runs]
    possible = with_model or rows
    chosen = possible[len(possible) // 2]
    size = ["--cluster-size", str(chosen.cluster_size)]
    commands = []
    if settings.resamples:
        words = ["plan", *size, "--epsilon", "1", "--adversary", "malicious"]
        words += ["--classes", str(chosen.classes)] if chosen.classes > 2 else []
        commands.append(next_commands.NextCommand("plan the noise of a real round", words))
    if chosen.accuracy is not None:
        engine = "virtual" if settings.config.conditions.leaving else "population"  # only peers can leave
        words = [*run_command.of_data(subject, table), *size]
        words += run_command.settings(subject, settings.config, engine=engine, without="clusters.")
        words += [] if settings.mechanism is None else ["--mechanism", settings.config.mechanism.kind]
        commands.append(next_commands.NextCommand("run with such clusters", [*words, "--engine", engine]))
    return commands


def _is_default(context: typer.Context | None, option: str) -> bool:
    """Returns whether an option was left out, and not given with the value of its default."""
    source = None if context is None else context.get_parameter_source(option)
    return source is not None and source.name == "DEFAULT"


def _say_that_epsilon_is_fixed(subject: data_source.Subject) -> None:
    """Says what a measurement with a target epsilon shows, and how to see epsilon fall instead."""
    has_typed_epsilon = "mechanism.target_epsilon" in subject.given.typed
    place = " in place of the epsilon" if has_typed_epsilon else ""
    note = (
        f"note: epsilon is fixed at {subject.config.mechanism.target_epsilon:g}, so the figure will show a flat"
        " epsilon, and the flip probability that each size needs. To see epsilon fall with the size, add --set"
        f" {size_sweep.FIXED_FLIP}{place}, or run this, which is quick:"
    )
    layout.show([layout.TextSection("", [note, layout.Commands([next_commands.quick_measurement()])])], sys.stderr)


def _trials_text(settings: MeasureSettings, sizes: Sequence[int]) -> str:
    """Returns the number of trials per cluster size as text: one number, or a range if it depends on the size."""
    trials = sorted({settings.trials_at(size) for size in sizes})
    return f"{trials[0]:,} trials each" if len(trials) == 1 else f"{trials[0]:,} to {trials[-1]:,} trials"


def _parse_sizes(sizes: str) -> list[int]:
    try:
        return [int(size) for size in sizes.split(",")]
    except ValueError as exc:
        raise ConfigurationError(
            f"{sizes!r} given; whole numbers separated by commas are needed", field="--sizes"
        ) from exc
