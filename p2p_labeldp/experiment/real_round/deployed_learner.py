"""Runs one round as the learner of independently operated peers, and saves its result."""

import asyncio
import logging
import time
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from functools import partial

from p2p_labeldp._version import __version__
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data.user_tables import own_row
from p2p_labeldp.events import Event, Rejected, Signed, SumEnded, Traffic
from p2p_labeldp.experiment import config_checks, planned_margin, preparation, run_round
from p2p_labeldp.experiment.preparation import PreparedRun
from p2p_labeldp.experiment.real_round import (
    deployed_result,
    first_figures,
    needed_members,
    one_question,
    public_round,
    result_directory,
    tolerated_colluders,
)
from p2p_labeldp.experiment.real_round.ignored_settings import about_ignored_settings
from p2p_labeldp.experiment.real_round.kept_events import KeptEvents
from p2p_labeldp.experiment.real_round.learner_status import LearnerStatus, OperatorMessages
from p2p_labeldp.experiment.real_round.result_so_far import ResultSoFar
from p2p_labeldp.experiment.real_round.saved_reports import SavedReports
from p2p_labeldp.experiment.run_experiment import Run, save_run
from p2p_labeldp.experiment.run_round import NoProgress, Progress
from p2p_labeldp.network import collector_host, stored_question
from p2p_labeldp.network.collector_host import LearnerSetup
from p2p_labeldp.network.stored_question import RoundQuestion
from p2p_labeldp.protocol import admission
from p2p_labeldp.protocol.roster import plan_for
from p2p_labeldp.protocol.round_outcome import Collected
from p2p_labeldp.protocol.round_parameters import RoundParameters
from p2p_labeldp.results.run_directory import RunDirectory
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.sockets.http.limited_log import LimitedLog
from p2p_labeldp.user_io.wording import duration, stamped

_log = logging.getLogger(__name__)


async def lead(
    prepared: PreparedRun,
    setup: LearnerSetup,
    stopped: asyncio.Event,
    messages: OperatorMessages,
    *,
    progress: Progress | None = None,
    out: RunDirectory | None = None,
    on_result: Callable[[Run], None] = lambda _done: None,
) -> Run:
    """Opens one round as the learner of a deployment, waits for its end, and trains on what was reported.

    If it is cancelled, the round stays in the state file, as after a crash.

    Args:
        prepared: Parameters of the round.
        setup: The learner's keys, address and state file. If it has a ``sink``, events go there.
            Afterwards the caller must erase the round from the state file.
        stopped: Ends the round early when it is set.
        progress: Is notified of each stage and event. The number of peers is unknown and given as 0.
        out: Directory for the result.
        on_result: Gets the run once it is saved. The learner may then still linger, to repeat lost receipts.

    Raises:
        ConfigurationError: The configuration or the state file does not allow a round; none was opened.
        OSError: The state file or ``out`` can't be written.
        LabelDPError: No result could be computed. The message says where the reports are.
    """
    began = time.monotonic() - prepared.seconds
    progress = progress or NoProgress()
    say, warn = messages.say, messages.warn
    question = RoundQuestion.of(public_round.reading_of(prepared), prepared.config.exchange.question)
    stored_question.check(setup.store, question)
    opening = _check_opening(prepared, setup, out)
    prepared = opening.prepared
    parameters = prepared.deployed_parameters
    kept = KeptEvents()

    def train(collected: Collected, seen: Sequence[Event], untested: str = "") -> Run:
        if opening.resumed:  # it has counted only its messages since the restart
            seen = [event for event in seen if not isinstance(event, Traffic)]
        return deployed_result.trained(prepared, collected, seen, setup.keys, began, untested=untested)

    so_far = ResultSoFar(out, kept.events, partial(train, untested=first_figures.ONLY_AT_THE_END), warn)
    status = LearnerStatus(
        parameters.deadlines, messages, setup.watcher, grace_period=parameters.grace_period, meanwhile=so_far.update
    )
    real_pace = replace(prepared.pace, clock="real")
    progress.playing(peers=0, clusters=len(prepared.sizes), engine="processes", pace=real_pace)

    def announce(address: Address) -> None:
        result_directory.note(out, setup.store, key=setup.key_file)
        opening.announce(address, say=say, warn=warn)

    announcing = replace(setup, question=question, announce=announce)
    listener = _Listener(parameters, announcing, say, progress, status, kept)
    try:
        async with listener.collect_reports(stopped) as (collected, events):
            await so_far.wait_until_saved()
            noisy = await asyncio.to_thread(run_round.noisy_of, prepared, collected)
            reports = SavedReports(noisy, question.classes, is_kept=setup.store is not None)
            if out is not None:
                await result_directory.in_thread(reports.write, out)
            status.report_merging()
            say(f"the round is over; reports: {len(collected.reports):,}; training the model")
            progress.learning()
            with reports.named_on_failure():
                done = await asyncio.to_thread(train, collected, events)
                done = first_figures.with_first_figures(done, prepared, setup.store)
                _warn_of_unlikely_rows(prepared, collected, done, say)
                await result_directory.save(partial(save_run, done), out, setup, stopped)
            on_result(done)
    finally:
        await so_far.wait_until_saved()
    return done


