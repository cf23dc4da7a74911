"""A key that has missed the end of a round goes on to the next one, and its old answer stays with its question."""

import asyncio
import functools
import re
import sqlite3
import warnings
from contextlib import closing

import msgspec
import pytest
from support.network import own_clock
from support.network.free_ports import free_ports
from support.network.weekly_rounds import (
    CLASSES,
    FREE_PORT,
    IN_A_SUM,
    MASKED,
    MONTH,
    RELAYED,
    ROWS,
    Organiser,
    is_kept_out,
    own_state,
)

from p2p_labeldp import ConfigurationError, open_round, take_part
from p2p_labeldp.errors import PeerUnreachable, PrivacyError
from p2p_labeldp.events import Asked, Ended, Joined, Reported
from p2p_labeldp.protocol import stored_events
from p2p_labeldp.protocol.peer import restart
from p2p_labeldp.protocol.stored_events import Offered
from p2p_labeldp.runtime.sockets.http import HttpClient

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def _own_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def with_open_round(test):
    """Runs a test with an ``Organiser`` whose first round asks ``mood``, in place of its first argument."""

    async def play(**fixtures):
        async with Organiser() as organiser:
            await organiser.open(question="mood")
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


@pytest.mark.parametrize("days_away", [0, 30])
@with_open_round
async def test_a_repeated_question_gets_the_kept_answer(organiser, days_away):
    await organiser.call("week-1")
    await organiser.aclose()
    own_clock.skip(days_away * 86_400)
    await organiser.open(question="mood")
    assert (await organiser.until_the_end("week-1")).outcome == "reported"


@pytest.mark.parametrize(
    "changes",
    [{"question": None}, {"question": "pay"}, {"key": "another.key"}, {"classes": [1, 2, 3, 4]}],
    ids=["no name", "another name", "another learner", "other classes"],
)
@with_open_round
async def test_another_question_gets_only_an_answer_with_a_new_id(organiser, changes):
    await organiser.call("week-1")
    await organiser.open(**{"question": "mood"} | changes)
    classes = changes.get("classes", CLASSES)
    for _ in range(2):
        heard = []
        ended = await organiser.call("week-1", classes=classes, on_event=heard.append)
        assert is_kept_out(ended)
        assert ended.cause.endswith("give your answer to it with a new label_id")
        assert not any(isinstance(event, Joined) for event in heard)
    assert (await organiser.call("week-2", classes=classes)).outcome == "waiting"


@with_open_round
async def test_rounds_without_a_name_never_ask_the_same_question(organiser):
    await organiser.open()
    await organiser.call("week-1")
    await organiser.open()
    assert is_kept_out(await organiser.call("week-1"))


async def test_a_named_question_needs_a_key():
    with pytest.raises(ConfigurationError, match=r"key: missing; exchange\.question"):
        async with open_round([[0.0]] * 30, classes=[0, 1], listen="127.0.0.1:0", settings={"exchange.question": "a"}):
            pass


@with_open_round
async def test_a_refused_answer_still_enters_a_later_repeat_of_its_own_question(organiser):
    await organiser.call("week-1")
    await organiser.open(question="pay")
    assert is_kept_out(await organiser.call("week-1"))
    await organiser.open(question="mood")
    assert (await organiser.until_the_end("week-1")).outcome == "reported"


@with_open_round
async def test_a_call_to_the_wrong_learner_does_not_cost_the_place_in_a_round(organiser):
    await organiser.call("week-1")
    async with Organiser() as other:
        await other.open(key="another.key", question="mood")
        assert is_kept_out(await other.call("week-1"))
    assert (await organiser.until_the_end("week-1")).outcome == "reported"


@with_open_round
async def test_an_answer_that_is_given_early_is_kept_for_the_next_round(organiser):
    assert (await organiser.until_the_end("week-1")).outcome == "reported"
    with pytest.raises(ConfigurationError, match="has reported 'week-1' in the same round"):
        await organiser.call("week-2")
    await organiser.open()
    assert (await organiser.call("week-2")).outcome == "waiting"


