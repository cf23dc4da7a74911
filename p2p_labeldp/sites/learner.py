"""The learner of a study: runs the lobby, opens rounds, forwards votes and collects reports. It never calls a site."""

import asyncio
import math
import os
import time
from pathlib import Path

import msgspec

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.errors import ConfigurationError, MalformedMessage
from p2p_labeldp.events import Accepted
from p2p_labeldp.network.http import HttpServer
from p2p_labeldp.network.store import Store
from p2p_labeldp.sites import learner_round, messages, opening, relay, saved, votes
from p2p_labeldp.sites.endings import Changes, Say
from p2p_labeldp.sites.invitation import Invitation
from p2p_labeldp.sites.learner_round import LearnerRound
from p2p_labeldp.sites.lobby import Lobby, absent_after, moment
from p2p_labeldp.sites.messages import Apply, Data, Decision, Hello, Listed, No, Opening, Record, Status
from p2p_labeldp.sites.roll_call import LineUp
from p2p_labeldp.sites.saved import Saved
from p2p_labeldp.sites.site_list import ForkedList, SiteList, open_application
from p2p_labeldp.sites.votes import Vote

LATE_PHASES = 6  # phase lengths that the learner waits for the reports of the last sites; an hour by default
MAX_APPLICATIONS = 1024  # anyone with the invitation can apply; the oldest is dropped, and sites repeat theirs


class Progress(msgspec.Struct, frozen=True, kw_only=True):
    """State of the study at the learner. The round's key and reports are in the state file."""

    sites: bytes = b""
    opening: Opening | None = None
    votes: tuple[bytes, ...] = ()
    void: dict[str, tuple[bytes, ...]] = {}
    """Signed votes, by the id (hex) of the round that they made void."""
    left: frozenset[bytes] = frozenset()
    """Ids of the round's sites that have announced that they send nothing more."""
    saved_in: str = ""
    """Directory with the result."""


