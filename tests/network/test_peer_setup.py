"""A peer that crashed in a round and does not hear from it again ends the round once, and stores this."""

from dataclasses import replace

import pytest
from msgspec import structs
from support.rounds.driver import Driver
from support.rounds.hand_driven_round import (
    CLASSES,
    LEARNER_ADDRESS,
    NEXT_ROUND,
    OPENED,
    committed_peer,
    example,
    keys,
    started_peer,
)
from support.rounds.rules import ADVERSARIES

from p2p_labeldp import randomness
from p2p_labeldp.data.labels import NO_LABEL, LabelSpace
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Ended, Flipped, Outcome, Reason
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.optional.fault_search.memory_store import MemoryStore
from p2p_labeldp.protocol.stored_events import Abandoned, CommittedTo, EndedIn, GatheredThese, JoinedAs, ReportedAs

UNREACHABLE, NOT_READY = (Outcome.UNREACHABLE, None), (Outcome.ABSTAINED, Reason.NOT_READY)
REPORT = ReportedAs(peer=1, at=33.0, sealed=b"sealed")


def party(driver=None, *more):
    """Returns the setup of a restarted peer with these stored events, and ``more``."""
    disk = MemoryStore()
    for event in (*(() if driver is None else driver.persisted(object)), *more):
        disk(event)
    return PeerSetup(
        keys=keys(1),
        coins=randomness.replay(1, 1),
        example=example(),
        label_space=LabelSpace(classes=CLASSES),
        host="peer-1",
        port=7000,
        learner=LEARNER_ADDRESS,
        contacts=(),
        ordinal=1,
        is_local=True,
        store=disk,
    )


def gives_up(one, end):
    """Ends the peer as its process does, and returns the published events."""
    events = one.gives_up(*end)
    for event in events:
        one.store(event)
    return events[-1].outcome, events[-1].reason


def told_by_a_restart(one):
    """Restarts the peer once more when its learner is back, and returns the published events."""
    again = Driver(one.peer(OPENED))
    again.start(5.0)
    return [(event.outcome, event.reason) for event in again.facts(Ended)]


@pytest.mark.parametrize(
    ("left", "end"), [(started_peer, UNREACHABLE), (committed_peer, UNREACHABLE), (committed_peer, NOT_READY)]
)
def test_a_peer_that_gives_up_an_unfinished_round_has_the_same_outcome_after_a_restart(left, end):
    one = party(left())
    assert gives_up(one, end) == end
    assert told_by_a_restart(one) == [end]


def test_a_peer_that_is_stopped_without_a_roster_has_an_outcome_but_can_join_again():
    one = party(started_peer())
    assert gives_up(one, NOT_READY) == NOT_READY
    assert not one.is_in_a_round
    assert one.last_outcome().reason is Reason.NOT_READY
    assert told_by_a_restart(one) == []


def test_without_a_stored_outcome_the_peer_resumes_the_round():
    """Control: it would publish another outcome."""
    assert told_by_a_restart(party(started_peer())) == []


def test_a_peer_that_had_sent_its_report_ends_without_a_receipt():
    one = party(committed_peer(), REPORT)
    assert gives_up(one, UNREACHABLE) == (Outcome.FAILED, Reason.NO_RECEIPT)


@pytest.mark.parametrize("adversary", ADVERSARIES)
def test_the_label_is_spent_exactly_if_the_peer_had_a_roster(adversary):
    """The crash comes right after the roster is stored, and so before the flipped label is."""
    before_the_flip = committed_peer(adversary=adversary).persisted(JoinedAs | GatheredThese | CommittedTo)
    assert [type(event) for event in party(None, *before_the_flip).gives_up(*UNREACHABLE)] == [Flipped, EndedIn]
    assert [type(event) for event in party(started_peer()).gives_up(*UNREACHABLE)] == [EndedIn]


def test_a_peer_without_an_unfinished_round_has_nothing_to_store():
    done = party(started_peer())
    gives_up(done, UNREACHABLE)
    for one in (party(), done, replace(party(), store=None)):
        (end,) = one.gives_up(*NOT_READY)
        assert type(end) is Ended
        assert (end.outcome, end.reason) == NOT_READY


