"""The rule for repeating requests: it repeats lost ones soon, and leaves those alone that wait in a queue."""

import asyncio
from collections import Counter

import pytest
from support.rounds.driver import Driver
from support.rounds.hand_driven_round import address
from support.soak import retry_storms

from p2p_labeldp.errors import DeadlineExceeded, PeerUnreachable
from p2p_labeldp.network.manifest_request import fetch_manifest
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.messages import Done, GetManifest, ManifestReply, Refusal
from p2p_labeldp.protocol.peer.state import Participant
from p2p_labeldp.runtime import retries, waiting
from p2p_labeldp.runtime.machine import StateMachine
from p2p_labeldp.runtime.outgoing import Transit
from p2p_labeldp.runtime.retries import Retries, RetryPolicy


class Caller(StateMachine):
    name, over, start, receive, close = "caller", False, None, None, None


class Requests(Driver):
    """Requests to ``count`` members that begin at the time 0, with a beat of 1 s."""

    def __init__(self, count, **settings):
        super().__init__(Caller())
        self.retries, self.results, self.hurry = (
            Retries(self.machine, "beat", RetryPolicy(beat=1.0, **settings)),
            [],
            [],
        )
        for number in range(count):
            made = address(number), Done(), lambda reply, *_: self.results.append(reply)
            self.hurry.append(self.retries.add(lambda made=made: made, 0.0))
        self.settle()

    def tries(self, number):
        return [send for send in self.sent(Done) if send.to == address(number)]

    def moments(self, number, *, since=1, until):
        """Returns the beats on which the request to a member is repeated."""
        found = []
        for now in range(since, until + 1):
            before = len(self.tries(number))
            self.run(now)
            found += [now] * (len(self.tries(number)) - before)
        return found


def test_a_silent_request_is_repeated_after_a_long_pause_and_on_the_last_beat():
    assert Requests(2, patience=9.0, until=19.5).moments(0, until=30) == [9, 12, 15, 18, 19]


@pytest.mark.parametrize(("reply_at", "moments"), [(0.1, [1, 2, 3, 4, 5, 6]), (1.9, [3, 6])])
def test_an_overtaken_request_is_repeated_at_the_speed_of_the_replies(reply_at, moments):
    driver = Requests(2)
    driver.answer(driver.tries(1)[0], Done(), reply_at)
    assert driver.moments(0, since=int(reply_at) + 1, until=6) == moments


def test_a_reply_to_an_earlier_try_overtakes_nothing():
    driver = Requests(1)
    driver.answer(driver.tries(0)[0], Refusal("not_yet", retry=True), 0.1)
    assert driver.moments(0, until=12) == [1, 11]


def test_nothing_is_repeated_while_a_queue_is_worked_off():
    driver = Requests(120)
    for number in range(120):
        driver.answer(driver.tries(number)[0], Done(), 0.1 * (number + 1))
    assert len(driver.sent(Done)) == 120
    assert driver.machine.wake_at() is None


def test_a_failed_request_goes_before_later_ones_although_the_send_queue_is_always_full():
    driver = Requests(1)
    driver.machine.queue_quota = 1
    driver.machine.failed(driver.tries(0)[0].send_id, "unreachable", 0.0)
    for now in range(6):
        made = address(now + 1), Done(), lambda *_: None
        driver.retries.add(lambda made=made: made, now)
        if now:
            driver.machine.moved(driver.sent(Done)[-1].send_id, Transit.SENT, now)
        driver.settle()
        driver.run(now + 1)
    assert [send.to for send in driver.sent(Done)] == [address(number) for number in (0, 1, 0, 2, 3, 4, 5)]


def test_a_member_that_is_gone_gets_few_tries_and_holds_few_connections():
    driver = Requests(2)
    driver.answer(driver.tries(1)[0], Done(), 0.1)
    moments = [0, *driver.moments(0, until=90)]
    assert moments == [*range(13), *range(16, 61, 4), 70, 80, 90]  # for a minute, its silence may be loss
    ends = [(at, at + send.timeout) for at, send in zip(moments, driver.tries(0), strict=True)]
    assert max(sum(at <= now < end for at, end in ends) for now in range(90)) <= 4


