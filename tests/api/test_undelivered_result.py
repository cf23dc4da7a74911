"""``open_round`` keeps the reports of spent labels until its caller has them."""

import asyncio
import errno
import os
import shutil
import tempfile
from contextlib import suppress
from pathlib import Path

import pytest
from support.network.own_clock import on_own_clock

from p2p_labeldp import ConfigurationError, open_round, take_part
from p2p_labeldp.network.store import Store
from p2p_labeldp.results.run_directory import RunDirectory

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore::UserWarning")]

ROWS = [[0.0], [1.0], [2.0]]
ANY_PORT = "127.0.0.1:0"
KINDS = {
    "labels": ({"clusters.minimum_size": 3}, {"listen": ANY_PORT}),
    "masked counts": (
        {"clusters.minimum_size": 3, "mechanism.kind": "masked_counts"},
        {"listen": ANY_PORT, "mechanism": "masked_counts"},
    ),
    "updates": ({"updates.rounds": 1, "updates.sampling_rate": 1}, {"updates": True}),
}
EACH_KIND = pytest.mark.parametrize("kind", KINDS)


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def the_round(kind="labels", **changes):
    usual = {"classes": [0, 1], "listen": ANY_PORT, "peers": len(ROWS), "key": "k", "settings": KINDS[kind][0]}
    return open_round(ROWS, **usual | changes)


async def let_all_report(learner, kind="labels"):
    own = {"classes": [0, 1], "learner": learner.address, "max_epsilon": 100, **KINDS[kind][1]}
    outcomes = await asyncio.gather(*(take_part(row, 1, key=f"{row[0]}.key", **own) for row in ROWS))
    assert {one.outcome for one in outcomes} == {"reported"}


async def play(kind="labels", **changes):
    async with the_round(kind, **changes) as learner:
        await let_all_report(learner, kind)
        await learner.result()


def content(found, kind="labels"):
    """Returns what the reports have given."""
    assert found.result.complete
    if kind == "updates":
        return found.predict_proba(ROWS).tolist()
    return found.result.outcomes, sorted(found.noisy.labels)


@EACH_KIND
@pytest.mark.parametrize(
    ("error", "resumable"), [(ZeroDivisionError, None), (asyncio.CancelledError, None), (ZeroDivisionError, False)]
)
@on_own_clock
async def test_the_same_call_gives_the_result_until_its_block_ends_normally(kind, error, resumable):
    seen = []
    for is_first in True, False:
        with suppress(error):
            async with the_round(kind, resumable=resumable) as learner:
                if is_first:
                    await let_all_report(learner, kind)
                seen.append(content(await learner.result(), kind))
                raise error
    async with the_round(kind) as learner:
        assert seen == [content(await learner.result(), kind)] * 2
    with pytest.raises(ConfigurationError, match="has served a question"):
        await the_round(kind).__aenter__()


@on_own_clock
async def test_an_error_of_on_event_at_the_end_of_the_block_loses_nothing():
    async def fail(_event):
        raise ZeroDivisionError

    with pytest.raises(ZeroDivisionError):
        await play(on_event=fail)
    async with the_round() as learner:
        assert len((await learner.result()).noisy.labels) == len(ROWS)


@EACH_KIND
@pytest.mark.parametrize("key", ["k", None])
@on_own_clock
async def test_a_deleted_directory_is_created_again(kind, key):
    async with the_round(kind, key=key, out="out") as learner:
        shutil.rmtree("out")
        await let_all_report(learner, kind)
        await learner.result()
    assert {"result.json", "unfinished.json"} & set(os.listdir("out")) == {"result.json"}


@EACH_KIND
@on_own_clock
async def test_a_result_that_cannot_be_saved_says_how_to_get_it(kind, monkeypatch):
    def full(*_, **__):
        raise OSError(errno.ENOSPC, "No space left on device")

    with monkeypatch.context() as patch:
        patch.setattr(RunDirectory, "write_files", full)
        with pytest.raises(OSError, match=r"No space .* is kept .*k' and another directory"):
            await play(kind, out="out")
    async with the_round(kind, out="elsewhere") as learner:
        assert content(await learner.result(), kind)
    assert "result.json" in os.listdir("elsewhere")


@EACH_KIND
def test_the_result_of_another_run_in_a_replaced_directory_stays(kind, tmp_path, monkeypatch):
    def replace_directory():
        shutil.rmtree("out")
        Path("out").mkdir()
        Path("out/result.json").write_text("of another run")

    @on_own_clock
    async def lead():
        async with the_round(kind, key=None, out="out") as learner:
            replace_directory()
            await let_all_report(learner, kind)

    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    with pytest.raises(OSError, match=r"replaced during the run.* is saved in"):
        lead()
    assert [file.read_text() for file in Path("out").iterdir()] == ["of another run"]
    assert len(list(tmp_path.glob("*-result/result.json"))) == 1


@on_own_clock
async def test_a_saved_round_that_was_not_erased_is_not_given_as_the_next_one(monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(Store, "forget", lambda _: None)
        async with the_round(out="out"):
            pass
    with pytest.raises(ConfigurationError, match="It has a finished run"):
        await the_round(out="out").__aenter__()
    with pytest.raises(ConfigurationError, match="has served a question"):
        await the_round(out="next").__aenter__()
