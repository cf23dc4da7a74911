"""What visitors and their learner do after accidents: wrong dates, missed ends, full disks and other learners."""

import asyncio
import time
from contextlib import closing, contextmanager, suppress
from functools import partial
from pathlib import Path
from unittest import mock

import msgspec
import pytest
from support.network import own_clock
from support.network.learner_keys import forget_question

from p2p_labeldp import open_round, take_part
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.network import options
from p2p_labeldp.network.store import Store
from p2p_labeldp.protocol import stored_events, wire
from p2p_labeldp.protocol.learner import silence
from p2p_labeldp.protocol.messages import GetManifest, Post, Refusal, Report
from p2p_labeldp.protocol.stored_events import AskedFor, Closed, Departed, JoinedAs, Waited
from p2p_labeldp.reports import summary
from p2p_labeldp.results.result import infer_engine
from p2p_labeldp.runtime.sockets.http import HttpClient, HttpServer, posting

pytestmark = pytest.mark.slow

ROWS, DAY = [[0.0], [1.0], [2.0]], 86_400


@pytest.fixture(autouse=True)
def _own_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in ("http_proxy", "HTTP_PROXY"):
        monkeypatch.delenv(name, raising=False)


def learner(key="learner.key", mail=3600, peers=3):
    settings = {"clusters.minimum_size": 3, "exchange.mail": mail}
    given = {"classes": [0, 1], "epsilon": 1.0, "listen": "127.0.0.1:0", "peers": peers, "clusters": 1}
    return open_round(ROWS, key=key, resumable=True, settings=settings, **given)


def visit(opened, number=0, **more):
    return take_part([number], 1, classes=[0, 1], learner=opened.address, key=f"{number}.key", once=True, **more)


async def visits(opened, turns):
    """Lets all peers visit so often, and returns their last outcomes."""
    return [(await visit(opened, number)).outcome for number in [0, 1, 2] * turns][-3:]


async def interrupted():
    """Returns a learner that is down after all labels were spent."""
    with suppress(InterruptedError):
        async with learner() as opened:
            await visits(opened, 2)
            raise InterruptedError
    return opened


@contextmanager
def later(seconds):
    """Moves the wall clock of all parties that start in the block."""
    right = time.time
    with (
        mock.patch.object(time, "time", lambda: right() + seconds),  # noqa: PT008  the clock goes on
        mock.patch.dict(HttpServer.__init__.__kwdefaults__, wall_clock=lambda: time.time()),
        mock.patch.dict(HttpClient.__init__.__kwdefaults__, wall_clock=lambda: time.time()),
    ):
        yield


def stored(name):
    with closing(Store(Path(f"{name}.key.state"), peer_id=options.keys_of(f"{name}.key")[1])) as store:
        return store.facts()


def has_secrets(number=0):
    return any(isinstance(event, AskedFor) or getattr(event, "round_secret", b"") for event in stored(number))


@pytest.mark.parametrize("days", [0.9, 40], ids=["within the limit", "beyond it"])
@own_clock.on_own_clock
async def test_a_start_with_a_wrong_date_loses_nothing(days, caplog):
    with suppress(InterruptedError):
        async with learner() as opened:
            await (visit(opened) if days < 1 else visits(opened, 2))
            raise InterruptedError
    before = stored("learner")
    with later(days * DAY), suppress(InterruptedError):
        async with learner():
            await asyncio.sleep(30)
            raise InterruptedError
    assert stored("learner") == before
    assert "If the clock is wrong, set it" in caplog.text
    async with learner() as opened:
        assert await visits(opened, 6) == ["reported"] * 3


@own_clock.on_own_clock
async def test_after_a_long_outage_the_first_visit_continues_the_round():
    await interrupted()
    with later(7200):
        async with learner() as opened:
            assert (await visit(opened)).cause == ""
            assert await visits(opened, 4) == ["reported"] * 3


@own_clock.on_own_clock
async def test_only_a_member_confirms_that_the_limit_has_passed():
    await interrupted()
    with later(40 * DAY):
        async with learner() as opened:
            result = asyncio.create_task(opened.result())
            await visit(opened, 7)
            assert not result.done()
            await visit(opened)
            assert (await result).result.complete


@own_clock.on_own_clock
async def test_a_learner_whose_members_have_all_ended_needs_no_confirmation():
    usual = Store.__call__

    def full(store, event):
        if isinstance(event, Closed):
            raise OSError("full")
        usual(store, event)

    with mock.patch.object(Store, "__call__", full), suppress(OSError):
        async with learner() as opened:
            await visits(opened, 6)
    with later(40 * DAY):
        async with learner() as opened:
            assert (await opened.result()).result.outcomes == {"reported": 3}


