"""Peers without a port report through the learner, alone or together with peers that have one."""

from contextlib import closing

import pytest
from msgspec.structs import replace
from support.rounds.mail_round import HOUR, MailRound

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Ended, Flipped, Guaranteed, Outcome, Reason, Rejected
from p2p_labeldp.network.store import Store
from p2p_labeldp.protocol import letters
from p2p_labeldp.protocol.learner import peer_records
from p2p_labeldp.protocol.manifest import Masking
from p2p_labeldp.protocol.messages import Call, Digest, Mail, Post, Refusal, RosterReply
from p2p_labeldp.protocol.peer.resampling import Exchange
from p2p_labeldp.protocol.stored_events import Closed, Posted, Recorded, TookPool, Visited, Waited
from p2p_labeldp.runtime.effects import Persist


def endings(played, peers=None):
    return {(end.outcome, end.reason) for peer in peers or range(played.size) for end in played.events_of(peer, Ended)}


def spent(played):
    return [peer for peer in range(played.size) if played.events_of(peer, Flipped)]


def refuses_with_free_labels(played):
    """When enough members have refused the roster, the learner tells the others that it is too late."""
    return endings(played) - {(Outcome.LATE, None)} == {(Outcome.REFUSED, Reason.ROSTER_MISMATCH)} and not spent(played)


@pytest.mark.parametrize("without_port", [6, 5, 4, 1, 0])
def test_all_report_the_same_whatever_share_has_a_port(without_port):
    played = MailRound(6, without_port).play(60)
    assert len(played.reports) == 6
    assert played.reports == MailRound(6, 0, mail=0).play(60).reports
    assert not [event for events in played.events.values() for event in events if isinstance(event, Rejected)]


def test_members_with_ports_gossip_and_call_each_other_directly():
    played = MailRound(7, 3).play(60)
    between = {(sender, to, type(message)) for _, sender, to, message in played.messages if None not in (sender, to)}
    assert {(a, b) for a, b, kind in between if kind is Call} == {
        (a, b) for a in range(3, 7) for b in range(3, 7) if a != b
    }
    assert Digest in {kind for _, _, kind in between}
    assert set(letters.unpack(played.sent_by(6, Post)[0].calls, 7)) == {0, 1, 2}
    said = [(one.by_letter, one.has_port) for peer in (0, 6) for one in played.events_of(peer, Guaranteed)]
    assert said == [(6, False), (3, True)]


@pytest.mark.parametrize("without_port", [6, 3])
def test_a_round_without_a_quorum_waits_for_its_join_deadline(without_port):
    assert len(MailRound(6, without_port, quorum=0, join=40.0).play(120).reports) == 6


def test_several_clusters_with_enrolments_report():
    played = MailRound(12, 8, clusters=3, enrolled=True).play(100)
    assert (len(played.reports), len(played.learner.rosters)) == (12, 3)


@pytest.mark.slow
def test_fifty_peers_without_a_port_need_at_most_thirty_messages_each():
    played = MailRound(50).play(60)
    assert len(played.reports) == 50
    assert max(sum(peer in (sender, to) for _, sender, to, _ in played.messages) for peer in range(50)) <= 30


def test_in_a_round_without_mail_such_a_peer_keeps_its_label_and_names_both_remedies():
    played = MailRound(6, 1, mail=0, quorum=5).play(60)
    assert (endings(played, [0]), spent(played), len(played.reports)) == (
        {(Outcome.REFUSED, Reason.POLICY)},
        [1, 2, 3, 4, 5],
        5,
    )
    [refusal] = played.events_of(0, Rejected)
    assert "--listen" in refusal.about
    assert "exchange.mail" in refusal.about
    assert played.learner.receive(Post(bytes(32), b""), played.ids[1], 60.0) == Refusal("not_for_a_learner")


@pytest.mark.parametrize(
    "terms",
    [
        {"adversary": "curious"},
        {"adversary": None},
        {"masking": Masking(colluding_share=0.0, one_group=False)},
        {"patience": 959},
    ],
    ids=str,
)
def test_no_manifest_is_made_with_a_setting_that_cannot_work(terms):
    with pytest.raises(ConfigurationError, match=r"exchange\.mail"):
        MailRound(**terms)


@pytest.mark.parametrize("adversary", ["curious", None])
def test_every_peer_refuses_a_roster_under_which_the_learner_would_carry_a_single_call(adversary):
    played = MailRound(6, 3)
    played.adversary = adversary
    played.start(None)
    played.play(700)
    assert refuses_with_free_labels(played)


def test_a_full_cluster_turns_further_peers_away_with_free_labels(monkeypatch):
    monkeypatch.setattr(peer_records, "MAX_MEMBERS", 4)
    played = MailRound(6, quorum=0, join=20.0).play(100)
    assert len(played.reports) == len(spent(played)) == 4
    assert endings(played) == {(Outcome.REPORTED, None), (Outcome.REFUSED, Reason.POLICY)}


