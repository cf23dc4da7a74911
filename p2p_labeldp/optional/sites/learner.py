"""The learner of a study: runs the lobby, and opens rounds until one has reports. It never calls a site."""

import asyncio
import math
import os
import time
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import msgspec

from p2p_labeldp import config
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.errors import ConfigurationError, MalformedMessage
from p2p_labeldp.events import Accepted, Event
from p2p_labeldp.experiment.real_round.deployed_result import learn_from_sites
from p2p_labeldp.experiment.run_experiment import Run
from p2p_labeldp.network import stored_question
from p2p_labeldp.network.store import Store
from p2p_labeldp.network.stored_question import RoundQuestion
from p2p_labeldp.optional.sites import flips, guarantee, learner_round, messages, opening, relay, saved, table
from p2p_labeldp.optional.sites.endings import ChangingLines, Say
from p2p_labeldp.optional.sites.invitation import Invitation
from p2p_labeldp.optional.sites.learner_round import HostedRound
from p2p_labeldp.optional.sites.lobby import Lobby, absent_after, moment
from p2p_labeldp.optional.sites.messages import (
    Apply,
    CurrentList,
    EncodedReply,
    Hello,
    InRound,
    Leave,
    No,
    Opening,
    Record,
    Status,
)
from p2p_labeldp.optional.sites.roll_call import LineUp
from p2p_labeldp.optional.sites.saved import Saved
from p2p_labeldp.optional.sites.site_list import ForkedList, SiteList, open_application
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.messages import PoolReply, SiteReceipts, SiteReports
from p2p_labeldp.protocol.round_outcome import Collected, Evidence
from p2p_labeldp.runtime.sockets.http import HttpServer, ServerLimits
from p2p_labeldp.runtime.sockets.http.client import TrafficCount

LATE_PHASES = 6  # phase lengths that the learner waits for the reports of the last sites; an hour by default
LONG_PHASES = 24 * LATE_PHASES  # if most sites are missing, which can be an outage of its own network; a day by default
MAX_APPLICATIONS = 1024  # anyone with the invitation can apply; the oldest is dropped, and sites repeat theirs


class LearnerProgress(msgspec.Struct, frozen=True, kw_only=True):
    """State of the study at the learner. The round's key and reports are in the state file."""

    sites: bytes = b""
    opening: Opening | None = None
    void: dict[str, tuple[bytes, ...]] = {}
    """Signed votes, by the id (hex) of the round that they aborted."""
    left: frozenset[bytes] = frozenset()
    """Ids of the round's sites that have announced that they send nothing more."""
    saved_in: str = ""
    """Directory with the result."""
    decision: bytes = b""
    """The learner's last reply to a poll, with the pool and its votes. It is saved with the result, for late sites."""
    flip_probability: float | None = None
    """That of the last round that has opened. Version 0.5.0 stored none, and always took the invitation's."""


def progress_of(invitation: Invitation, store: Store) -> Saved[LearnerProgress]:
    """Returns the progress of a study, which is kept next to the learner's state file."""
    path = Path(f"{store.path}.{invitation.digest.hex()[:8]}.json")
    return Saved(path, saved.read(path, LearnerProgress()))


def check_unfinished(progress: LearnerProgress, store: Store) -> None:
    """Raises ``ConfigurationError`` if the study has ended, or if the state file holds a round that is not its own."""
    if progress.saved_in:
        raise ConfigurationError(f"this study has ended; its result is in {progress.saved_in!r}", field="INVITATION")
    if progress.opening is None and any(isinstance(event, Accepted) or not progress.sites for event in store.facts()):
        raise ConfigurationError(
            f"{str(store.path)!r} holds another round; finish that round first, or give another file"
            " together with --new-state",
            field="--state",
        )


