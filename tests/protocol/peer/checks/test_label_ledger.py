"""Each label is released once, for any learner. A peer that has lost its state repeats its flip."""

import hashlib
from functools import partial
from typing import NamedTuple

import pytest
from hypothesis import given
from hypothesis import strategies as st
from support.inputs.earlier_releases import SIX_MEMBERS, release, release_at_the_flip_of_six
from support.rounds import hand_driven_round
from support.rounds.driver import Driver
from support.rounds.hand_driven_exchange import fetch_label
from support.rounds.hand_driven_round import (
    LEARNER,
    MEMBERS,
    NEXT_ROUND,
    OPENED,
    ROSTER_TIME,
    committed_peer,
    keys,
    manifest,
    peer_awaiting_roster,
    peer_given_roster,
    planned_flip,
    roster,
    started_peer,
)
from support.rounds.rules import ADVERSARIES

from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.errors import LabelAlreadyReleased
from p2p_labeldp.events import Asked, Flipped, Outcome, Reason
from p2p_labeldp.protocol import manifest as manifests
from p2p_labeldp.protocol.messages import TOPIC, Call, Digest, Refusal
from p2p_labeldp.protocol.peer.checks.label_ledger import Ledger
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.protocol.peer.phase import PeerState
from p2p_labeldp.protocol.stored_events import Summed
from p2p_labeldp.randomness import Secret
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.effects import Persist

SPENT = (Outcome.REFUSED, Reason.LABEL_SPENT)
LABEL_ID = "1"

under_each_rule = pytest.mark.parametrize("adversary", ADVERSARIES)


def assert_refused_with_either_label(make_peer, rejection):
    """Checks that a peer refuses because its label is spent, and that its effects do not depend on that label."""
    driver = make_peer(label=0)
    assert driver.end == SPENT
    assert driver.rejections == [rejection]
    assert driver.label_is_untouched
    assert driver.effects == make_peer(label=1).effects


# -- the first release ------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("adversary", ADVERSARIES)
def test_the_label_is_spent_once_when_the_roster_is_accepted(adversary):
    ledger = Ledger()
    driver = peer_awaiting_roster(ledger=ledger)
    assert ledger.flipped(LABEL_ID) is None

    peer_given_roster(roster(adversary=adversary), driver=driver)
    (stored,) = driver.persisted(Flipped)
    assert ledger.flipped(LABEL_ID) == stored.flipped_label

    assert fetch_label(driver, caller=2) == stored.flipped_label
    assert fetch_label(driver, caller=3) == stored.flipped_label
    assert driver.persisted(Flipped) == [stored]


def test_the_release_is_stored_before_the_first_call_is_sent():
    driver = committed_peer()
    (stored,) = driver.persisted(Flipped)
    first_call = driver.await_request(Call)
    assert driver.effects.index(Persist(stored)) < driver.effects.index(first_call)


# -- a peer with an earlier release -----------------------------------------------------------------------------------


@pytest.mark.parametrize("adversary", ADVERSARIES)
@pytest.mark.parametrize("label", [0, 1])
@pytest.mark.parametrize("flipped_label", [0, 1])
def test_after_a_restart_the_members_get_the_flipped_label_of_the_ledger(label, flipped_label, adversary):
    log = committed_peer(label=label, adversary=adversary).persisted(object)
    ledger = Ledger([release(flipped_label=flipped_label, adversary=adversary)])
    restarted = Driver(hand_driven_round.peer(log=log, label=label, ledger=ledger))
    restarted.start(ROSTER_TIME + 0.5)
    assert {fetch_label(restarted, caller) for caller in (2, 3, 4, 5)} == {flipped_label}
    assert not restarted.facts(Flipped)


@pytest.mark.parametrize("adversary", ADVERSARIES)
@pytest.mark.parametrize("label_id", [LABEL_ID, "another"])
def test_a_peer_that_has_lost_its_log_refuses_the_same_roster_with_any_label(label_id, adversary):
    """It no longer knows which pool it has accepted, and must not accept a second one."""
    ledger = Ledger([release(label_id=label_id, adversary=adversary)])
    make_peer = partial(committed_peer, ledger=ledger, adversary=adversary)
    assert_refused_with_either_label(make_peer, "label spent: this peer has been in the same roster before")


