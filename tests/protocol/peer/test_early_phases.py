"""When a peer takes an early roster and a timetable, and when it does not."""

import msgspec
import pytest
from support.rounds.hand_driven_legacy import label_request, legacy_roster
from support.rounds.hand_driven_round import (
    DEADLINES,
    LEARNER,
    MEMBERS,
    Driver,
    keys,
    open_round,
    peer,
    record,
    restarted_peer,
    roster,
)

from p2p_labeldp.events import Outcome, Ready, Reason
from p2p_labeldp.legacy.ready_records import KIND, ReadyRecord
from p2p_labeldp.protocol import timetable
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.messages import (
    Ask,
    Begin,
    Digest,
    Done,
    GetRoster,
    Offer,
    Probe,
    Push,
    Refusal,
    RosterReply,
    Topic,
)
from p2p_labeldp.protocol.peer.state import PeerState
from p2p_labeldp.protocol.stored_events import TimedBy

OPENED = open_round(quorum=5)
NOW = 5.0
ENDS = Deadlines(join=NOW, exchange=NOW + 2, closing=NOW + 10, report=NOW + 11)
NOT_YET = Refusal("not_yet", retry=True)


def joined(*, told_by=2, members=MEMBERS, opened=OPENED):
    """Peer 1, which knows the members. It got a roster too early, and then so many of them told it whom they know."""
    driver = Driver(peer(1, opened=opened))
    driver.start()
    driver.push_records(*(record(i, opened=opened) for i in members if i != 1))
    earlier = len(driver.sent(Digest))
    say(driver, RosterReply(roster(opened=opened)), now=1.0)
    for asked in driver.sent(Digest)[earlier:][:told_by]:
        driver.answer(asked, Offer((), b""), 1.0)
    return driver


def say(driver, message, now=NOW, sender=LEARNER):
    return driver.receive(message, sender.peer_id, now)


def signed(ends=ENDS, *, opened=OPENED, signer=LEARNER):
    content = timetable.Timetable(round_id=opened.round_id, ends=ends)
    return Begin(signer.sign(timetable.KIND, msgspec.msgpack.encode(content)))


def with_roster(**changes):
    driver = joined(**changes)
    assert say(driver, RosterReply(legacy_roster(opened=OPENED))) == Done()
    assert driver.machine.state is PeerState.EXCHANGING
    return driver


def test_a_peer_takes_an_early_roster_when_two_others_have_told_it_whom_they_know():
    driver = joined(told_by=1)
    assert say(driver, RosterReply(roster(opened=OPENED))) == NOT_YET
    assert driver.machine.state is PeerState.JOINING
    with_roster()


def test_a_peer_takes_the_records_of_unknown_members_from_an_early_roster():
    driver = joined(members=MEMBERS[:-1])
    records = tuple(record(i, opened=OPENED) for i in MEMBERS)
    assert say(driver, RosterReply(roster(opened=OPENED), records=records)) == Done()


def test_a_peer_confirms_an_early_roster_when_it_has_the_record_of_every_member():
    driver = joined(members=MEMBERS[:-1])
    assert say(driver, RosterReply(roster(opened=OPENED))) == NOT_YET
    driver.push_records(record(MEMBERS[-1], opened=OPENED), now=NOW)
    assert say(driver, RosterReply(roster(opened=OPENED))) == Done()


def test_a_roster_must_list_whom_the_peer_knew_half_a_period_before_it_arrived():
    for since, end in (NOW - 0.6, (Outcome.REFUSED, Reason.ROSTER_MISMATCH)), (NOW - 0.4, None):
        driver = joined()
        driver.push_records(record(6, opened=OPENED), now=since)
        reply = say(driver, RosterReply(roster(opened=OPENED)))
        assert (reply, driver.machine.over) == ((Refusal("refused"), True) if end else (Done(), False))
        assert end is None or driver.end == end


def test_with_one_cluster_an_early_roster_has_as_many_members_as_the_quorum():
    alone = {**OPENED.manifest.clustering, "centroids": [[0, 0]], "cluster_of_centroid": [0]}
    for quorum, reply in (5, Done()), (6, Refusal("refused")):
        opened = open_round(quorum=quorum, clustering=alone)
        assert say(joined(opened=opened), RosterReply(roster(opened=opened))) == reply


def test_only_the_learner_sends_rosters_and_timetables_and_only_in_a_round_with_a_quorum():
    for message in RosterReply(roster(opened=OPENED)), signed():
        assert say(with_roster(), message, sender=keys(2)) == Refusal("not_for_a_peer")
    usual = open_round()
    assert say(joined(opened=usual), RosterReply(roster(opened=usual))) == Refusal("not_for_a_peer")


def test_a_peer_follows_the_timetable_and_its_ready_record_names_it():
    driver, begin = with_roster(), signed()
    assert say(driver, begin) == say(driver, begin) == Done()
    assert [event.timetable for event in driver.persisted(TimedBy)] == [begin.timetable]
    driver.run(ENDS.exchange)
    assert len(driver.sent(Ask)) >= 1
    assert [event.at for event in driver.persisted(Ready)] == [ENDS.exchange]
    (own,) = driver.machine.my.closing.records
    assert own.content.roster == timetable.followed(driver.machine.my.roster.digest, begin.timetable)
    assert own.content.roster != driver.machine.my.roster.digest


