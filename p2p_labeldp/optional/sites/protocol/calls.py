"""Calls between sites: each row gets the sealed label of the member that it selected.

A site sends every other site one call. It has one byte for each of the caller's rows: the index of the selected member
among the rows of the called site, or the dummy value ``NOBODY`` if the member is elsewhere. For each byte, the reply
has a newly sealed label: the flipped one, or 0. A site answers its own rows in the same way.

So the lengths of calls, replies and stored events depend only on the public numbers of rows. A call can be replayed and
timed. To avoid a timing side channel, the code that makes or answers one treats selections and flipped labels as a peer
does (``protocol.peer.resampling``): they stay in arrays, and no branch and no memory address depends on them. Calls and
replies are encrypted between the two sites, because the learner has the key of the sealed labels.
"""

from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial

import numpy as np

from p2p_labeldp.crypto.keys import MemberKeys
from p2p_labeldp.errors import ProtocolError
from p2p_labeldp.optional.sites.protocol.rosters import SiteRosters
from p2p_labeldp.optional.sites.protocol.rows import RowMember
from p2p_labeldp.protocol import pool
from p2p_labeldp.protocol.messages import AnyMessage, Message, Refusal, SiteCall, SiteCallReply
from p2p_labeldp.protocol.peer.rules.channel import PrivateChannel
from p2p_labeldp.protocol.peer.sealed_labels import seal_label
from p2p_labeldp.protocol.stored_events import GotSealedLabels
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.outbox import Outbox
from p2p_labeldp.runtime.retries import Retries, RetryPolicy, Try, is_final

ALARM = "calls"
NOBODY = 255  # a site has fewer rows
BEAT_SECONDS = 0.5  # the retry interval
SLOWEST_SECONDS = 8.0  # cap of the backoff
AGAIN_SECONDS = 2.0  # after a refusal or an invalid reply
AT_ONCE = 16  # calls in flight


def address_of(party: bytes) -> Address:
    """Returns the address of a site or the learner. It has no host, because the routes know how to reach them."""
    return Address(party, "", 0)