def test_a_peer_with_a_spent_label_refuses_another_round():
    make_peer = partial(started_peer, opened=NEXT_ROUND, ledger=Ledger([release()]))
    assert_refused_with_either_label(make_peer, "label spent: '1' was released in another round")

    driver = make_peer()
    gossip = Digest(NEXT_ROUND.round_id, TOPIC, 0, b"", ())
    assert driver.receive(gossip, keys(2).peer_id, 1.0) == Refusal("takes_no_part")
    assert driver.label_is_untouched


@pytest.mark.parametrize(
    "ledger", [None, Ledger(), Ledger([release(label_id="another")]), Ledger([release()], another_roster=True)]
)
def test_a_peer_joins_another_round_if_its_label_is_unspent_or_may_be_released_again(ledger):
    assert started_peer(opened=NEXT_ROUND, ledger=ledger).machine.state is PeerState.JOINING


@pytest.mark.parametrize("classes", [("yes", "no"), ("no", "yes", "perhaps"), ("noyes", "")])
@pytest.mark.parametrize("another_roster", [False, True])
def test_a_label_that_was_released_in_another_label_space_is_refused(classes, another_roster):
    other_space = LabelSpace(classes=classes).digest
    ledger = Ledger([release(label_space=other_space)], another_roster=another_roster)
    driver = started_peer(ledger=ledger)
    assert driver.end == SPENT
    assert driver.rejections == ["label spent: '1' was released in another label space"]
    with pytest.raises(LabelAlreadyReleased, match="label space"):
        ledger.enter(release())

    for harmless in release(), release(label_space=other_space, label_id="another"):
        assert started_peer(ledger=Ledger([harmless])).machine.state is PeerState.JOINING


@under_each_rule
def test_without_the_check_of_the_label_space_the_same_label_is_released_again(monkeypatch, adversary):
    monkeypatch.setattr(Ledger, "_label_space_objection", lambda *_: None)
    earlier = release_at_the_flip_of_six(label_space=LabelSpace(classes=("yes", "no")).digest, adversary=adversary)
    driver = committed_peer(members=SIX_MEMBERS, ledger=Ledger([earlier], another_roster=True), adversary=adversary)
    assert fetch_label(driver) == 1  # the index of "no" there, and of "yes" here


def test_the_same_manifest_of_another_learner_is_another_round():
    other_learner = keys(8)
    envelope = manifests.sign(manifest(), other_learner)
    opened = manifests.open_manifest(envelope, keys=LEARNER, learner=other_learner.peer_id)
    make_peer = partial(started_peer, opened=opened, learner=Address(other_learner.peer_id, "elsewhere", 1))
    assert make_peer(ledger=Ledger([release()])).end == SPENT
    assert make_peer().machine.state is PeerState.JOINING


@under_each_rule
def test_a_spent_label_is_refused_in_another_roster_of_the_same_round(adversary):
    ledger = Ledger([release_at_the_flip_of_six(adversary=adversary)])
    make_peer = partial(committed_peer, members=SIX_MEMBERS, ledger=ledger, adversary=adversary)
    assert_refused_with_either_label(make_peer, "label spent: '1' was released in another roster")
    assert make_peer(ledger=Ledger()).machine.state is PeerState.EXCHANGING


@under_each_rule
@pytest.mark.parametrize("another_roster", [False, True])
def test_another_flip_probability_is_always_refused(another_roster, adversary):
    earlier_flip = planned_flip(adversary=adversary)
    new_flip = planned_flip(SIX_MEMBERS, adversary=adversary)
    assert earlier_flip != new_flip

    ledger = Ledger([release(adversary=adversary)], another_roster=another_roster)
    make_peer = partial(committed_peer, members=SIX_MEMBERS, ledger=ledger, adversary=adversary)
    rejection = f"label spent: '1' was released at flip probability {earlier_flip!r}, not {new_flip!r}"
    assert_refused_with_either_label(make_peer, rejection)


