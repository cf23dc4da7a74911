"""A Parquet or Feather file is measured before it is unpacked. The tests lower the limits, so that files stay small."""

import random

import numpy as np
import pytest

from p2p_labeldp.data.user_tables import Choices
from p2p_labeldp.data.user_tables.files import records, table_files
from p2p_labeldp.errors import ConfigurationError

pa = pytest.importorskip("pyarrow")

from pyarrow import feather, ipc, parquet  # noqa: E402  only if it is installed

from p2p_labeldp.data.user_tables.files import arrow_files, arrow_sizes  # noqa: E402  they import pyarrow

ROWS = 1000
AGES = np.arange(ROWS) % 40
LONG_TEXTS = [f"{row}{'x' * 3000}" for row in range(ROWS)]


@pytest.fixture(params=["parquet", "feather"])
def saved(request, tmp_path):
    """Saves columns in several compressed parts, and returns the path."""

    def save(columns):
        table, path = pa.table(columns), tmp_path / f"t.{request.param}"
        if request.param == "parquet":
            parquet.write_table(table, path, compression="zstd", row_group_size=300)
        else:
            with ipc.new_file(path, table.schema, options=ipc.IpcWriteOptions(compression="zstd")) as file:
                file.write_table(table, max_chunksize=300)
        return path

    return save


@pytest.fixture
def unpacked(monkeypatch):
    """The tables that Arrow has unpacked. The limit of their size is 1 MB."""
    tables = []

    def noting(read):
        return lambda *arguments, **keywords: tables.append(read(*arguments, **keywords)) or tables[-1]

    monkeypatch.setattr(feather, "read_table", noting(feather.read_table))
    monkeypatch.setattr(parquet.ParquetFile, "read_row_group", noting(parquet.ParquetFile.read_row_group))
    monkeypatch.setattr(arrow_files, "MAX_BYTES", 1 << 20)
    return tables


def names_in(tables):
    return {name for table in tables for name in table.column_names}


def test_too_many_rows_are_refused_before_any_is_unpacked(saved, unpacked, monkeypatch):
    monkeypatch.setattr(records, "MAX_ROWS", 999)
    with pytest.raises(ConfigurationError, match=r"1,000 rows of 1 columns; the maximum .* is 999 rows"):
        table_files.read(saved({"age": AGES}))
    assert not unpacked


def test_too_many_bytes_are_refused_until_their_column_is_left_out(saved, unpacked):
    path = saved({"age": AGES, "free text": LONG_TEXTS, "ward": AGES})
    assert path.stat().st_size < 100_000
    with pytest.raises(ConfigurationError, match=r"once unpacked; the maximum is 1 GiB; .*--leave-out .free text."):
        table_files.read(path)
    assert not unpacked
    rows = table_files.read(path, choices=Choices(leave_out=("free text", "ward")))
    assert (rows.names, list(rows.unreadable), names_in(unpacked)) == (["age", "ward"], ["free text"], {"age", "ward"})


def test_columns_that_cannot_be_used_are_not_unpacked(saved, unpacked, monkeypatch):
    monkeypatch.setattr(arrow_files, "_MOST_ITEMS", 5000)
    columns = {
        "record": [{"text": text, "more": [1, 2]} for text in LONG_TEXTS],
        "vector": [[0.0] * 500] * ROWS,
        "tokens": [[0] * 500] * ROWS,
        "signs": [["cough", "pain"], [], None, ["rash"]] * (ROWS // 4),
    }
    rows = table_files.read(saved(columns))
    assert (rows.names, names_in(unpacked)) == (["signs"], {"signs"})
    assert list(rows.columns[0][:2]) == ["['cough', 'pain']", "[]"]
    assert "its lists have more than" in rows.unreadable["tokens"]


def test_a_repeated_long_text_is_unpacked_once(tmp_path, unpacked):
    parquet.write_table(pa.table({"text": ["x" * 5000] * ROWS, "list": [["y" * 5000]] * ROWS}), tmp_path / "t.parquet")
    rows = table_files.read(tmp_path / "t.parquet")
    assert sum(table.nbytes for table in unpacked) < 100_000
    assert (rows.columns[0].texts, list(rows.unreadable)) == (["x" * 5000], ["list"])


def test_the_dictionaries_of_a_file_count(saved, unpacked):
    with pytest.raises(ConfigurationError, match="once unpacked"):
        table_files.read(saved({"age": AGES, "text": pa.array(LONG_TEXTS).dictionary_encode()}))
    assert not unpacked


def test_each_column_of_a_feather_file_gets_its_own_bytes(tmp_path):
    numbers = pa.array([1, 2] * 50)
    others = [
        pa.nulls(100),
        pa.array(["x" * 20] * 100, pa.string_view()),
        pa.array([{"a": [1], "b": None}] * 100),
        pa.array([[("key", 1)]] * 100, pa.map_(pa.string(), pa.int8())),
        pa.array(["a"] * 100).dictionary_encode(),
        pa.RunEndEncodedArray.from_arrays([100], [1]),
        pa.UnionArray.from_sparse(pa.array([0] * 100, pa.int8()), [numbers]),
        pa.FixedShapeTensorArray.from_numpy_ndarray(np.zeros((100, 2))),
    ]
    table = pa.table([column for other in others for column in (other, numbers)], names=list("abcdefghijklmnop"))
    with ipc.new_file(tmp_path / "t.feather", table.schema, options=ipc.IpcWriteOptions(compression="lz4")) as file:
        file.write_table(table)
    size = arrow_sizes.of_feather((tmp_path / "t.feather").read_bytes(), table.schema)
    assert (size.rows, [column.unpacked for column in size.columns[1::2]]) == (100, [800] * len(others))


def test_columns_of_one_name_keep_their_order(saved):
    table = pa.table([pa.array([1] * 9), pa.array(["b"] * 9), pa.array([3] * 9)], names=["x", "y", "x"])
    assert [cells.texts for cells in table_files.read(saved(table)).columns] == [["1"], ["b"], ["3"]]


@pytest.mark.parametrize("error", [MemoryError, pa.ArrowMemoryError])
def test_a_lack_of_memory_is_not_called_damage(saved, monkeypatch, error):
    def fail(_column):
        raise error

    monkeypatch.setattr(arrow_files, "_cells_of", fail)
    with pytest.raises(ConfigurationError, match="does not fit into this computer's memory"):
        table_files.read(saved({"age": AGES}))


@pytest.mark.medium
def test_damaged_metadata_gives_rows_or_one_line(saved):
    path = saved(
        {"age": AGES[:20], "signs": [["cough"], []] * 10, "ward": pa.array(["a", "b"] * 10).dictionary_encode()}
    )
    whole, rng, refusals = path.read_bytes(), random.Random(0), []
    for _ in range(300):
        data = bytearray(whole)
        data[rng.randrange(8, len(data))] = rng.choice([0, 1, 127, 255])
        path.write_bytes(data)
        try:
            table_files.read(path)
        except ConfigurationError as exc:
            refusals.append(str(exc))
    assert len(refusals) > 30
    assert not any("\n" in one for one in refusals)
