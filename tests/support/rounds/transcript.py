"""Writes down what happens in a small round, so that a person can read it.

A line is either a request with its reply, or what one party stores at one moment. It begins with the second in which
the request was answered or the event was stored; a request without a reply has the second in which it left. What the
recipient stores before it replies stands in square brackets. A poll that the learner has held until it had news is
marked as held. A request that is repeated with the same result is counted on its first line.

Ciphertexts, signatures and ids are left out, and joining is summarised in one line. So are the events that say nothing
new: that the learner has opened or closed the round, and that a peer has ended with its receipt.
"""

from collections import Counter
from dataclasses import dataclass, field
from typing import Any

from p2p_labeldp import events
from p2p_labeldp.protocol import letters, messages, stored_events
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.runtime.effects import Notify, Persist
from support.rounds.mail_round import MailRound
from support.rounds.recorded_round import THE_LEARNER, Party, is_write

NAMES = "ABCD"
GOSSIP = messages.Digest | messages.Push
OMITTED_EVENTS = (
    stored_events.OpenedWith
    | events.Settled
    | stored_events.Closed
    | stored_events.JoinedAs
    | stored_events.Introduced
    | stored_events.Heard
    | stored_events.Recorded
    | stored_events.GatheredThese
)


def name_of(party: Party) -> str:
    return "learner" if party is THE_LEARNER else NAMES[party]


def names_in(bitmap: bytes) -> str:
    """Returns the members of a set as one word, such as ``AC``."""
    members = int.from_bytes(bitmap, "little")
    return "".join(name for place, name in enumerate(NAMES) if members >> place & 1) or "nobody"


@dataclass(eq=False)
class Remark:
    at: float
    text: str


@dataclass(eq=False)
class Stored:
    at: float
    party: Party
    descriptions: list[str] = field(default_factory=list)

    @property
    def text(self) -> str:
        return f"{name_of(self.party)} stores {', '.join(self.descriptions)}"


@dataclass(eq=False)
class Request:
    at: float
    sender: Party
    to: Party
    message: Any
    description: str
    reply: str | None = None
    stored: Stored | None = None  # by the recipient, before it replied

    @property
    def text(self) -> str:
        request = f"{name_of(self.sender)} -> {name_of(self.to)} {self.description}"
        stored = f" [stores {', '.join(self.stored.descriptions)}]" if self.stored else ""
        return f"{request}{stored} <- {self.reply or 'no reply'}"


