"""The gossip of one peer: it decides when to start an exchange, and with whom.

Every member of a cluster needs the record of every other member. Sending each record to each member directly would need
the very addresses that the records contain. So peers that know each other merge their sets of records by anti-entropy
(``exchanges``). A peer does that only when it has a reason, because most exchanges on a timer would find nothing new:

* **It searches while it is a root**, that is, while it knows no member that is nearer to the rendezvous point. At first
  every peer is one. It asks peers of other clusters to name members (``other_clusters``), and merges with those. When
  two roots meet, one of them stops being a root, so the groups of a cluster merge until one is left. In a round with a
  single cluster nobody names others, so there every peer merges with those of its bootstrap peers that it lacks.
* **It forwards new records.** A member sends them to its parent, on their way to the root (``tree``).
* **The root broadcasts all records down the tree** when the learner says that it has them all, or when it has found no
  more for a while. The learner only names a hash, so every record still comes from another peer.

The root can crash or be Byzantine, and a peer of an earlier version does not broadcast. So there is a fallback that
needs no particular member. A peer merges with a random member in every period, and now and then asks another cluster,
if one of these things happens:

* Its parent does not reply, or no broadcast has arrived for too long.
* It hears of a member after the root has broadcast a set without that member.
* The learner's hash differs from its own, the join deadline is near, or its roster lists members that it lacks.

The fallback ends with the next broadcast. Even a *settled* peer, which has all of the root's records, makes one such
exchange every ``WAITING_PERIODS``, because a Byzantine root could have partitioned the cluster into parts that do not
know of each other.
"""

from __future__ import annotations

import math
import random
from collections.abc import Callable

from p2p_labeldp.errors import MalformedMessage
from p2p_labeldp.protocol.gossip.directory import Directory, PeerEntry, address_of
from p2p_labeldp.protocol.gossip.exchanges import Exchanges
from p2p_labeldp.protocol.gossip.other_clusters import OtherClusters
from p2p_labeldp.protocol.gossip.pace import TICKS_A_PHASE, Pace
from p2p_labeldp.protocol.gossip.record_set import bounded
from p2p_labeldp.protocol.gossip.rendezvous import meeting_point
from p2p_labeldp.protocol.gossip.tree import Tree
from p2p_labeldp.protocol.messages import AnyMessage, Digest, Done, Message, Offer, Push, Refusal
from p2p_labeldp.runtime.address import Address, has_port
from p2p_labeldp.runtime.outbox import Outbox
from p2p_labeldp.runtime.retries import is_final

# Periods without a new record after which a root broadcasts its records unprompted, and after which a member stops
# waiting for that. A learner tells the root when to do it, so both can wait much longer in a round whose learner awaits
# gossip.
QUIET_PERIODS = 2
OVERDUE_PERIODS = 6
WAITING_PERIODS = 15
PASS_ON_PERIODS = 0.5  # for which a member batches new records before it forwards them
MAX_SEARCHES = 6  # requests of a root to other clusters in a period; it makes one for every two members of its group
FOLLOW_UPS = 2  # named members that are asked at once, in each period; a limit, because they can name others again
SEEKERS = 8  # members of a cluster that ask other clusters in each period of the fallback
STRANGER_SHARE = 0.55  # largest fraction of a peer's exchanges in the fallback that ask other clusters
MAX_OPEN_EXCHANGES = 2  # in flight, for each partner of a period; the second one helps if the first is lost


