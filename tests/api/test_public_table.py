"""``open_round`` describes its columns to the peers, and reads a frame with words or gaps as ``learner`` does."""

import asyncio
import warnings
from unittest.mock import Mock

import numpy as np
import pandas as pd
import pytest
from support.commands import unhurried

from p2p_labeldp import ConfigurationError, config, open_round, take_part
from p2p_labeldp.api import public_table
from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.data.user_tables import column_description
from p2p_labeldp.experiment import preparation
from p2p_labeldp.experiment.real_round import public_round
from p2p_labeldp.network import own_features
from p2p_labeldp.protocol import timetable

CLASSES = LabelSpace(classes=("no", "yes"))
AGES = [41.0, 52, 63, 47, 58, 52]
NUMBERS = pd.DataFrame({"id": range(6), "age": AGES, "site": 1, "smoker": [True, False] * 3})
WORDS = pd.DataFrame({"age": [*AGES[:5], None], "job": ["nurse", "cook", "clerk"] * 2})
SETTINGS = {"clusters.minimum_size": 3, "exchange.deadlines.join": 300, "exchange.deadlines.closing": 60}


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(timetable, "LEAST_LOOPBACK_SECONDS", unhurried.EXCHANGE_SECONDS)


async def round_of(table, rows):
    """Returns the result of a round among these rows, and all warnings."""
    common = {"classes": ["no", "yes"], "listen": "127.0.0.1:0"}
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        async with open_round(table, epsilon=1.0, peers=3, settings=SETTINGS, **common) as at:
            peers = [take_part(row, "no", learner=at.address, key=f"{i}.key", **common) for i, row in enumerate(rows)]
            await asyncio.gather(*peers)
            return await at.result(), "\n".join(str(one.message) for one in caught)


def test_a_frame_with_words_and_gaps_is_read_like_the_file_of_the_command():
    frame = WORDS.assign(site="north", ill=["no", "yes"] * 3)
    frame.to_csv("table.csv", index=False)
    data = config.Data(csv="table.csv", label="label", classes=CLASSES.classes)
    rows, reading = public_round.read_features(config.Config(data=data), say=lambda _line: None)
    table = public_table.read(frame, CLASSES)
    assert (table.rows.tolist(), table.reading) == (rows.tolist(), reading)
    assert "'site'" in table.warnings[0]
    assert "'ill' holds the classes" in table.questions[0].text


def test_an_array_with_a_gap_keeps_its_columns():
    table = public_table.read([[1, 7], [np.nan, 7], [3, 7]], CLASSES)
    assert table.rows.tolist() == [[1, 7], [2, 7], [3, 7]]


def test_numbers_have_no_range_which_a_peer_would_enforce():
    assert [column.range for column in public_table.read(NUMBERS, CLASSES).reading.columns] == [None] * 4


def test_a_wide_table_whose_names_alone_fit_a_message_is_still_described():
    reading = public_table.read(np.random.default_rng(0).normal(size=(3, 2000)), CLASSES).reading
    assert len(column_description.decode_and_validate(own_features.encode_description(reading.columns))) == 2000


@pytest.mark.parametrize(
    ("features", "words"),
    [
        ([["a", 1]], "give a data frame"),
        ([[np.inf]], "infinite"),
        ([[np.nan, 1]], "'x0' has no value"),
        ([1, 2], r"\(n, d\) is needed"),
        (pd.concat([WORDS.assign(age=[1, None, None, None, 2, 3])] * 4, ignore_index=True), "'age' is empty in 50%"),
    ],
)
async def test_a_table_that_cannot_be_used_is_refused_with_a_remedy(features, words):
    with pytest.raises(ConfigurationError, match=f"^features: .*{words}"):
        await round_of(features, [])


@pytest.mark.slow
async def test_a_table_of_numbers_keeps_every_column_fills_a_gap_and_only_warns_of_an_unusual_number():
    first = NUMBERS.iloc[0].to_dict()
    result, warned = await round_of(NUMBERS, [first | {"age": None}, first | {"age": 1961}, [2, 63, 1, 0]])
    assert sorted(result.noisy.features.tolist()) == [[0, 52, 1, 1], [0, 1961, 1, 1], [2, 63, 1, 0]]
    assert "'age' is 1961, but must be from about 41 to 63" in warned
    assert len(result.predict(NUMBERS)) == len(NUMBERS)


@pytest.mark.slow
async def test_a_round_with_words_and_gaps_takes_rows_of_its_frame_and_a_person_with_another_job():
    result, _ = await round_of(WORDS, [WORDS.iloc[0], WORDS.iloc[5], {"age": 60, "job": None}])
    assert sorted(result.noisy.features.tolist()) == [[41, 0, 0, 0, 1], [52, 1, 1, 0, 0], [60, 0, 0, 0, 0]]
    assert len(result.predict(WORDS)) == len(WORDS)


async def test_a_round_is_prepared_once(monkeypatch):
    counted = Mock(wraps=preparation.prepare_for)
    monkeypatch.setattr(preparation, "prepare_for", counted)
    with warnings.catch_warnings(action="ignore"):
        async with open_round([[age] for age in range(40, 60)], classes=[0, 1], epsilon=1.0, listen="127.0.0.1:0"):
            assert counted.call_count == 1