class Learner:
    """Learner of one study. Start ``server``, then await ``run``. A restart with the same state file resumes.

    Raises:
        ConfigurationError: The study has ended, or the state file holds another round.
    """

    def __init__(self, invitation: Invitation, keys: Keys, store: Store, say: Say) -> None:
        self.server = HttpServer(keys.signing_key, self._handle, sender_rate=relay.SITE_RATE)
        path = Path(f"{store.path}.{invitation.digest.hex()[:8]}.json")
        self.progress = Saved(path, saved.read(path, Progress()))
        self.lobby = Lobby(SiteList(invitation).newest(self.progress.now.sites))
        self.round: LearnerRound | None = None
        self._invitation, self._study = invitation, invitation.study
        self._keys = keys
        self._store = store
        self._show = Changes(say)
        self._applications: dict[bytes, Apply] = {}
        self._notified: set[bytes] = set()  # sites outside the round that were told that no further round follows
        self._fault: OSError | None = None
        before = self.progress.now
        if before.saved_in:
            raise ConfigurationError(f"this study has ended; its result is in {before.saved_in!r}", field="INVITATION")
        if before.opening is not None:
            agreed = opening.verify(before.opening, self.lobby.sites, keys)
            self.round, self.lobby.last = LearnerRound(before.opening, agreed, keys, store), agreed.line_up
        elif any(isinstance(event, Accepted) or not before.sites for event in store.facts()):
            raise ConfigurationError(
                f"{str(store.path)!r} holds another round; finish that round first, or use another state file",
                field="--state",
            )
        if before.void:
            self.lobby.repeat(time.time())

    async def run(self) -> LearnerRound | None:
        """Returns the round when no further report is expected, or None if the study ends without one.

        Once most of the round's sites have announced that they are done, the remaining sites have ``LATE_PHASES`` phase
        lengths to report. An outage of the learner loses no report.

        Raises:
            OSError: The state can't be written. No receipt was sent for a report that is not on disk.
        """
        study, until = self._study, math.inf
        earliest = time.time() + absent_after(study)  # by then, all waiting sites have been heard
        while self._fault is None:
            now = time.time()
            if self.round is None:
                if now > study.last_start:
                    return None
                line_up = self.lobby.tick(now)
                self._show(self.lobby.headline(now), *self.lobby.problems(now))
                if line_up is not None:
                    self._open(line_up, now)
            elif self._decision() is False:
                self._void(self.round, now)
            else:
                members, left = self.round.agreed.line_up.members, self.progress.now.left
                self._show(self._headline(self.round), *self.lobby.problems(now, apart_from=members | self._notified))
                if 2 * len(left) > len(members) or self.round.collector.complete:
                    until = min(until, now + LATE_PHASES * study.phase_seconds)
                waiting = self.lobby.seen(self.round.agreed.opened.manifest.opened)  # also if they are cut off now
                all_gone = left == members and waiting <= members | self._notified and now >= earliest
                if all_gone or now > min(until, study.end) or self.round.collector.over:
                    return self.round
            await asyncio.sleep(study.pulse / 2)
        raise self._fault

    def _headline(self, running: LearnerRound) -> str:
        line_up, manifest = running.agreed.line_up, running.agreed.opened.manifest
        if self._decision():
            return "the sites voted to send their reports"
        if running.elapsed > manifest.deadlines.closing + absent_after(self._study):
            return f"waiting for the votes of {line_up.sites.names(line_up.members.difference(self._votes()))}"
        rows, end = sum(map(len, line_up.rosters.values())), moment(manifest.opened + manifest.deadlines.closing)
        return f"a round of {len(line_up.members)} sites and {rows} rows runs until {end}"

    def _open(self, line_up: LineUp, now: float) -> None:
        secret, reaches = os.urandom(32), tuple(self.lobby.reaches.values())
        signed = opening.sign(line_up, reaches, keys=self._keys, round_key=Keys(secret).sealing_public, now=now)
        agreed = opening.verify(signed, self.lobby.sites, self._keys)
        learner_round.begin(signed, agreed, secret, self._store)
        self.progress.change(opening=signed)
        self.round = LearnerRound(signed, agreed, self._keys, self._store)

    def _void(self, lost: LearnerRound, now: float) -> None:
        before = self.progress.now
        self.progress.change(
            opening=None, votes=(), void=before.void | {lost.agreed.opened.round_id.hex(): before.votes}
        )
        self._store.forget()
        self.round = None
        self.lobby.repeat(now)
        self._show("the sites voted the round void; it will be repeated")

    def _votes(self) -> dict[bytes, bool]:
        assert self.round is not None
        agreed = self.round.agreed
        return votes.open_votes(self.progress.now.votes, agreed.opened.round_id, agreed.line_up.members)

    def _decision(self) -> bool | None:
        if self.round is None:
            return None
        return votes.decision(self._votes().values(), len(self.round.agreed.line_up.members))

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
        sites, running = self.lobby.sites, self.round
        member = running is not None and sender in running.agreed.line_up.members
        match message:
            case Apply():
                return self._apply(sender, message)
            case messages.Find() if sender == self._invitation.office:
                found = [sent.application for sent in self._applications.values() if sent.code == message.code]
                return messages.Found(tuple(found[: messages.MAX_FOUND]))
            case Listed():
                if (newest := sites.newest(message.sites)) is not sites:
                    self.progress.change(sites=newest.envelope)
                    self.lobby.take_list(newest, time.time())
                return Listed(newest.envelope)
            case Hello() if sender in sites.sites:
                return self._status(sender, message)
            case Hello():  # a removed site learns that from the newer list
                return Status((), sites.number, ahead=message.clock - time.time())
            case messages.Cast():
                return self._cast(message.vote)
            case messages.Carry() if (
                running is not None and running.agreed.line_up.sites.site_of.get(message.sender) == sender
            ):
                return Data(running.accept(message.sender, message.body))
            case messages.Leave() if member and self._decision():
                self.progress.change(left=self.progress.now.left | {sender})
                return Data()
            case _:
                return No("the learner does not accept this request from this sender")

    def _apply(self, sender: bytes, message: Apply) -> Record:
        if open_application(message.application, self._invitation)[0] != sender:
            return No("the application of another site")
        self._applications.pop(sender, None)
        self._applications[sender] = message
        if len(self._applications) > MAX_APPLICATIONS:
            del self._applications[next(iter(self._applications))]
        return Listed(self.lobby.sites.envelope)

    def _status(self, site: bytes, hello: Hello) -> Status:
        lobby, running = self.lobby, self.round
        lobby.hear(site, hello, time.time())
        if running is not None and site in running.agreed.line_up.members:
            return Status((), lobby.sites.number, opening=self.progress.now.opening, elapsed=running.elapsed)
        if over := bool(self._decision()):
            self._notified.add(site)
        why = "" if lobby.last is None else lobby.last.left_out.get(site, "")
        ahead = lobby.visits[site].ahead
        return Status(self._show.lines, lobby.sites.number, call=lobby.call, over=over, left_out=why, ahead=ahead)

    def _cast(self, envelope: bytes) -> Record:
        site, vote = messages.verify(envelope, Vote)
        if (proof := self.progress.now.void.get(vote.round_id.hex())) is not None:
            return Decision(proof)
        if self.round is None:
            return No("it does not know this round")
        votes.open_votes([envelope], self.round.agreed.opened.round_id, self.round.agreed.line_up.members)
        if site not in self._votes():
            self.progress.change(votes=(*self.progress.now.votes, envelope))
        return Decision(self.progress.now.votes)