class SitesLearner:
    """Learner of one study. Start ``server``, then await ``run``. A restart with the same state file resumes.

    Raises:
        ConfigurationError: The study has ended, or the state file holds another round.
    """

    def __init__(self, invitation: Invitation, keys: Keys, store: Store, say: Say) -> None:
        self.server = HttpServer(keys.signing_key, self._handle, ServerLimits(sender_rate=relay.SITE_RATE))
        self.progress = progress_of(invitation, store)
        self.lobby = Lobby(SiteList(invitation).newest(self.progress.now.sites))
        self.round: HostedRound | None = None

        self._invitation = invitation
        self._study = invitation.study
        self._keys = keys
        self._store = store
        self._question = RoundQuestion.of(table.reading_of(self._study, fill_gaps=True))
        self._show = ChangingLines(say)
        self._applications: dict[bytes, Apply] = {}
        self._notified: set[bytes] = set()  # sites outside the round that were told that no further round follows
        self._fault: OSError | None = None

        before = self.progress.now
        stored_question.check(store, self._question)
        check_unfinished(before, store)
        if before.opening is not None:
            agreed = opening.verify(before.opening, self.lobby.sites, keys)
            self.round = self._stored_round(before.opening, agreed)
            self.lobby.last = agreed.line_up
        if before.void:
            self.lobby.repeat(time.time())

    async def run(self) -> HostedRound | None:
        """Returns the round when no further report is expected, or None if the study ends without one.

        Once most sites of the pool have reported, the remaining sites have ``LATE_PHASES`` phase lengths to report, or
        to learn how the round ended. A restart of the learner begins this time again, so that it loses no report.

        Raises:
            OSError: The state can't be written. No receipt was sent for a report that is not on disk.
        """
        finished = False
        try:
            if self.round is not None:
                self.round.start()
            await self._run()
            finished = self._fault is None
        finally:
            if self.round is not None:
                await self.round.stop(finished=finished)
        if self._fault is not None:
            raise self._fault
        return self.round

    async def _run(self) -> None:
        study = self._study
        until = math.inf
        decided_at = math.inf
        earliest = time.time() + absent_after(study)  # by then, all waiting sites have been heard
        while self._fault is None and not (self.round and self.round.broken):
            now = time.time()
            if self.round is None:
                if now > study.last_start:
                    return
                line_up = self.lobby.tick(now)
                self._show(self.lobby.headline(now), *self.lobby.problems(now))
                if line_up is not None:
                    self._open(line_up, now)
            elif self.round.decision is False:
                await self._void(self.round, now)
            else:
                members = self.round.agreed.line_up.members
                left = self.progress.now.left
                if self.round.decision:
                    majority_reported = 2 * len(self.round.unreported()) < len(members - self.round.without())
                    until = min(until, now + (LATE_PHASES if majority_reported else LONG_PHASES) * study.phase_seconds)
                    decided_at = min(decided_at, now)
                lines = [self._headline(self.round), *self.lobby.problems(now, apart_from=members | self._notified)]
                if now > decided_at + 2 * absent_after(study) and (late := members - left):
                    lines.append(f"awaited        {self.round.agreed.line_up.sites.names(late)}, until {moment(until)}")
                self._show(*lines)
                waiting = self.lobby.seen(self.round.agreed.opened.manifest.opened)  # also if they are cut off now
                all_gone = left == members and waiting <= members | self._notified and now >= earliest
                if all_gone or now > min(until, study.end) or self.round.collector.over:
                    return
            await asyncio.sleep(study.pulse / 2)

    def _headline(self, running: HostedRound) -> str:
        line_up = running.agreed.line_up
        manifest = running.agreed.opened.manifest
        missing = line_up.sites.names(running.without())
        if running.decision:
            return "the sites voted to send their reports" + (missing and f", without {missing}")
        if running.proposed and running.elapsed > manifest.deadlines.closing + absent_after(self._study):
            return f"waiting for the votes of {line_up.sites.names(line_up.members.difference(running.votes))}"
        rows = sum(map(len, line_up.rosters.values()))
        line = f"a round of {len(line_up.members)} sites and {rows} rows began at {moment(manifest.opened)}"
        return line + (missing and f"; missing: {missing}")

    def _stored_round(self, signed: Opening, agreed: opening.StudyRound) -> HostedRound:
        last = len(self.progress.now.void) + 1 >= self._study.attempts
        return HostedRound(signed, agreed, self._keys, self._store, last_attempt=last)

    def _open(self, line_up: LineUp, now: float) -> None:
        secret = os.urandom(32)
        reaches = tuple(self.lobby.reaches.values())
        flip = self._flip_probability(line_up)
        round_key = Keys(secret).sealing_public
        signed = opening.sign(line_up, reaches, keys=self._keys, round_key=round_key, now=now, flip_probability=flip)
        agreed = opening.verify(signed, self.lobby.sites, self._keys)
        learner_round.begin(signed, agreed, secret, self._store)
        stored_question.keep(self._store, self._question)
        self.progress.change(opening=signed, flip_probability=flip)
        self.round = self._stored_round(signed, agreed)
        self.round.start()

    def _flip_probability(self, line_up: LineUp) -> float:
        """Returns the flip probability of a new round. A label is flipped once, so all attempts need the same."""
        before = self.progress.now
        if before.void and self._study.attempts > 1:
            return self._invitation.flip_probability if before.flip_probability is None else before.flip_probability
        flip, why = flips.of_first_round(line_up, {site: visit.least_flip for site, visit in self.lobby.visits.items()})
        if why:
            self._show(why)
        return flip

    async def _void(self, lost: HostedRound, now: float) -> None:
        await lost.stop()
        proof = {lost.agreed.opened.round_id.hex(): tuple(lost.votes.values())}
        self.progress.change(opening=None, void=self.progress.now.void | proof)
        self._store.forget()
        self.round = None
        self.lobby.repeat(now)
        self._show("the sites voted the round void, which cancels it; those with an attempt left wait for the next")

    # -- requests --------------------------------------------------------------------------------------------------

    def _handle(self, sender: bytes, body: bytes) -> bytes:
        try:
            if self._fault is None:
                return messages.encode(self._reply(sender, messages.decode(body)))
        except (ForkedList, MalformedMessage) as exc:
            return messages.encode(No(str(exc)))
        except OSError as exc:
            self._fault = exc
        return messages.encode(No("it cannot write to its disk"))

    def _reply(self, sender: bytes, message: Record) -> Record:
        sites = self.lobby.sites
        running = self.round
        is_member = running is not None and sender in running.agreed.line_up.members
        match message:
            case Apply():
                return self._apply(sender, message)
            case messages.Find() if sender == self._invitation.office:
                matches = [sent.application for sent in self._applications.values() if sent.code == message.code]
                return messages.Found(tuple(matches[: messages.MAX_FOUND]))
            case CurrentList():
                if (newest := sites.newest(message.sites)) is not sites:
                    self.progress.change(sites=newest.envelope)
                    self.lobby.take_list(newest, time.time())
                return CurrentList(newest.envelope)
            case Hello() if sender in sites.sites:
                return self._status(sender, message)
            case Hello():  # a removed site learns that from the newer list
                return Status((), sites.number, ahead=message.clock - time.time())
            case InRound() if proof := self.progress.now.void.get(message.round_id.hex()):
                return EncodedReply(wire.encode(PoolReply(0.0, b"", proof)))
            case InRound():
                return No("it does not know this round") if running is None else running.reply(sender, message)
            case Leave() if is_member and running is not None and running.decision:
                self.progress.change(left=self.progress.now.left | {sender})
                return EncodedReply()
            case _:
                return No("the learner does not accept this request from this sender")

    def _apply(self, sender: bytes, message: Apply) -> Record:
        if open_application(message.application, self._invitation)[0] != sender:
            return No("the application of another site")
        self._applications.pop(sender, None)
        self._applications[sender] = message
        if len(self._applications) > MAX_APPLICATIONS:
            del self._applications[next(iter(self._applications))]
        return CurrentList(self.lobby.sites.envelope)

    def _status(self, site: bytes, hello: Hello) -> Status:
        lobby = self.lobby
        running = self.round
        lobby.hear(site, hello, time.time())
        if running is not None and site in running.agreed.line_up.members:
            return Status((), lobby.sites.number, opening=self.progress.now.opening, elapsed=running.elapsed)
        over = bool(running and running.decision)
        if over:
            self._notified.add(site)
        why = "" if lobby.last is None else lobby.last.left_out.get(site, "")
        ahead = lobby.visits[site].ahead
        return Status(self._show.lines, lobby.sites.number, call=lobby.call, over=over, left_out=why, ahead=ahead)


