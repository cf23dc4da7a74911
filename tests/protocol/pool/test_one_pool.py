"""Whatever a learner sends, and whenever a peer crashes, all cleared peers of a roster have one pool."""

import itertools

import msgspec
import pytest
from support.rounds.one_cluster import ADDRESSES, DEADLINES, IDS, KEYS, MIN_POOL_SIZE, SELF, SIZE, Cluster, crash_once
from support.rounds.round_setup import LEARNER

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.errors import MalformedMessage
from p2p_labeldp.events import Committed, Ended, Flipped, Outcome, Pooled, Reason, Rejected
from p2p_labeldp.fault_search.memory_store import MemoryStore
from p2p_labeldp.protocol import pool, roster
from p2p_labeldp.protocol.messages import Call, CallReply, GetPool, PoolReply, Report, RosterReply
from p2p_labeldp.protocol.peer import channel, resampling
from p2p_labeldp.protocol.peer.label_ledger import Ledger
from p2p_labeldp.protocol.stored_events import Certified, TookPool
from p2p_labeldp.runtime.effects import Persist

ALL, WITHOUT_LAST = b"\xff", b"\x7f"
OUTSIDER = Keys(b"o" * 32)


def endorsements(digest, signers, of=ALL):
    return tuple(pool.endorse(digest, of, keys=keys) for keys in signers)


CERTIFICATES = {
    "exactly half": lambda digest: endorsements(digest, KEYS[:4]),
    "a repeated signer": lambda digest: endorsements(digest, [*KEYS[:4], KEYS[0]]),
    "an outsider": lambda digest: endorsements(digest, [*KEYS[:4], OUTSIDER]),
    "the learner": lambda digest: endorsements(digest, [*KEYS[:4], LEARNER]),
    "another pool": lambda digest: endorsements(digest, KEYS[:5], WITHOUT_LAST),
    "one of another pool": lambda digest: (
        endorsements(digest, KEYS[:4]) + endorsements(digest, KEYS[4:5], WITHOUT_LAST)
    ),
    "another roster": lambda _digest: endorsements(bytes(32), KEYS[:5]),
    "a wrong signature": lambda digest: (
        *endorsements(digest, KEYS[:4]),
        endorsements(digest, KEYS[4:5])[0][:-1] + b"x",
    ),
}


def peers_cleared_by(certificate):
    def change(message, _sender, reply):
        if isinstance(reply, PoolReply) and reply.pool:
            return PoolReply(0.0, ALL, certificate(message.roster))
        return reply

    cluster = Cluster().change_replies(None, change).play()
    assert all(cluster.events_of(i, TookPool) for i in range(SIZE))
    return sum(bool(cluster.sent_by(i, Report)) for i in range(SIZE))


def test_endorsements_of_five_of_eight_members_clear_everyone():
    assert peers_cleared_by(lambda digest: endorsements(digest, KEYS[:5])) == SIZE


@pytest.mark.slow
@pytest.mark.parametrize("flaw", CERTIFICATES)
def test_a_flawed_certificate_clears_nobody(flaw):
    assert peers_cleared_by(CERTIFICATES[flaw]) == 0


@pytest.mark.slow
def test_counting_envelopes_instead_would_clear_everyone(monkeypatch):
    monkeypatch.setattr(pool, "is_certificate", lambda given, *_, **__: len(given) >= 4)
    assert {peers_cleared_by(certificate) for certificate in CERTIFICATES.values()} == {SIZE}


@pytest.mark.parametrize("bits", [b"", b"\xff", b"\xff\x03", b"\xff\x01\x00"])
def test_a_set_of_nine_members_has_one_encoding(bits):
    assert pool.decode_bitmap(pool.bitmap(0x1FF, 9), 9) == 0x1FF
    with pytest.raises(MalformedMessage):
        pool.decode_bitmap(bits, 9)


def with_fixed_pool(bits, **options):
    """Returns a round whose learner gives everyone this pool once all calls are over, and then its certificate."""
    cluster = Cluster(**options)

    def change(message, _sender, reply):
        if not isinstance(message, GetPool):
            return reply
        late = cluster.network.now > DEADLINES.exchange
        return PoolReply(0.0, bits, endorsements(message.roster, KEYS[:5], bits)) if late else PoolReply(0.0)

    return cluster.change_replies(None, change)


