"""A peer reports only if it and its selected member are ready, and enough members hold an answer."""

import itertools
import math
from functools import lru_cache

import msgspec
import pytest
from support.inputs.damaged_bytes import altered
from support.rounds.driver import Driver
from support.rounds.hand_driven_legacy import legacy_committed_peer, legacy_roster
from support.rounds.hand_driven_round import (
    DEADLINES,
    MEMBERS,
    OPENED,
    address,
    keys,
    open_roster,
    open_round,
    peer,
    record,
)

from p2p_labeldp.events import Outcome, Ready, Reason, Rejected, Reported
from p2p_labeldp.legacy.ready_records import KIND, ReadyRecord, ReadyRecords
from p2p_labeldp.protocol.gossip.dissemination import HUB_VISITS
from p2p_labeldp.protocol.messages import Answer, Ask, Digest, Offer, Push, Refusal, Topic
from p2p_labeldp.protocol.peer.peer import PeerState

TOLERANT = open_round(tolerated_loss=0.4)  # h = 3 of 5
ROSTER = open_roster(legacy_roster(opened=TOLERANT), opened=TOLERANT)


def ready(number, *, holding=True, round_id=TOLERANT.round_id, digest=ROSTER.digest):
    return keys(number).sign(KIND, msgspec.msgpack.encode(ReadyRecord(round_id, digest, holding)))


def closing(*records, me=1, holding=True, declared=True):
    found = ReadyRecords(roster=ROSTER, keys=keys(me))
    if declared:
        found.declare(holding=holding)
    assert found.absorb(records)[1] == []
    return found


def verdict(found, *, mate=2, holding=True):
    return found.verdict(me=keys(1).peer_id, mate=None if mate is None else keys(mate).peer_id, holding=holding)


def test_the_example_needs_three_of_five():
    assert (ROSTER.roster.holding_minimum, len(ROSTER.members)) == (3, 5)


def test_a_peer_reports_if_its_selected_member_is_ready_and_enough_members_hold_an_answer():
    assert verdict(closing(ready(2), ready(3))) is None
    assert verdict(closing(ready(2), ready(3), ready(4), ready(5))) is None


def test_the_selected_member_can_be_ready_without_holding_an_answer():
    assert verdict(closing(ready(2, holding=False), ready(3), ready(4))) is None


def test_a_peer_does_not_report_if_too_few_members_hold_an_answer():
    assert verdict(closing(ready(2))) is Reason.TOO_FEW_HOLDING
    empty = [ready(i, holding=False) for i in (3, 4, 5)]
    assert verdict(closing(ready(2), *empty)) is Reason.TOO_FEW_HOLDING  # all are ready, two hold


def test_a_peer_does_not_report_if_its_selected_member_is_not_ready():
    assert verdict(closing(ready(3), ready(4), ready(5))) is Reason.MATE_NOT_READY
    assert verdict(closing(ready(3), ready(4), ready(5)), mate=None) is Reason.MATE_NOT_READY


def test_a_peer_without_an_answer_does_not_report():
    everybody = [ready(i) for i in (2, 3, 4, 5)]
    assert verdict(closing(*everybody, holding=False), holding=False) is Reason.MATE_TIMEOUT


def test_a_peer_that_was_not_ready_does_not_report():
    everybody = [ready(i) for i in (2, 3, 4, 5)]
    assert verdict(closing(*everybody, declared=False)) is Reason.NOT_READY


def test_a_peer_that_selected_itself_can_report():
    assert verdict(closing(ready(2), ready(3)), mate=1) is None


REFUSED = {
    "of another round": ready(3, round_id=bytes(32)),
    "of another roster": ready(3, digest=bytes(32)),
    "of no member": ready(9),
    "forged": altered(ready(3), 60),
    "signed for another purpose": keys(3).sign("peer", ready(3)[97:]),
    "that does not decode": keys(3).sign(KIND, b"\xc1"),
    "too long": keys(3).sign(KIND, ready(3)[97:] + bytes(1024)),
    "empty": b"",
}