@under_each_rule
@pytest.mark.parametrize("flipped_label", [0, 1])
def test_another_allowed_roster_gets_the_same_flipped_label_and_is_recorded(flipped_label, adversary):
    earlier = release_at_the_flip_of_six(flipped_label=flipped_label, adversary=adversary)
    ledger = Ledger([earlier], another_roster=True)
    driver = committed_peer(members=SIX_MEMBERS, ledger=ledger, adversary=adversary)
    assert fetch_label(driver) == flipped_label
    assert [event.flipped_label for event in driver.persisted(Flipped)] == [flipped_label]
    assert ledger.holds(LABEL_ID, round_id=OPENED.round_id, roster=driver.machine.rule.roster.digest)


@under_each_rule
def test_after_another_roster_limits_are_compared_with_the_local_epsilon(adversary):
    make_peer = partial(committed_peer, members=SIX_MEMBERS, policy=Policy(epsilon=1.0), adversary=adversary)
    driver = make_peer(ledger=Ledger([release_at_the_flip_of_six(adversary=adversary)], another_roster=True))
    assert driver.end == (Outcome.REFUSED, Reason.POLICY)
    assert "because the label was released in another roster" in driver.rejections[-1]
    assert make_peer(ledger=Ledger()).machine.state is PeerState.EXCHANGING


# -- the randomness of a deployed peer --------------------------------------------------------------------------------


def secret(number):
    return Secret(hashlib.sha256(b"secret %d" % number).digest())


class Choices(NamedTuple):
    flipped_labels: list[int]
    selected_members: list[int]


def choices_of_thirty_peers(**changes):
    """Lets thirty peers with fixed secrets and empty ledgers make their two random choices."""
    choices = Choices([], [])
    for number in range(30):
        driver = committed_peer(coins=secret(number), **changes)
        choices.flipped_labels.append(fetch_label(driver))
        (selection,) = driver.persisted(Asked)
        choices.selected_members.append(selection.mate)
    return choices


@pytest.mark.parametrize("label", [0, 1])
def test_against_a_curious_learner_a_peer_without_its_ledger_repeats_its_flip_and_its_selection(label):
    choices = choices_of_thirty_peers(label=label, adversary="curious")
    assert choices_of_thirty_peers(label=label, adversary="curious") == choices
    assert set(choices.flipped_labels) == {0, 1}
    assert set(choices.selected_members) == set(MEMBERS)


def test_against_a_malicious_learner_the_secret_decides_the_flip_but_not_the_selection():
    """Nobody may foresee the selection, so it has no seed. All thirty are equal with probability 5^-30."""
    first = choices_of_thirty_peers()
    second = choices_of_thirty_peers()
    assert first.flipped_labels == second.flipped_labels
    assert set(first.flipped_labels) == {0, 1}
    assert first.selected_members != second.selected_members


@under_each_rule
def test_in_another_round_a_peer_repeats_its_flip_but_not_its_selection(adversary):
    """All thirty selections are equal with probability 5^-30."""
    first = choices_of_thirty_peers(adversary=adversary)
    second = choices_of_thirty_peers(adversary=adversary, opened=NEXT_ROUND)
    assert first.flipped_labels == second.flipped_labels
    assert first.selected_members != second.selected_members


def test_at_another_flip_probability_the_random_word_differs():
    """With the same word, two releases at 0.3 and 0.4 that differ would reveal the label."""

    def words_at(probability):
        return [secret(number).flip_word(label_id=LABEL_ID, flip_probability=probability) for number in range(400)]

    def peers_that_flip(words, probability):
        return {number for number, word in enumerate(words) if word < probability * 2**64}

    first_words = words_at(0.3)
    second_words = words_at(0.4)
    assert set(first_words).isdisjoint(second_words)

    # If the word were the same, every peer that flips at 0.3 would also flip at 0.4.
    flipping_first = peers_that_flip(first_words, 0.3)
    assert flipping_first.issubset(peers_that_flip(first_words, 0.4))
    assert not flipping_first.issubset(peers_that_flip(second_words, 0.4))