def reporting(cluster):
    return {i for i in range(SIZE) if any(report.sealed for report in cluster.sent_by(i, Report))}


def test_a_peer_reports_only_if_it_and_its_selected_member_are_in_the_pool():
    assert reporting(with_fixed_pool(WITHOUT_LAST).play()) == set(range(SIZE - 2))


def test_nobody_reports_from_a_pool_below_the_minimum():
    assert len(reporting(with_fixed_pool(bytes([2**MIN_POOL_SIZE - 1]), selections=SELF).play())) == MIN_POOL_SIZE
    small = with_fixed_pool(bytes([2 ** (MIN_POOL_SIZE - 1) - 1]), selections=SELF).play()
    assert not reporting(small)
    assert small.reason(0) is Reason.NO_POOL


@pytest.mark.parametrize("spoil", [lambda _reply: None, lambda reply: CallReply(reply.nonce, reply.sealed_label[::-1])])
def test_a_peer_that_missed_any_member_of_the_pool_abstains(spoil):
    def change(_message, sender, reply):
        return spoil(reply) if isinstance(reply, CallReply) and sender == 0 else reply

    assert reporting(with_fixed_pool(ALL).change_replies(5, change).play()) == set(range(1, SIZE))


def test_a_box_of_another_length_is_no_answer_even_if_it_is_not_wanted(monkeypatch):
    usual = channel.Channel.reply
    monkeypatch.setattr(channel.Channel, "reply", lambda self, box: usual(self, box + b"x" * (self._me == IDS[5])))
    assert reporting(with_fixed_pool(ALL).play()) == {5}


def answers_across_encodings():
    """Gives peer 0 the same roster in another encoding, and counts the answers that it gives and gets."""

    def change(_message, sender, reply):
        if not isinstance(reply, RosterReply) or sender != 0:
            return reply
        fields = msgspec.msgpack.decode(LEARNER.verify(roster.KIND, reply.roster).payload)
        other = LEARNER.sign(roster.KIND, msgspec.msgpack.encode(dict(reversed(fields.items()))))
        return msgspec.structs.replace(reply, roster=other)

    cluster = Cluster().change_replies(None, change).play()
    assert cluster.events_of(0, Committed)
    assert cluster.sent_by(0, Call)
    return sum(isinstance(one, CallReply) and 0 in (sender, to) for _, sender, to, one in cluster.messages)


def test_another_encoding_of_the_roster_gets_no_answer():
    assert answers_across_encodings() == 0


def test_it_would_if_calls_did_not_name_the_roster(monkeypatch):
    monkeypatch.setattr(resampling.Exchange, "refusal", lambda *_: None)
    assert answers_across_encodings() == 0  # the keys of the channel depend on the digest too
    monkeypatch.setattr(channel.Channel, "_info", lambda _self, purpose, *parts: b"".join(parts))
    assert answers_across_encodings() > 0


class Tempter:
    """A learner that offers peer 0 a new pool at every poll, and never a certificate."""

    def __init__(self, **options):
        self.cluster = Cluster(away=0.5, **options).change_replies(None, self._change)
        self._pools = itertools.cycle(range(1, 256))

    def _change(self, message, sender, reply):
        return PoolReply(0.0, bytes([next(self._pools)])) if isinstance(message, GetPool) and sender == 0 else reply

    def endorsed(self, until=DEADLINES.exchange):
        return {poll.endorsement for poll in self.cluster.play(until).sent_by(0, GetPool)} - {b""}


def crash_at(party, number, when):
    counter = itertools.count()
    return lambda one, effect: (
        when if one == party and isinstance(effect, Persist) and next(counter) == number else None
    )


WRITES = range(6)  # record, known members, roster, flipped label, selection, pool


@pytest.mark.slow
@pytest.mark.parametrize("when", ["before", "after"])
@pytest.mark.parametrize("write", WRITES)
def test_after_a_crash_at_any_write_a_peer_endorses_one_pool(write, when):
    tempter = Tempter(crash=crash_at(0, write, when))
    endorsed, cluster = tempter.endorsed(), tempter.cluster
    if (write, when) == (1, "before"):  # too late to find its cluster again, so it keeps its label
        assert (endorsed, cluster.events_of(0, Flipped)) == (set(), [])
        return
    assert len(endorsed) == len(cluster.events_of(0, Flipped)) == 1
    assert isinstance(cluster.stores[0].facts()[-1], TookPool)  # the last of the writes