@pytest.mark.parametrize("why", REFUSED)
def test_a_wrong_ready_record_is_refused_and_does_not_count(why):
    found = closing(ready(2))
    news, refused = found.absorb((REFUSED[why],))
    assert (news, len(refused)) == (0, 1)
    assert verdict(found) is Reason.TOO_FEW_HOLDING
    assert found.absorb((ready(3),)) == (1, [])
    assert verdict(found) is None


def test_a_member_with_two_different_ready_records_is_excluded():
    found = closing(ready(2), ready(3), ready(4))
    assert verdict(found) is None
    _, refused = found.absorb((ready(3, holding=False), ready(4, holding=False)))
    assert len(refused) == 2
    assert verdict(found) is Reason.TOO_FEW_HOLDING
    assert found.absorb((ready(3), ready(4)))[0] == 0  # and it stays so
    assert verdict(found) is Reason.TOO_FEW_HOLDING


def test_a_selected_member_with_contradictory_records_is_not_ready():
    found = closing(*(ready(i) for i in (2, 3, 4, 5)))
    found.absorb((ready(2, holding=False),))
    assert verdict(found) is Reason.MATE_NOT_READY


def test_a_process_with_the_same_key_and_another_ready_record_makes_the_peer_not_ready():
    found = ReadyRecords(roster=ROSTER, keys=keys(1))
    found.absorb((ready(1, holding=False), ready(2), ready(3), ready(4)))
    found.declare(holding=True)
    assert verdict(found) is Reason.NOT_READY


def test_a_process_with_the_same_key_and_the_same_ready_record_changes_nothing():
    found = ReadyRecords(roster=ROSTER, keys=keys(1))
    found.absorb((ready(1), ready(2), ready(3)))
    found.declare(holding=True)
    assert verdict(found) is None


def test_the_closing_phase_is_complete_when_all_members_have_a_ready_record():
    found = closing(*(ready(i, holding=False) for i in (2, 3, 4)))
    assert not found.complete
    found.absorb((ready(5),))
    assert found.complete


# -- in the peer ----------------------------------------------------------------------------------------------------


def closing_peer(*, holds=True):
    """Returns peer 1 of five members in the closing phase, and the number of its selected member, which is another
    one."""
    for seed in range(50):
        driver = legacy_committed_peer(opened=TOLERANT, seed=seed)
        driver.run(DEADLINES.join + 6.0)
        if not driver.sent(Ask):  # it selected itself
            continue
        send = driver.sent(Ask)[0]
        member = next(i for i in MEMBERS if address(i) == send.to)
        if holds:
            driver.answer(send, Answer(b"box"), DEADLINES.join + 6.0)
        driver.run(DEADLINES.exchange)
        assert driver.machine.state is PeerState.CLOSING
        return driver, member
    raise AssertionError("no seed draws another")


def others(mate):
    return [i for i in MEMBERS if i not in (1, mate)]


def push(driver, *records, now=DEADLINES.exchange + 1.0):
    driver.receive(Push(TOLERANT.round_id, Topic.CLOSING, records), keys(2).peer_id, now)


@pytest.mark.parametrize("holds", [True, False])
def test_a_peer_signs_one_ready_record_at_the_exchange_deadline(holds):
    driver, _ = closing_peer(holds=holds)
    assert [(f.at, f.holding) for f in driver.persisted(Ready)] == [(DEADLINES.exchange, holds)]
    driver.run(DEADLINES.closing - 0.1)
    assert len(driver.persisted(Ready)) == 1


def test_a_peer_reports_when_enough_members_hold_an_answer():
    driver, member = closing_peer()
    push(driver, ready(member), ready(others(member)[0]))
    driver.run(DEADLINES.closing)
    assert driver.machine.state is PeerState.REPORTING


@pytest.mark.parametrize(
    ("who", "expected"),
    [
        (lambda mate: [mate], Reason.TOO_FEW_HOLDING),
        (lambda mate: others(mate), Reason.MATE_NOT_READY),
        (lambda mate: [], Reason.MATE_NOT_READY),
    ],
)
def test_a_peer_abstains_when_too_few_members_hold_an_answer(who, expected):
    driver, mate = closing_peer()
    push(driver, *(ready(i) for i in who(mate)))
    driver.run(DEADLINES.report + 10)
    assert driver.end == (Outcome.ABSTAINED, expected)
    assert not driver.facts(Reported)


