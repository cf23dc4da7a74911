"""Against a curious learner, a peer says that it is ready only if it could answer every member that selected it.

Otherwise it would have answered only some of them, and their reports would show who had called early.
"""

import pytest
from support.rounds.hand_driven_exchange import answer_calls, channel_from, pool_bitmap
from support.rounds.hand_driven_round import DEADLINES, committed_peer, keys, peer_given_roster, restarted_peer, roster

from p2p_labeldp.events import Flipped
from p2p_labeldp.protocol.messages import Call, CallAgain, GetPool, PoolReply, ReadyAgain, Report
from p2p_labeldp.protocol.stored_events import Claimed

LAST_ROSTER = DEADLINES.exchange - 1.5  # calls are repeated each second, and none starts in the last half second
LAST_QUARTER = DEADLINES.exchange - (DEADLINES.exchange - DEADLINES.join) / 4  # every member has called by then
BEFORE_THE_CALLS = DEADLINES.join + 4.0


def says_that_it_is_ready(driver):
    reach = driver.await_request(GetPool).message.reach
    assert reach in (pool_bitmap(), pool_bitmap(()))
    return reach == pool_bitmap()


@pytest.mark.parametrize(("now", "is_ready"), [(LAST_ROSTER, True), (LAST_ROSTER + 0.001, False)])
def test_a_peer_whose_roster_comes_too_late_for_one_more_attempt_of_every_call_is_not_ready(now, is_ready):
    driver = peer_given_roster(roster(adversary="curious"), now=now)
    assert says_that_it_is_ready(driver) == is_ready
    assert driver.sent(Call)  # it calls all the same


def suspend(driver, *, since, until):
    """Suspends the peer, which then handles a call that has arrived meanwhile."""
    driver.run(since)
    driver.receive(channel_from(2, driver).call(wanted=True), keys(2).peer_id, until)


@pytest.mark.parametrize(
    ("since", "until", "is_ready"),
    [
        (LAST_QUARTER - 0.1, DEADLINES.exchange + 0.1, False),
        (BEFORE_THE_CALLS, DEADLINES.closing - 0.1, False),
        (BEFORE_THE_CALLS, DEADLINES.exchange - 0.6, True),  # it now answers the calls that have waited
        (LAST_QUARTER, DEADLINES.exchange + 3.0, True),
    ],
)
def test_a_peer_that_was_suspended_until_the_end_of_the_exchange_is_not_ready(since, until, is_ready):
    driver = committed_peer(adversary="curious")
    suspend(driver, since=since, until=until)
    assert says_that_it_is_ready(driver) == is_ready
    assert len(driver.persisted(Flipped)) == 1


def test_a_restarted_peer_that_is_suspended_only_after_the_calls_is_ready():
    driver = restarted_peer(committed_peer(adversary="curious"), BEFORE_THE_CALLS)
    suspend(driver, since=DEADLINES.exchange - 1.0, until=DEADLINES.closing - 0.1)
    assert says_that_it_is_ready(driver)


# -- a repeated exchange ----------------------------------------------------------------------------------------------

BACK_AT = DEADLINES.exchange + 1.0
TIME_FOR_ANY_CALL = DEADLINES.exchange - LAST_ROSTER


def peer_that_is_behind():
    return restarted_peer(committed_peer(adversary="curious"), BACK_AT)


def polls_while_told(driver, reply, *, until):
    """Replies to each poll at once, and returns the polls with their times."""
    polls = []
    while True:
        send = driver.await_request(GetPool)
        if driver.now > until:
            return polls
        polls.append((driver.now, send.message))
        driver.answer(send, reply, driver.now)


def test_a_peer_that_restarts_too_late_says_so_and_calls_no_further_member():
    driver = peer_that_is_behind()
    polls = polls_while_told(driver, PoolReply(0.0), until=BACK_AT + 5.0)
    assert {poll for _, poll in polls} == {GetPool(polls[0][1].roster, pool_bitmap([1]))}
    in_time = committed_peer(adversary="curious")
    in_time.run(DEADLINES.exchange)
    assert {send.to for send in driver.sent(Call)} == {send.to for send in in_time.sent(Call)}


def test_a_peer_is_ready_again_after_the_time_for_any_call_and_stores_before_it_says_so():
    driver = peer_that_is_behind()
    polls = polls_while_told(driver, CallAgain(0.0), until=BACK_AT + 5.0)
    ready_from = BACK_AT + TIME_FOR_ANY_CALL
    for now, poll in polls:
        assert isinstance(poll, ReadyAgain) == (now >= ready_from)
    now, last = polls[-1]
    assert last.seconds == pytest.approx(now - ready_from)
    assert len(driver.persisted(Claimed)) == sum(isinstance(send.message, ReadyAgain) for send in driver.sent(GetPool))


def test_a_peer_that_is_behind_abstains_even_from_a_pool_that_names_it():
    driver = peer_that_is_behind()
    answer_calls(driver)
    driver.answer(driver.await_request(GetPool), PoolReply(0.0, pool_bitmap()), driver.now)
    assert driver.await_request(Report).message.sealed == b""
