"""Calls of a peer: which members get one and when, how they reply, and the outcome after too few replies."""

import msgspec
import pytest
from support.rounds.hand_driven_legacy import LEGACY_ROSTER, label_request, legacy_committed_peer, legacy_roster
from support.rounds.hand_driven_round import (
    DEADLINES,
    OPENED,
    address,
    keys,
    open_roster,
    open_round,
    peer_awaiting_roster,
    peer_given_roster,
    peer_ids,
    restarted_peer,
)

from p2p_labeldp import randomness
from p2p_labeldp.events import Answered, Ended, Held, Outcome, Ready, Reason, Rejected
from p2p_labeldp.legacy import probes
from p2p_labeldp.legacy.ready_records import KIND, ReadyRecord
from p2p_labeldp.protocol.messages import Answer, Ask, Digest, Done, Offer, Probe, Push, Refusal, Topic
from p2p_labeldp.protocol.peer.timeouts import BEATS
from p2p_labeldp.protocol.stored_events import ReadyWith, SealedFor, exported

MANY = tuple(range(1, 13))
ROSTER = open_roster(legacy_roster(MANY))
NOW = DEADLINES.join + 3.5


def exchanging(silent=(), *, answered=True, **changes):
    """Peer 1 of twelve at its exchange deadline; the ``silent`` members replied to no probe."""
    driver = legacy_committed_peer(members=MANY, **changes)
    driver.silent = [address(member) for member in silent]
    driver.run(DEADLINES.join + 6.0)
    if answered:
        driver.answer(driver.sent(Ask)[0], Answer(b"box"), DEADLINES.join + 6.0)
    driver.run(DEADLINES.exchange)
    return driver


def probed(driver):
    return {send.to for send in driver.sent(Probe)}


FIVE = [number for number in MANY if address(number) in probed(exchanging())]


def test_a_peer_probes_five_other_members_together_with_its_label_request():
    driver = legacy_committed_peer(members=MANY)
    while not driver.sent(Probe):
        now = driver.machine.wake_at()
        driver.run(now)
    assert len(driver.sent(Ask)) == 1
    assert len(probed(driver)) == 5
    assert address(1) not in probed(driver)


@pytest.mark.medium
@pytest.mark.parametrize("selected", [1, 7])
def test_the_probed_members_are_uniform_among_those_that_get_no_label_request(selected):
    me, mate = peer_ids([1, selected])
    drawn = [probes.draw(ROSTER, me=me, randomness=randomness.replay(seed, 1), selected=mate) for seed in range(2000)]
    assert all(len(set(called) - {me}) == len(called) == 6 for called in drawn)
    assert selected == 1 or {called[0] for called in drawn} == {mate}
    others = [member for member in ROSTER.members if member not in (me, mate)]
    counts = [sum(member in called[1:] for called in drawn) for member in others]
    # Each count is binomial, with a standard deviation of 22: one of 11 is off by 130 with probability below 1e-7.
    assert all(abs(count - 2000 * 5 / len(others)) < 130 for count in counts)


@pytest.mark.medium
def test_the_label_request_has_a_uniform_place_among_the_calls():
    places = []
    for seed in range(120):
        driver = legacy_committed_peer(members=MANY, seed=seed)
        driver.run(DEADLINES.join + 6.0)
        places += [place for place, send in enumerate(driver.sent(Ask | Probe)[:6]) if isinstance(send.message, Ask)]
    # Each count is Bin(120, 11/72): one of six is below 4 with probability under 1e-4.
    assert min(map(places.count, range(6))) >= 4