@pytest.mark.parametrize(
    ("begin", "now", "reply"),
    [
        (signed(signer=keys(2)), NOW, "malformed"),
        (signed(opened=open_round(quorum=4)), NOW, "malformed"),
        (signed(msgspec.structs.replace(ENDS, report=DEADLINES.report + 1)), NOW, "malformed"),
        (Begin(b"no timetable"), NOW, "malformed"),
        (signed(msgspec.structs.replace(ENDS, join=ENDS.exchange - 0.79)), NOW, "too_short"),
        (signed(), ENDS.exchange - 0.4, "too_late"),
        (signed(), DEADLINES.exchange - 0.1, "too_late"),
    ],
)
def test_a_peer_refuses_an_invalid_or_late_timetable_and_follows_the_manifest(begin, now, reply):
    driver = with_roster()
    driver.run(now)
    assert say(driver, begin, now) == Refusal(reply)
    assert driver.machine.deadlines == DEADLINES


def test_a_peer_refuses_a_timetable_before_its_roster_and_after_it_has_selected_a_member():
    assert say(joined(), signed()) == Refusal("not_ready", retry=True)
    driver = with_roster()
    while not driver.sent(Ask):
        driver.run(now := driver.machine.wake_at())
    late = signed(Deadlines(join=now, exchange=now + 1.5, closing=now + 3, report=now + 4))
    assert say(driver, late, now) == Refusal("too_late")
    assert not driver.persisted(TimedBy)


def test_a_second_timetable_is_a_proof_against_the_learner():
    driver = with_roster()
    say(driver, signed())
    other = signed(msgspec.structs.replace(ENDS, report=ENDS.report + 1))
    assert say(driver, other) == Refusal("second_timetable")
    assert driver.end == (Outcome.REFUSED, Reason.ROSTER_MISMATCH)


def test_a_peer_without_a_timetable_asks_members_for_it_whether_or_not_it_was_asked_for_its_label():
    quiet, asked = with_roster(), with_roster()
    say(asked, label_request(2, asked.machine.my.roster), sender=keys(2))
    for driver in quiet, asked:
        driver.run(NOW + 7.5)
    assert [send.to for send in quiet.sent(GetRoster)] == [send.to for send in asked.sent(GetRoster)]
    assert len(quiet.sent(GetRoster)) == 3  # after 1, 3 and 7 seconds
    begin = signed(Deadlines(join=NOW, exchange=NOW + 7, closing=NOW + 10, report=NOW + 11))
    shown = RosterReply(quiet.machine.my.roster.envelope, timetable=begin.timetable)
    quiet.answer(quiet.sent(GetRoster)[-1], shown, NOW + 4.6)
    assert quiet.machine.timetable == begin.timetable


def test_a_restarted_peer_follows_the_same_timetable():
    driver, begin = with_roster(), signed()
    say(driver, begin)
    again = restarted_peer(driver, NOW + 0.1, opened=OPENED)
    assert (again.machine.timetable, again.machine.deadlines) == (begin.timetable, ENDS)
    before = with_roster()  # killed before the timetable was on disk: it is confirmed only after that
    again = restarted_peer(before, NOW + 0.1, opened=OPENED)
    assert again.machine.deadlines == DEADLINES
    assert say(again, begin, NOW + 0.2) == Done()


def test_a_peer_with_its_outcome_is_needed_until_the_closing_deadline_or_until_the_learner_has_all_reports():
    driver = with_roster()
    assert driver.machine.needed_until == 0.0
    say(driver, signed())
    assert driver.machine.needed_until == ENDS.closing
    assert say(driver, Done()) == Done()
    assert driver.machine.needed_until == 0.0


def test_ready_records_of_another_timetable_do_not_count():
    driver = with_roster()
    say(driver, signed())
    driver.run(ENDS.exchange)
    record_of = ReadyRecord(OPENED.round_id, driver.machine.my.roster.digest, True)
    envelope = keys(2).sign(KIND, msgspec.msgpack.encode(record_of))
    say(driver, Push(OPENED.round_id, Topic.CLOSING, (envelope,)), ENDS.exchange, sender=keys(2))
    assert len(driver.machine.my.closing.records) == 1
    assert driver.sent(Probe)


def test_a_peer_does_not_repeat_its_record_to_a_silent_learner():
    driver = Driver(peer(1, opened=OPENED))
    driver.start()
    driver.run(OPENED.manifest.deadlines.join)
    assert len(driver.sent(Push)) == 1


def test_a_peer_repeats_its_record_until_it_reaches_the_learner():
    driver = Driver(peer(1, opened=OPENED))
    driver.start()
    (first,) = driver.sent(Push)
    driver.machine.failed(first.send_id, "unreachable", 1.0)
    driver.run(2.5)
    _, second = driver.sent(Push)
    assert (second.to, second.message) == (first.to, first.message)
    driver.answer(second, Done(), 2.5)
    driver.run(NOW)
    assert len(driver.sent(Push)) == 2
