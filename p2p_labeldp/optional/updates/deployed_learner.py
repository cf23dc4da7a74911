"""Runs private updates as the learner of independently operated peers, and saves the result."""

import asyncio
import logging
import math
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import NamedTuple

import msgspec
from scipy.special import bdtr

from p2p_labeldp import randomness
from p2p_labeldp._version import __version__
from p2p_labeldp.errors import ProtocolError
from p2p_labeldp.events import Averaged, Event
from p2p_labeldp.experiment.real_round import one_question, result_directory, shard_hint
from p2p_labeldp.network import stored_question
from p2p_labeldp.network.collector_host import LearnerSetup, open_host
from p2p_labeldp.network.round_metrics import RoundStatus, unix_time
from p2p_labeldp.network.stored_question import RoundQuestion
from p2p_labeldp.optional.updates import learner, saved_run, shared_result, signed_run
from p2p_labeldp.optional.updates.engines.interface import FederationTerms, trained
from p2p_labeldp.optional.updates.protocol.aggregator import Aggregator
from p2p_labeldp.optional.updates.protocol.manifest import FederationManifest, open_federation
from p2p_labeldp.optional.updates.public_run import PublicRun
from p2p_labeldp.optional.updates.shared_result import Finished
from p2p_labeldp.protocol.stored_events import Checkpoint
from p2p_labeldp.results.run_directory import RunDirectory
from p2p_labeldp.results.statement import Engine
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.sockets.host import Host
from p2p_labeldp.user_io.wording import SECONDS_BETWEEN_LOOKS, StatusLine, duration, stamped

_log = logging.getLogger(__name__)

_NO_CHANCE = 1e-9  # probability below which the sampling cannot explain how few peers have reported


class Led(NamedTuple):
    """The end of a run: its result, its signed manifest, and the number of peers that were admitted."""

    done: Finished
    manifest: bytes
    peers: int


async def lead(
    run: PublicRun,
    setup: LearnerSetup,
    stopped: asyncio.Event,
    *,
    say: Callable[[str], None],
    out: RunDirectory | None = None,
    invite: Callable[[Address, FederationTerms], None] | None = None,
) -> Led:
    """Opens a run as the learner of a deployment, or continues the one in its state file, and waits for its end.

    If it is cancelled, the run stays in the state file, as after a crash. Otherwise the caller must erase it there.

    Args:
        stopped: Ends the run early when it is set. The model is then that of the last finished round.
        say: Receives lines of progress. They count answers, but not reports: who was sampled must stay secret.
        out: Directory for the result.
        invite: Is called when the learner listens, to tell the owners how to take part.

    Raises:
        ConfigurationError: The settings or the state file do not allow a run; none was opened.
        OSError: The state file or ``out`` can't be written.
    """
    log = [] if setup.store is None else setup.store.facts()
    question = RoundQuestion.of(run.public.reading, run.config.exchange.question)
    stored_question.check(setup.store, question, "run")
    parameters = await asyncio.to_thread(run.parameters)
    one_question.check(setup.store, learner=setup.keys.peer_id, question=parameters.question, out=out)
    if (signed := _signed_manifest(setup, log)) is not None:
        parameters = signed_run.adopt(parameters, signed, run.config)
        signed_run.check(parameters, signed, run.public)  # before it says that it resumes
        public = msgspec.structs.replace(run.public, shift=parameters.shift, scale=parameters.scale)
        run = msgspec.structs.replace(run, public=public)
    status = _Status(
        parameters, say, finished=sum(len(event.cohorts) for event in log if isinstance(event, Checkpoint))
    )

    def announce(address: Address) -> None:
        result_directory.note(out, setup.store, key=setup.key_file)
        what = (
            f"it resumes its run after round {status.finished}"
            if log
            else _describe_first_wait(parameters, run.join_seconds)
        )
        say(f"the learner is {address!s}; {what}; version {__version__}")
        say(f"classes: {','.join(parameters.classes)}")
        one, total = local_epsilons(parameters)
        say(f"private updates, with a local epsilon of {one:.12g} for one report and at most {total:.12g} for all")
        if parameters.enrolment_key is None:
            say(
                f"the first {parameters.population:,} keys to apply become the peers, no matter who owns them;"
                " enrolments prevent that"
            )
        if setup.announce is not None:
            setup.announce(address)
        if invite is not None:
            invite(address, parameters)

    def on_event(event: Event) -> None:
        status.hear(event)
        if setup.sink is not None:
            setup.sink(event)

    listening = replace(setup, announce=announce, sink=on_event, question=question)
    async with open_host(replace(listening, round_status=status.latest)) as (host, announce_address):

        def on_start(aggregator: Aggregator) -> None:
            announce_address()
            status.watch(aggregator)

        following = asyncio.create_task(status.follow(host))
        try:
            aggregator = await learner.served(
                parameters,
                listening,
                choices=randomness.secure(),  # no saved secret, so that a stolen state file does not give past noise
                host=host,
                stopped=stopped,
                join_seconds=run.join_seconds,
                patience=run.patience,
                on_start=on_start,
            )
        finally:
            following.cancel()
    peers = aggregator.records
    say(f"the run is over after {aggregator.number:,} of {parameters.rounds:,} rounds; {status.admitted(peers)}")
    if peers < parameters.population:
        say("warning: the noise was chosen for all peers, so the missing ones cost accuracy; the guarantees still hold")
    if _has_too_few_reporters(aggregator):
        _log.warning(
            "far fewer peers sent a report than the sampling explains, so the model is mostly noise; the others have"
            " left, or have used up their total epsilon in earlier runs"
        )

    def conclude() -> Finished:
        model = trained(aggregator)
        return shared_result.finished(run.config, run.public, parameters, model, engine=Engine.DEPLOYMENT, seed=None)

    done = await asyncio.to_thread(conclude)
    write = partial(saved_run.save, done, keys=setup.keys, manifest=aggregator.envelope)
    await result_directory.save(write, out, setup, stopped)
    return Led(done, aggregator.envelope, peers)


