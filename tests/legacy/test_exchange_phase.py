"""Exchange phase of a peer: what it stores before it sends, which requests it answers and which it repeats."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.rounds.hand_driven_exchange import expected_flipped_label, open_label
from support.rounds.hand_driven_legacy import LEGACY_ROSTER, label_request, legacy_committed_peer
from support.rounds.hand_driven_round import DEADLINES, OPENED, address, keys, peer, peer_awaiting_roster, record

from p2p_labeldp.errors import LocalProtocolError
from p2p_labeldp.events import Answered, Asked, Ended, Flipped, Held, Outcome, Reason
from p2p_labeldp.protocol.messages import Answer, Ask, Done, Probe, Refusal
from p2p_labeldp.protocol.peer.peer import PeerState
from p2p_labeldp.protocol.stored_events import exported
from p2p_labeldp.runtime.effects import Persist, Send

NOW = DEADLINES.join + 3.5


def drawn(mate, **changes):
    """Returns a peer 1 that has selected ``mate`` and just sent its calls."""
    for seed in range(200):
        driver = legacy_committed_peer(seed=seed, **changes)
        while not driver.persisted(Asked):
            driver.run(driver.machine.wake_at())
        if driver.persisted(Asked)[0].mate == mate:
            return driver
    raise AssertionError("no seed draws this mate")


def test_the_flip_is_stored_once_and_before_the_first_answer():
    driver = legacy_committed_peer()
    before = len(driver.effects)
    driver.machine.receive(label_request(2), keys(2).peer_id, NOW)
    flip, answered = driver.settle()
    assert isinstance(flip, Persist)
    assert isinstance(flip.fact, Flipped)
    assert isinstance(answered, Persist)
    assert exported(answered.fact) == Answered(peer=1, at=NOW, asker=2)
    assert flip.fact.flipped_label == expected_flipped_label(roster=LEGACY_ROSTER)
    assert flip.fact.flip_probability == LEGACY_ROSTER.roster.flip_probability
    assert flip.fact.label_id == "1"
    assert (flip.fact.round_id, flip.fact.roster) == (OPENED.round_id.hex(), LEGACY_ROSTER.digest.hex())
    driver.receive(label_request(3), keys(3).peer_id, NOW)
    driver.receive(label_request(2), keys(2).peer_id, NOW)  # a repeated request stores no event
    assert [e.fact.asker for e in driver.effects[before:] if isinstance(e.fact, Answered)] == [2, 3]
    assert len(driver.facts(Flipped)) == 1


def test_the_selected_member_is_stored_before_the_label_request_is_sent():
    driver = legacy_committed_peer()
    before = len(driver.effects)
    driver.run(DEADLINES.join + 6.0)
    asked, send, *_ = [
        effect
        for effect in driver.effects[before:]
        if isinstance(effect, Persist) or (isinstance(effect, Send) and not isinstance(effect.message, Probe))
    ]
    assert isinstance(asked, Persist)
    assert isinstance(asked.fact, Asked)
    assert isinstance(send, Send)
    assert send.to == address(asked.fact.mate)


@pytest.mark.parametrize(
    ("message", "sender", "reason"),
    [
        (Ask(bytes(32), LEGACY_ROSTER.digest, bytes(16)), 2, "another_round"),
        (Ask(OPENED.round_id, bytes(32), bytes(16)), 2, "roster_mismatch"),
        (Ask(OPENED.round_id, LEGACY_ROSTER.digest, bytes(16)), 9, "not_in_roster"),
    ],
)
def test_an_invalid_label_request_is_refused_and_logged_without_a_flip(message, sender, reason):
    driver = legacy_committed_peer()
    assert driver.receive(message, keys(sender).peer_id, NOW) == Refusal(reason)
    assert reason in driver.effects[-1].fact.about
    assert driver.label_is_untouched
    assert isinstance(driver.receive(label_request(2), keys(2).peer_id, NOW), Answer)
    assert not driver.label_is_untouched


def test_label_requests_are_answered_only_in_the_exchange_phase():
    assert peer_awaiting_roster().receive(label_request(2), keys(2).peer_id, NOW) == Refusal("not_ready", retry=True)
    driver = legacy_committed_peer()
    assert isinstance(driver.receive(label_request(2), keys(2).peer_id, DEADLINES.exchange - 0.1), Answer)
    driver.run(DEADLINES.exchange)
    for asker in (2, 3):
        assert driver.receive(label_request(asker), keys(asker).peer_id, DEADLINES.exchange + 0.1) == Refusal(
            "too_late"
        )


def test_a_peer_that_selects_itself_calls_as_many_members_and_takes_its_own_answer():
    driver, other = drawn(1), drawn(3)
    assert not driver.sent(Ask)
    assert len(driver.sent(Probe)) == len(other.sent(Probe)) + len(other.sent(Ask)) == 4
    assert [event.asker for event in driver.facts(Answered)] == [1]
    assert len(driver.persisted(Held)) == 1
    assert open_label(driver.machine.rule.exchange.box, 1, LEGACY_ROSTER) == driver.persisted(Flipped)[0].flipped_label


@pytest.mark.parametrize(
    ("reason", "expected"), [("timeout", Reason.MATE_TIMEOUT), ("unreachable", Reason.MATE_UNREACHABLE)]
)
def test_after_a_failure_only_the_same_member_is_asked_again(reason, expected):
    driver = drawn(3)
    failed, now = 0, DEADLINES.join + 6.0
    while not driver.machine.over:
        for send in driver.sent(Ask)[failed:]:
            driver.fail(send, reason, now)
            failed += 1
        now = driver.machine.wake_at()
        driver.run(now)
    assert failed > 1
    assert {send.to for send in driver.sent(Ask)} == {address(3)}
    assert len({send.message.ask_id for send in driver.sent(Ask)}) == 1
    assert [event.mate for event in driver.persisted(Asked)] == [3]
    assert driver.end == (Outcome.ABSTAINED, expected)


@pytest.mark.parametrize("reply", [Refusal("second_ask"), Refusal("not_in_roster"), Done()])
def test_a_finally_refused_request_is_not_repeated(reply):
    driver = drawn(3)
    driver.answer(driver.sent(Ask)[0], reply, driver.persisted(Asked)[0].at)
    driver.run(DEADLINES.closing)
    assert len(driver.sent(Ask)) == 1
    assert driver.end == (Outcome.ABSTAINED, Reason.MATE_TIMEOUT)


def test_an_answer_after_the_exchange_deadline_is_ignored():
    driver = drawn(3)
    driver.run(DEADLINES.exchange)
    driver.answer(driver.sent(Ask)[0], Answer(b"box"), DEADLINES.exchange + 0.01)
    assert driver.facts(Held) == []
    driver.run(DEADLINES.closing)
    assert driver.end == (Outcome.ABSTAINED, Reason.MATE_TIMEOUT)


def test_an_excluded_selected_member_is_not_replaced():
    struck = []
    for seed in range(20):
        driver = legacy_committed_peer(seed=seed)
        driver.push_records(record(3, port=7001), now=NOW)
        driver.run(DEADLINES.closing)
        if driver.persisted(Asked)[0].mate_id == keys(3).peer_id:
            struck.append(driver)
        else:
            assert address(3) not in {send.to for send in driver.sent(Ask)}
    assert struck
    for driver in struck:
        assert len(driver.persisted(Asked)) == 1
        assert not driver.sent(Ask)
        assert driver.end == (Outcome.ABSTAINED, Reason.MATE_UNREACHABLE)


# -- any state of the peer, any input -------------------------------------------------------------------------------

INPUTS = st.sampled_from(
    [
        ("receive", Ask(OPENED.round_id, LEGACY_ROSTER.digest, bytes(16)), 2),
        ("receive", Ask(OPENED.round_id, LEGACY_ROSTER.digest, b"\1" * 16), 2),
        ("receive", Ask(OPENED.round_id, LEGACY_ROSTER.digest, bytes(16)), 9),
        ("receive", Ask(bytes(32), LEGACY_ROSTER.digest, bytes(16)), 3),
        ("receive", Done(), 2),
        ("receive", Refusal("odd"), 2),
        ("answered", Answer(b"box"), 0),
        ("answered", Done(), 1),
        ("answered", Refusal("not_ready", retry=True), 2),
        ("answered", Refusal("bad_box"), 3),
        ("failed", "timeout", 0),
        ("failed", "unreachable", 1),
        ("start", None, 0),
        ("wake", None, 0),
        ("close", None, 0),
    ]
)
MOMENTS = (0.0, 1.0, DEADLINES.join + 3.2, NOW, DEADLINES.exchange, DEADLINES.closing, DEADLINES.report, 50.0)


def shape(machine):
    """Returns the part of a peer's state that an illegal input could change."""
    part = machine.rule
    return (
        machine.state,
        machine.outcome,
        machine.wake_at(),
        dict(machine._alarms),
        part and (part.exchange.state, part.exchange.mate, part.exchange.box, dict(part.exchange.requests._given)),
        len(machine.directory.mates),
    )