def test_members_with_ports_displace_those_without_from_a_full_cluster(monkeypatch):
    monkeypatch.setattr(peer_records, "MAX_MEMBERS", 4)
    played = MailRound(5, 2, quorum=0, join=30.0).visit(0, 1).play(100)
    assert (sorted(played.reports), endings(played, [1])) == ([0, 2, 3, 4], {(Outcome.LATE, None)})
    assert spent(played) == [0, 2, 3, 4]


def test_a_peer_refuses_a_roster_that_is_too_large_for_letters(monkeypatch):
    monkeypatch.setattr(letters, "MAX_MEMBERS", 5)
    played = MailRound(6).play(60)
    assert refuses_with_free_labels(played)


def test_a_peer_refuses_a_roster_that_comes_without_a_record():
    played = MailRound(4)
    played.change = lambda _s, _to, one: replace(one, records=()) if isinstance(one, RosterReply) else one
    assert refuses_with_free_labels(played.play(60))


def test_a_member_with_invalid_answers_is_left_out_of_the_pool(monkeypatch):
    played, usual = MailRound(8), Exchange.seal

    def seal(self, asker, *, wanted):
        return usual(self, asker, wanted=wanted)[: -1 if self._keys.peer_id == played.ids[7] != asker else None]

    monkeypatch.setattr(Exchange, "seal", seal)
    played.play(600)
    assert set(played.reports) == {peer for peer in range(7) if played.selected(peer) != 7}
    assert [len(played.events_of(peer, Rejected)) for peer in range(7)] == [1] * 7


CALL = bytes(letters.CALL_BYTES)
MALFORMED = [
    b"\0",
    letters.pack({1: CALL})[:-1],
    letters.pack({6: CALL}),
    letters.pack({1: CALL}) * 2,
    letters.pack({1: bytes(113)}),
    letters.pack({1: b""}),
]


def exchanging():
    """Returns a round in which only peer 0 has its roster."""
    return MailRound(6).visit(*range(1, 6), 0)


@pytest.mark.parametrize("field", ["calls", "answers"])
def test_the_learner_refuses_malformed_letters_and_stores_nothing(field):
    played = exchanging()
    stored = played.stores[None].facts()
    for data in MALFORMED:
        post = Post(played.learner.rosters[0].digest, b"\4", **{field: data})
        assert played.network.reached(played.ids[None], post, played.ids[2]) == Refusal("malformed")
    assert played.stores[None].facts() == stored


@pytest.mark.parametrize("data", MALFORMED)
def test_a_peer_says_once_that_its_letters_are_malformed_and_goes_on(data):
    played = MailRound(6)
    played.change = lambda _s, to, one: (
        replace(one, answers=data) if isinstance(one, Mail) and to == 0 and played.network.now < 20 else one
    )
    assert (len(played.play(100).reports), len(played.events_of(0, Rejected))) == (6, 1)


def test_a_member_cannot_make_the_learner_store_more_than_one_letter_a_slot():
    played = exchanging()
    before, digest = len(played.events_of(None, Posted)), played.learner.rosters[0].digest
    for filler in range(20):
        calls, answers = ({place: bytes([filler]) * size for place in range(6)} for size in (33, 112))
        post = Post(digest, bytes([filler]), b"", letters.pack(calls), letters.pack(answers))
        played.network.reached(played.ids[None], post, played.ids[2])
    stored = played.events_of(None, Posted)[before:]
    assert len(stored) <= 2 * 6 + 1
    assert sum(len(one.calls + one.answers) for one in stored) == 5 * 36 + 115  # only peer 0 has called it


def test_the_state_file_of_the_learner_loses_letters_and_records_at_the_end(tmp_path):
    played = MailRound(4, mail=1800).visit(0, 1, 2, 3).wait(200).visit(3).play(60)
    with closing(Store(tmp_path / "learner.state", peer_id="learner")) as store:
        for event in played.stores[None].facts():
            store(event)
        assert {Posted, Recorded, Visited, Waited} <= set(map(type, store.facts()))
        store(played.wait(25 * HOUR).events_of(None, Closed)[0])
        for kept in (store, played.stores[None]):
            assert not {Posted, Recorded, Visited, Waited} & set(map(type, kept.facts()))


@pytest.mark.slow
@pytest.mark.parametrize("when", ["before", "after"])
@pytest.mark.parametrize("party", [None, 0, 3], ids=["learner", "without a port", "with a port"])
def test_all_report_after_a_crash_at_any_stored_event(party, when):
    for fatal in range(100):
        played, writes = MailRound(4, 2), []

        def crash(number, effect, writes=writes, fatal=fatal):
            if number == party and isinstance(effect, Persist) and not isinstance(effect.fact, Ended):
                writes.append(effect)
                return when if len(writes) == fatal + 1 else None
            return None

        played.crash = crash
        played.on_crash = lambda number, played=played: played.network.at(played.network.now + 2, played.start, number)
        missing = set(range(4)) - set(played.play(900).reports)
        # Direct answers are stored only with the pool, and the member that gave them can be gone by now.
        lost_answers = (party, when) == (3, "before") and any(
            isinstance(one.fact, TookPool) for one in writes[fatal : fatal + 1]
        )
        assert missing <= ({3} if lost_answers else set()), writes[fatal]
        if len(writes) <= fatal:
            break
    assert 5 < fatal < 99