def run_of(
    invitation: Invitation, collected: Collected, facts: Sequence[Event], keys: Keys, sent: TrafficCount | None
) -> Run:
    """Trains on a round's reports (at least one) and returns the run to save. ``sent`` is the learner's traffic, or
    None if a restart has lost the count."""
    study = invitation.study
    flip = min((roster.flip_probability for roster in collected.rosters), default=invitation.flip_probability)
    invitation = replace(invitation, flip_probability=flip, least_flip_probability=None)  # the notes name what was used
    epsilon = study.epsilon
    notes = guarantee.sentences(invitation)
    if invitation.is_old:
        from p2p_labeldp.migrations.sites import old_guarantee  # migration: its stored reports have a weaker guarantee

        epsilon = old_guarantee.epsilon(invitation, [roster.size for roster in collected.rosters])
        notes = old_guarantee.sentences(invitation, epsilon)
    settings = config.from_mapping(
        {
            "data": {"csv": "the tables of the sites", "label": study.label, "classes": list(study.classes)},
            "clusters": {"count": invitation.clustering.count, "minimum_size": study.minimum_size},
            "mechanism": {"target_epsilon": epsilon, "tolerated_loss": study.tolerated_loss},
            "learner": {"model": study.model, **({"method": study.method} if study.method else {})},
        }
    )
    reading = table.reading_of(study, fill_gaps=True)
    return learn_from_sites(
        settings, reading, collected, facts, keys=keys, sent=sent, relay=bool(study.relays), notes=notes
    )


