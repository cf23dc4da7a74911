"""``take_part`` matches named features with those of the round, says why it refuses, and awaits its callback."""

import asyncio
import warnings

import pandas as pd
import pytest
from support.commands import unhurried

from p2p_labeldp import ConfigurationError, open_round, take_part
from p2p_labeldp.api.parties import listening
from p2p_labeldp.protocol import timetable

TABLE = pd.DataFrame({"age": [41.0, 52, 63], "cholesterol": [210.0, 250, 190]})
LABELS = {"clusters.minimum_size": 3, "exchange.deadlines.join": 300, "exchange.deadlines.closing": 60}
UPDATES = {"updates.rounds": 1}


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(timetable, "LEAST_LOOPBACK_SECONDS", unhurried.EXCHANGE_SECONDS)


def learner(settings=LABELS, **more):
    return open_round(TABLE, classes=[0, 1], epsilon=1.0, peers=3, listen="127.0.0.1:0", settings=settings, **more)


def peer(row, at, name="one", **more):
    usual = {"max_epsilon": 6, "max_local_epsilon": 18} if more.get("updates") else {"listen": "127.0.0.1:0"}
    return take_part(row, 0, learner=at.address, key=f"{name}.key", **{"classes": [0, 1], **usual, **more})


@pytest.mark.medium
async def test_rows_in_another_order_are_matched_and_coroutine_functions_get_the_events():
    seen = {"learner": [], "peers": []}

    async def note(who, event):
        await asyncio.sleep(0)
        seen[who].append(type(event).__name__)

    other = TABLE[["cholesterol", "age"]]
    rows = [TABLE.iloc[0].tolist(), other.iloc[1], list(other.itertuples(index=False))[2]]
    async with learner(on_event=lambda event: note("learner", event)) as at:
        peers = (peer(row, at, str(i), on_event=lambda event: note("peers", event)) for i, row in enumerate(rows))
        assert [(one.outcome, one.cause) for one in await asyncio.gather(*peers)] == [("reported", "")] * 3
        assert sorted((await at.result()).noisy.features.tolist()) == TABLE.to_numpy().tolist()
    assert seen["peers"].count("Ended") == seen["learner"].count("Accepted") == 3


@pytest.mark.medium
@pytest.mark.parametrize("updates", [False, True])
async def test_a_refusal_names_its_cause_and_spends_nothing(updates):
    cases = [
        (TABLE.iloc[0].rename({"age": "weight"}), {}, "lacks the feature 'age', and the round has no feature 'weight'"),
        ([41.0], {}, "2 features instead of 1"),
        (TABLE.iloc[0], {"classes": [1, 0]}, "class"),
    ]
    async with learner(UPDATES if updates else LABELS) as at:
        for number, (row, more, words) in enumerate(cases):
            found = await peer(row, at, str(number), updates=updates, **more)
            assert (found.outcome, found.reason, found.spent) == ("refused", "policy", False)
            assert words in found.cause


@pytest.mark.slow
async def test_names_that_only_count_are_none_and_a_dictionary_is_matched():
    rows = [pd.Series([41.0, 210.0]), pd.Series({"x0": 52, "x1": 250}), {"cholesterol": "190", "age": 63}]
    async with learner() as at:
        with pytest.raises(ConfigurationError, match=r"^features: 'age' is 'old', but must be a number"):
            await peer({"age": "old", "cholesterol": 190}, at, "2")
        await asyncio.gather(*(peer(row, at, str(i)) for i, row in enumerate(rows)))
        assert sorted((await at.result()).noisy.features.tolist()) == TABLE.to_numpy().tolist()


@pytest.mark.slow
async def test_a_warning_about_a_secret_value_cannot_stop_the_peer(caplog):
    async with learner(UPDATES) as at:
        with warnings.catch_warnings():
            warnings.filterwarnings("error", message=".*does not fit")
            rows = [{"age": age, "cholesterol": 190} for age in (41, "old", 63)]
            ends = await asyncio.gather(*(peer(row, at, str(i), updates=True) for i, row in enumerate(rows)))
    assert [one.outcome for one in ends] == ["reported"] * 3
    assert "'age' does not fit" in caplog.text


async def test_a_callback_that_cannot_run_is_an_error():
    async def broken(_event):
        raise KeyError("mine")

    with pytest.raises(KeyError, match="mine"):
        async with listening(broken) as tell:
            tell(None), tell(None)
    with pytest.raises(ConfigurationError, match="on_event"):
        async with learner(on_event=[]):
            pass
