"""After a crash at any event, a peer or learner resumes its round, and nothing is requested, flipped, answered or
reported twice.

The rounds run on the virtual network. Each stored event of a round causes one crash just before it is on disk, and one
just after it. Of the labels that a peer prepares for probes, only the first and the last do.
"""

import collections
import functools

import pytest
from support.rounds.hand_driven_exchange import (
    answer_poll,
    fetch_label,
    give_receipt,
    peer_in_state,
    pool_bitmap,
    reporting_peer,
    signed_votes,
)
from support.rounds.hand_driven_round import (
    DEADLINES,
    NEXT_ROUND,
    OPENED,
    ROSTER_TIME,
    committed_peer,
    example,
    peer_awaiting_roster,
    peer_given_roster,
    peer_records,
    restarted_peer,
    roster,
    started_peer,
)
from support.rounds.restarting_peers import LEARNER, RestartingRound
from support.rounds.rules import ADVERSARIES, RULES
from support.suites.any_input import snapshot

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import (
    SHORT_ID,
    Accepted,
    Ended,
    Flipped,
    Listed,
    Opened,
    Outcome,
    Pooled,
    Reason,
    Settled,
    Signed,
)
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.messages import Call, GetPool, Report
from p2p_labeldp.protocol.peer.phase import PeerState
from p2p_labeldp.protocol.stored_events import (
    Abandoned,
    AcceptedFrom,
    AnsweredWith,
    AskedFor,
    Certified,
    Cleared,
    Closed,
    CommittedTo,
    EndedIn,
    GatheredThese,
    Heard,
    HeldBox,
    Introduced,
    JoinedAs,
    ReadyWith,
    ReportedAs,
    Rostered,
    SealedFor,
    TookPool,
)
from p2p_labeldp.runtime.effects import Persist

REPORTED, CRASHED = (Outcome.REPORTED, None), (Outcome.ABSTAINED, Reason.CRASHED)
PEERS = 8
IN_TIME, SLOW, NEXT_PHASE = 0.3, 2.5, 9.0  # seconds until the restart; phases take eight, the exchange sixteen


@pytest.fixture(scope="module", params=RULES)
def local_run(round_of, request):
    """One cluster of eight that needs six members, under each rule. The exchange is long enough for a restart."""
    deadlines = Deadlines(join=16.0, exchange=32.0, closing=40.0, report=48.0)
    return round_of(seed=5, sizes=(PEERS,), tolerated_loss=0.3, deadlines=deadlines, adversary=request.param)


@pytest.fixture(scope="module")
def undisturbed(local_run):
    lives = RestartingRound(local_run).play()
    assert lives.violations() == []
    assert set(lives.ends().values()) == {REPORTED}
    return lives


@pytest.fixture(scope="module")
def deaths(local_run, undisturbed):
    """Returns one round for each stored event of the kinds, in which this event causes a crash. Tests share the rounds,
    so they must not change them."""

    @functools.cache
    def of_all(before, away):
        return list(play(before, away, object))

    stored = undisturbed.stored
    prepared = [[event for event in stored if isinstance(event, SealedFor) and event.peer == i] for i in range(PEERS)]
    alike = {event for of_peer in prepared for event in of_peer[1:-1]}

    def play(before, away, kinds, **parameters):
        for kill, event in enumerate(stored):
            if isinstance(event, kinds) and event not in alike:
                yield RestartingRound(local_run, kill=kill, before=before, away=away, **parameters).play()

    def rounds(before, away, kinds=object, **parameters):
        return play(before, away, kinds, **parameters) if parameters else of_all(before, away)

    return rounds


DRAW = (AskedFor, HeldBox, Cleared, TookPool, ReportedAs)  # the draw and all that rests on it
FROM_EXCHANGE = (*DRAW, Flipped, SealedFor, AnsweredWith, ReadyWith, EndedIn)  # earlier crashes lose no draw or flip
OF_PEERS = (JoinedAs, GatheredThese, CommittedTo, *FROM_EXCHANGE)
ALL_WAYS = [(before, away) for before in (True, False) for away in (IN_TIME, SLOW, NEXT_PHASE)]


