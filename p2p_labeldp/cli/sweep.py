"""``sweep``: a series of simulations. ``usage/sweep.py`` has its options."""

import time
from pathlib import Path

from p2p_labeldp.api.sweeping import runs
from p2p_labeldp.api.sweeping.plan import Plan, plan_of
from p2p_labeldp.api.sweeping.result import Sweep, plain
from p2p_labeldp.cli.output import answers, progress, table_notes
from p2p_labeldp.cli.usage.sweep import SweepOptions
from p2p_labeldp.errors import LabelDPError, TransportError
from p2p_labeldp.reports import sweep_answer
from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.user_io.wording import duration


def main(options: SweepOptions) -> None:
    """Checks all points, runs those that are not saved, and prints the means."""
    first = options.points.first
    out = None if options.out is None else Path(options.out)
    with answers.refusing(**first.names):  # errors name the option, and not its key
        if first.config.data.csv is not None:
            table_notes.read_aloud(first.config, say=not options.quiet, brief=not options.verbose)
        with progress.long_step("checking the settings", say=not options.quiet):
            plan = plan_of(options.points, options.engine, code=options.mechanism or "", directory=options.data_dir)
        done = _run(options, plan, out)
    files = layout.TextSection("Next", ["Add --out DIR to save the runs, and the figure with its intervals."])
    if out is not None:
        written = [str(out / name) for name in (runs.TABLE, *runs.FIGURES) if (out / name).exists()]
        files = layout.TextSection("Saved", [", ".join(written)])
    record = plain(done)
    answers.answer(record, *sweep_answer.sections(record, verbose=options.verbose), files, as_json=options.as_json)
    if failures := sweep_answer.failures(done.rows):
        raise LabelDPError(failures)


def _run(options: SweepOptions, plan: Plan, out: Path | None) -> Sweep:
    began = time.monotonic()
    with progress.long_step(f"starting on the {plan.engine} engine", say=not options.quiet) as step:

        def on_run(done: int, missing: int) -> None:
            left = (time.monotonic() - began) / done * (missing - done)
            rest = f"about {duration(left)} left" if done < missing else "finishing"
            step.update(f"{done:,} of {missing:,} new runs done, {rest}", done / missing)

        try:
            return runs.run_all(plan, out, jobs=options.jobs, dask=options.dask, on_run=on_run)
        except (KeyboardInterrupt, TransportError):
            if out is not None:
                layout.say("note: the finished runs are saved, so the same command continues")
            raise