class TranscribedRound(MailRound):
    """A round of up to four deployed peers that keeps a transcript. A test starts and stops its parties."""

    def __init__(self, size: int, without_port: int = 0, **arguments: Any) -> None:
        self._lines: list[Remark | Stored | Request] = []
        self._notified: dict[bytes, float] = {}  # when the learner last had news for each peer
        self._gossip_line: Remark | None = None
        self._gossip_requests = 0
        self._started: set[Party] = set()
        super().__init__(size, without_port, **arguments)

    def setup(self, peer: int, **changes: Any) -> Any:
        return super().setup(peer, policy=Policy(trust_learner=self.adversary == "curious"), **changes)

    def start(self, party: Party, once: bool = False) -> None:
        if once:
            self._remark(f"{name_of(party)} connects for a visit")
        elif party in self._started:
            self._remark(f"{name_of(party)} starts again from what it has stored")
        self._started.add(party)
        super().start(party, once)

    def _remark(self, text: str) -> Remark:
        remark = Remark(self.network.now, text)
        self._lines.append(remark)
        return remark

    # -- called by the network -------------------------------------------------------------------------------------

    def dies(self, peer_id: bytes, effect: Any) -> Any:
        party = self.numbers[peer_id]
        moment = super().dies(peer_id, effect)
        if moment != "before" and is_write(effect) and not is_write(effect, OMITTED_EVENTS):
            self._note_write(party, effect)
        if isinstance(effect, Notify):
            self._notified[effect.to] = self.network.now
        if moment is not None:
            self._remark(f"{name_of(party)} crashes")
        return moment

    def _note_write(self, party: Party, write: Persist) -> None:
        if isinstance(write.event, events.Ended) and write.event.outcome is events.Outcome.REPORTED:
            return
        now = self.network.now
        line = self._lines[-1] if self._lines else None
        if not (isinstance(line, Stored) and (line.at, line.party) == (now, party)):
            line = Stored(now, party)
            self._lines.append(line)
        line.descriptions.append(self._describe(write.event))

    def sent(self, sender_id: bytes, to_id: bytes, message: Any, _now: float) -> None:
        if isinstance(message, GOSSIP):
            self._count_gossip()
            return
        sender = self.numbers[sender_id]
        self._lines.append(Request(self.network.now, sender, self.numbers[to_id], message, self._describe(message)))

    def _count_gossip(self) -> None:
        self._gossip_requests += 1
        self._gossip_line = self._gossip_line or self._remark("")
        peers = ", ".join(f"{name_of(peer)} ({self.terms.classes[label]})" for peer, label in enumerate(self.labels))
        self._gossip_line.text = f"{peers} join, and gossip in {self._gossip_requests} requests"

    def replied(self, party_id: bytes, asker_id: bytes, request: Any, reply: Any, _now: float) -> None:
        wanted = (self.numbers[asker_id], self.numbers[party_id], request)
        for line in reversed(self._lines):
            if isinstance(line, Request) and line.reply is None and (line.sender, line.to, line.message) == wanted:
                line.reply = self._describe(reply)
                if self._notified.get(asker_id) == self.network.now:
                    line.reply = f"held, then {line.reply}"
                if self.network.now not in self._notified.values():
                    line.stored = self._take_writes_of(line.to)
                line.at = self.network.now
                self._lines.remove(line)
                self._lines.append(line)
                return

    def _take_writes_of(self, party: Party) -> Stored | None:
        """Removes and returns the line of what a party has stored at this moment, if there is one."""
        for line in reversed(self._lines):
            if line.at != self.network.now:
                break
            if isinstance(line, Stored) and line.party == party:
                self._lines.remove(line)
                return line
        return None

    # -- the text --------------------------------------------------------------------------------------------------

    def _describe(self, item: Any) -> str:
        """Returns the class of a message or an event, with those of its fields that matter to a reader."""
        details = ", ".join(filter(None, self._details(item)))
        return f"{type(item).__name__}({details})" if details else type(item).__name__

    def _details(self, item: Any) -> list[str]:
        match item:
            case messages.GetPool():
                return [f"reach={names_in(item.reach)}", item.endorsement and "vote", *self._letters(item)]
            case messages.PoolReply():
                pool = item.pool and f"pool={names_in(item.pool)}"
                return [pool, item.endorsements and "certificate", *self._letters(item)]
            case messages.Report():
                return [not item.sealed and "abstains"]
            case messages.Refusal():
                return [item.reason]
            case events.Flipped():
                return [self.terms.classes[item.flipped_label]]
            case stored_events.AskedFor():
                return [name_of(self.numbers[item.mate_id])]
            case events.Pooled() | events.Took():
                return [names_in(item.pool)]
            case stored_events.AcceptedFrom():
                return [f"{name_of(self.numbers[item.reporter])}: {self.terms.classes[item.label]}"]
            case stored_events.Abstained():
                return [name_of(self.numbers[item.member])]
            case stored_events.Posted():
                return [name_of(item.place)]
            case events.Ended():
                return [item.outcome, item.reason]
        return []

    def _letters(self, message: Any) -> list[str]:
        """Returns the members to which, or from which, a message carries relayed calls and answers."""
        details = []
        for kind in ("calls", "answers"):
            places = letters.unpack(getattr(message, kind, b""), self.size)
            if places:
                details.append(f"{kind}={''.join(map(name_of, places))}")
        return details

    def transcript(self) -> str:
        """Returns all that has happened so far."""
        first_lines = []
        repeats = Counter[Request]()
        latest: dict[tuple[Party, Party], Request] = {}
        for line in self._lines:
            if isinstance(line, Request):
                earlier = latest.get((line.sender, line.to))
                if earlier is not None and earlier.text == line.text:
                    repeats[earlier] += 1
                    continue
                latest[line.sender, line.to] = line
            first_lines.append(line)

        width = len(f"{first_lines[-1].at:.1f}")
        rows = []
        for line in first_lines:
            times = f" ({1 + repeats[line]} times)" if repeats[line] else ""
            rows.append(f"{line.at:{width}.1f} {line.text}{times}")
        return "\n".join(rows) + "\n"
