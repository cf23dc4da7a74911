"""A table can have any number of rows without a label, such as the follow-up visits of a REDCap export."""

import numpy as np
import pandas as pd
import pytest

from p2p_labeldp import config
from p2p_labeldp.data import user_tables
from p2p_labeldp.data.user_tables import Choices
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.optional.updates import table_split

PEOPLE = 200


def export(tmp_path, visits):
    """Writes a first row for each person, of which a tenth lack the age, and a second row for ``visits`` of them."""
    random, lines = np.random.default_rng(0), ["record_id,age,potassium,ill"]
    for i in range(PEOPLE):
        lines.append(f"{i + 1},{random.integers(20, 90) if i % 10 else ''},{random.normal(4):.3f},{random.integers(2)}")
        lines += [f"{i + 1},,{random.normal(4):.3f},{'unclear' * (i == 0)}"] * (i < visits)
    (tmp_path / "t.csv").write_text("\n".join(lines))
    return str(tmp_path / "t.csv")


@pytest.mark.parametrize("visits", [20, 70, 200])
def test_they_take_no_part_and_do_not_make_columns_look_empty(tmp_path, visits):
    found = user_tables.load(export(tmp_path, visits), label="ill", choices=Choices(read=("ill:unclear=",)))
    assert found.names == ("age", "age missing", "potassium")
    assert len(found) == len(found.features) == PEOPLE
    assert any(note.startswith(f"{visits} rows without a label") for note in found.notes)
    assert not any("repeats" in note for note in found.notes)


def test_a_frame_can_have_them_too(tmp_path):
    frame = pd.read_csv(export(tmp_path, 200), na_values=["unclear"])
    assert len(user_tables.from_arrays(frame[["age", "potassium"]], frame["ill"])) == PEOPLE


def test_private_updates_leave_them_out_only_if_asked(tmp_path):
    def split(**options):
        data = {"csv": export(tmp_path, 200), "label": "ill", "read": ["ill:unclear="], **options}
        return table_split.of_config(config.from_mapping({"data": data}), seed=1)

    with pytest.raises(ConfigurationError, match=r"--leave-out .rows without a label."):
        split()
    found = split(leave_out=["rows without a label"])
    assert len(found.labels) + len(found.public.labels) == PEOPLE