def test_a_start_with_another_example_neither_ends_nor_spends_the_unfinished_round_by_giving_up():
    one = replace(party(committed_peer()), example=example(9))
    assert [type(event) for event in one.gives_up(*UNREACHABLE)] == [Ended]
    assert one.left_behind(1e9) == []
    for asks in (lambda: one.check_label(0.0), lambda: one.make_way_for(OPENED, 0.0), one.leave_events):
        with pytest.raises(ConfigurationError, match=r"the peer is in a round with '1'.* --leave --label-id 1$"):
            asks()


def without_its_flip(adversary="malicious"):
    return party(None, *committed_peer(adversary=adversary).persisted(JoinedAs | GatheredThese | CommittedTo))


@pytest.mark.parametrize("adversary", ADVERSARIES)
def test_a_replaced_round_spends_the_label_of_its_roster_and_not_the_new_one(adversary):
    flipped, abandoned = replace(without_its_flip(adversary), example=example(9)).make_way_for(NEXT_ROUND, 0.0)
    assert (flipped.label_id, flipped.round_id) == ("1", OPENED.round_id.hex())
    assert abandoned == Abandoned(peer=1, round_id=OPENED.round_id)


def test_the_entry_of_a_label_that_is_no_longer_kept_does_not_depend_on_the_new_label():
    def entries(label):
        new = replace(example(9), label=label)
        setups = [replace(without_flip, example=new, coins=randomness.replay(seed, 1)) for seed in range(20)]
        return [setup.make_way_for(NEXT_ROUND, 0.0)[0].flipped_label for setup in setups]

    without_flip = without_its_flip()
    assert entries(0) == entries(1) == entries(NO_LABEL)
    assert set(entries(0)) == {0, 1}


def test_a_label_that_an_earlier_round_has_spent_does_not_keep_its_second_round_from_ending():
    """The second round was joined with ``another_roster``, which the start with the next label does not give."""
    one = replace(without_its_flip(), example=example(9))
    [flipped] = committed_peer().persisted(Flipped)
    one.store(structs.replace(flipped, round_id="ab"))
    assert [type(event) for event in one.make_way_for(NEXT_ROUND, 0.0)] == [Abandoned]


@pytest.mark.parametrize("left", [started_peer, committed_peer])
def test_another_learner_cannot_end_a_round_before_its_time_limit(left):
    one = replace(party(left()), example=example(9))
    foreign = replace(NEXT_ROUND, learner=keys(5).peer_id)
    over_by = OPENED.manifest.opened + OPENED.manifest.limit
    with pytest.raises(ConfigurationError, match="--leave"):
        one.make_way_for(foreign, over_by)
    assert type(one.make_way_for(foreign, over_by + 3600)[-1]) is Abandoned


def test_a_log_that_does_not_name_its_learner_is_kept_until_its_time_limit():
    [joined] = started_peer().persisted(JoinedAs)
    one = replace(party(None, structs.replace(joined, learner=b"", learner_place="")), example=example(9))
    with pytest.raises(ConfigurationError, match="--leave"):
        one.make_way_for(NEXT_ROUND, 0.0)


@pytest.mark.parametrize("adversary", ADVERSARIES)
def test_a_peer_without_its_label_resumes_only_with_a_stored_flip(adversary):
    """A crash can come between the roster and the flip, and the peer would then flip something that is no label."""
    without_label = replace(example(), label=NO_LABEL)
    with pytest.raises(ConfigurationError, match="none is given, but the state file has no release"):
        replace(without_its_flip(adversary), example=without_label).peer(OPENED, fan_out=1)
    assert not replace(party(committed_peer(adversary=adversary)), example=without_label).peer(OPENED, fan_out=1).over


def test_a_peer_without_its_label_does_not_join():
    with pytest.raises(ConfigurationError, match="none is given, but the state file has no release"):
        replace(party(), example=replace(example(), label=NO_LABEL)).peer(OPENED, fan_out=1)