# -- the ledger itself ------------------------------------------------------------------------------------------------


def test_the_same_release_is_recorded_once():
    ledger = Ledger()
    assert ledger.enter(release())
    assert not ledger.enter(release())
    assert not ledger.enter(release(at=3.0))


@pytest.mark.parametrize(
    ("change", "error"),
    [
        ({"roster": bytes(32).hex()}, "in another roster"),
        ({"round_id": bytes(32).hex()}, "in another roster"),
        ({"flip_probability": 0.25}, "at flip probability"),
        ({"flipped_label": 0}, "as another value"),
    ],
)
def test_a_second_release_is_refused_and_leaves_the_ledger_as_it_was(change, error):
    ledger = Ledger([release()])
    with pytest.raises(LabelAlreadyReleased, match=error):
        ledger.enter(release(**change))
    assert not ledger.enter(release())
    assert ledger.enter(release(label_id="another", **change))


def masked_sum(**changes):
    """Returns a release of the label in a masked sum of the next round."""
    fields = {
        "peer": 1,
        "label_id": LABEL_ID,
        "round_id": NEXT_ROUND.round_id.hex(),
        "roster": "aa",
        "epsilon": 1.0,
        "local_epsilon": 3.0,
        "label_space": OPENED.label_space.digest,
        "num_classes": 2,
    }
    return Summed(**(fields | changes))


def test_after_a_masked_sum_a_peer_joins_another_round_only_with_a_budget():
    make_peer = partial(started_peer, ledger=Ledger([masked_sum()]))
    assert_refused_with_either_label(make_peer, "label spent: '1' was released in a masked sum")
    assert make_peer(ledger=Ledger([masked_sum()], budget=100.0)).machine.state is PeerState.JOINING


@pytest.mark.parametrize("label_id", [LABEL_ID, "another"])
def test_a_round_has_one_masked_sum_whatever_the_label_and_the_budget(label_id):
    ledger = Ledger(budget=100.0)
    assert ledger.enter(masked_sum())
    assert not ledger.enter(masked_sum())
    with pytest.raises(LabelAlreadyReleased, match="masked sum of the same round"):
        ledger.enter(masked_sum(label_id=label_id, roster="bb"))


@pytest.mark.parametrize(("budget", "error"), [(None, "was released"), (1.99, "1.99")])
def test_a_second_masked_sum_needs_a_budget_for_both(budget, error):
    second = masked_sum(round_id=bytes(32).hex())
    assert Ledger([masked_sum()], budget=2.0).enter(second)
    with pytest.raises(LabelAlreadyReleased, match=error):
        Ledger([masked_sum()], budget=budget).enter(second)


@st.composite
def releases(draw):
    return Flipped(
        peer=1,
        label_id=draw(st.sampled_from("ab")),
        flip_probability=draw(st.sampled_from([0.1, 0.2])),
        flipped_label=draw(st.integers(0, 1)),
        round_id=draw(st.sampled_from(["00", "01"])),
        roster=draw(st.sampled_from(["00", "01"])),
    )


@given(st.lists(releases(), max_size=12), st.booleans())
def test_a_label_always_has_one_value_and_flip_probability_and_one_roster_unless_more_are_allowed(
    attempts, another_roster
):
    ledger = Ledger(another_roster=another_roster)
    entries_by_label = {"a": [], "b": []}
    for attempt in attempts:
        entries = entries_by_label[attempt.label_id]
        try:
            if ledger.enter(attempt):
                entries.append(attempt)
        except LabelAlreadyReleased:
            assert entries, "the first release of a label was refused"

    for entries in entries_by_label.values():
        flips = {(entry.flip_probability, entry.flipped_label) for entry in entries}
        rosters = {(entry.round_id, entry.roster) for entry in entries}
        assert len(flips) <= 1
        assert len(rosters) == len(entries)
        if not another_roster:
            assert len(entries) <= 1