def tries_of_silent_calls(place, result):
    """Returns the calls that leave at each moment. Only the first try at ``place`` has a result, at once."""
    driver = legacy_committed_peer(members=MANY)
    driver.silent = [address(member) for member in MANY]
    tries = {}
    while (now := driver.machine.wake_at()) < DEADLINES.exchange:
        before = len(driver.sent(Ask | Probe))
        driver.run(now)
        if sent := driver.sent(Ask | Probe)[before:]:
            first = [send.to for send in driver.sent(Ask | Probe)[:6]]
            tries[now] = [(first.index(send.to) == place, send.timeout) for send in sent]
            if not before:
                result(driver, sent[place], now)
    return {now: sorted(sent) for now, sent in tries.items()}


@pytest.mark.parametrize(
    "result",
    [
        lambda *_: None,
        lambda driver, send, now: driver.fail(send, "unreachable", now),
        lambda driver, send, now: driver.answer(send, Refusal("not_ready", retry=True), now),
        lambda driver, send, now: driver.answer(send, Answer(b"box") if isinstance(send.message, Ask) else Done(), now),
    ],
)
def test_a_result_of_the_label_request_has_the_same_effect_on_all_tries_as_that_of_a_probe(result):
    tries = [tries_of_silent_calls(place, result) for place in range(6)]
    assert all(one == tries[0] for one in tries)
    assert len(tries[0]) > 1
    assert DEADLINES.exchange - 1.0 < max(tries[0]) <= DEADLINES.exchange - 0.5  # none starts in the margin


def test_a_second_answer_is_ignored():
    driver = legacy_committed_peer(members=MANY)
    driver.run(DEADLINES.exchange - 0.5)
    first, second, *_ = driver.sent(Ask)
    driver.answer(second, Answer(b"box"), DEADLINES.exchange - 0.4)
    driver.answer(first, Answer(b"another"), DEADLINES.exchange - 0.3)
    assert [event.box for event in driver.persisted(Held)] == [b"box"]


def test_the_answer_is_stored_only_when_no_call_is_open():
    driver = legacy_committed_peer(members=MANY)
    driver.silent = [address(FIVE[0])]
    driver.run(DEADLINES.join + 6.0)
    driver.answer(driver.sent(Ask)[0], Answer(b"box"), DEADLINES.join + 6.0)
    assert not driver.persisted(Held)
    driver.answer(next(send for send in driver.sent(Probe) if send.to in driver.silent), Done(), DEADLINES.join + 6.1)
    assert [event.at for event in driver.persisted(Held)] == [DEADLINES.join + 6.1]


def test_a_deployed_peer_draws_the_same_members_for_the_same_roster_only():
    secret = randomness.Secret(b"s" * 32)
    of_roster = {"round_id": ROSTER.roster.round_id, "roster": ROSTER.digest}
    assert secret.probes(**of_roster).random() == secret.probes(**of_roster).random()
    assert secret.probes(**of_roster).random() != secret.probes(**{**of_roster, "roster": bytes(32)}).random()


def test_a_probe_without_a_reply_is_sent_again_to_the_same_member():
    driver = legacy_committed_peer(members=MANY)
    driver.silent = [address(member) for member in MANY]
    while not driver.sent(Probe):
        now = driver.machine.wake_at()
        driver.run(now)
    first = driver.sent(Probe)
    driver.fail(first[0], "timeout", now)
    driver.answer(first[1], Refusal("not_ready", retry=True), now)
    driver.answer(first[2], Refusal("too_late"), now)
    driver.run(DEADLINES.exchange)
    later = [send.to for send in driver.sent(Probe)[5:]]
    assert {first[0].to, first[1].to} <= set(later)
    assert first[2].to not in later  # it refused for good
    assert len(later) <= 4 * BEATS / 2


