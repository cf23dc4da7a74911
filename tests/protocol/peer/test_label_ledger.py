"""Each label is released once, for any learner. A peer that lost its state repeats its random choices."""

import hashlib

import msgspec
import pytest
from hypothesis import given as hypothesis_given
from hypothesis import strategies as st
from support.inputs.earlier_releases import FLIP, OTHER, OTHER_ROSTER, ROSTER, SIX_FLIP, release, six
from support.rounds.hand_driven_round import (
    DEADLINES,
    LEARNER,
    OPENED,
    ROUND,
    Driver,
    keys,
    manifest,
    open_roster,
    peer,
    peer_awaiting_roster,
    peer_given_roster,
    roster,
)

from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.errors import LabelAlreadyReleased
from p2p_labeldp.events import Answered, Asked, Flipped, Outcome, Reason, Rejected
from p2p_labeldp.protocol import manifest as manifests
from p2p_labeldp.protocol.messages import Answer, Ask, Digest, Refusal, Topic
from p2p_labeldp.protocol.peer.label_ledger import Ledger
from p2p_labeldp.protocol.peer.peer import PeerState
from p2p_labeldp.protocol.peer.policy import Policy
from p2p_labeldp.protocol.report import answer_info
from p2p_labeldp.protocol.stored_events import AnsweredWith
from p2p_labeldp.randomness import Secret
from p2p_labeldp.runtime.effects import Persist

NOW = DEADLINES.join + 3.5
SPENT = (Outcome.REFUSED, Reason.LABEL_SPENT)


def asked(driver, asker=2, *, opened=OPENED, envelope=None):
    """Sends a member's label request, and returns the flipped label in the answer."""
    digest = open_roster(envelope or roster(opened=opened), opened=opened).digest
    reply = driver.receive(Ask(opened.round_id, digest, bytes(16)), keys(asker).peer_id, NOW)
    assert isinstance(reply, Answer)
    (label,) = ROUND.open(reply.box, info=answer_info(opened.round_id, digest, keys(asker).peer_id))
    return label


def start(**changes):
    driver = Driver(peer(**changes))
    driver.start()
    return driver


# -- a peer with an earlier release -----------------------------------------------------------------------------------


@pytest.mark.parametrize("label", [0, 1])
@pytest.mark.parametrize("flipped", [0, 1])
def test_after_a_restart_the_same_round_gets_the_same_flipped_value(label, flipped):
    driver = peer_given_roster(
        roster(), driver=peer_awaiting_roster(label=label, ledger=Ledger([release(flipped=flipped)]))
    )
    assert {asked(driver, asker) for asker in (1, 2, 3, 4, 5)} == {flipped}  # the stored value, whatever the randomness
    assert not driver.facts(Flipped)
    assert len(driver.persisted(Answered)) == 5


def test_the_label_is_spent_once_and_before_the_first_answer():
    ledger = Ledger()
    driver = peer_given_roster(roster(), driver=peer_awaiting_roster(ledger=ledger))
    assert ledger.flipped("1") is None
    told = {asked(driver, asker) for asker in (2, 3)}
    assert {ledger.flipped("1")} == told
    persisted = [effect.fact for effect in driver.effects if isinstance(effect, Persist)]
    kinds = [type(event) for event in persisted if isinstance(event, Flipped | Answered)]
    assert kinds == [Flipped, AnsweredWith, AnsweredWith]


def test_a_label_without_requests_is_spent_when_the_exchange_ends():
    ledger = Ledger()
    driver = peer_given_roster(roster(), driver=peer_awaiting_roster(ledger=ledger))
    driver.run(DEADLINES.exchange - 0.1)
    assert ledger.flipped("1") is None
    driver.run(DEADLINES.exchange)
    assert len(driver.persisted(Flipped)) == 1
    assert ledger.flipped("1") is not None


def test_a_refused_label_request_does_not_spend_the_label():
    ledger = Ledger()
    driver = peer_given_roster(roster(), driver=peer_awaiting_roster(ledger=ledger))
    for asker, digest in ((2, bytes(32)), (9, ROSTER.digest)):
        reply = driver.receive(Ask(OPENED.round_id, digest, bytes(16)), keys(asker).peer_id, NOW)
        assert isinstance(reply, Refusal)
    assert ledger.flipped("1") is None
    asked(driver)
    assert ledger.flipped("1") is not None


