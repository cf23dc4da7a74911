"""A key that has missed the end of a round goes on to the next one, and its old answer does not follow in silence."""

import asyncio
import functools
import sqlite3
import warnings
from contextlib import closing

import pytest
from support.network import own_clock
from support.network.weekly_rounds import CLASSES, FREE_PORT, MASKED, MONTH, ROWS, Organiser, own_state

from p2p_labeldp import ConfigurationError, take_part
from p2p_labeldp.events import Asked, Joined, Reported

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def _own_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def with_open_round(test):
    """Runs a test with an ``Organiser`` whose first round is open, in place of its first argument."""

    async def play(**fixtures):
        async with Organiser() as organiser:
            await organiser.open()
            await test(organiser, **fixtures)

    @functools.wraps(functools.partial(test, None))
    def timed(**fixtures):
        own_clock.run(play(**fixtures), step=0.1, limit=3 * MONTH)

    timed.__name__ = test.__name__
    return timed


async def interrupt_at(kind, organiser, label_id, **changes):
    """Cancels the person's peer when it has published an event of this kind."""
    seen = asyncio.Event()
    options = {"resumable": True, "on_event": lambda event: isinstance(event, kind) and seen.set(), **changes}
    task = asyncio.create_task(organiser.call(label_id, **options))
    await seen.wait()
    task.cancel()
    await asyncio.wait([task])


@pytest.mark.parametrize("key", ["learner.key", "another.key"])
@with_open_round
async def test_a_repeated_question_gets_the_kept_answer_with_one_warning(organiser, key):
    await organiser.call("week-1")
    assert not organiser.doubts
    await organiser.open(key=key)
    await organiser.call("week-1")
    [doubt] = organiser.doubts
    assert ("which has another learner" in str(doubt.message)) == (key == "another.key")
    assert (await organiser.until_the_end("week-1")).outcome == "reported"
    assert not organiser.doubts


@with_open_round
async def test_a_repeat_works_and_is_logged_if_warnings_are_errors(organiser, caplog):
    await organiser.call("week-1")
    await organiser.open()
    own = {"classes": CLASSES, "key": "own.key", "label_id": "week-1", "once": True}
    assert (await take_part(ROWS[0], 1, learner=organiser.address, **own)).outcome == "waiting"
    assert "cannot tell whether both ask the same question" in caplog.text


@with_open_round
async def test_the_old_call_does_not_join_a_round_with_other_classes(organiser):
    await organiser.call("week-1")
    await organiser.open(classes=[1, 2, 3, 4])
    ended = await organiser.call("week-1")
    assert (ended.outcome, ended.reason, ended.spent) == ("refused", "policy", False)
    await organiser.call("week-1", classes=[1, 2, 3, 4])  # the organiser may only have added a missing class
    assert "which has other classes" in str(organiser.doubts[0].message)


@with_open_round
async def test_the_old_address_does_not_reach_a_learner_with_a_new_key(organiser):
    await organiser.call("week-1")
    old_id = organiser.address[:64]
    await organiser.open(key="another.key")
    heard = []
    ended = await organiser.call("week-1", learner=old_id + organiser.address[64:], on_event=heard.append)
    assert (ended.outcome, ended.spent) == ("waiting", False)
    assert not any(isinstance(event, Joined) for event in heard)


@with_open_round
async def test_an_answer_that_came_too_late_for_its_round_is_remembered(organiser):
    await organiser.let_others_visit()
    await take_part(ROWS[0], 1, classes=CLASSES, learner=organiser.address, key="third.key", once=True)
    assert (await organiser.call("week-1")).outcome == "late"
    await organiser.open()
    await organiser.call("week-1")
    assert organiser.doubts


@pytest.mark.parametrize("weeks_between", [0, 1])
@with_open_round
async def test_a_state_file_without_first_rounds_warns_by_its_last_round(organiser, weeks_between):
    """Version 0.14.0 wrote such files."""
    await organiser.call("week-1")
    with closing(sqlite3.connect("own.key.state", isolation_level=None)) as file:
        file.execute("DELETE FROM log WHERE kind = 'Offered'")
    for _ in range(weeks_between):
        await organiser.open()
        await organiser.call("week-2")
    await organiser.open()
    await organiser.call("week-1")
    assert organiser.doubts


@pytest.mark.parametrize("is_spent", [False, True])
@with_open_round
async def test_a_replaced_round_does_not_block_the_next_question(organiser, is_spent, caplog):
    await (organiser.until_spent if is_spent else organiser.call)("week-1")
    await organiser.open()
    assert (await organiser.until_the_end("week-2")).outcome == "reported"
    assert ("'week-1' is over, and that label counts as released" in caplog.text) == is_spent
    await organiser.open()
    assert (await organiser.call("week-1")).reason == ("label_spent" if is_spent else None)