@pytest.mark.medium
@pytest.mark.parametrize("sender", [2, 9])
@pytest.mark.parametrize("digest", [LEGACY_ROSTER.digest, bytes(32)])
@pytest.mark.parametrize("round_id", [OPENED.round_id, bytes(32)])
@pytest.mark.parametrize(
    ("driver", "now"),
    [
        (peer_awaiting_roster, NOW),
        (legacy_committed_peer, NOW),
        (legacy_committed_peer, DEADLINES.exchange - 0.1),
        (legacy_committed_peer, DEADLINES.exchange + 0.1),
    ],
)
def test_a_member_replies_to_a_probe_exactly_when_it_would_answer_a_label_request(
    driver, now, round_id, digest, sender
):
    request = msgspec.structs.replace(label_request(sender), round_id=round_id, roster=digest)
    asked = driver().receive(request, keys(sender).peer_id, now)
    replied = driver().receive(Probe(round_id, digest), keys(sender).peer_id, now)
    assert replied == (Done() if isinstance(asked, Answer) else asked)


PROBE = Probe(OPENED.round_id, LEGACY_ROSTER.digest)


def test_a_member_stores_as_much_for_a_probe_as_for_a_label_request_but_logs_no_answer():
    probed_member, asked_member = legacy_committed_peer(), legacy_committed_peer()
    assert probed_member.receive(PROBE, keys(2).peer_id, NOW) == Done()
    asked_member.receive(label_request(2), keys(2).peer_id, NOW)
    assert len(probed_member.persisted(object)) == len(asked_member.persisted(object))
    assert exported(probed_member.persisted(SealedFor)[0]) is None
    assert not probed_member.facts(Answered)


@pytest.mark.parametrize("restart", [False, True])
def test_a_member_answers_an_older_peer_that_sends_it_both_a_probe_and_its_label_request(restart):
    driver = legacy_committed_peer()
    driver.receive(PROBE, keys(2).peer_id, NOW)
    (sealed,) = driver.persisted(SealedFor)
    driver = restarted_peer(driver, NOW) if restart else driver
    assert driver.receive(label_request(2), keys(2).peer_id, NOW) == Answer(sealed.box)
    assert driver.receive(PROBE, keys(2).peer_id, NOW) == Done()
    other = msgspec.structs.replace(label_request(2), ask_id=b"x" * 16)
    assert driver.receive(other, keys(2).peer_id, NOW) == Refusal("second_ask")
    assert [event.asker for event in driver.persisted(Answered)] == [2]


def test_the_log_of_a_refused_call_names_neither_its_kind_nor_its_sender():
    driver = legacy_committed_peer()
    driver.run(DEADLINES.exchange)
    for sender, call in ((2, PROBE), (3, label_request(3))):
        driver.receive(call, keys(sender).peer_id, DEADLINES.exchange)
    assert [event.about for event in driver.facts(Rejected)] == ["label request or probe: too_late"] * 2


@pytest.mark.parametrize(("silent", "ready"), [(0, True), (1, True), (2, False), (5, False)])
def test_a_peer_is_ready_only_if_all_probed_members_but_one_reply(silent, ready):
    assert len(exchanging(FIVE[:silent]).persisted(Ready)) == ready


def test_without_probes_a_peer_that_reaches_no_member_is_ready(monkeypatch):
    """The control."""
    monkeypatch.setattr(probes, "number_of_probes", lambda *_: 0)
    assert len(exchanging(MANY).persisted(Ready)) == 1


def ready(number):
    return keys(number).sign(KIND, msgspec.msgpack.encode(ReadyRecord(OPENED.round_id, ROSTER.digest, True)))


def told(driver, members):
    """The peer learns that these members are ready and hold an answer."""
    push = Push(OPENED.round_id, Topic.CLOSING, tuple(map(ready, members)))
    driver.receive(push, keys(2).peer_id, DEADLINES.exchange + 1.0)
    return driver


def test_a_peer_does_not_report_if_a_silent_member_is_ready_after_all():
    for silent, expected in (([], []), (FIVE[:1], [(Outcome.ABSTAINED, Reason.NOT_READY)])):
        driver = told(exchanging(silent), MANY[1:])
        driver.run(DEADLINES.closing)
        assert [(ended.outcome, ended.reason) for ended in driver.persisted(Ended)] == expected