def test_a_peer_with_a_spent_label_refuses_another_round():
    zero, one = (start(label=label, opened=OTHER, ledger=Ledger([release()])) for label in (0, 1))
    assert zero.end == SPENT
    assert zero.effects == one.effects
    assert [event.about for event in zero.facts(Rejected)] == ["label spent: '1' was released in another round"]
    digest = Digest(OTHER.round_id, Topic.DIRECTORY, 0, b"", ())
    assert zero.receive(digest, keys(2).peer_id, 1.0) == Refusal("takes_no_part")
    assert zero.label_is_untouched
    for control in (None, Ledger(), Ledger([release(label_id="another")]), Ledger([release()], another_roster=True)):
        assert start(opened=OTHER, ledger=control).machine.state is PeerState.JOINING


@pytest.mark.parametrize("classes", [("yes", "no"), ("no", "yes", "perhaps"), ("noyes", "")])
@pytest.mark.parametrize("another_roster", [False, True])
def test_a_label_that_was_released_in_another_label_space_is_refused(classes, another_roster):
    released = release(label_space=LabelSpace(classes=classes).digest)
    ledger = Ledger([released], another_roster=another_roster)
    driver = start(ledger=ledger)
    assert driver.end == SPENT
    assert [event.about for event in driver.facts(Rejected)] == ["label spent: '1' was released in another label space"]
    with pytest.raises(LabelAlreadyReleased, match="label space"):
        ledger.enter(release())
    for control in (Ledger([release()]), Ledger([release(label_space=released.label_space, label_id="another")])):
        assert start(ledger=control).machine.state is PeerState.JOINING


def test_without_the_check_of_the_label_space_the_same_label_is_released_again(monkeypatch):
    """Control."""
    monkeypatch.setattr(Ledger, "_label_space_objection", lambda *_: None)
    ledger = Ledger([release(label_space=LabelSpace(classes=("yes", "no")).digest)])
    driver = peer_given_roster(roster(), driver=peer_awaiting_roster(ledger=ledger))
    assert asked(driver) == 1  # the index of "no" there, and of "yes" here


def test_another_learner_is_another_round():
    envelope = manifests.sign(manifest(), keys(8))
    opened = manifests.open_manifest(envelope, keys=LEARNER, learner=keys(8).peer_id)
    learner = peer().learner
    theirs = type(learner)(keys(8).peer_id, "elsewhere", 1)
    assert start(opened=opened, learner=theirs, ledger=Ledger([release()])).end == SPENT
    assert start(opened=opened, learner=theirs).machine.state is PeerState.JOINING


def test_a_spent_label_is_refused_in_another_roster_of_the_same_round():
    zero, one = (six(label=label, ledger=Ledger([release(flip_probability=SIX_FLIP)])) for label in (0, 1))
    assert zero.end == SPENT
    assert zero.effects == one.effects
    assert [event.about for event in zero.facts(Rejected)] == ["label spent: '1' was released in another roster"]
    assert zero.label_is_untouched
    assert six(ledger=Ledger()).machine.state is PeerState.EXCHANGING


@pytest.mark.parametrize("another_roster", [False, True])
def test_another_flip_probability_is_always_refused(another_roster):
    ledger = Ledger([release()], another_roster=another_roster)
    zero, one = (six(label=label, ledger=ledger) for label in (0, 1))
    assert FLIP != SIX_FLIP
    assert zero.end == SPENT
    assert zero.effects == one.effects
    text = f"label spent: '1' was released at flip probability {FLIP!r}, not {SIX_FLIP!r}"
    assert [event.about for event in zero.facts(Rejected)] == [text]
    assert zero.label_is_untouched


def test_another_allowed_roster_gets_the_same_flipped_label_and_is_recorded():
    for flipped in (0, 1):
        ledger = Ledger([release(flipped=flipped, flip_probability=SIX_FLIP)], another_roster=True)
        driver = six(ledger=ledger)
        assert asked(driver, envelope=OTHER_ROSTER) == flipped
        assert [event.flipped_label for event in driver.persisted(Flipped)] == [flipped]
        assert ledger.holds("1", round_id=OPENED.round_id, roster=open_roster(OTHER_ROSTER).digest)


def test_after_another_roster_limits_are_compared_with_the_local_epsilon():
    ledger = Ledger([release(flip_probability=SIX_FLIP)], another_roster=True)
    driver = six(ledger=ledger, policy=Policy(epsilon=1.0))
    assert driver.end == (Outcome.REFUSED, Reason.POLICY)
    assert "because the label was released in another roster" in driver.facts(Rejected)[-1].about
    assert six(ledger=Ledger(), policy=Policy(epsilon=1.0)).machine.state is PeerState.EXCHANGING


