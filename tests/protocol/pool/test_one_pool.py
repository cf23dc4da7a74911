"""Whatever a learner sends, and whenever a peer crashes, all cleared peers of a roster have one pool."""

import itertools

import msgspec
import pytest
from support.rounds.one_cluster import (
    ADDRESSES,
    DEADLINES,
    IDS,
    KEYS,
    LAST,
    MIN_POOL_SIZE,
    NEXT,
    SELF,
    SIZE,
    Cluster,
    crash_once,
)
from support.rounds.recorded_round import THE_LEARNER, crash_at_write
from support.rounds.round_setup import LEARNER
from support.rounds.rules import ADVERSARIES

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.errors import MalformedMessage
from p2p_labeldp.events import Committed, Flipped, Outcome, Pooled, Reason, Rejected
from p2p_labeldp.optional.fault_search.memory_store import MemoryStore
from p2p_labeldp.protocol import pool, roster
from p2p_labeldp.protocol.messages import Call, CallReply, GetPool, PoolReply, Report, RosterReply
from p2p_labeldp.protocol.peer import resampling
from p2p_labeldp.protocol.peer.checks.label_ledger import Ledger
from p2p_labeldp.protocol.peer.peer import Peer
from p2p_labeldp.protocol.peer.rules import channel
from p2p_labeldp.protocol.stored_events import (
    AskedFor,
    Certified,
    Claimed,
    CommittedTo,
    EndedIn,
    GatheredThese,
    JoinedAs,
    ReportedAs,
    TookPool,
)

WHOLE_POOL = b"\xff"
WITHOUT_LAST = b"\x7f"
HALF = KEYS[:4]
FIFTH = KEYS[4]
MAJORITY = KEYS[:5]
OUTSIDER = Keys(b"o" * 32)


# -- the quorum certificate -------------------------------------------------------------------------------------------


def endorsements(digest, signers, bitmap=WHOLE_POOL):
    return tuple(pool.endorse(digest, bitmap, keys=keys) for keys in signers)


def certificate_with_a_wrong_signature(digest):
    *valid, last = endorsements(digest, MAJORITY)
    return (*valid, last[:-1] + b"x")


FLAWED_CERTIFICATES = {
    "exactly half": lambda digest: endorsements(digest, HALF),
    "a repeated signer": lambda digest: endorsements(digest, [*HALF, HALF[0]]),
    "an outsider": lambda digest: endorsements(digest, [*HALF, OUTSIDER]),
    "the learner": lambda digest: endorsements(digest, [*HALF, LEARNER]),
    "another pool": lambda digest: endorsements(digest, MAJORITY, WITHOUT_LAST),
    "one of another pool": lambda digest: endorsements(digest, HALF) + endorsements(digest, [FIFTH], WITHOUT_LAST),
    "another roster": lambda _digest: endorsements(bytes(32), MAJORITY),
    "a wrong signature": certificate_with_a_wrong_signature,
}


def count_cleared_peers(make_certificate):
    """Runs a round whose learner sends the whole pool with the certificate that is made from the roster's digest."""

    def replace_certificate(request, _sender, reply):
        if isinstance(reply, PoolReply) and reply.pool:
            return PoolReply(0.0, WHOLE_POOL, make_certificate(request.roster))
        return reply

    cluster = Cluster().change_replies(THE_LEARNER, replace_certificate).play()
    assert all(cluster.events_of(peer, TookPool) for peer in range(SIZE))
    return len({report.sender for report in cluster.transmissions(Report)})


@pytest.mark.medium
def test_endorsements_of_five_of_eight_members_clear_everyone():
    assert count_cleared_peers(lambda digest: endorsements(digest, MAJORITY)) == SIZE


@pytest.mark.slow
@pytest.mark.parametrize("flaw", FLAWED_CERTIFICATES)
def test_a_flawed_certificate_clears_nobody(flaw):
    assert count_cleared_peers(FLAWED_CERTIFICATES[flaw]) == 0


@pytest.mark.slow
@pytest.mark.parametrize("flaw", FLAWED_CERTIFICATES)
def test_counting_envelopes_instead_would_clear_everyone(flaw, monkeypatch):
    monkeypatch.setattr(pool, "is_certificate", lambda envelopes, *_, **__: len(envelopes) >= 4)
    assert count_cleared_peers(FLAWED_CERTIFICATES[flaw]) == SIZE


@pytest.mark.parametrize("bits", [b"", b"\xff", b"\xff\x03", b"\xff\x01\x00"])
def test_a_set_of_nine_members_has_one_encoding(bits):
    assert pool.decode_bitmap(pool.bitmap(0x1FF, 9), 9) == 0x1FF
    with pytest.raises(MalformedMessage):
        pool.decode_bitmap(bits, 9)


# -- who reports from a certified pool --------------------------------------------------------------------------------