@pytest.mark.parametrize("restart", [False, True])
@pytest.mark.parametrize(("late", "reports"), [(2, True), (3, False)])
def test_probed_members_that_reply_but_are_not_ready_count_like_silent_ones(late, reports, restart, monkeypatch):
    """Three of twelve members may be missing. As in a large cluster, a peer tolerates fewer among its probes."""
    monkeypatch.setattr(probes, "tolerated_silence", lambda *_: 2)
    opened = open_round(tolerated_loss=0.25)
    driver = legacy_committed_peer(members=MANY, opened=opened)
    driver.run(DEADLINES.join + 6.0)
    driver.answer(driver.sent(Ask)[0], Answer(b"box"), DEADLINES.join + 6.0)
    driver.run(DEADLINES.exchange)
    not_ready = [number for number in MANY if address(number) in probed(driver)][:late]
    driver = restarted_peer(driver, DEADLINES.exchange + 0.5, opened=opened) if restart else driver
    record = msgspec.msgpack.encode(ReadyRecord(opened.round_id, driver.machine.rule.roster.digest, True))
    records = tuple(keys(number).sign(KIND, record) for number in MANY[1:] if number not in not_ready)
    driver.receive(Push(opened.round_id, Topic.CLOSING, records), keys(2).peer_id, DEADLINES.exchange + 1.0)
    driver.run(DEADLINES.closing)
    assert [ended.reason for ended in driver.persisted(Ended)] == ([] if reports else [Reason.NOT_READY])


def test_a_restarted_peer_calls_the_same_members_again_also_if_it_holds_an_answer():
    driver = legacy_committed_peer(members=MANY)
    driver.run(DEADLINES.join + 6.0)
    driver.answer(driver.sent(Ask)[0], Answer(b"box"), DEADLINES.join + 6.0)
    again = restarted_peer(driver, DEADLINES.join + 4.5)
    again.silent = [address(member) for member in FIVE[:2]]
    again.run(DEADLINES.exchange)
    assert probed(again) == probed(driver)
    assert {send.to for send in again.sent(Ask)} == {driver.sent(Ask)[0].to}
    assert not again.persisted(Ready)


def test_a_peer_that_restarts_in_the_closing_phase_still_knows_which_member_was_silent():
    driver = exchanging(FIVE[:1])
    assert [event.silent for event in driver.persisted(ReadyWith)] == [peer_ids(FIVE[:1])]
    again = told(restarted_peer(driver, DEADLINES.exchange + 0.5), MANY[1:])
    again.run(DEADLINES.closing)
    assert again.end == (Outcome.ABSTAINED, Reason.NOT_READY)


def test_a_ready_peer_of_a_version_without_probes_opens_its_state_and_does_not_report():
    driver = exchanging()
    for place, effect in enumerate(driver.effects):
        if isinstance(getattr(effect, "fact", None), ReadyWith):
            stored = Ready(peer=effect.fact.peer, at=effect.fact.at, holding=True)
            driver.effects[place] = msgspec.structs.replace(effect, fact=stored)
    assert restarted_peer(driver, DEADLINES.exchange + 0.5).end == (Outcome.ABSTAINED, Reason.CRASHED)


def test_ready_records_go_to_members_of_the_roster_only():
    driver = exchanging()
    question = Digest(OPENED.round_id, Topic.CLOSING, 0, b"", ())
    now = DEADLINES.exchange + 1.0
    assert isinstance(driver.receive(question, keys(2).peer_id, now), Offer)
    for stranger in (driver.machine.learner.peer_id, keys(99).peer_id):
        assert driver.receive(question, stranger, now) == Refusal("not_in_roster")


def test_a_roster_that_arrives_at_the_last_moment_leaves_no_time_for_probes():
    driver = peer_given_roster(
        legacy_roster(MANY), driver=peer_awaiting_roster(members=MANY), now=DEADLINES.exchange - 0.01
    )
    driver.run(DEADLINES.exchange)
    assert not driver.persisted(Ready)