@own_clock.on_own_clock
async def test_a_peer_that_returns_after_the_limit_erases_its_secrets_without_a_learner():
    gone = await interrupted()
    failed = await visit(gone)
    assert has_secrets()
    with later(failed.over_by.timestamp() - time.time() + 600):
        ended = await visit(gone)
    assert not has_secrets()
    assert (ended.outcome, ended.return_by) == ("failed", None)
    assert ended.cause.startswith("the round has ended")


@pytest.mark.parametrize(("own", "theirs", "keeps"), [(40, 0, True), (0, 40, True), (40.01, 40, False)])
@own_clock.on_own_clock
async def test_after_a_refused_clock_it_erases_them_only_if_both_clocks_are_beyond_the_limit(own, theirs, keeps):
    await interrupted()
    right = time.time
    with mock.patch.dict(HttpServer.__init__.__kwdefaults__, wall_clock=lambda: right() + theirs * DAY):
        async with learner() as opened:
            with later(own * DAY):
                ended = await visit(opened)
    assert (ended.outcome == "waiting", has_secrets()) == (keeps, keeps)


@pytest.mark.parametrize("has_id", [True, False], ids=["today", "0.5.0"])
@own_clock.on_own_clock
async def test_a_stored_outcome_is_repeated_only_for_its_own_round(has_id, monkeypatch):
    usual = stored_events.encode

    def without_id(event):
        return usual(msgspec.structs.replace(event, learner=b"") if isinstance(event, JoinedAs) else event)

    monkeypatch.setattr(stored_events, "encode", usual if has_id else without_id)
    async with learner() as first:
        await visits(first, 6)
    for key in ("other.key", "learner.key"):
        forget_question(key)
        async with learner(key) as second:
            assert (await visit(second)).reason == "label_spent"
        again = await visit(second, another_roster=True)  # now it is down
        assert (again.outcome, again.earlier) == (("unreachable", False) if key == "other.key" else ("reported", True))


@pytest.mark.parametrize(("kind", "status", "number"), [(GetManifest, 502, 0), (Post, 413, 0), (GetManifest, 302, 7)])
@own_clock.on_own_clock
async def test_the_cause_of_a_failed_visit_names_the_status_of_a_gateway(kind, status, number, monkeypatch):
    usual = posting.post

    async def post(*request, **more):
        return posting.Answer(status, {}, b"") if wire.kind_of(request[-1]) is kind else await usual(*request, **more)

    async with learner() as opened:
        await visits(opened, 2)
        monkeypatch.setattr(posting, "post", post)
        assert f"login page (HTTP status {status})" in (await visit(opened, number)).cause


@own_clock.on_own_clock
async def test_a_peer_that_cannot_store_its_state_is_told_to_come_back():
    async with learner() as opened:
        await visits(opened, 1)
        with mock.patch.object(Store, "__call__", side_effect=OSError("full")):
            failed = await visit(opened)
        assert failed.cause == "this peer can't store its state: full"
        assert failed.return_by is not None
        assert await visits(opened, 6) == ["reported"] * 3


def test_open_round_tells_a_missing_visitor_after_its_result():
    async def play():
        async with learner(mail=60, peers=4) as opened:
            await visit(opened, 3)
            stay = partial(take_part, label=1, classes=[0, 1], learner=opened.address)
            await asyncio.gather(*(stay([number], key=f"{number}.key") for number in range(3)))
            await opened.result()
            assert (await visit(opened, 3)).outcome == "late"

    own_clock.run(play(), step=0.25, limit=3000.0)


@pytest.mark.parametrize(("turns", "reason"), [(1, "not_ready"), (2, "not_ready"), (6, "no_receipt")])
@own_clock.on_own_clock
async def test_a_peer_leaves_with_the_same_notice_at_every_step(turns, reason, monkeypatch):
    usual, sent = posting.post, []

    async def post(*request, **more):
        sent.append(wire.decode(request[-1]))
        return posting.Answer(502, {}, b"") if isinstance(sent[-1], Report) else await usual(*request, **more)

    monkeypatch.setattr(posting, "post", post)
    monkeypatch.setattr("p2p_labeldp.network.visits.MAX_VISIT_SECONDS", 2.0)
    async with learner() as opened:
        await visits(opened, turns)
        assert has_secrets()
        sent.clear()
        left = await visit(opened, leave=True)
        assert sent == [Refusal("left")]
        assert (left.reason, left.spent, has_secrets()) == (reason, turns > 1, False)
        assert left.cause.endswith("the learner was told")
        assert await visit(opened) == left  # a forgotten scheduler does not bring it back