@pytest.mark.slow
@pytest.mark.parametrize(("before", "away"), ALL_WAYS)
def test_after_a_crash_at_any_event_nothing_happens_twice_and_no_accepted_report_is_lost(deaths, before, away):
    for lives in deaths(before, away):
        assert lives.violations() == [], (lives.victim, lives.fatal)
        assert set(lives.ends()) == set(range(PEERS))  # the round ends for every peer


@pytest.mark.slow
@pytest.mark.parametrize("before", [True, False])
def test_the_stored_events_are_enough_even_with_new_randomness_after_the_restart(deaths, before):
    for lives in deaths(before, IN_TIME, OF_PEERS, fresh_randomness=True):
        assert lives.violations() == [], (lives.victim, lives.fatal)


@pytest.mark.slow
@pytest.mark.parametrize("before", [True, False])
def test_the_randomness_alone_repeats_a_flip_and_a_selection_that_were_not_stored(deaths, before):
    for lives in deaths(before, IN_TIME, FROM_EXCHANGE, loses=(*DRAW, Flipped)):
        assert lives.violations() == [], (lives.victim, lives.fatal)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("loses", "found"),
    [
        (DRAW, "a second member"),
        ((Flipped,), "flipped its label a second time"),
        ((AcceptedFrom,), "is lost"),
    ],
)
def test_lost_events_and_new_randomness_are_detected(local_run, deaths, loses, found):
    """Control: without stored events and with new randomness, a restarted peer repeats actions with other results."""
    seen = [
        line
        for lives in deaths(False, IN_TIME, loses, loses=loses, fresh_randomness=True)
        for line in lives.violations()
    ]
    assert any(found in line for line in seen)
    if loses is DRAW and local_run.terms.adversary is None:
        assert "an ask left for a second member" in seen


@pytest.mark.slow
def test_a_party_that_restarts_at_once_resumes_the_round(local_run, deaths):
    """All peers whose selected member restarts in time report."""
    took_part = collections.defaultdict(collections.Counter)
    for lives in deaths(False, IN_TIME):
        ends = lives.ends()
        if lives.victim == LEARNER:
            assert set(ends.values()) == {REPORTED}, lives.fatal
        else:
            took_part[type(lives.fatal)][ends[lives.victim]] += 1
    whole = {REPORTED: PEERS}
    if local_run.terms.adversary is not None:
        kinds = JoinedAs, GatheredThese, CommittedTo, Flipped, AskedFor, TookPool, ReportedAs, EndedIn
        assert took_part == dict.fromkeys(kinds, whole)
        return
    for kind in (JoinedAs, GatheredThese, CommittedTo, Cleared, ReportedAs, EndedIn):
        assert took_part[kind] == whole, kind
    for kind in (AskedFor, AnsweredWith, HeldBox):  # not all: some restarted too late for repeated requests
        assert took_part[kind][REPORTED] >= PEERS // 2
        assert set(took_part[kind]) <= {REPORTED, CRASHED}


@pytest.mark.slow
def test_a_restarted_learner_completes_its_round(local_run, deaths):
    killed = [lives for lives in deaths(False, SLOW) if lives.victim == LEARNER]
    of_the_pool = {Introduced, Pooled, Settled}
    of_the_rule = {None: set(), "curious": of_the_pool, "malicious": of_the_pool | {Certified}}[
        local_run.terms.adversary
    ]
    assert {type(lives.fatal) for lives in killed} == {Heard, Rostered, AcceptedFrom, Closed, *of_the_rule}
    for lives in killed:
        assert set(lives.ends().values()) == {REPORTED}
        assert len(lives.collected.reports) == PEERS


