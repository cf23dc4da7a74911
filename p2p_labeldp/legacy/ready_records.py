"""Ready records: after the exchange, they show each peer whether enough members took part for it to report.

At the exchange deadline each peer that could answer all label requests signs one ready record and gossips it. The
record says whether the peer holds an answer itself. A peer signs none if it accepted its roster too late, or was
suspended during the exchange. It may then have answered only some requests, but the guarantee assumes that a member
answers all or none.

A peer reports only if it is ready, its selected member is ready, and at least h ready members hold an answer, where h
is the roster's holding minimum. The last condition is needed because a member cannot notice requests that never
arrived. If only p of s members answer, at least h members hold an answer with probability P(Bin(s, p/s) >= h). Answers
of members that are not ready also count toward h. ``accounting.planning`` has the roster's delta for both cases.
"""

import hashlib
from collections.abc import Collection
from contextlib import suppress

import msgspec
import numpy as np

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.errors import AuthenticationFailed, MalformedMessage, ProtocolError, RosterMismatch, cause
from p2p_labeldp.events import Reason
from p2p_labeldp.protocol.gossip.record_set import Entry, GossipSet, open_entry
from p2p_labeldp.protocol.messages import MAX_CLUSTER_SIZE, Hash
from p2p_labeldp.protocol.roster import OpenedRoster

KIND = "ready"
MAX_ELSEWHERE = MAX_CLUSTER_SIZE  # enough for all members, so that malicious ones cannot displace an honest one


class ReadyRecord(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """A member's statement, signed at the exchange deadline, that it was able to answer all label requests.

    A member that signs two different records is excluded. ``holding`` says whether the member has the answer to its own
    label request. ``roster`` identifies its roster and, if it follows one, its timetable (``followed``).
    """

    round_id: Hash
    roster: Hash
    holding: bool

    @property
    def sequence(self) -> int:
        """Always 0, so that no record can replace another one."""
        return 0


_decoder = msgspec.msgpack.Decoder(ReadyRecord)


def followed(roster: bytes, timetable: bytes) -> bytes:
    """Returns the hash by which a ready record names its signer's roster and, if there is one, its timetable."""
    return hashlib.sha256(roster + timetable).digest() if timetable else roster


class ReadyRecords:
    """Ready records that one peer knows. Only those of the members of its accepted ``roster`` count."""

    def __init__(self, *, roster: OpenedRoster, keys: KeyRing) -> None:
        self.records: GossipSet[ReadyRecord] = GossipSet()
        self.elsewhere: set[bytes] = set()  # signers of ready records for another roster or timetable
        self._roster = roster
        self._named = roster.digest
        self._keys = keys

    def follow(self, timetable: bytes) -> None:
        """Counts only ready records whose signers follow this timetable, from now on."""
        self._named = followed(self._roster.digest, timetable)

    @property
    def timed(self) -> bool:
        """Whether the peer follows a timetable, the learner's earlier deadlines.

        If so, its closing phase ends as soon as it has all ready records.
        """
        return self._named != self._roster.digest

    def declare(self, *, holding: bool) -> None:
        """Signs and adds the peer's own ready record.

        If another process with the same key has signed a different one, this key is excluded, and the peer does not
        report.
        """
        record = ReadyRecord(self._roster.round_id, self._named, holding)
        envelope = self._keys.sign(KIND, msgspec.msgpack.encode(record))
        with suppress(AuthenticationFailed):
            self.records.add(Entry(self._keys.peer_id, envelope, record))

    def absorb(self, envelopes: tuple[bytes, ...]) -> tuple[int, list[str]]:
        """Adds ready records. Returns the number of new ones and the reasons for refused ones."""
        news, refused = 0, []
        for envelope in envelopes:
            try:
                entry = self._open(envelope)
                if not self.records.knows(entry):
                    news += self.records.add(entry)
            except ProtocolError as exc:
                refused.append(cause(exc))
        return news, refused

    def _open(self, envelope: bytes) -> Entry[ReadyRecord]:
        entry = open_entry(envelope, KIND, _decoder, self._keys.verify)
        record, roster = entry.content, self._roster
        if record.roster != self._named or record.round_id != roster.round_id:
            if record.round_id == roster.round_id and len(self.elsewhere) < MAX_ELSEWHERE:
                self.elsewhere.add(entry.signer)
            raise RosterMismatch("the ready record belongs to another roster or timetable")
        if entry.signer not in roster.member_set:
            raise MalformedMessage("the signer of the ready record is not in the roster")
        return entry

    @property
    def size(self) -> int:
        """Number of members in the roster."""
        return len(self._roster.members)

    @property
    def complete(self) -> bool:
        """Whether there is a record of every member."""
        return len(self.records) == self.size

    def tally(self) -> tuple[bytes, bytes]:
        """Returns two bit sets: the members that are ready, and those that also hold an answer.

        Bit i, counted from the lowest bit of the first byte, is the i-th member of the roster.
        """
        entries = [self.records.get(member) for member in self._roster.members]
        ready = [entry is not None for entry in entries]
        holding = [entry is not None and entry.content.holding for entry in entries]
        return np.packbits(ready, bitorder="little").tobytes(), np.packbits(holding, bitorder="little").tobytes()

    def is_member(self, peer_id: bytes) -> bool:
        """Whether the roster lists this peer."""
        return peer_id in self._roster.member_set

    def verdict(self, *, me: bytes, mate: bytes | None, holding: bool, silent: Collection[bytes] = ()) -> Reason | None:
        """Returns None if this peer may report, otherwise the reason why not.

        Args:
            me: Id of this peer.
            mate: Id of the member whose label it requested.
            holding: Whether that member answered.
            silent: Called members that did not reply. If one of them is ready, it answered others and not this peer.
        """
        if me not in self.records:
            return Reason.NOT_READY
        if not holding:
            return Reason.MATE_TIMEOUT
        if any(member in self.records for member in silent):
            return Reason.NOT_READY
        if mate is None or mate not in self.records:
            return Reason.MATE_NOT_READY
        if sum(entry.content.holding for entry in self.records) < self._roster.holding_minimum:
            return Reason.TOO_FEW_HOLDING
        return None