def test_a_peer_without_an_answer_abstains_even_if_all_others_have_one():
    driver, _ = closing_peer(holds=False)
    push(driver, *(ready(i) for i in MEMBERS[1:]))
    driver.run(DEADLINES.report + 10)
    assert driver.end == (Outcome.ABSTAINED, Reason.MATE_TIMEOUT)


def test_an_invalid_ready_record_is_logged_without_an_exception():
    driver, member = closing_peer()
    before = len(driver.facts(Rejected))
    push(driver, *REFUSED.values(), ready(member))
    assert len(driver.facts(Rejected)) == before + len(REFUSED) + 1  # and the push that held them
    assert keys(member).peer_id in driver.machine.rule.closing.records


def test_a_contradiction_of_a_process_with_the_same_key_ends_as_not_ready_without_an_exception():
    driver = legacy_committed_peer(opened=TOLERANT)
    push(driver, ready(1, holding=True), now=DEADLINES.join + 5)  # this peer will hold nothing
    driver.run(DEADLINES.closing)
    assert driver.end == (Outcome.ABSTAINED, Reason.NOT_READY)


def test_ready_records_are_sent_and_requested_by_gossip():
    driver, member = closing_peer()
    digest = Digest(TOLERANT.round_id, Topic.CLOSING, 0, b"", (ready(member),))
    reply = driver.receive(digest, keys(member).peer_id, DEADLINES.exchange + 1.0)
    assert isinstance(reply, Offer)
    assert set(reply.records) == {ready(1), ready(member)}
    other_cluster = Digest(TOLERANT.round_id, Topic.CLOSING, 1, b"", ())
    assert driver.receive(other_cluster, keys(member).peer_id, DEADLINES.exchange + 1.0) == Refusal(
        "not_closing", retry=True
    )


def test_a_peer_without_a_roster_tells_others_to_ask_again():
    driver = Driver(peer(opened=TOLERANT))
    driver.start()
    digest = Digest(TOLERANT.round_id, Topic.CLOSING, 0, b"", ())
    assert driver.receive(digest, keys(2).peer_id, 1.0) == Refusal("not_closing", retry=True)


def test_a_peer_gossips_until_it_has_all_ready_records():
    driver, member = closing_peer()
    push(driver, ready(member), now=DEADLINES.exchange)
    before = len(driver.sent(Digest))
    driver.run(DEADLINES.exchange + 5.0)
    asked = driver.sent(Digest)[before:]
    assert len(asked) >= 3  # about one a second
    assert {d.message.topic for d in asked} == {Topic.CLOSING}
    push(driver, *(ready(i) for i in MEMBERS[1:]), now=DEADLINES.exchange + 5.0)
    before = len(driver.sent(Digest))
    driver.run(DEADLINES.closing - 0.1)
    assert len(driver.sent(Digest)) == before


def asked_in_closing(*, hub=3, says=lambda asked: None, visits=4):
    """Returns the numbers of the members that peer 1 asks for ready records, in order.

    ``says`` gets the members asked so far and returns the last one's reply, or None.
    """
    driver, _ = closing_peer()
    driver.machine._earlier_rule.gossip._point = keys(hub).peer_id
    asked = []
    while len(asked) < visits:
        now = driver.machine.wake_at()
        driver.machine.wake(now)
        for send in driver.settle():
            asked.append(next(i for i in MEMBERS if address(i) == send.to))
            reply = says(asked)
            driver.fail(send, "timeout", now) if reply is None else driver.answer(send, reply, now)
    return asked


def test_a_hub_with_new_records_is_asked_first_but_only_a_few_times():
    """Each reply has one new record."""
    assert HUB_VISITS[Topic.CLOSING] == 2
    asked = asked_in_closing(says=lambda asked: Offer((ready(1 + len(asked)),), b""))
    assert asked[:2] == [3, 3]
    assert asked[2:] != [3, 3]


@pytest.mark.parametrize(
    "says", [lambda _: None, lambda _: Offer((), b""), lambda _: Refusal("not_closing", retry=True)]
)
def test_a_hub_without_a_reply_or_new_records_is_not_asked_again(says):
    asked = asked_in_closing(says=says)
    assert asked[0] == 3
    assert asked[1:3] != [3, 3]


