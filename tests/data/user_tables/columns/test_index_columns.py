"""The unnamed index of a data frame is no feature, in any format: it shows the labels of a table that was sorted."""

import asyncio

import numpy as np
import pandas as pd
import pyreadstat
import pytest
from support.inputs.plain_workbook import workbook

from p2p_labeldp import open_round, take_part
from p2p_labeldp.cli import main
from p2p_labeldp.data import user_tables
from p2p_labeldp.data.user_tables import Choices
from p2p_labeldp.errors import PrivacyError

INDEX = "__index_level_0__"
SORTED = pd.DataFrame({"dose": np.random.default_rng(0).normal(size=90).round(3), "ill": ["yes"] * 45 + ["no"] * 45})
FRAME = SORTED.sample(60, random_state=0)  # its index has gaps, and is below 45 for the cases
JOINED = pd.concat({"cases": SORTED[:45], "controls": SORTED[45:]}).sample(60, random_state=0)


def as_workbook(frame, path):
    levels = frame.index.nlevels
    workbook(path, {"a": ([[""] * levels + list(frame), *frame.reset_index().to_numpy().tolist()], "D61")})


def read_and_saved_again(frame, path):
    frame.to_csv(path)
    pd.read_csv(path).to_csv(path, index=False)


WRITERS = {
    "a.parquet": pd.DataFrame.to_parquet,
    "a.feather": pd.DataFrame.to_feather,
    "a.csv": pd.DataFrame.to_csv,
    "again.csv": read_and_saved_again,
    "a.xlsx": as_workbook,
    "a.dta": pd.DataFrame.to_stata,
    "a.sav": lambda frame, path: pyreadstat.write_sav(frame.reset_index(), str(path)),
}


@pytest.mark.medium
@pytest.mark.parametrize("name", WRITERS)
@pytest.mark.parametrize("frame", [FRAME, JOINED], ids=["one level", "two levels"])
def test_no_file_has_its_index_as_a_feature(tmp_path, name, frame):
    WRITERS[name](frame, tmp_path / name)
    table = user_tables.load(tmp_path / name, label="ill")
    assert table.names == ("dose",)
    assert sum(note.startswith("left out") for note in table.notes) == frame.index.nlevels


@pytest.mark.parametrize("name", [INDEX, "__null_dask_index__", "", "level_0", "...1", "row.names", "X", "V1"])
def test_no_frame_has_a_saved_index_as_a_feature(name):
    frame = FRAME[["dose"]].reset_index(drop=True)
    frame.insert(0, name, FRAME.index)
    assert user_tables.from_arrays(frame, FRAME["ill"]).names == ("dose",)


def test_columns_with_similar_names_stay(tmp_path):
    rows = (f"{i / 7},{i % 3},{i % 4},{i % 5},{i % 2}\n" for i in range(40))
    (tmp_path / "a.csv").write_text("X,level_1,,column 1,ill\n" + "".join(rows))
    assert user_tables.load(tmp_path / "a.csv", label="ill").names == ("X", "level_1", "column 3", "column 1")


def test_look_says_why_and_the_owner_can_keep_the_column(tmp_path, capsys):
    FRAME.to_parquet(path := tmp_path / "a.parquet")
    assert main(["look", str(path), "--label", "ill"]) == 0
    assert f"left out '{INDEX}': the index of a data frame" in " ".join(capsys.readouterr().out.split())
    assert user_tables.load(path, label="ill", choices=Choices(keep=(INDEX,))).names == ("dose", INDEX)


@pytest.mark.filterwarnings("ignore")
def test_functions_that_use_all_columns_refuse_it(tmp_path):
    frame = pd.DataFrame({"dose": FRAME["dose"].to_numpy(), INDEX: range(60)})
    common = {"classes": ["no", "yes"], "listen": "127.0.0.1:0"}

    async def lead():
        async with open_round(frame, epsilon=1.0, **common):
            pass

    with pytest.raises(PrivacyError, match="is the index of a data frame"):
        asyncio.run(lead())
    for row in frame.iloc[0], frame.iloc[0].to_dict():
        with pytest.raises(PrivacyError, match=rf"^features: .* is the index of a data frame.*keep=\['{INDEX}'\]"):
            asyncio.run(take_part(row, "no", learner=f"{'0' * 64}@127.0.0.1:9", key=tmp_path / "key", **common))
