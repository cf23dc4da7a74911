"""Under the rule of 0.2.0, members must follow the same timetable, because their ready records depend on it."""

import msgspec
from support.rounds.hand_driven_round import EARLY_ROUND, LEARNER, keys, peer_with_early_roster, signed_timetable
from support.rounds.rules import RULE_OF_0_2_0

from p2p_labeldp.events import Outcome, Ready, Reason
from p2p_labeldp.legacy.ready_records import KIND, ReadyRecord
from p2p_labeldp.protocol import timetable
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.messages import Done, Probe, Push, Refusal, Topic

NOW = 5.0
ENDS = Deadlines(join=NOW, exchange=NOW + 2, closing=NOW + 10, report=NOW + 11)
BEGIN = signed_timetable(ENDS)


def peer_with_timetable():
    driver = peer_with_early_roster(NOW, adversary=RULE_OF_0_2_0)
    assert driver.receive(BEGIN, LEARNER.peer_id, NOW) == Done()
    return driver


def test_the_ready_record_of_a_peer_names_its_timetable():
    driver = peer_with_timetable()
    driver.run(ENDS.exchange)
    assert [event.at for event in driver.persisted(Ready)] == [ENDS.exchange]
    (own_record,) = driver.machine.rule.closing.records
    roster_digest = driver.machine.rule.roster.digest
    assert own_record.content.roster == timetable.followed(roster_digest, BEGIN.timetable)
    assert own_record.content.roster != roster_digest


def test_ready_records_of_another_timetable_do_not_count():
    driver = peer_with_timetable()
    driver.run(ENDS.exchange)
    without_timetable = ReadyRecord(EARLY_ROUND.round_id, driver.machine.rule.roster.digest, holding=True)
    envelope = keys(2).sign(KIND, msgspec.msgpack.encode(without_timetable))
    driver.receive(Push(EARLY_ROUND.round_id, Topic.CLOSING, (envelope,)), keys(2).peer_id, ENDS.exchange)
    assert len(driver.machine.rule.closing.records) == 1
    assert driver.sent(Probe)


def test_a_second_timetable_is_a_proof_against_the_learner():
    driver = peer_with_timetable()
    second = signed_timetable(msgspec.structs.replace(ENDS, report=ENDS.report + 1))
    assert driver.receive(second, LEARNER.peer_id, NOW) == Refusal("second_timetable")
    assert driver.end == (Outcome.REFUSED, Reason.ROSTER_MISMATCH)


def test_a_peer_with_its_outcome_is_needed_until_the_closing_deadline_or_until_the_learner_has_all_reports():
    assert peer_with_early_roster(NOW, adversary=RULE_OF_0_2_0).machine.needed_until == 0.0
    driver = peer_with_timetable()
    assert driver.machine.needed_until == ENDS.closing
    assert driver.receive(Done(), LEARNER.peer_id, NOW) == Done()
    assert driver.machine.needed_until == 0.0