def cluster_with_fixed_pool(bitmap, **options):
    """Returns a round whose learner gives everyone this pool and its certificate, once all calls are over."""
    cluster = Cluster(**options)

    def send_fixed_pool(request, _sender, reply):
        if not isinstance(request, GetPool):
            return reply
        if cluster.network.now <= DEADLINES.exchange:
            return PoolReply(0.0)
        return PoolReply(0.0, bitmap, endorsements(request.roster, MAJORITY, bitmap))

    return cluster.change_replies(THE_LEARNER, send_fixed_pool)


def reporters(cluster):
    """Returns the peers that have sent a report with content, whether or not the learner has accepted it."""
    return {report.sender for report in cluster.transmissions(Report) if report.message.sealed}


def pool_of_first(count):
    return bytes([2**count - 1])


def test_a_peer_reports_only_if_it_and_its_selected_member_are_in_the_pool():
    cluster = cluster_with_fixed_pool(WITHOUT_LAST).play()
    assert reporters(cluster) == set(range(SIZE)) - {LAST, NEXT.index(LAST)}


@pytest.mark.medium
def test_nobody_reports_from_a_pool_below_the_minimum():
    at_minimum = cluster_with_fixed_pool(pool_of_first(MIN_POOL_SIZE), selections=SELF).play()
    assert len(reporters(at_minimum)) == MIN_POOL_SIZE
    below_minimum = cluster_with_fixed_pool(pool_of_first(MIN_POOL_SIZE - 1), selections=SELF).play()
    assert not reporters(below_minimum)
    assert below_minimum.reason(0) is Reason.NO_POOL


@pytest.mark.medium
@pytest.mark.parametrize("fault", ["lost", "garbled"])
def test_a_peer_that_missed_any_member_of_the_pool_abstains(fault):
    def spoil_answers_for_peer_0(_request, sender, reply):
        if not isinstance(reply, CallReply) or sender != 0:
            return reply
        return None if fault == "lost" else CallReply(reply.nonce, reply.sealed_label[::-1])

    cluster = cluster_with_fixed_pool(WHOLE_POOL).change_replies(5, spoil_answers_for_peer_0).play()
    assert reporters(cluster) == set(range(1, SIZE))


@pytest.mark.medium
def test_a_sealed_label_of_another_length_is_no_answer_even_to_a_dummy_call(monkeypatch):
    reply = channel.Channel.reply

    def lengthen_answers_of_peer_5(self, sealed_label):
        extra = b"x" if self._me == IDS[5] else b""
        return reply(self, sealed_label + extra)

    monkeypatch.setattr(channel.Channel, "reply", lengthen_answers_of_peer_5)
    cluster = cluster_with_fixed_pool(WHOLE_POOL).play()
    assert reporters(cluster) == {5}


# -- a learner that equivocates about the roster ----------------------------------------------------------------------


def count_answers_across_encodings():
    """Gives peer 0 the same roster in another encoding, and counts the answers that it gives and gets."""

    def reorder_fields_for_peer_0(_request, sender, reply):
        if not isinstance(reply, RosterReply) or sender != 0:
            return reply
        fields = msgspec.msgpack.decode(LEARNER.verify(roster.KIND, reply.roster).payload)
        reordered = msgspec.msgpack.encode(dict(reversed(fields.items())))
        return msgspec.structs.replace(reply, roster=LEARNER.sign(roster.KIND, reordered))

    cluster = Cluster().change_replies(THE_LEARNER, reorder_fields_for_peer_0).play()
    assert cluster.events_of(0, Committed)
    assert cluster.sent_by(0, Call)
    return len(cluster.sent_by(0, CallReply)) + len(cluster.sent_to(0, CallReply))


@pytest.mark.medium
def test_another_encoding_of_the_roster_gets_no_answer():
    assert count_answers_across_encodings() == 0


@pytest.mark.medium
def test_it_would_get_answers_if_neither_calls_nor_their_keys_depended_on_the_roster(monkeypatch):
    monkeypatch.setattr(resampling.Exchange, "refusal", lambda *_: None)
    assert count_answers_across_encodings() == 0  # the keys of the channel depend on the digest too
    monkeypatch.setattr(channel.Channel, "_info", lambda _self, purpose, *parts: b"".join(parts))
    assert count_answers_across_encodings() > 0


# -- a learner that equivocates about the pool, and a peer that restarts ----------------------------------------------

WRITES = {
    "record": JoinedAs,
    "known members": GatheredThese,
    "roster": CommittedTo,
    "flipped label": Flipped,
    "selection": AskedFor,
    "claim": Claimed,
    "pool": TookPool,
    "report": ReportedAs,
    "outcome": EndedIn,
}
"""What a peer stores in a round, in order."""


def cluster_with_changing_pools(**options):
    """Returns a round whose learner offers peer 0 a new pool at every poll, and never a certificate."""
    bitmaps = itertools.cycle(bytes([bits]) for bits in range(1, 256))

    def offer_next_pool(request, sender, reply):
        if isinstance(request, GetPool) and sender == 0:
            return PoolReply(0.0, next(bitmaps))
        return reply

    return Cluster(away=0.5, **options).change_replies(THE_LEARNER, offer_next_pool)