@pytest.mark.slow
@pytest.mark.parametrize(("before", "fatal"), [(False, Rostered), (True, Rostered), (False, AcceptedFrom)])
def test_a_restarted_learner_publishes_stored_rosters(deaths, before, fatal):
    """Once, or twice with the same content."""
    killed = [lives for lives in deaths(before, IN_TIME) if isinstance(lives.fatal, fatal)]
    assert killed
    for lives in killed:
        (kept,) = (event for event in lives.disks[LEARNER].written if isinstance(event, Rostered))
        signed = {event for event in lives.network.facts if isinstance(event, Signed)}
        listed = {event for event in lives.network.facts if isinstance(event, Listed)}
        assert {(event.cluster, event.size, event.at) for event in signed} == {(0, PEERS, kept.at)}
        assert {(event.cluster, event.peer, event.at) for event in listed} == {(0, i, kept.at) for i in range(PEERS)}


@pytest.mark.slow
def test_a_peer_that_restarts_at_another_address_with_its_clock_set_back_still_gets_its_requests(deaths, undisturbed):
    asked = {event.mate for event in undisturbed.facts if isinstance(event, AskedFor)}
    moved = [lives for lives in deaths(False, IN_TIME, CommittedTo, moved=True) if lives.victim in asked]
    assert moved
    for lives in moved:
        assert set(lives.ends().values()) == {REPORTED}
        assert lives.violations() == []


@pytest.mark.slow
def test_a_restarted_learner_can_publish_its_earlier_events_again(deaths, undisturbed):
    """Together with its later events, these are all events of the round."""

    def told(facts):
        return {
            repr(event) for event in facts if isinstance(event, Signed | Listed | Accepted)
        }  # rosters perhaps twice

    lives = [one for one in deaths(True, IN_TIME) if one.victim == LEARNER]
    assert {type(one.fatal) for one in lives} >= {Rostered, AcceptedFrom}
    for one in [undisturbed, *lives]:
        retold = list(one.machines[LEARNER].retell(one.disks[LEARNER].facts()))
        assert told(retold) == told(one.network.facts)
        assert len(told(retold)) == 1 + 2 * PEERS
        assert [event.id for event in retold if isinstance(event, Opened)] == [one.keys.peer_id.hex()[:SHORT_ID]]
    assert list(undisturbed.machines[LEARNER].retell([])) == []


# -- one peer by hand -------------------------------------------------------------------------------------------------

RESTART_TIME = DEADLINES.join + 4.0
OTHER_SEEDS = range(2, 8)  # with new randomness, only the stored events can make a peer repeat its choices


def crash_after(kind, driver):
    """Undoes all effects that followed the stored event of this kind."""
    (event,) = driver.persisted(kind)
    del driver.effects[driver.effects.index(Persist(event)) + 1 :]


@pytest.mark.parametrize("adversary", ADVERSARIES)
def test_a_restarted_peer_keeps_its_flipped_label_and_its_selection(adversary):
    driver = committed_peer(adversary=adversary)
    flipped_label = fetch_label(driver)
    for seed in OTHER_SEEDS:
        restarted = restarted_peer(driver, RESTART_TIME, seed=seed, label=1 - flipped_label)
        assert fetch_label(restarted) == flipped_label
        assert restarted.machine.my.exchange.selected == driver.machine.my.exchange.selected
        assert not restarted.persisted(Flipped | AskedFor)


def test_a_restarted_peer_repeats_its_vote_and_ignores_another_pool():
    driver = peer_in_state(PeerState.CLOSING)
    vote = driver.await_request(GetPool).message.endorsement
    assert vote

    restarted = restarted_peer(driver, RESTART_TIME)
    other_pool = pool_bitmap((1, 2, 3, 4))
    answer_poll(restarted, other_pool, signed_votes(other_pool))
    restarted.await_request(GetPool)
    assert {poll.message.endorsement for poll in restarted.sent(GetPool)} == {vote}
    assert not restarted.persisted(TookPool)
    assert not restarted.sent(Call)
    assert not restarted.sent(Report)


@pytest.mark.parametrize("adversary", RULES)
def test_a_restarted_peer_repeats_the_same_report(adversary):
    driver = reporting_peer(adversary=adversary)
    restarted = restarted_peer(driver, driver.now + 0.5)
    assert restarted.await_request(Report).message == driver.sent(Report)[-1].message
    assert not restarted.persisted(ReportedAs)
    give_receipt(restarted)
    assert restarted.end == REPORTED