@with_open_round
async def test_leaving_has_a_code_if_there_is_no_round_of_that_learner(organiser):
    for learner in organiser.address, "ab" * 32 + organiser.address[64:]:
        with pytest.raises(ConfigurationError) as caught:
            await organiser.call("week-1", None, learner=learner, leave=True)
        assert caught.value.code == "never joined"
        await organiser.call("week-1")


@with_open_round
async def test_the_old_address_does_not_reach_a_learner_with_a_new_key(organiser):
    await organiser.call("week-1")
    old_id = organiser.address[:64]
    await organiser.open(key="another.key")
    heard = []
    ended = await organiser.call("week-1", learner=old_id + organiser.address[64:], on_event=heard.append)
    assert (ended.outcome, ended.spent) == ("waiting", False)
    assert not any(isinstance(event, Joined) for event in heard)


async def come_late(organiser):
    await organiser.let_others_visit()
    await take_part(ROWS[0], 1, classes=CLASSES, learner=organiser.address, key="third.key", once=True)
    assert (await organiser.call("week-1")).outcome == "late"


async def refuse(organiser):
    assert (await organiser.call("week-1", mechanism="masked_counts")).outcome == "refused"


async def give_a_wrong_row(organiser):
    with pytest.raises(ConfigurationError, match=r"^features"):
        await take_part(
            {"no such column": "x"}, 1, classes=CLASSES, learner=organiser.address, key="own.key", label_id="week-1"
        )


async def leave(organiser):
    await organiser.call("week-1")
    assert not (await organiser.call("week-1", None, leave=True)).spent


async def be_interrupted(organiser):
    await interrupt_at(Joined, organiser, "week-1", once=False)


async def be_stopped(organiser):
    await interrupt_at(Joined, organiser, "week-1", listen=FREE_PORT, resumable=False)


async def answer_another_question_later(organiser):
    await organiser.call("week-1")
    await organiser.open()
    assert (await organiser.until_the_end("week-2")).outcome == "reported"


@pytest.mark.parametrize(
    "miss", [come_late, refuse, give_a_wrong_row, leave, be_interrupted, be_stopped, answer_another_question_later]
)
@with_open_round
async def test_an_answer_stays_with_its_question_however_its_round_has_ended(organiser, miss):
    await miss(organiser)
    await organiser.open()
    assert is_kept_out(await organiser.call("week-1"))
    await organiser.open(question="mood")
    assert (await organiser.call("week-1")).outcome == "waiting"


def write_as_version_0_15(*, first_round):
    """Replaces the person's record of a first round by that of 0.15.0, which has no tag."""
    with own_state() as store:
        [offer] = [event for event in store.facts() if isinstance(event, Offered)]
    fields = msgspec.msgpack.decode(stored_events.encode(offer)) | {"round_id": first_round or offer.round_id}
    del fields["question"]
    with closing(sqlite3.connect("own.key.state", isolation_level=None)) as file:
        file.execute("UPDATE log SET fact = ? WHERE kind = 'Offered'", (msgspec.msgpack.encode(fields),))


@with_open_round
async def test_a_state_file_without_tags_keeps_its_answer_out_of_every_other_round(organiser):
    await organiser.call("week-1")
    write_as_version_0_15(first_round=None)
    await organiser.open(question="mood")
    assert is_kept_out(await organiser.call("week-1"))


@with_open_round
async def test_a_round_that_an_earlier_version_has_joined_is_continued(organiser):
    await organiser.call("week-1")
    write_as_version_0_15(first_round=bytes(32))
    assert (await organiser.until_the_end("week-1")).outcome == "reported"


@pytest.mark.parametrize("weeks_between", [0, 1])
@with_open_round
async def test_a_state_file_without_first_rounds_refuses_by_its_last_round(organiser, weeks_between):
    """Version 0.14.0 wrote such files."""
    await organiser.call("week-1")
    with closing(sqlite3.connect("own.key.state", isolation_level=None)) as file:
        file.execute("DELETE FROM log WHERE kind = 'Offered'")
    for _ in range(weeks_between):
        await organiser.open()
        await organiser.call("week-2")
    await organiser.open()
    assert is_kept_out(await organiser.call("week-1"))