class SiteCalls:
    """Sends and answers the calls of a site whose rows have spent their labels.

    ``selected`` has the location (``SiteRosters.location``) of the member that each row selected. ``on_complete`` is
    called with ``now`` when all sites have answered.
    """

    def __init__(
        self,
        machine: Outbox,
        rosters: SiteRosters,
        *,
        keys: MemberKeys,
        members: Sequence[RowMember],
        selected: Sequence[tuple[int, int]],
        on_complete: Callable[[float], None],
    ) -> None:
        self._out = machine
        self._rosters = rosters
        self._keys = keys
        self._selected = selected
        self._on_complete = on_complete
        self._selected_sites, self._selected_rows = np.array(selected, np.uint8).reshape(-1, 2).T

        # By cluster, the flipped label of each of this site's rows. It is 0 for a row of another cluster.
        self._labels = {cluster: np.zeros(len(members), np.uint8) for cluster in rosters.rosters}
        for place, member in enumerate(members):
            self._labels[member.roster.cluster][place] = member.exchange.flip()
        self._own_place = rosters.places[keys.peer_id]
        # The key is the place of the answering site.
        self._sealed_labels = {self._own_place: self._seal(self._own_place, self._rows_wanted_from(self._own_place))}

        self._channels: dict[int, PrivateChannel] = {}
        self._retries = Retries(
            machine, ALARM, RetryPolicy(beat=BEAT_SECONDS, at_once=AT_ONCE, max_backoff=SLOWEST_SECONDS)
        )
        self._hurry: dict[int, Callable[[float], None]] = {}

    @property
    def reach(self) -> int:
        """This site and the sites that have answered it."""
        return sum(1 << place for place in self._sealed_labels)

    def sealed_label(self, row: int) -> bytes:
        """Returns the sealed label of the member that a row selected. That member's site must have answered."""
        length = len(self._sealed_labels[self._own_place]) // len(self._selected)
        return self._sealed_labels[self._selected[row][0]][row * length : (row + 1) * length]

    def recall(self, answer: GotSealedLabels) -> None:
        """Takes a stored answer, now or after a restart."""
        self._sealed_labels[answer.site] = answer.sealed_labels

    def begin(self, now: float) -> None:
        """Calls the sites that have not answered. Each site begins with the next one, which spreads the load."""
        size = len(self._rosters.sites)
        for place in (*range(self._own_place, size), *range(self._own_place)):
            if place not in self._sealed_labels:
                self._call(place, now)

    def _call(self, place: int, now: float) -> None:
        self._hurry[place] = self._retries.add(partial(self._try, place), now)

    def stop(self) -> None:
        """Stops calling. Later replies are ignored."""
        self._retries.stop()
        for place in self._hurry:
            self._out.clear_alarm(f"call {place}")

    def erase(self) -> None:
        """Stops calling, and forgets the selections, all labels and the keys of the channels. ``reach`` stays."""
        self.stop()
        self._selected = ()
        self._selected_sites.fill(0)
        self._selected_rows.fill(0)
        self._labels.clear()
        self._sealed_labels = dict.fromkeys(self._sealed_labels, b"")
        self._channels.clear()

    def _rows_wanted_from(self, site: int) -> bytearray:
        elsewhere = (self._selected_sites != site).view(np.uint8)
        return bytearray((self._selected_rows | elsewhere * np.uint8(NOBODY)).data)  # ``NOBODY`` has all bits set

    def _seal(self, caller: int, wanted: bytes | bytearray) -> bytes:
        round_key = self._rosters.opened.manifest.round_key
        sealed_labels = []
        # For each row of the caller, a 1 at the wanted place. There is none for ``NOBODY``, so the label is then 0.
        selections = np.frombuffer(wanted, np.uint8)[:, None] == np.arange(len(self._selected), dtype=np.uint8)
        for row, selection in zip(self._rosters.rows[caller], selections.view(np.uint8), strict=True):
            roster = self._rosters.roster_of[row]
            label = np.bitwise_or.reduce(selection * self._labels[roster.cluster], keepdims=True)
            sealed_labels.append(seal_label(label, row, roster=roster, keys=self._keys, round_key=round_key))
        return b"".join(sealed_labels)

    def _channel(self, place: int) -> PrivateChannel:
        if place not in self._channels:
            rosters = self._rosters
            other = rosters.sites[place]
            self._channels[place] = PrivateChannel(
                self._keys, other, rosters.sealing_keys[other], round_id=rosters.opened.round_id, roster=rosters.digest
            )
        return self._channels[place]

    def _try(self, place: int) -> Try:
        call = SiteCall(self._rosters.digest, *self._channel(place).encrypt("call", self._rows_wanted_from(place)))
        return address_of(self._rosters.sites[place]), call, partial(self._take, place)

    def _take(self, place: int, reply: AnyMessage | None, _reason: str, now: float) -> None:
        sealed_labels = b""
        if isinstance(reply, SiteCallReply):
            with suppress(ProtocolError):
                sealed_labels = self._channel(place).decrypt("answer", reply.nonce, reply.sealed_labels)
        if len(sealed_labels) != len(self._sealed_labels[self._own_place]):
            if is_final(reply):  # the call or its reply may have been changed on the way, so the site tries again
                self._out.set_alarm(f"call {place}", now + AGAIN_SECONDS, partial(self._call, place))
            return
        # All sealed labels are stored, including the dummies, so that the write does not show how many were real.
        self._out.persist(
            answer := GotSealedLabels(peer=self._out.name, at=now, site=place, sealed_labels=sealed_labels)
        )
        self.recall(answer)
        if self.reach == pool.everyone(len(self._rosters.sites)):
            self._on_complete(now)

    def reply(self, call: SiteCall, sender: bytes, now: float) -> Message:
        """Answers the call of a site that has the same signed rosters."""
        if (place := self._rosters.places.get(sender)) is None:
            return Refusal("not_in_roster")
        if call.rosters != self._rosters.digest:
            return Refusal("roster_mismatch")
        try:
            wanted = self._channel(place).decrypt("call", call.nonce, call.wanted)
        except ProtocolError:
            return self._out.refusal_with("malformed", "wanted cannot be decrypted")
        if len(wanted) != len(self._rosters.rows[place]):
            return self._out.refusal_with("malformed", "wanted needs one byte for each row of the sender")
        if place in self._hurry:  # it has entered the round now, so a call to it that was too early need not wait
            self._hurry[place](now)
        return SiteCallReply(*self._channel(place).encrypt("answer", self._seal(place, wanted)))