def test_after_the_round_a_restarted_peer_has_erased_what_it_had_restored():
    restarted = restarted_peer(peer_in_state(PeerState.CLOSING), RESTART_TIME)
    assert TookPool.__name__ in repr(snapshot(restarted.machine))  # this event has the sealed label

    restarted.close(RESTART_TIME + 1.0)
    assert restarted.machine.over
    memory = repr(snapshot(restarted.machine))
    assert TookPool.__name__ not in memory
    assert AskedFor.__name__ not in memory
    assert restarted.machine.my.exchange.selected is None


@pytest.mark.parametrize("adversary", ADVERSARIES)
def test_a_peer_that_crashed_between_its_roster_and_its_flip_spends_its_label_at_the_restart(adversary):
    driver = committed_peer(adversary=adversary)
    crash_after(CommittedTo, driver)
    assert not driver.persisted(Flipped)
    restarted = restarted_peer(driver, DEADLINES.closing - 1.0)
    assert len(restarted.persisted(Flipped)) == 1


@pytest.mark.parametrize("adversary", RULES)
def test_a_peer_in_a_new_round_ends_its_unfinished_one_and_its_label_is_spent(adversary):
    driver = committed_peer(adversary=adversary)
    crash_after(CommittedTo, driver)
    restarted = restarted_peer(driver, 0.0, opened=NEXT_ROUND)
    (abandoned,) = restarted.persisted(Abandoned)
    assert abandoned.round_id == OPENED.round_id
    (release,) = restarted.persisted(Flipped)
    assert release.round_id == OPENED.round_id.hex()
    assert release.roster == driver.machine.my.roster.digest.hex()
    assert restarted.end == (Outcome.REFUSED, Reason.LABEL_SPENT)


def test_a_crash_before_the_roster_does_not_spend_the_label():
    restarted = restarted_peer(started_peer(), 0.0, opened=NEXT_ROUND)
    assert not restarted.persisted(Flipped)
    assert restarted.persisted(Abandoned)
    assert not restarted.machine.over


@pytest.mark.parametrize("adversary", RULES)
def test_a_finished_round_is_not_repeated_after_a_restart(adversary):
    driver = committed_peer(adversary=adversary)
    driver.close(driver.now)
    restarted = restarted_peer(driver, RESTART_TIME)
    assert restarted.machine.over
    assert restarted.facts(Ended) == [restarted.machine.outcome]
    assert not restarted.persisted(Ended)  # the stored outcome is only published again


@pytest.mark.parametrize("adversary", RULES)
def test_a_peer_cannot_restart_with_another_example_in_the_same_round(adversary):
    driver = committed_peer(adversary=adversary)
    with pytest.raises(ConfigurationError, match="label id: '9' given; the peer is in a round with '1'"):
        restarted_peer(driver, RESTART_TIME, example=example(9))


def test_a_peer_that_restarts_in_the_last_two_periods_without_stored_members_abstains():
    driver = started_peer()
    assert restarted_peer(driver, DEADLINES.join - 1.9).end == CRASHED
    assert not restarted_peer(driver, DEADLINES.join - 2.1).machine.over


@pytest.mark.parametrize("adversary", RULES)
def test_a_roster_without_a_member_that_was_known_before_the_restart_is_refused(adversary):
    restarted = restarted_peer(peer_awaiting_roster(), ROSTER_TIME + 0.1)
    restarted.push_records(*peer_records((2, 3, 4)), now=ROSTER_TIME + 0.2)
    restarted.run(ROSTER_TIME + 0.3)
    peer_given_roster(roster((1, 2, 3, 4), adversary=adversary), driver=restarted, now=restarted.now)
    assert restarted.end == (Outcome.REFUSED, Reason.ROSTER_MISMATCH)
    assert restarted.rejections == ["roster: a member that this peer knew in time is not in it"]