def refused_for_ten_minutes():
    """Returns the driver of a request that has been refused for the moment, whenever it was sent."""
    driver = Requests(1, kinds=1, patience=3.0)
    for now in range(600):
        sent = len(driver.tries(0))
        driver.run(now)
        for attempt in driver.tries(0)[sent if now else 0 :]:
            driver.answer(attempt, Refusal("not_yet", retry=True), now)
    return driver


def test_a_lost_attempt_is_retried_soon_however_long_the_sender_has_waited():
    driver = refused_for_ten_minutes()
    assert len(driver.tries(0)) < 70
    first, second, *later = driver.moments(0, since=600, until=1200)
    assert second - first == 3
    assert len([moment for moment in later if moment < first + waiting.LOSS_SECONDS]) >= 20
    assert later[-1] - later[-2] == waiting.QUIET_SECONDS


def test_the_first_final_reply_counts_even_if_it_belongs_to_an_earlier_try():
    driver = Requests(1)
    driver.run(10.0)
    first, second = driver.tries(0)
    driver.answer(first, Done(), 11.0)
    driver.answer(second, Refusal("too_late"), 11.5)
    assert (driver.results, driver.machine.wake_at()) == ([Done()], None)


def test_silent_members_do_not_keep_waiting_requests_from_their_turn():
    driver = Requests(6, at_once=2)
    assert len(driver.sent(Done)) == 2
    driver.run(20.0)
    assert Counter(send.to for send in driver.sent(Done)) == {address(number): 1 for number in range(6)}


def test_a_member_that_shows_itself_gets_one_try_at_once_but_not_one_for_every_sign():
    """Two members whose replies are lost would otherwise call each other as fast as the network carries calls."""
    driver = Requests(1, kinds=2)
    driver.moments(0, until=300)
    before, added = len(driver.tries(0)), []
    for now in (300.1, 300.2, 300.3, 359.0, 360.2, 360.3):
        driver.hurry[0](now)
        driver.settle()
        added.append(len(driver.tries(0)) - before)
    assert added == [1, 1, 1, 1, 2, 2]


class Learner:
    """A client whose requests are lost, except for try number ``answered``. It gets its reply once five have left."""

    def __init__(self, answered):
        self.answered, self.tries, self.five = answered, 0, asyncio.Event()

    async def post(self, *_, timeout, on_move):
        on_move(Transit.SENT)
        self.tries += 1
        if self.tries == 5:
            self.five.set()
        if self.tries != self.answered:
            await asyncio.sleep(timeout)
            raise DeadlineExceeded("lost")
        await self.five.wait()
        return wire.encode(ManifestReply(b"", 1.0))


@pytest.mark.medium
async def test_a_silent_request_for_the_manifest_is_repeated_while_earlier_tries_stay_open(monkeypatch):
    monkeypatch.setattr(retries, "silence", lambda _tries: 0.01)
    monkeypatch.setattr("p2p_labeldp.network.manifest_request.SILENT_SECONDS", 0.0)
    told, request = [], GetManifest("peer", 1)
    reply = await fetch_manifest(Learner(1), None, address(0), request, patience=600, waiting=told.append)
    assert (reply.elapsed, len(told)) == (1.0, 1)
    with pytest.raises(PeerUnreachable, match="no manifest"):
        await fetch_manifest(Learner(None), None, address(0), request, patience=0.05)


@pytest.mark.slow
@pytest.mark.parametrize(("model", "seconds"), [("learner", 0.016), ("computer", 0.0019)])
def test_in_a_storm_all_peers_agree_on_their_pools_and_report(model, seconds):
    assert retry_storms.Storm(retry_storms.study(), model, seconds, "curious").reports == 455


@pytest.mark.slow
def test_a_short_pause_before_a_retry_would_lose_most_reports_of_that_storm(monkeypatch):
    monkeypatch.setattr(retries, "silence", lambda *_: 2.0)
    assert retry_storms.Storm(retry_storms.study(), "learner", 0.016, "curious").reports < 455 / 2


@pytest.mark.slow
def test_polls_wait_for_a_slow_learner_because_its_queue_would_otherwise_keep_all_reports_out(monkeypatch):
    demo = retry_storms.study()
    assert retry_storms.Storm(demo, "learner", 0.02, "curious").reports > 455 / 2
    monkeypatch.setattr(Participant, "_note_reply_time", lambda *_: None)
    assert retry_storms.Storm(demo, "learner", 0.02, "curious").reports < 455 / 4
