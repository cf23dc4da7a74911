"""``sweep``: a series of simulations. ``usage/sweep.py`` has its options."""

import time
from pathlib import Path

from p2p_labeldp.api.sweeps import SavedSweep, run_and_save
from p2p_labeldp.cli.output import answers, progress, table_notes
from p2p_labeldp.cli.output.screen import Screen
from p2p_labeldp.cli.usage.sweep import SweepOptions
from p2p_labeldp.config.saved_sweeps import SAVED
from p2p_labeldp.data.user_tables.findings import quoted
from p2p_labeldp.errors import LabelDPError, TransportError
from p2p_labeldp.experiment.request import JobRequest
from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.sweeping.computing import varied_tables
from p2p_labeldp.sweeping.computing.plan import SweepPlan, plan_of
from p2p_labeldp.sweeping.output import captions, printed_answer
from p2p_labeldp.sweeping.result import plain
from p2p_labeldp.user_io.wording import duration

_CONTINUES = "note: the finished runs are saved, so the same command continues"


def main(options: SweepOptions) -> None:
    """Checks all points, runs those that are not saved, and prints the means."""
    out = None if options.out is None else Path(options.out)
    with answers.refusing(**options.points.first.names):  # errors name the option, and not its key
        _read_tables(options)
        with progress.long_step("checking the settings", say=not options.quiet):
            plan = plan_of(options.points, options.engine, code=options.mechanism or "", directory=options.data_dir)
        finished = _run(options, plan, out)
    means = printed_answer.sections(finished.result, verbose=options.verbose)
    answers.answer(plain(finished.result), *means, *_about_files(options, finished), as_json=options.as_json)
    if finished.write_error is not None:
        layout.say(_CONTINUES)
        raise finished.write_error
    if failures := captions.failures(finished.result):
        raise LabelDPError(failures)


def _read_tables(options: SweepOptions) -> None:
    """Prints the notes of each table that a point has."""
    for prefix, config in varied_tables.each(options.points).items():
        if config.data.csv is not None:
            with varied_tables.naming(prefix), table_notes.asking(prefix):
                screen = Screen(quiet=options.quiet, verbose=options.verbose)
                JobRequest(settings=options.points.first, listener=screen).with_config(config).check_table(prefix)


def _about_files(options: SweepOptions, finished: SavedSweep) -> list[layout.TextSection]:
    if options.out is None:
        return [layout.TextSection("Next", ["Add --out DIR to save the runs, and the figure with its intervals."])]
    if not finished.written:
        return []
    saved = ", ".join(map(str, finished.written)) + " and more"
    if options.points.first.has_own_rows:
        saved += f"; do not share {SAVED}"
    return [layout.TextSection("Saved", [saved])]


def _run(options: SweepOptions, plan: SweepPlan, out: Path | None) -> SavedSweep:
    command = quoted(["p2p-labeldp", *options.command_words]) if options.command_words else ""
    began = time.monotonic()
    with progress.long_step(f"starting on the {plan.engine} engine", say=not options.quiet) as step:

        def on_run(done: int, missing: int) -> None:
            left = (time.monotonic() - began) / done * (missing - done)
            rest = f"about {duration(left)} left" if done < missing else "finishing"
            step.update(f"{done:,} of {missing:,} new runs done, {rest}", done / missing)

        try:
            return run_and_save(plan, out, jobs=options.jobs, dask=options.dask, command=command, on_run=on_run)
        except KeyboardInterrupt, TransportError, OSError:
            if out is not None:
                layout.say(_CONTINUES)
            raise