@pytest.mark.parametrize("way_out", ["leave", "wait"])
@with_open_round
async def test_a_round_of_another_learner_is_kept_until_it_is_left_or_has_expired(organiser, way_out):
    await organiser.until_spent("week-1")
    old_address = organiser.address
    await organiser.open(key="another.key")
    advice = f"leave=True, label_id='week-1' and the address of its learner, whose id is {old_address[:64]}$"
    with pytest.raises(ConfigurationError, match=advice) as caught:
        await organiser.call("week-2")
    assert caught.value.code == "unfinished round"
    if way_out == "leave":
        assert (await organiser.call("week-1", None, learner=old_address, leave=True)).spent
    else:
        await organiser.aclose()
        own_clock.skip(MONTH)
        await organiser.open(key="another.key")
    assert (await organiser.until_the_end("week-2")).outcome == "reported"


@pytest.mark.parametrize("is_silent", [False, True])
@with_open_round
async def test_a_wrong_label_id_changes_nothing_in_a_round_that_may_still_run(organiser, is_silent):
    await organiser.until_spent("week-1")
    with own_state() as store:
        before = store.facts()
    if is_silent:
        await organiser.aclose()
    with pytest.raises(ConfigurationError, match=r"call take_part with leave=True, label_id='week-1'$"):
        await organiser.call("week-l")
    with own_state() as store:
        assert store.facts() == before


@pytest.mark.parametrize("label_id", ["week-1", "week-2"])
@with_open_round
async def test_a_masked_sum_follows_the_same_rules(organiser, label_id):
    await organiser.open(settings=MASKED)
    await interrupt_at(Joined, organiser, "week-1", listen=FREE_PORT)
    await organiser.open(settings=MASKED)
    others = [asyncio.create_task(organiser.other(place, listen=FREE_PORT)) for place in (1, 2)]
    assert (await organiser.call(label_id, listen=FREE_PORT)).outcome == "reported"
    assert bool(organiser.doubts) == (label_id == "week-1")
    await asyncio.wait(others)


# -- without the true answer -----------------------------------------------------------------------------------------


@with_open_round
async def test_the_label_is_needed_only_until_its_flip_is_stored(organiser):
    await organiser.call("week-1")
    with pytest.raises(ConfigurationError, match=r"^label: none is given, but the state file has no release"):
        await organiser.call("week-1", None)
    await organiser.let_others_visit()
    await interrupt_at(Asked, organiser, "week-1", once=False)
    assert (await organiser.until_the_end("week-1", None)).outcome == "reported"


@with_open_round
async def test_a_stored_flip_does_not_stand_in_for_the_label_of_a_masked_sum(organiser):
    await organiser.until_spent("week-1")
    await organiser.open(settings=MASKED)
    with pytest.raises(ConfigurationError, match=r"^label: none is given"):
        await organiser.call("week-1", None, listen=FREE_PORT, label_budget=100.0)


@with_open_round
async def test_a_masked_sum_needs_no_label_once_its_vector_is_stored(organiser):
    await organiser.open(settings=MASKED)
    others = [asyncio.create_task(organiser.other(place, listen=FREE_PORT)) for place in (1, 2)]
    await interrupt_at(Reported, organiser, "week-1", listen=FREE_PORT)
    assert (await organiser.call("week-1", None, listen=FREE_PORT)).spent
    await asyncio.wait(others)


async def test_private_updates_always_need_the_label():
    with pytest.raises(ConfigurationError, match=r"^label: none is given, but every private update reads it"):
        await take_part(
            [0.0], None, classes=CLASSES, learner="00" * 32 + "@127.0.0.1:1", key="k", updates=True, max_local_epsilon=9
        )


# -- where a warning points ------------------------------------------------------------------------------------------


@pytest.mark.parametrize("start", ["await", "wait_for", "task"])
@with_open_round
async def test_a_warning_names_the_caller_or_else_take_part(organiser, start):
    """The first warning comes from ``take_part`` itself, and the last from a task that it has started."""
    own = {"classes": CLASSES, "key": "own.key", "once": True}
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        for _ in range(2):
            call = take_part(ROWS[0], 1, learner=organiser.address, **own)
            if start == "wait_for":
                call = asyncio.wait_for(call, None)
            await (asyncio.create_task(call) if start == "task" else call)
            await organiser.open()
    files = [one.filename for one in caught if str(one.message).startswith(("a new key", "the answer"))]
    assert len(files) == 2
    assert all(file.endswith("take_part.py" if start == "task" else "test_next_question.py") for file in files)