@own_clock.on_own_clock
async def test_leaving_needs_no_learner_and_its_notice_can_be_repeated():
    gone = await interrupted()
    assert "could not be told" in (await visit(gone, leave=True)).cause
    assert not has_secrets()
    with suppress(InterruptedError):
        async with learner() as opened:
            await visit(opened, leave=True)
            raise InterruptedError
    assert any(isinstance(event, Departed) for event in stored("learner"))


@own_clock.on_own_clock
async def test_only_a_joined_round_can_be_left():
    await interrupted()
    async with learner("other.key") as other:
        for number, more, field in (0, {}, "learner"), (7, {}, "leave"), (8, {"updates": True}, "leave"):
            with pytest.raises(ConfigurationError, match=f"^{field}: "):
                await visit(other, number, leave=True, **more)
    assert has_secrets()


@pytest.mark.parametrize("minimum", [3, 4], ids=["all have reported", "all have refused a small cluster"])
def test_a_learner_does_not_stay_for_visitors_that_know_their_outcome(minimum):
    async def play():
        settings = {"clusters.minimum_size": minimum, "exchange.mail": 60, "exchange.deadlines.join": 30}
        given = {"classes": [0, 1], "epsilon": 1.0, "listen": "127.0.0.1:0", "clusters": 1, "settings": settings}
        async with open_round([*ROWS, [3.0]], **given) as opened:
            await visits(opened, 1)
            await asyncio.sleep(40)
            assert "waiting" not in await visits(opened, 6)
            await opened.result()
            assert (await visit(opened, 7)).outcome == "unreachable"

    own_clock.run(play(), step=0.1, limit=300.0)


@own_clock.on_own_clock
@pytest.mark.parametrize(("limit", "reason"), [("max_epsilon", "policy"), ("label_budget", "label_spent")])
async def test_a_peer_that_must_refuse_a_second_roster_stays_out_until_it_has_the_named_limit(limit, reason):
    async with learner() as opened:
        assert await visits(opened, 8) == ["reported"] * 3
        repeated = await visit(opened, another_roster=True, **{limit: 1.0})
        assert repeated.outcome == "reported"
    async with learner("second.key") as opened:
        again = {"another_roster": True, "max_epsilon": 10.0}
        refused = await visit(opened, **again | {limit: 1.0})
        assert (refused.outcome, refused.reason, refused.spent) == ("refused", reason, True)
        needed = float(refused.cause.partition(f"needs at least {limit}=")[2])
        assert (await visit(opened, **again | {limit: needed})).outcome == "waiting"


@own_clock.on_own_clock
async def test_the_result_tells_refusals_from_silence():
    async with learner() as opened:
        for number in [0, 1, 2] * 2:
            await visit(opened, number, max_epsilon=0.5)
        done = await opened.result()
    assert done.result.turnout.missing == {"refused": 1, "turned_away": 2}
    assert "1 refused the roster or withdrew" in " ".join(repr(done).split())


@pytest.mark.parametrize("restarts", [False, True])
@own_clock.on_own_clock
async def test_a_result_counts_all_messages_of_the_learner_or_none(restarts):
    if restarts:
        await interrupted()
    async with learner() as opened:
        assert await visits(opened, 6) == ["reported"] * 3
        run = await opened.result()
    assert (run.result.messages is None, run.result.bytes is None) == (restarts, restarts)
    assert infer_engine(run.result) == "processes"
    assert bool(summary.messages_per_peer(run.result)) != restarts


@own_clock.on_own_clock
async def test_restarts_do_not_renew_the_wait_for_a_peer_to_confirm_the_date(monkeypatch):
    monkeypatch.setattr(silence, "_FIRST_STEP_SECONDS", 2.0)
    await interrupted()
    ages = [stored("learner")[-1].at]
    for _ in range(2):
        with later(40 * DAY), suppress(InterruptedError):
            async with learner():
                await asyncio.sleep(10)
                raise InterruptedError
        ages.append(stored("learner")[-1].at)
    assert [age - ages[0] for age in ages] == pytest.approx([0, 10, 20], abs=4.5)
    assert has_secrets("learner")


@own_clock.on_own_clock
async def test_the_wait_for_a_peer_to_confirm_the_date_counts_as_silence(monkeypatch):
    monkeypatch.setattr(silence, "_FIRST_STEP_SECONDS", 20.0)
    await interrupted()
    with later(0.1 * DAY), suppress(InterruptedError):
        async with learner() as opened:
            await asyncio.sleep(30)
            await visit(opened)
            raise InterruptedError
    assert next(event.seconds for event in stored("learner") if isinstance(event, Waited)) > 25