class PeerGossip:
    """The gossip of one peer, whose own record is the first one in ``directory``.

    Args:
        learner: Id of the learner. It gets the peer's own record, whichever cluster it asks about.
        contacts: Addresses of the bootstrap peers.
        enough: Minimum size of a cluster. A peer that knows fewer members keeps asking other clusters.
        period: Seconds between exchanges at the normal pace.
        deadline: The join deadline.
        slow_until: Time until which the pace is slow.
        fan_out: Number of partners in each period of a search or of the fallback.
        awaited: Whether the learner will tell the root when it has all records.
        patient: Whether the round has a grace period, as real ones do. Their peers start minutes apart, which often
            leaves two roots in a cluster, so a root that finds no new records soon asks its members.
        on_news: Called with ``now`` when there are new records of the peer's cluster.
    """

    def __init__(
        self,
        *,
        machine: Outbox,
        directory: Directory,
        learner: bytes,
        contacts: tuple[Address, ...],
        enough: int,
        period: float,
        deadline: float = 0.0,
        slow_until: float = 0.0,
        fan_out: int = 1,
        awaited: bool = False,
        patient: bool = False,
        rng: random.Random,
        on_news: Callable[[float], None],
    ) -> None:
        self.complete_roster = False  # whether only records of rostered members are missing; other clusters lack these
        self.directory = directory
        own = next(iter(directory.mates))
        self.own = own
        self.rng = rng

        # The parts
        self.pace = Pace(machine=machine, rng=rng, period=period, slow_until=slow_until)
        self.exchanges = Exchanges(
            machine=machine, directory=directory, own=own, pace=self.pace, rng=rng, on_news=self._note_news
        )
        point = meeting_point(own.content.round_id, directory.cluster)
        self._other_clusters = OtherClusters(
            directory=directory, me=own.signer, first_contacts=contacts, point=point, rng=rng
        )
        self._tree = Tree(
            machine=machine,
            exchanges=self.exchanges,
            members=directory.mates,
            me=own.signer,
            point=point,
            period=period,
            rng=rng,
            on_settled=self._settle,
            on_broken=self._fall_back,
        )

        # The settings
        self._machine = machine
        self._learner = learner
        self._minimum_size = enough
        self._fan_out = fan_out
        self._asks_members_soon = awaited and patient
        self._quiet_periods = WAITING_PERIODS if awaited else QUIET_PERIODS
        self._overdue_periods = WAITING_PERIODS if awaited else OVERDUE_PERIODS
        self._hurry_from = deadline - TICKS_A_PHASE * period  # later, random partners would not have enough time
        self._on_news = on_news

        # The progress of gossip
        self._news_at = math.inf  # when it began to gossip, or last got a new record
        self._is_settled = False
        self._is_confirmed = False  # whether the learner has the same records
        self._is_in_fallback = False
        self._random_exchange_at = math.inf  # when its next exchange with a random partner is due

        # The current period
        self._skips_tick = False
        self._searches_left = 0
        self._follow_ups_left = 0

    @property
    def told_by(self) -> set[bytes]:
        """Ids of the members that have told this peer which members they know."""
        return self.exchanges.told_by

    # -- requests --------------------------------------------------------------------------------------------------

    def tick_directory(self, now: float) -> None:
        """Starts the exchanges for which there is a reason, and sets the gossip timer again."""
        self._news_at = min(self._news_at, now)
        # On a busy computer, all peers wait for replies, and more requests would delay these. So a peer that waits
        # skips every second tick, unless it knows no other member.
        waits_for_replies = self.exchanges.pending > 0
        self._skips_tick = waits_for_replies and not self._skips_tick and len(self.directory.mates) > 1
        if self._skips_tick:
            self.pace.wait(now)
            return
        self._follow_ups_left = FOLLOW_UPS
        self._tree.send_to_parent(self._pass_on_soon, now)
        is_searching = self._tree.is_root and not self._is_confirmed and not self.complete_roster
        if is_searching:
            self._tick_as_root(now)
        elif self.directory.clusters == 1 and self._lacks_a_contact(now):
            is_searching = True
            self._searches_left = 1
            self._search(now)
        elif self.complete_roster or now >= self._next_random_exchange_at:
            self._is_in_fallback = not self._is_settled
            self._ask_anybody(now)

        if is_searching or self._is_in_fallback or self.complete_roster:
            knows_enough = len(self.directory.mates) >= self._minimum_size
            self.pace.slow_down(now, allowed=knows_enough and not self.is_searching_root(now))
        else:
            self.pace.sleep(until=self._next_random_exchange_at)

    def _lacks_a_contact(self, now: float) -> bool:
        """Whether to ask a bootstrap peer. One that never replies must not keep this peer from the fallback."""
        return (
            not self.complete_roster and now < self._next_random_exchange_at and self._other_clusters.has_first_contacts
        )

    def is_searching_root(self, now: float) -> bool:
        """Whether this peer is a root whose search has begun or had success not long ago."""
        return self._tree.is_root and now < self._news_at + WAITING_PERIODS * self.pace.period

    @property
    def _next_random_exchange_at(self) -> float:
        if self._is_in_fallback:
            return 0.0
        if self._is_settled:
            return self._random_exchange_at
        return min(self._news_at + self._overdue_periods * self.pace.period, self._hurry_from)

    @property
    def _is_busy(self) -> bool:
        return self.exchanges.pending >= MAX_OPEN_EXCHANGES * self._fan_out

    def _tick_as_root(self, now: float) -> None:
        """Searches for further members, or broadcasts the records if this root has found none for a while."""
        member_count = len(self.directory.mates)
        is_quiet = now >= self._news_at + self._quiet_periods * self.pace.period
        if is_quiet and member_count >= max(2, self._minimum_size):
            self._tree.hand_down(now)
        if not self.is_searching_root(now):  # one request is enough after so long
            self._ask_anybody(now)
            return
        has_stalled = self._asks_members_soon and now >= self._news_at + self.pace.period
        if has_stalled or now >= self._next_random_exchange_at:
            self._ask_member(now)  # two roots can know the same members without knowing each other
        self._searches_left = self._fan_out * min(1 + member_count // 2, MAX_SEARCHES)
        for _ in range(self._fan_out):
            self._search(now)

    def _search(self, now: float) -> None:
        """Merges with a member that another peer has named, or else asks a peer of another cluster to name one."""
        if self._is_busy:
            return
        named_member = self._other_clusters.next_of_ours() if self._follow_ups_left else None
        if named_member is not None:
            self._follow_ups_left -= 1
            records = bounded([entry.envelope for entry in self.directory.mates])
            self._merge(named_member, now, records=records)
            return
        outsider = self._other_clusters.next() if self._searches_left else None
        if outsider is not None:
            self._searches_left -= 1
            self._merge(outsider, now)

    def _ask_anybody(self, now: float) -> None:
        """Asks a random member. If gossip has stalled, it sometimes asks another cluster instead, because only those
        can name members that none of the known ones has heard of."""
        member_count = len(self.directory.mates)
        self._random_exchange_at = now + WAITING_PERIODS * self.pace.period
        may_lack_members = member_count < self._minimum_size or self.pace.quiet or self._is_settled
        seeks_members = may_lack_members and not self.complete_roster
        for _ in range(self._fan_out):
            if member_count < 2 or (seeks_members and self.rng.random() < min(STRANGER_SHARE, SEEKERS / member_count)):
                self._searches_left = 1
                open_before = self.exchanges.pending
                self._search(now)
                if self.exchanges.pending > open_before:
                    continue
            self._ask_member(now)

    def _ask_member(self, now: float) -> None:
        if self._is_busy:
            return
        entry = self.directory.mates.any_but(self.own.signer, self.rng)
        if entry is not None:
            self._merge(address_of(entry), now)

    def ask_members(self, number: int, records: tuple[bytes, ...], now: float) -> None:
        """Adds ``records``, then gossips with up to ``number`` random members that have not replied yet."""
        self.take_records(records, now)
        excluded = self.told_by | {self.own.signer}
        candidates = [
            entry for entry in self.directory.mates if entry.signer not in excluded and has_port(entry.content.host)
        ]
        count = max(0, min(number, len(candidates)))
        for entry in self.rng.sample(candidates, count):
            if not self._is_busy:
                self._merge(address_of(entry), now)

    def _merge(self, to: Address, now: float, *, records: tuple[bytes, ...] = ()) -> None:
        unsent = self._tree.unsent_signers()

        def on_reply(reply: AnyMessage | None, now: float) -> None:
            if not is_final(reply):  # no process, or no round so far
                self._other_clusters.not_yet(to)
            if reply is None:
                self._other_clusters.silent(to)
            if not isinstance(reply, Offer):
                return
            self._other_clusters.heard(to, reply)
            self._tree.note_merge(to.peer_id, unsent)
            if reply.wanted:  # the partner lacked records, so gossip is not finished
                self.pace.quiet = 0
            follows_contacts = self._is_in_fallback or self._is_settled
            if self._tree.is_root or (reply.contacts and follows_contacts):
                self._search(now)

        self.exchanges.merge(to, on_reply, now, records=records)

    # -- news ------------------------------------------------------------------------------------------------------

    def _note_news(self, entries: list[PeerEntry], sender: bytes | None, now: float) -> None:
        self._tree.note_news(entries, sender)
        if self._is_settled and not self._tree.is_root:
            self._is_in_fallback = True  # unless these records are the root's broadcast
        self._news_at = now
        self._is_settled = False
        self._is_confirmed = False
        if self._is_in_fallback or self._tree.is_root:
            self.pace.restore(now)
        self._pass_on_soon(now)
        self._on_news(now)

    def _pass_on_soon(self, now: float) -> None:
        if self._tree.has_news and now >= self.pace.slow_until:
            self.pace.hasten(now, PASS_ON_PERIODS)

    def _settle(self, now: float) -> None:
        self._is_settled = True
        self._is_in_fallback = False
        self._random_exchange_at = now + WAITING_PERIODS * self.pace.period

    def _fall_back(self, now: float) -> None:
        self._is_settled = False
        self._is_in_fallback = True
        self.pace.restore(now)

    def note_learner_comparison(self, now: float, *, complete: bool) -> None:
        """Called when the learner has compared its records with this peer's.

        The learner asks the root first. So another member that differs has missed the root's broadcast.
        """
        self._is_confirmed = complete
        if complete and self._tree.is_root:
            self._tree.hand_down(now)
        if complete:
            self._settle(now)
        elif self._tree.is_root:
            self.pace.restore(now)
        else:
            self._fall_back(now)

    def full_pace(self, now: float, *, within: float) -> None:
        """Speeds gossip up, if necessary, so that all records can spread in ``within`` seconds."""
        self.pace.fit(now, within=within)

    def take_records(self, records: tuple[bytes, ...], now: float) -> None:
        """Adds records that came with a roster. A peer that has equivocated is excluded."""
        new_count, refused = self.directory.absorb(records, now)
        self._tree.note_members(self.directory.mates.newest(new_count))
        self.exchanges.reject(refused, now)

    # -- replies ---------------------------------------------------------------------------------------------------

    def reply_to_digest(self, message: Digest, sender: bytes, now: float) -> Message:
        """Returns the records that the sender lacks, and the ids of those that this peer lacks."""
        if not self.own.content.round_id.startswith(message.round_id):
            return Refusal("another_round")
        try:
            self.exchanges.absorb(message.records, sender, now)
            offer = self.directory.reply(message, sender, self.rng)
        except MalformedMessage as exc:
            return self._machine.refusal_with("malformed", str(exc))
        if message.cluster != self.directory.cluster:
            return Offer((self.own.envelope,), b"") if sender == self._learner else offer
        if not message.root:
            self._tree.note_merge(sender, self._tree.unsent_signers())
        elif message.records:
            self._tree.take_hand_down(message, sender, now)
        return offer

    def reply_to_push(self, message: Push, now: float) -> Message:
        """Adds the records that this peer had asked for. The valid ones count even if the push is refused."""
        if not self.own.content.round_id.startswith(message.round_id):
            return Refusal("another_round")
        refused = self.exchanges.absorb(message.records, None, now)
        if refused:
            return self._machine.refusal_with("bad_record", refused[0])
        return Done()