def count_endorsed_pools(cluster):
    """Counts the different endorsements that peer 0 has sent."""
    return len({poll.endorsement for poll in cluster.sent_by(0, GetPool) if poll.endorsement})


@pytest.mark.slow
@pytest.mark.parametrize("when", ["before", "after"])
@pytest.mark.parametrize("write", list(WRITES)[:-2])
def test_after_a_crash_at_any_write_a_peer_endorses_one_pool(write, when):
    cluster = cluster_with_changing_pools(crash=crash_at_write(0, 0, when, WRITES[write]))
    cluster.play(until=DEADLINES.exchange)
    assert count_endorsed_pools(cluster) == 1
    assert len(cluster.events_of(0, Flipped)) == 1
    assert isinstance(cluster.stores[0].facts()[-1], TookPool)


def restart_after_endorsement(change_store):
    """Kills peer 0 when it has endorsed a pool, and restarts it with the state that ``change_store`` returns."""
    cluster = cluster_with_changing_pools().play(until=DEADLINES.join + 6)
    assert count_endorsed_pools(cluster) == 1
    cluster.stores[0] = change_store(cluster.stores[0])
    cluster.peers[0] = cluster.setup(0).peer(cluster.opened)
    # The learner sets the peer's clock back, so that it joins again.
    cluster.network.begin(cluster.peers[0], ADDRESSES[0], store=cluster.stores[0], skew=-cluster.network.now)
    return cluster.play(until=DEADLINES.closing)


def test_a_restarted_peer_endorses_the_same_pool():
    cluster = restart_after_endorsement(lambda store: store)
    assert count_endorsed_pools(cluster) == 1


def test_if_the_pool_were_not_stored_a_restarted_peer_would_endorse_another_one():
    def without_pool(store):
        store._log = [event for event in store._log if not isinstance(event, TookPool)]
        return store

    cluster = restart_after_endorsement(without_pool)
    assert count_endorsed_pools(cluster) == 2


def test_a_peer_that_has_lost_its_state_refuses_its_old_roster():
    cluster = restart_after_endorsement(lambda _store: MemoryStore(state_id="ff" * 16))
    assert count_endorsed_pools(cluster) == 1
    assert cluster.outcome(0) is Outcome.REFUSED
    assert "another state file" in cluster.events_of(0, Rejected)[-1].about


def test_with_the_old_state_id_it_would_endorse_a_second_pool():
    cluster = restart_after_endorsement(lambda store: MemoryStore(store.state_id))
    assert count_endorsed_pools(cluster) == 2


def without_log(store):
    """Another round erases the log of this one, if the peer allows another roster. The ledger stays."""
    store._log.clear()
    return store


def with_another_label(store):
    """The same happens without that permission if the peer has a new label. The ledger then names the earlier one."""
    store._releases = [msgspec.structs.replace(release, label_id="an earlier label") for release in store._releases]
    return without_log(store)


@pytest.mark.medium
@pytest.mark.parametrize("change", [without_log, with_another_label])
def test_a_peer_that_has_joined_another_round_since_refuses_its_old_roster(change):
    cluster = restart_after_endorsement(change)
    assert count_endorsed_pools(cluster) == 1
    assert cluster.reason(0) is Reason.LABEL_SPENT


@pytest.mark.medium
@pytest.mark.parametrize("change", [without_log, with_another_label])
def test_without_that_check_it_would_endorse_a_second_pool(change, monkeypatch):
    monkeypatch.setattr(Ledger, "has_roster", lambda *_: False)
    monkeypatch.setattr(Peer, "_check_all_rosters", lambda _: None)  # which refuses a spent label before it joins
    cluster = restart_after_endorsement(change)
    assert count_endorsed_pools(cluster) == 2


@pytest.mark.slow
@pytest.mark.parametrize("adversary", ADVERSARIES)
@pytest.mark.parametrize(
    ("when", "write"),
    [("after", "pool"), ("before", "report"), ("after", "report"), ("before", "outcome"), ("after", "outcome")],
)
def test_a_peer_that_crashes_at_its_pool_or_later_still_gets_its_receipt(adversary, when, write):
    cluster = Cluster(adversary, crash=crash_at_write(0, 0, when, WRITES[write]), away=0.5).play()
    assert len(cluster.reports) == SIZE
    assert cluster.peers[0].outcome.outcome is Outcome.REPORTED
    assert len({report.sealed for report in cluster.sent_by(0, Report)}) == 1


@pytest.mark.slow
@pytest.mark.parametrize("when", ["before", "after"])
@pytest.mark.parametrize(("adversary", "kind"), [("curious", Pooled), ("malicious", Pooled), ("malicious", Certified)])
def test_a_restarted_learner_keeps_its_pool_and_gets_all_reports(adversary, kind, when):
    cluster = Cluster(adversary, crash=crash_once(THE_LEARNER, kind, when), away=3.0).play()
    assert len(cluster.reports) == SIZE
    assert len([event for event in cluster.stores[THE_LEARNER].facts() if isinstance(event, Pooled)]) == 1
