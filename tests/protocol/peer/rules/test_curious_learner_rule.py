"""Against a curious learner, a peer says that it is ready only if it could answer every member that selected it.

Otherwise it would have answered only some of them, and their reports would show who had called early.
"""

import pytest
from support.rounds import one_cluster
from support.rounds.hand_driven_exchange import answer_calls, channel_from, pool_bitmap
from support.rounds.hand_driven_round import DEADLINES, committed_peer, keys, peer_given_roster, restarted_peer, roster
from support.rounds.one_cluster import IDS, LAST, SIZE, Cluster

from p2p_labeldp.events import Flipped
from p2p_labeldp.protocol.messages import Call, GetPool
from p2p_labeldp.protocol.peer.rules.curious_calls import CuriousCalls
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


def test_a_peer_that_restarts_too_late_calls_all_members_and_claims_only_those_that_answer():
    driver = restarted_peer(committed_peer(adversary="curious"), DEADLINES.exchange + 1.0)
    answer_calls(driver, silent=[4])
    assert driver.await_request(GetPool).message.reach == pool_bitmap((1, 2, 3, 5))


def claims_of_a_peer_that_catches_up(selected):
    """Peer 0 is suspended after its single call, and the last member goes away meanwhile."""
    cluster = Cluster("curious", selections=[selected] * SIZE, patience=3600)
    pause_at = one_cluster.DEADLINES.exchange - 3.01
    cluster.play(until=pause_at)
    assert any(call.sender == 0 for call in cluster.messages_in_view(Call))
    cluster.network.stop(IDS[0], 5.0)
    cluster.network.at(pause_at + 1.0, cluster.network.kill, IDS[LAST])
    cluster.play(until=pause_at + 60.0)
    return {event.claim for event in cluster.events_of(0, Claimed)}


def test_the_claim_of_a_peer_that_catches_up_does_not_show_its_single_call():
    assert claims_of_a_peer_that_catches_up(LAST) == claims_of_a_peer_that_catches_up(1) == {b"\x7f"}


def test_a_peer_that_kept_the_answer_to_its_single_call_would_show_its_selection(monkeypatch):
    def keep_the_answer(self, now):
        self.stop()
        self.calls_everyone = True
        self.begin(now)

    monkeypatch.setattr(CuriousCalls, "call_everyone", keep_the_answer)
    assert claims_of_a_peer_that_catches_up(LAST) != claims_of_a_peer_that_catches_up(1)