@pytest.mark.parametrize("is_spent", [False, True])
@with_open_round
async def test_a_replaced_round_does_not_block_the_next_question(organiser, is_spent, caplog):
    await (organiser.until_spent if is_spent else organiser.call)("week-1")
    await organiser.open()
    assert (await organiser.until_the_end("week-2")).outcome == "reported"
    assert ("'week-1' is over, and that label counts as released" in caplog.text) == is_spent
    await organiser.open()
    assert (await organiser.call("week-1")).reason == ("label_spent" if is_spent else "policy")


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


async def replace_learner_at_its_place(organiser, *, is_spent):
    """Lets the person join a round, whose host and port another learner then takes. Returns the first address."""
    place = f"127.0.0.1:{free_ports(1)[0]}"
    await organiser.open(key="first.key", listen=place)
    await (organiser.until_spent if is_spent else organiser.call)("week-1")
    first_address = organiser.address
    await organiser.open(key="second.key", listen=place)
    return first_address


@with_open_round
async def test_a_free_peer_moves_on_to_another_learner_at_its_place_and_the_old_answer_does_not(organiser):
    await replace_learner_at_its_place(organiser, is_spent=False)
    assert (await organiser.until_the_end("week-2")).outcome == "reported"
    await organiser.open(key="third.key")
    assert is_kept_out(await organiser.call("week-1"))
    with own_state() as store:
        assert (len(store.ledger().rounds("week-1")), len(store.ledger().rounds("week-2"))) == (0, 1)


@with_open_round
async def test_the_old_answer_stays_out_of_the_round_of_another_learner_at_its_place(organiser):
    await replace_learner_at_its_place(organiser, is_spent=False)
    assert is_kept_out(await organiser.call("week-1"))
    with own_state() as store:
        assert restart.read(store.facts()).ended is None  # its learner may return


@pytest.mark.parametrize("obstacle", ["a roster", "silence", "another place", "the old id"])
@with_open_round
async def test_a_peer_does_not_move_on(organiser, obstacle):
    first_address = await replace_learner_at_its_place(organiser, is_spent=obstacle == "a roster")
    if obstacle == "silence":
        await organiser.aclose()
    elif obstacle == "another place":
        await organiser.open(key="third.key")
    with own_state() as store:
        before = store.facts()
    with pytest.raises(ConfigurationError, match="leave=True, label_id='week-1'"):
        await organiser.call("week-2", learner=first_address if obstacle == "the old id" else organiser.address)
    with own_state() as store:
        assert store.facts() == before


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
    await organiser.open(settings=MASKED, question="mood")
    await interrupt_at(Joined, organiser, "week-1", **IN_A_SUM)
    await organiser.open(settings=MASKED)
    assert is_kept_out(await organiser.call("week-1", **IN_A_SUM))
    await organiser.open(settings=MASKED, question="mood")
    others = [asyncio.create_task(organiser.other(place, **IN_A_SUM)) for place in (1, 2)]
    assert (await organiser.call(label_id, **IN_A_SUM)).outcome == "reported"
    await asyncio.wait(others)


# -- a peer that keeps running while its round is replaced -----------------------------------------------------------


async def sleep_through_a_round(organiser, monkeypatch, *, days=0, settings=RELAYED, question, until=Joined, **changes):
    """Cuts the person's peer off until the next round is open. Returns its task, and the events that it publishes."""
    listen = f"127.0.0.1:{free_ports(1)[0]}"
    await organiser.open(question="mood", listen=listen, settings=settings)
    heard = []
    task = asyncio.create_task(organiser.call("week-1", once=False, on_event=heard.append, **changes))
    while not any(isinstance(event, until) for event in heard):
        await (asyncio.sleep(1) if until is Joined else organiser.let_others_visit())
    await asyncio.sleep(1)

    async def fail(*_arguments, **_options):
        raise PeerUnreachable("the network is down")

    with monkeypatch.context() as patch:
        patch.setattr(HttpClient, "post", fail)
        await organiser.aclose()
        own_clock.skip(days * 86_400)
        await organiser.open(question=question, listen=listen, settings=settings)
    return task, heard


