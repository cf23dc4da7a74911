"""``sweep``: calls the function ``sweep``, and prints its result. ``usage/sweep.py`` has the options."""

import inspect
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from p2p_labeldp.api.sweeps import SweepListener, sweep
from p2p_labeldp.cli.output import answers, progress
from p2p_labeldp.cli.output.screen import Screen
from p2p_labeldp.cli.usage.sweep import SweepOptions
from p2p_labeldp.config.saved_sweeps import SAVED
from p2p_labeldp.data.user_tables.findings import quoted
from p2p_labeldp.errors import LabelDPError, TransportError
from p2p_labeldp.experiment.request import JobRequest
from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.sweeping.computing.plan import SweepPlan
from p2p_labeldp.sweeping.output import printed_answer
from p2p_labeldp.sweeping.result import Sweep, plain
from p2p_labeldp.user_io.wording import duration


def main(options: SweepOptions) -> None:
    """Runs the sweep, and prints the means."""
    points = options.points
    screen = _SweepScreen(quiet=options.quiet, verbose=options.verbose)
    request = JobRequest(
        settings=points.first,
        data_directory=options.data_dir,
        command_line=quoted(["p2p-labeldp", *options.command_words]) if options.command_words else "",
        listener=screen,
    )
    with answers.refusing(**points.first.names):  # errors name the option, and not its key
        try:
            done = inspect.unwrap(sweep)(  # its decorator would reword the errors for Python
                request,
                vary=points.varied,
                mechanism=options.mechanism,
                trials=options.trials,
                seed=options.seed,
                engine=options.engine,
                jobs=options.jobs,
                dask=options.dask,
                out=options.out,
            )
        except (KeyboardInterrupt, TransportError, OSError) as exc:
            if isinstance(exc, OSError) and screen.result is not None:  # only the files are missing
                _show_answer(options, screen.result, written=())
            if screen.began is not None and options.out is not None:
                layout.say("note: the finished runs are saved, so the same command continues")
            raise
    _show_answer(options, done, written=screen.written)
    if screen.failures:
        raise LabelDPError(screen.failures)


class _SweepScreen(Screen, SweepListener):
    """Also shows how many runs are done, and keeps what it has heard for the answer."""

    began: float | None = None
    result: Sweep | None = None
    written: Sequence[Path] = ()
    failures = ""
    _step: progress.LongStep

    @contextmanager
    def running(self, plan: SweepPlan) -> Iterator[None]:
        self.began = time.monotonic()
        with progress.long_step(f"starting on the {plan.engine} engine", say=not self.quiet) as self._step:
            yield

    def run_is_done(self, done: int, missing: int) -> None:
        assert self.began is not None
        left = (time.monotonic() - self.began) / done * (missing - done)
        rest = f"about {duration(left)} left" if done < missing else "finishing"
        self._step.update(f"{done:,} of {missing:,} new runs done, {rest}", done / missing)

    def all_are_done(self, result: Sweep) -> None:
        self.result = result

    def files_are_written(self, files: Sequence[Path]) -> None:
        self.written = files

    def some_have_failed(self, text: str) -> None:
        self.failures = text  # it ends the command, after the answer


def _show_answer(options: SweepOptions, done: Sweep, *, written: Sequence[Path]) -> None:
    means = printed_answer.sections(done, verbose=options.verbose)
    answers.answer(plain(done), *means, *_about_files(options, written), as_json=options.as_json)


def _about_files(options: SweepOptions, written: Sequence[Path]) -> list[layout.TextSection]:
    if options.out is None:
        return [layout.TextSection("Next", ["Add --out DIR to save the runs, and the figure with its intervals."])]
    if not written:
        return []
    saved = ", ".join(map(str, written)) + " and more"
    if options.points.first.has_own_rows:
        saved += f"; do not share {SAVED}"
    return [layout.TextSection("Saved", [saved])]
