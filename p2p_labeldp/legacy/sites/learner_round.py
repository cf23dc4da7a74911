"""The learner's side of one round of an earlier invitation. It passes the sites' votes on, and accepts reports."""

import time
from typing import Any

import msgspec

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.events import Event
from p2p_labeldp.legacy.sites import votes
from p2p_labeldp.legacy.sites.votes import Vote
from p2p_labeldp.network.store import Store
from p2p_labeldp.optional.sites import messages
from p2p_labeldp.optional.sites.learner_round import stored
from p2p_labeldp.optional.sites.messages import Carry, Cast, Data, Decision, No, Opening, Record
from p2p_labeldp.optional.sites.opening import Round
from p2p_labeldp.optional.sites.saved import Saved
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.round_outcome import Collected, collected, evidence_of
from p2p_labeldp.runtime.effects import Persist


def void_proof(cast: Cast, void: dict[str, tuple[bytes, ...]]) -> Decision | None:
    """Returns the votes that have made the round of this vote void, if they have."""
    proof = void.get(messages.verify(cast.vote, Vote)[1].round_id.hex())
    return None if proof is None else Decision(proof)


class LearnerRound:
    """Collects the reports of the round that is stored in the learner's state file. Do not use the object after an
    ``OSError``: it then holds a report that is not on disk."""

    def __init__(self, opening: Opening, agreed: Round, keys: Keys, store: Store) -> None:
        self.agreed = agreed
        self._store = store
        self.collector = Collector(opened=agreed.opened, **stored(opening, keys, store))
        self.collector.start(self.elapsed)

    @property
    def elapsed(self) -> float:
        """Seconds since the round opened."""
        return max(time.time() - self.agreed.opened.manifest.opened, 0.0)

    def accept(self, peer: bytes, report: bytes) -> bytes:
        """Returns the reply to a report. An accepted report is written to disk before its receipt is returned."""
        reply = self.collector.receive(wire.decode(report), peer, self.elapsed)
        self._persist()
        return wire.encode(reply)

    def close(self) -> tuple[Collected, list[Event]]:
        """Erases the round's key. Returns the reports and the public events."""
        self.collector.close(self.elapsed)
        self._persist()
        found = msgspec.structs.replace(collected(self.collector), evidence=evidence_of(self.collector))
        return found, list(self.collector.retell(self._store.facts()))

    def _persist(self) -> None:
        for effect in self.collector.effects():
            if isinstance(effect, Persist):
                self._store(effect.fact)


class VotingRound(LearnerRound):
    """Adds the votes, which are in the learner's ``progress``. It has the methods of ``HostedRound``."""

    broken = False  # it writes only while it replies, and then raises the error

    def __init__(self, opening: Opening, agreed: Round, keys: Keys, store: Store, progress: Saved[Any]) -> None:
        super().__init__(opening, agreed, keys, store)
        self._progress, self._members = progress, agreed.line_up.members

    def start(self) -> None:
        """Does nothing, because this round has no timers."""

    async def stop(self, *, finished: bool = False) -> None:
        """Does nothing. ``close`` erases the round's key."""

    def without(self) -> frozenset[bytes]:
        """Returns no site, because these sites do not tell the learner who is missing."""
        return frozenset()

    def unreported(self) -> frozenset[bytes]:
        """Returns the sites that may still send reports."""
        return frozenset() if self.collector.complete else self._members - self._progress.now.left

    @property
    def proposed(self) -> bool:
        """Whether the sites can vote."""
        return self.elapsed > self.agreed.opened.manifest.deadlines.closing

    @property
    def votes(self) -> dict[bytes, bytes]:
        """The signed votes so far, by site."""
        return {messages.verify(vote, Vote)[0]: vote for vote in self._progress.now.votes}

    @property
    def decision(self) -> bool | None:
        """True if the sites report, False if the round is void, otherwise None."""
        cast = votes.open_votes(self._progress.now.votes, self.agreed.opened.round_id, self._members)
        return votes.decision(cast.values(), len(self._members))

    def reply(self, site: bytes, message: Record) -> Record:
        """Replies to a vote or a report."""
        if isinstance(message, Carry) and self.agreed.line_up.sites.site_of.get(message.sender) == site:
            return Data(self.accept(message.sender, message.body))
        if not isinstance(message, Cast):
            return No("the learner does not accept this request from this sender")
        [voter] = votes.open_votes([message.vote], self.agreed.opened.round_id, self._members)
        if voter not in self.votes:
            self._progress.change(votes=(*self._progress.now.votes, message.vote))
        return Decision(self._progress.now.votes)