def local_epsilons(parameters: FederationTerms) -> tuple[float, float]:
    """Returns the local epsilon of one report, and the largest total of a peer in the run."""
    report_epsilon = parameters.epsilon_direction + parameters.epsilon_magnitude
    return report_epsilon, min(parameters.budget or math.inf, parameters.rounds * report_epsilon)


def _has_too_few_reporters(aggregator: Aggregator) -> bool:
    """Whether less than half as many peers have reported as expected, and chance cannot explain it.

    The answer is for the learner's operator alone, and is not saved.
    """
    sampled_share = 1 - (1 - aggregator.opened.manifest.sampling_rate) ** aggregator.number  # at least once
    reporters = len(aggregator.participations)
    peers = aggregator.records
    expected_reporters = sampled_share * peers
    return reporters < expected_reporters / 2 and bool(bdtr(reporters, peers, sampled_share) < _NO_CHANCE)


def _describe_first_wait(parameters: FederationTerms, join_seconds: float) -> str:
    seconds = max(join_seconds, parameters.round_seconds)
    return f"the first round waits up to {duration(round(seconds))} for {parameters.population:,} peers"


def _signed_manifest(setup: LearnerSetup, log: list[Event]) -> FederationManifest | None:
    """Returns the manifest of the interrupted run, if there is one."""
    saved = learner.saved_run(log)
    with suppress(ProtocolError):  # ``served`` says that the state is damaged
        if saved is not None:
            return open_federation(saved.manifest, keys=setup.keys, learner=setup.keys.peer_id).manifest
    return None


class _Status:
    """Says how far the run is every 10 to 15 seconds, and at once if a peer joins before the first round."""

    def __init__(self, parameters: FederationTerms, say: Callable[[str], None], *, finished: int) -> None:
        self.finished = finished
        self._parameters = parameters
        self._say = say
        self._answers = ""
        self._aggregator: Aggregator | None = None
        self._line = StatusLine()
        self._progress = ""
        self._progressed_at = 0.0
        self._latest: RoundStatus | None = None

    def latest(self) -> RoundStatus | None:
        return self._latest

    def watch(self, aggregator: Aggregator) -> None:
        self._aggregator = aggregator

    def hear(self, event: Event) -> None:
        if isinstance(event, Averaged):
            self.finished = event.round + 1
            self._answers = f", {event.answers:,} answered"

    def admitted(self, peers: int) -> str:
        return f"{peers:,} of {self._parameters.population:,} peers joined"

    async def follow(self, host: Host) -> None:
        while True:
            await asyncio.sleep(SECONDS_BETWEEN_LOOKS)
            self.report_progress(host.now, joined=host.records)

    def report_progress(self, now: float, *, joined: int) -> None:
        rounds = f"{self.finished:,} of {self._parameters.rounds:,} rounds"
        peers = f"{joined:,} peers joined{self._answers}" if self._answers else self.admitted(joined)
        state = f"{rounds}; {peers}"
        if state != self._progress:
            self._progress = state
            self._progressed_at = now
        until = None if self._aggregator is None else self._aggregator.waits_until
        deadline = None
        if until is not None and until > now:
            state = f"no peer is heard; the learner waits until {duration(until)}"
            deadline = unix_time(until, now=now)
        missing = self._parameters.population - joined
        self._latest = RoundStatus(
            phase="join" if missing and not self.finished else "updates",
            joined=joined,
            expected=self._parameters.population,
            awaited=missing if deadline is None else self._parameters.population,
            progressed_at=unix_time(self._progressed_at, now=now),
            deadline=deadline,
        )
        if missing:
            shard_hint.say_once(self._say, stalled_seconds=now)
        if self._line.is_due(state, now, urgent=not self.finished):
            self._say(stamped(now, state))