@dataclass(frozen=True, slots=True)
class _Opening:
    """A round that the learner may open or resume. ``opened_at`` is the time at which it was proposed, if it was."""

    prepared: PreparedRun
    setup: LearnerSetup
    resumed: bool
    opened_at: float | None
    warnings: list[str]
    about_margin: str

    def announce(self, address: Address, *, say: Callable[[str], None], warn: Callable[[str], None]) -> None:
        """Tells the operator where the learner listens, and with which parameters."""
        parameters = self.prepared.deployed_parameters
        left = parameters.deadlines.join - (0.0 if self.opened_at is None else time.time() - self.opened_at)
        what = "it resumes its interrupted round" if self.resumed else f"peers can join for {duration(round(left))}"
        say(f"the learner is {address!s}; {what}; version {__version__}")
        say(f"classes: {','.join(parameters.classes)}")
        if self.about_margin:
            say(self.about_margin)
        for text in self.warnings:
            warn("warning: " + text)
        if parameters.mail:
            say(f"peers need no open port; a cluster waits {duration(parameters.mail)} for a member that is away")
        if parameters.masking is not None:
            say(tolerated_colluders.announcement(parameters))
            say(needed_members.announcement(parameters))
            for advice in needed_members.advice(parameters):
                warn(f"warning: {advice}")
        if warning := open_round_warning(self.prepared, self.setup.keys):
            say(f"warning: {warning}")
        for note in config_checks.printed_majority_notes(self.prepared.config):
            say(f"note: {note}")
        if self.setup.announce is not None:
            self.setup.announce(address)


def _check_opening(prepared: PreparedRun, setup: LearnerSetup, out: RunDirectory | None) -> _Opening:
    """Refuses a round that cannot be deployed, or that differs from the signed one, before the learner listens."""
    signed = collector_host.signed_manifest(setup)
    prepared = tolerated_colluders.adopt_signed_threshold(prepared, signed)
    parameters = prepared.deployed_parameters
    prepared = replace(prepared, config=preparation.with_deployed_adversary(prepared.config))  # the result names it
    resumed = collector_host.in_a_round(setup.store)
    opened_at = None
    if not resumed:
        config_checks.check_deployable(prepared.config)
        config_checks.check_discovery(prepared.config, quorum=bool(parameters.quorum))
        if setup.proposal is not None:
            opened_at = collector_host.check_proposal(setup.proposal, terms=parameters, keys=setup.keys).opened
        question = parameters.question if signed is None else signed.question
        one_question.check(setup.store, learner=setup.keys.peer_id, question=question, out=out)
    if setup.proposal is None and signed is not None:
        collector_host.check_same_parameters(parameters, signed)
    stored = [] if setup.store is None else setup.store.facts()
    warnings = about_ignored_settings(parameters, signed, stored, setup.keys)
    margin = planned_margin.Announcement() if resumed else planned_margin.announcement(prepared)
    if margin.warning:
        warnings.append(margin.warning)
    return _Opening(prepared, setup, resumed, opened_at, warnings, margin.note)


