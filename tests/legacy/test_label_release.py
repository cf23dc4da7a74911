"""Under the rule of 0.2.0, a peer spends its label at the first request, and stores each answer for a restart."""

import msgspec
import pytest
from support.inputs.earlier_releases import release
from support.rounds.hand_driven_exchange import fetch_label
from support.rounds.hand_driven_legacy import label_request, legacy_committed_peer
from support.rounds.hand_driven_round import DEADLINES, MEMBERS, OPENED, keys, restarted_peer
from support.rounds.rules import RULE_OF_0_2_0
from support.suites.any_input import snapshot

from p2p_labeldp.events import Answered, Flipped, Outcome, Reason
from p2p_labeldp.protocol.messages import Ask, Refusal
from p2p_labeldp.protocol.peer.checks.label_ledger import Ledger
from p2p_labeldp.protocol.stored_events import AnsweredWith

NOW = DEADLINES.join + 4.0
LABEL_ID = "1"


def test_the_label_is_spent_once_and_before_the_first_answer():
    ledger = Ledger()
    driver = legacy_committed_peer(ledger=ledger)
    assert ledger.flipped(LABEL_ID) is None
    labels = {fetch_label(driver, caller) for caller in (2, 3)}
    assert labels == {ledger.flipped(LABEL_ID)}
    assert [type(event) for event in driver.persisted(Flipped | Answered)] == [Flipped, AnsweredWith, AnsweredWith]


def test_a_label_without_requests_is_spent_when_the_exchange_ends():
    ledger = Ledger()
    driver = legacy_committed_peer(ledger=ledger)
    driver.run(DEADLINES.exchange - 0.1)
    assert ledger.flipped(LABEL_ID) is None
    driver.run(DEADLINES.exchange)
    assert len(driver.persisted(Flipped)) == 1
    assert ledger.flipped(LABEL_ID) is not None


def test_a_refused_label_request_does_not_spend_the_label():
    ledger = Ledger()
    driver = legacy_committed_peer(ledger=ledger)
    for_another_roster = Ask(OPENED.round_id, bytes(32), bytes(16))
    assert driver.receive(for_another_roster, keys(2).peer_id, driver.now) == Refusal("roster_mismatch")
    assert driver.receive(label_request(9), keys(9).peer_id, driver.now) == Refusal("not_in_roster")
    assert ledger.flipped(LABEL_ID) is None
    fetch_label(driver)
    assert ledger.flipped(LABEL_ID) is not None


@pytest.mark.parametrize("label", [0, 1])
@pytest.mark.parametrize("flipped_label", [0, 1])
def test_a_peer_with_only_its_ledger_gives_the_same_roster_the_same_flipped_label(label, flipped_label):
    ledger = Ledger([release(flipped_label=flipped_label, adversary=RULE_OF_0_2_0)])
    driver = legacy_committed_peer(label=label, ledger=ledger)
    assert {fetch_label(driver, caller) for caller in MEMBERS} == {flipped_label}
    assert not driver.facts(Flipped)
    assert len(driver.persisted(Answered)) == 5


def test_a_request_that_is_repeated_after_a_restart_gets_the_same_bytes():
    driver = legacy_committed_peer()
    answer = driver.receive(label_request(2), keys(2).peer_id, NOW)
    restarted = restarted_peer(driver, NOW + 0.5)
    assert restarted.receive(label_request(2), keys(2).peer_id, NOW + 1.0) == answer
    with_another_id = msgspec.structs.replace(label_request(2), ask_id=bytes(16))
    assert restarted.receive(with_another_id, keys(2).peer_id, NOW + 1.0) == Refusal("second_ask")


def test_after_the_round_a_restarted_peer_has_erased_its_answers():
    driver = legacy_committed_peer()
    answer = driver.receive(label_request(2), keys(2).peer_id, NOW)
    restarted = restarted_peer(driver, NOW + 0.5)

    def holds_the_answer():
        memory = repr(snapshot(restarted.machine))
        return repr(answer.box) in memory or AnsweredWith.__name__ in memory

    assert holds_the_answer()
    restarted.machine.close(NOW + 1.0)
    assert restarted.machine.over
    assert not holds_the_answer()


def test_the_label_of_a_peer_that_missed_the_end_of_the_exchange_is_spent():
    driver = legacy_committed_peer()
    assert not driver.persisted(Flipped)
    restarted = restarted_peer(driver, DEADLINES.closing - 1.0)
    assert restarted.end == (Outcome.ABSTAINED, Reason.CRASHED)
    assert len(restarted.persisted(Flipped)) == 1