def test_a_hub_asks_random_members():
    assert len(set(asked_in_closing(hub=1))) > 1


def test_messages_of_another_round_are_refused():
    driver, member = closing_peer()
    for message in (
        Digest(OPENED.round_id, Topic.CLOSING, 0, b"", ()),
        Digest(OPENED.round_id, Topic.DIRECTORY, 0, b"", ()),
        Push(OPENED.round_id, Topic.CLOSING, (ready(member),)),
        Push(OPENED.round_id, Topic.DIRECTORY, (record(8, opened=TOLERANT),)),
    ):
        assert driver.receive(message, keys(member).peer_id, DEADLINES.exchange + 1.0) == Refusal("another_round")
    assert keys(member).peer_id not in driver.machine.rule.closing.records
    assert keys(8).peer_id not in driver.machine.directory.mates


# -- the distribution that the roster's guarantee assumes -------------------------------------------------------------

FOUR = (1, 2, 3, 4)
ANSWERS, DEAF, GONE = range(3)  # deaf: ready, but asks never arrive; gone: by the exchange deadline


def chance(pool, h):
    """4^4 P(Bin(4, p/4) >= h)."""
    return sum(math.comb(4, r) * pool**r * (4 - pool) ** (4 - r) for r in range(h, 5))


def reports_of(h):
    """Returns which peers report, for each of the 4^4 choices of members and the given failures, by the real rule."""
    opened = open_round(tolerated_loss=1 - h / 4)
    signed = open_roster(legacy_roster(FOUR, opened=opened), opened=opened)
    assert signed.roster.holding_minimum == h
    envelopes = {
        (i, holding): ready(i, holding=holding, round_id=opened.round_id, digest=signed.digest)
        for i in FOUR
        for holding in (False, True)
    }

    @lru_cache
    def verdicts(declared):
        """Returns the decisions by reporting peer and selected member, for the given ready records. None is a peer
        without one."""
        found = ReadyRecords(roster=signed, keys=keys(9))
        found.absorb(
            tuple(envelopes[i, holding] for i, holding in zip(FOUR, declared, strict=True) if holding is not None)
        )
        return {
            (i, member): found.verdict(me=keys(i).peer_id, mate=keys(member).peer_id, holding=bool(declared[i - 1]))
            is None
            for i in FOUR
            for member in FOUR
        }

    def play(fates, draws):
        holds = [fates[draw - 1] == ANSWERS for draw in draws]
        declared = tuple(None if fate == GONE else held for fate, held in zip(fates, holds, strict=True))
        may = verdicts(declared)
        return [i for i in FOUR if fates[i - 1] != GONE and may[i, draws[i - 1]]]

    return play


@pytest.mark.medium
@pytest.mark.parametrize("h", [1, 2, 3, 4])
def test_the_probability_of_reports_equals_a_full_enumeration_for_every_pattern_of_failures(h):
    play = reports_of(h)
    for fates in itertools.product((ANSWERS, DEAF, GONE), repeat=4):
        outcomes = [play(fates, draws) for draws in itertools.product(FOUR, repeat=4)]
        pool = fates.count(ANSWERS)
        leaving = sum(bool(reporters) for reporters in outcomes)
        assert leaving <= chance(pool, h)
        if GONE not in fates:  # every ready member counts, so the probability is exact
            assert leaving == chance(pool, h)
            assert all(len(reporters) >= h or not reporters for reporters in outcomes)


def test_without_the_holding_minimum_reports_are_more_likely_than_the_guarantee_assumes(monkeypatch):
    """Control: only the readiness of the selected members counts."""
    monkeypatch.setattr(
        ReadyRecords,
        "verdict",
        lambda self, me, mate, holding: None if holding and me in self.records and mate in self.records else "no",
    )
    play = reports_of(3)
    fates = (ANSWERS, DEAF, DEAF, DEAF)
    leaving = sum(bool(play(fates, draws)) for draws in itertools.product(FOUR, repeat=4))
    assert leaving > chance(1, 3)