@pytest.mark.slow
@settings(max_examples=150, deadline=None)
@given(st.booleans(), st.lists(st.tuples(st.sampled_from(MOMENTS), INPUTS), max_size=20))
def test_any_input_in_any_state_is_legal_or_raises_and_changes_nothing(ahead, script):
    driver = legacy_committed_peer() if ahead else None
    machine = driver.machine if driver else peer()
    ends, members, effects = 0, set(), []
    for now, (kind, what, number) in sorted(script, key=lambda step: step[0]):
        before = shape(machine)
        try:
            match kind:
                case "receive":
                    machine.receive(what, keys(number).peer_id, now)
                case "answered" | "failed":
                    sends = [e.send_id for e in effects if isinstance(e, Send)]
                    send_id = sends[number] if number < len(sends) else 10_000 + number
                    if kind == "answered":
                        machine.answered(send_id, what, now)
                    else:
                        machine.failed(send_id, what, now)
                case _:
                    getattr(machine, kind)(now)
        except LocalProtocolError:
            assert shape(machine) == before
            assert machine.effects() == []
            continue
        new = machine.effects()
        effects += new
        members |= {e.fact.mate for e in new if isinstance(e, Persist) and isinstance(e.fact, Asked)}
        ends += sum(1 for e in new if isinstance(e, Persist) and isinstance(e.fact, Ended))
    assert len(members) <= 1
    assert ends == (machine.state is PeerState.ENDED)


def test_a_request_can_get_only_one_reply():
    driver = drawn(3)
    send = driver.sent(Ask)[0]
    driver.answer(send, Answer(b"box"), NOW + 5)
    before = shape(driver.machine)
    for again in (
        lambda: driver.machine.answered(send.send_id, Answer(b"other"), NOW + 5),
        lambda: driver.machine.failed(send.send_id, "timeout", NOW + 5),
        lambda: driver.machine.answered(10_000, Answer(b"other"), NOW + 5),
    ):
        with pytest.raises(LocalProtocolError):
            again()
        assert shape(driver.machine) == before


def test_a_peer_joins_once():
    driver = legacy_committed_peer()
    before = shape(driver.machine)
    with pytest.raises(LocalProtocolError):
        driver.machine.start(NOW)
    assert shape(driver.machine) == before
    assert driver.machine.effects() == []