@dataclass(slots=True)
class _Listener:
    """Runs the learner's side of the protocol, and passes each of its events to those who follow the round."""

    parameters: RoundParameters
    setup: LearnerSetup
    say: Callable[[str], None]
    progress: Progress
    status: LearnerStatus
    kept: KeptEvents

    @asynccontextmanager
    async def collect_reports(self, stopped: asyncio.Event) -> AsyncIterator[tuple[Collected, list[Event]]]:
        """Yields the reports and the events as soon as they are final. The learner can linger beside the block."""
        early: asyncio.Future[tuple[Collected, list[Event]]] = asyncio.Future()

        def finish_early(collected: Collected, last_events: list[Event]) -> None:
            early.set_result((collected, [*self.kept.events, *last_events]))

        async def planned() -> RoundParameters:
            return self.parameters

        linger = collector_host.LINGER_SECONDS if self.setup.linger is None else self.setup.linger
        sink = partial(self._on_event, refusals=LimitedLog(self.say))
        listening = replace(self.setup, sink=sink, retold=self._remember, linger=linger, watcher=self.status)
        listening = replace(listening, on_all_reports=finish_early, round_status=self.status.latest)
        running = asyncio.create_task(collector_host.run_learner(planned, listening, stopped))
        following = asyncio.create_task(self.status.report_periodically())
        try:
            await asyncio.wait((early, running), return_when=asyncio.FIRST_COMPLETED)
            following.cancel()
            yield early.result() if early.done() else (running.result(), self.kept.events)
        except asyncio.CancelledError:
            following.cancel()
            running.cancel()
            raise
        finally:
            await running  # peers need their receipts even if the result cannot be saved or printed

    def _remember(self, event: Event) -> None:
        self.kept.add(event)
        self.status.count_event(event)

    def _on_event(self, event: Event, refusals: LimitedLog) -> None:
        self._remember(event)
        self.progress.happened(event)
        if isinstance(event, Signed):
            _warn_of_more_flips(event, self.parameters, self.setup.least_flip)
        if self.setup.sink is not None:
            self.setup.sink(event)
        elif isinstance(event, SumEnded) and event.failure is not None:
            self.say(stamped(event.at, f"group {event.group} has no sum: {event.failure}"))
        elif isinstance(event, Rejected):
            refusals.say(f"refused: {event.about}")


def _warn_of_unlikely_rows(prepared: PreparedRun, collected: Collected, done: Run, say: Callable[[str], None]) -> None:
    columns = public_round.reading_of(prepared).columns
    if unlikely := int(own_row.unlikely_rows(columns, done.noisy.features).sum()) if collected.reports else 0:
        say(
            f"warning: {unlikely:,} of {len(collected.reports):,} reports have a value that is impossible, or far"
            " outside those of the table; the model is trained on them too"
        )


def _warn_of_more_flips(roster: Signed, parameters: RoundParameters, least_flip: float) -> None:
    """Tells the operator if a cluster's members have made its roster differ from the configured one."""
    flip = roster.flip_probability
    can_be_negotiated = len(parameters.classes) > 2 and flip > least_flip
    if can_be_negotiated and flip > (enough := plan_for(roster.size, parameters).flip_probability):
        _log.warning(
            "cluster %d has the flip probability %g instead of %g, because a member has a limit that needs more"
            " flips; the model will be less accurate",
            roster.cluster,
            flip,
            enough,
        )


def open_round_warning(prepared: PreparedRun, keys: Keys) -> str:
    """Returns the warning for a round that the learner with these keys could let anyone join; empty for any other."""
    parameters = prepared.deployed_parameters
    if not admission.is_open_to_all(parameters.enrolment_key, learner=keys.peer_id):
        return ""
    strangers = ""
    if parameters.quorum and parameters.enrolment_key is None:
        strangers = f"; joining can end with {parameters.quorum} peers, and anyone can be one of them"
    return (
        f"anyone can join this round, so its peers can rely only on the local epsilon{strangers}; enrolments prevent"
        " that if another party signs them (policy.enrolment_key)"
    )