# -- the randomness of a deployed peer --------------------------------------------------------------------------------


def secret(number):
    return Secret(hashlib.sha256(b"secret %d" % number).digest())


def life(number, *, envelope=None, opened=OPENED, label=0):
    """Runs a round of a deployed peer with an empty ledger. Returns its flipped label and its selected member."""
    driver = peer_given_roster(
        envelope or roster(opened=opened),
        driver=peer_awaiting_roster(opened=opened, randomness=secret(number), label=label),
    )
    told = asked(driver, opened=opened, envelope=envelope)
    driver.run(DEADLINES.exchange - 0.5)
    (drawn,) = driver.persisted(Asked)
    return told, drawn.mate


def test_a_peer_without_its_ledger_repeats_its_flip_and_its_selected_member():
    lives = [life(number, label=label) for number in range(30) for label in (0, 1)]
    again = [life(number, label=label) for number in range(30) for label in (0, 1)]
    assert lives == again
    assert {told for told, _ in lives[::2]} == {0, 1}  # some of the thirty flip
    assert len({member for _, member in lives}) == 5


def test_in_another_round_a_peer_repeats_its_flip_but_not_its_selected_member():
    here, there = ([life(number, opened=opened) for number in range(30)] for opened in (OPENED, OTHER))
    assert [told for told, _ in here] == [told for told, _ in there]
    assert [member for _, member in here] != [member for _, member in there]


def test_at_another_flip_probability_the_random_word_differs():
    """With the same word, two releases at 0.3 and 0.4 that differ would reveal the label."""
    words = [[secret(n).flip_word(label_id="1", flip_probability=f) for n in range(400)] for f in (0.3, 0.4)]
    assert not set(words[0]) & set(words[1])
    flips = [[word < f * 2**64 for word in row] for row, f in zip(words, (0.3, 0.4), strict=True)]
    assert any(a and not b for a, b in zip(*flips, strict=True))  # impossible with one word and a growing threshold
    same = [[word < f * 2**64 for word in words[0]] for f in (0.3, 0.4)]  # the control
    assert not any(a and not b for a, b in zip(*same, strict=True))


# -- the ledger itself ----------------------------------------------------------------------------------------------


def test_the_same_release_is_recorded_once():
    ledger = Ledger()
    assert ledger.enter(release())
    assert not ledger.enter(release())
    assert not ledger.enter(release(at=3.0))


@pytest.mark.parametrize(
    "second",
    [
        {"roster": bytes(32).hex()},
        {"round_id": bytes(32).hex()},
        {"flip_probability": 0.25},
        {"flipped_label": 0},
    ],
)
def test_a_second_release_is_refused_and_leaves_the_ledger_as_it_was(second):
    ledger = Ledger([release()])
    changed = msgspec.structs.replace(release(), **second)
    with pytest.raises(LabelAlreadyReleased):
        ledger.enter(changed)
    assert not ledger.enter(release())
    assert ledger.enter(msgspec.structs.replace(changed, label_id="another"))


RELEASES = st.builds(
    lambda label, flip, value, round_id, digest: Flipped(
        peer=1,
        label_id=label,
        flip_probability=flip,
        flipped_label=value,
        round_id=bytes([round_id]).hex(),
        roster=bytes([digest]).hex(),
    ),
    st.sampled_from("ab"),
    st.sampled_from([0.1, 0.2]),
    st.integers(0, 1),
    st.integers(0, 1),
    st.integers(0, 1),
)


@hypothesis_given(st.lists(RELEASES, max_size=12), st.booleans())
def test_a_label_always_has_one_value_and_flip_probability_and_one_roster_unless_more_are_allowed(
    attempts, another_roster
):
    ledger, entered = Ledger(another_roster=another_roster), []
    for attempt in attempts:
        try:
            entered += [attempt] if ledger.enter(attempt) else []
        except LabelAlreadyReleased:
            assert any(one.label_id == attempt.label_id for one in entered)
    for label in "ab":
        mine = [one for one in entered if one.label_id == label]
        assert len({(one.flip_probability, one.flipped_label) for one in mine}) <= 1
        assert len(mine) == len({(one.round_id, one.roster) for one in mine})
        assert another_roster or len(mine) <= 1