def test_if_the_pool_were_not_stored_a_restarted_peer_would_endorse_another_one():
    def without_pool(store):
        store._log = [event for event in store._log if not isinstance(event, TookPool)]
        return store

    endorsed, _ = restarted_after_its_endorsement(without_pool)
    assert len(endorsed) == 2


def restarted_after_its_endorsement(change_store):
    """Kills peer 0 when it has endorsed a pool, lets ``change_store`` replace its state, and restarts it."""
    tempter = Tempter()
    cluster = tempter.cluster
    assert len(tempter.endorsed(until=DEADLINES.join + 6)) == 1
    cluster.stores[0] = change_store(cluster.stores[0])
    # The learner sets the peer's clock back, so that it joins again.
    cluster.peers[0] = peer = cluster.setup(0).peer(cluster.opened)
    cluster.network.begin(peer, ADDRESSES[0], store=cluster.stores[0], skew=-cluster.network.now)
    return tempter.endorsed(until=DEADLINES.closing), cluster


def test_a_restarted_peer_endorses_the_same_pool():
    endorsed, _ = restarted_after_its_endorsement(lambda store: store)
    assert len(endorsed) == 1


def test_a_peer_that_has_lost_its_state_refuses_its_old_roster():
    endorsed, cluster = restarted_after_its_endorsement(lambda _store: MemoryStore("ff" * 16))
    assert len(endorsed) == 1
    assert cluster.events_of(0, Ended)[-1].outcome is Outcome.REFUSED
    assert "another state file" in cluster.events_of(0, Rejected)[-1].about


def test_with_the_old_state_id_it_would_endorse_a_second_pool():
    endorsed, _ = restarted_after_its_endorsement(lambda store: MemoryStore(store.state_id))
    assert len(endorsed) == 2


def without_log(store):
    """Another round erases the log of this one, if the peer allows another roster. The ledger stays."""
    store._log.clear()
    return store


def with_another_label(store):
    """The same happens without that permission if the peer has a new label. The ledger then names the earlier one."""
    store._releases = [msgspec.structs.replace(one, label_id="an earlier label") for one in store._releases]
    return without_log(store)


@pytest.mark.parametrize("change", [without_log, with_another_label])
def test_a_peer_that_has_joined_another_round_since_refuses_its_old_roster(change):
    endorsed, cluster = restarted_after_its_endorsement(change)
    assert len(endorsed) == 1
    assert cluster.reason(0) is Reason.LABEL_SPENT


@pytest.mark.parametrize("change", [without_log, with_another_label])
def test_without_that_check_it_would_endorse_a_second_pool(change, monkeypatch):
    monkeypatch.setattr(Ledger, "has_roster", lambda *_: False)
    endorsed, _ = restarted_after_its_endorsement(change)
    assert len(endorsed) == 2


@pytest.mark.slow
@pytest.mark.parametrize("adversary", ["curious", "malicious"])
@pytest.mark.parametrize("when", ["before", "after"])
def test_a_peer_that_crashes_at_its_pool_or_later_still_gets_its_receipt(adversary, when):
    for write in (6, 7) if when == "before" else (5, 6, 7):  # pool, report, outcome
        cluster = Cluster(adversary, crash=crash_at(0, write, when), away=0.5).play()
        assert len(cluster.reports) == SIZE
        assert cluster.peers[0].outcome.outcome is Outcome.REPORTED
        assert len({report.sealed for report in cluster.sent_by(0, Report)}) == 1


@pytest.mark.slow
@pytest.mark.parametrize("when", ["before", "after"])
@pytest.mark.parametrize(("adversary", "kind"), [("curious", Pooled), ("malicious", Pooled), ("malicious", Certified)])
def test_a_restarted_learner_keeps_its_pool_and_gets_all_reports(adversary, kind, when):
    cluster = Cluster(adversary, crash=crash_once(None, kind, when), away=3.0).play()
    assert len(cluster.reports) == SIZE
    assert len([event for event in cluster.stores[None].facts() if isinstance(event, Pooled)]) == 1