class EndedStudy:
    """The learner that is started again after it has saved its result, for the sites that have missed the end.

    A site leaves its round only with the signed votes that decide it, and would otherwise ask until the study's last
    day. So this learner shows it those votes again, and the receipts of its rows if there are any. It accepts no
    report, because the key of the round is erased. Start ``server``, then await ``run``.
    """

    def __init__(
        self, invitation: Invitation, keys: Keys, progress: Saved[LearnerProgress], evidence: Evidence
    ) -> None:
        assert progress.now.opening is not None
        self.server = HttpServer(keys.signing_key, self._handle, ServerLimits(sender_rate=relay.SITE_RATE))
        self._study = invitation.study
        self._progress = progress
        self._sites = SiteList(invitation).newest(progress.now.sites)
        self._round = opening.verify(progress.now.opening, self._sites, keys)
        self._receipts = dict(evidence.receipts)

    @property
    def missing(self) -> str:
        """The names of the round's sites that have not said that they know their outcome; empty if there are none."""
        line_up = self._round.line_up
        return line_up.sites.names(line_up.members - self._progress.now.left)

    async def run(self) -> None:
        """Returns when no site of the round can be waiting any more."""
        while self.missing and time.time() < self._study.end:  # noqa: ASYNC110  changes a few times a day
            await asyncio.sleep(self._study.pulse)

    def _handle(self, sender: bytes, body: bytes) -> bytes:
        try:
            return messages.encode(self._reply(sender, messages.decode(body)))
        except (MalformedMessage, OSError) as exc:
            return messages.encode(No(str(exc) if isinstance(exc, MalformedMessage) else "it cannot write to its disk"))

    def _reply(self, sender: bytes, message: Record) -> Record:
        saved = self._progress.now
        is_member = sender in self._round.line_up.members
        match message:
            case Apply() | CurrentList():
                return CurrentList(self._sites.envelope)
            case Hello():
                return Status((), self._sites.number, over=True, ahead=message.clock - time.time())
            case InRound() if proof := saved.void.get(message.round_id.hex()):
                return EncodedReply(wire.encode(PoolReply(0.0, b"", proof)))
            case InRound() if is_member and message.round_id == self._round.opened.round_id:
                is_report = isinstance(wire.decode(message.body), SiteReports)
                return EncodedReply(wire.encode(self._receipts_of(sender)) if is_report else saved.decision)
            case Leave() if is_member:
                self._progress.change(left=saved.left | {sender})
                return EncodedReply()
            case _:
                return No("the study has ended")

    def _receipts_of(self, site: bytes) -> SiteReceipts:
        rosters = self._round.sites
        return SiteReceipts(tuple(self._receipts.get(row.hex(), b"") for row in rosters.rows[rosters.places[site]]))