SLEEPERS = {
    "without a port": {},
    "with a port": {"listen": FREE_PORT},
    "in a masked sum": {**IN_A_SUM, "settings": MASKED},
    "beyond the limit": {"days": 30},
    "with a port, beyond the limit": {"listen": FREE_PORT, "days": 30},
}


@pytest.mark.parametrize("sleeper", SLEEPERS)
@with_open_round
async def test_a_peer_that_wakes_in_a_repeat_reports_in_it(organiser, monkeypatch, sleeper):
    task, heard = await sleep_through_a_round(organiser, monkeypatch, question="mood", **SLEEPERS[sleeper])
    own = IN_A_SUM if sleeper == "in a masked sum" else {"listen": FREE_PORT}
    others = [asyncio.create_task(organiser.other(place, **own)) for place in (1, 2)]
    assert (await task).outcome == "reported"
    assert [type(event) for event in heard if isinstance(event, Joined | Ended)] == [Joined, Joined, Ended]
    with own_state() as store:
        assert len(store.ledger().rounds("week-1")) == 1
    await asyncio.wait(others)


@pytest.mark.parametrize("sleeper", SLEEPERS)
@with_open_round
async def test_a_peer_that_wakes_in_another_question_is_late(organiser, monkeypatch, sleeper):
    task, _ = await sleep_through_a_round(organiser, monkeypatch, question="pay", **SLEEPERS[sleeper])
    ended = await task
    assert (ended.outcome, ended.spent) == ("late", False)
    assert ended.cause.endswith("the learner has opened another, which does not say that it asks the same question")


@with_open_round
async def test_a_peer_that_wakes_with_a_spent_label_joins_no_repeat(organiser, monkeypatch):
    task, heard = await sleep_through_a_round(organiser, monkeypatch, question="mood", until=Asked)
    ended = await task
    assert (ended.reason, ended.spent) == ("no_pool", True)
    assert sum(isinstance(event, Joined) for event in heard) == 1


@with_open_round
async def test_a_second_release_is_allowed_only_for_the_round_that_its_owner_has_started(organiser, monkeypatch):
    await organiser.until_spent("week-1")
    again = {"another_roster": True, "max_epsilon": 10.0}
    task, heard = await sleep_through_a_round(organiser, monkeypatch, question="mood", **again)
    assert (await asyncio.wait_for(task, 600)).outcome == "late"
    assert sum(isinstance(event, Joined) for event in heard) == 1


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
        await organiser.call("week-1", None, **IN_A_SUM, label_budget=100.0)


@with_open_round
async def test_a_masked_sum_needs_no_label_once_its_vector_is_stored(organiser):
    await organiser.open(settings=MASKED)
    others = [asyncio.create_task(organiser.other(place, **IN_A_SUM)) for place in (1, 2)]
    await interrupt_at(Reported, organiser, "week-1", **IN_A_SUM)
    assert (await organiser.call("week-1", None, **IN_A_SUM)).spent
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
        for row in ROWS[0], [1e6]:
            call = take_part(row, 1, learner=organiser.address, **own)
            if start == "wait_for":
                call = asyncio.wait_for(call, None)
            await (asyncio.create_task(call) if start == "task" else call)
            await organiser.open(question="mood")
    files = [one.filename for one in caught if re.search("^a new key|uses its numbers as they are", str(one.message))]
    assert len(files) == 2
    assert all(file.endswith("take_part.py" if start == "task" else "test_next_question.py") for file in files)


@pytest.mark.filterwarnings("ignore")
@with_open_round
async def test_a_row_with_an_index_is_refused_only_before_its_peer_has_joined(organiser):
    row = pytest.importorskip("pandas").Series(ROWS[0], index=["Unnamed: 0"])
    own = {"classes": CLASSES, "learner": organiser.address, "key": "own.key", "once": True}
    with pytest.raises(PrivacyError, match="is the index of a data frame"):
        await take_part(row, 1, **own)
    assert (await take_part(row, 1, keep="Unnamed: 0", **own)).outcome == "waiting"
    assert (await take_part(row, 1, **own)).outcome == "waiting"
