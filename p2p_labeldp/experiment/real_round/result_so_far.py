"""Saves what a real learner has, while some of its clusters still wait for missing members.

The wait can last a day, and the model of the finished clusters is useful meanwhile. Saving it costs no privacy, because
it is computed from reports that the learner has anyway, and that are all part of the final result. It is not
tested on held-out rows, because every test would cost their labels the round's epsilon again.
"""

import asyncio
import logging
from collections.abc import Callable, Sequence

import msgspec

from p2p_labeldp.events import Event
from p2p_labeldp.experiment.run_experiment import Run, save_run
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.round_outcome import Collected, collected, evidence_of
from p2p_labeldp.results.run_directory import SO_FAR, RunDirectory
from p2p_labeldp.runtime import waiting

_log = logging.getLogger(__name__)


class ResultSoFar:
    """Trains on the reports that have arrived, and saves the result in a subdirectory of ``out``, if that is given.

    Args:
        events: The learner's events. The list grows during the round.
        train: Returns the run for some reports and events.
        say: Is told where the result is.
    """

    def __init__(
        self,
        out: RunDirectory | None,
        events: Sequence[Event],
        train: Callable[[Collected, Sequence[Event]], Run],
        say: Callable[[str], None],
    ) -> None:
        self._out = out
        self._events = events
        self._train = train
        self._say = say
        self._reports = 0
        self._tried_at = -waiting.SLOW_SECONDS
        self._saving: asyncio.Task[None] | None = None

    def update(self, collector: Collector, now: float) -> None:
        """Starts saving if there are new reports. Saves are rate-limited, because each one trains a model."""
        busy = self._saving is not None and not self._saving.done()
        if self._out is None or busy:
            return
        if len(collector.reports) == self._reports or now < self._tried_at + waiting.SLOW_SECONDS:
            return
        self._tried_at = now
        collected_so_far = msgspec.structs.replace(collected(collector), evidence=evidence_of(collector))
        self._saving = asyncio.create_task(
            self._save(self._out, collected_so_far, [*self._events, *collector.summarize_clusters(now)])
        )

    async def wait_until_saved(self) -> None:
        """Returns when nothing is being saved, so that the final result can replace this one."""
        if self._saving is not None:
            await self._saving

    async def _save(self, out: RunDirectory, found: Collected, events: Sequence[Event]) -> None:
        place = str(out.path / SO_FAR)
        try:
            await asyncio.to_thread(self._write, out, found, events)
        except OSError as exc:
            _log.warning("the result so far can't be saved in %r: %s", place, exc.strerror or exc)
        except Exception as exc:  # the round must go on, and its end saves the reports before it trains
            _log.warning("no result so far could be computed: %s: %s", type(exc).__name__, exc)
        else:
            self._reports = len(found.reports)
            self._say(f"the model of the {self._reports:,} reports so far is saved in {place}")

    def _write(self, out: RunDirectory, found: Collected, events: Sequence[Event]) -> None:
        with out.so_far() as directory:
            save_run(self._train(found, events), directory)
