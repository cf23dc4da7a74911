"""Finds out from its metadata how large a Parquet or Feather file would be, without unpacking any of its values.

Both formats compress so well that a file of 100 kB can hold billions of values. Damaged metadata raises ``ValueError``.
"""

import io
import struct
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import islice
from typing import Any

import pyarrow
from pyarrow import ipc, types

from p2p_labeldp.data.user_tables.files.footers import Flatbuffer, thrift_struct

_DICTIONARY_ENCODINGS = {2, 8}
_DELTA_ENCODINGS = {6, 7}  # Arrow cannot read them as a dictionary
_WIDTHS = {"BOOLEAN": 1, "INT32": 4, "FLOAT": 4, "BYTE_ARRAY": 4}  # a text is read as an index into a dictionary
_VIEWS = ("string_view", "binary_view")


@dataclass(slots=True)
class ColumnSize:
    """The ``unpacked`` bytes of a column, and a lower bound of the ``items`` in its lists."""

    unpacked: int = 0
    items: int = 0


@dataclass(slots=True, kw_only=True)
class FileSize:
    """The number of ``rows``, the size of each of the ``columns``, and the ``shared`` bytes that any reading unpacks.

    ``dictionaries`` has the places of those values of a Parquet file that must be read as a dictionary to be so small.
    """

    columns: list[ColumnSize]
    rows: int = 0
    shared: int = 0
    dictionaries: list[int] = field(default_factory=list)


def of_parquet(data: bytes, metadata: Any, schema: Any) -> FileSize:
    """Adds up the sizes that the row groups state. Arrow has read the ``metadata`` and the ``schema`` from them.

    The numbers of the fields are those in ``parquet.thrift`` of the Parquet format.
    """
    try:
        return _of_row_groups(thrift_struct(io.BytesIO(_footer(data, magic=b"PAR1")))[4], metadata, schema)
    except (struct.error, LookupError, TypeError) as exc:
        raise ValueError("the metadata is damaged") from exc


def _of_row_groups(groups: list[dict[int, Any]], metadata: Any, schema: Any) -> FileSize:
    size = FileSize(columns=[ColumnSize() for _ in schema], rows=sum(max(0, group[3]) for group in groups))
    # The file has a column for each innermost type, such as each field of a record.
    leaves = [
        (column, kind)
        for column, outermost in zip(size.columns, schema.types, strict=True)
        for kind in _with_inner_types(outermost)
        if not kind.num_fields
    ]
    for place, (column, kind) in enumerate(leaves):
        described = metadata.schema.column(place)
        width = max(described.length or 0, _WIDTHS.get(described.physical_type, 8))
        encodings: set[int] = set()
        for group in groups:
            chunk = group[1][place][3]
            rows, values, unpacked = group[3], chunk[5], chunk[6]
            column.unpacked += max(0, unpacked, values * width)
            column.items += max(0, values - rows)  # an empty list counts as a value too
            encodings.update(chunk[2])
        is_text = described.physical_type == "BYTE_ARRAY" and ("string" in str(kind) or "binary" in str(kind))
        if is_text and encodings & _DICTIONARY_ENCODINGS and not encodings & _DELTA_ENCODINGS:
            size.dictionaries.append(place)
    return size


def _footer(data: bytes, *, magic: bytes) -> bytes:
    """Both formats end with their metadata, its length, and a ``magic`` word."""
    end = len(data) - len(magic) - 4
    return data[end - struct.unpack_from("<I", data, end)[0] : end]


def of_feather(data: bytes, schema: Any) -> FileSize:
    """Adds up the sizes that the batches state, in a file of version 2.

    Fields have their positions in ``File.fbs`` and ``Message.fbs`` of the Arrow format. The ``Footer`` has the
    dictionaries (2) and the batches (3). A ``Message`` has its header (2), and a ``DictionaryBatch`` its batch (1). A
    ``RecordBatch`` has its rows (0), the number of values of each type (1), its buffers (2), its compression (3), and
    the numbers of further buffers for views (4).
    """
    size = FileSize(columns=[ColumnSize() for _ in schema])
    kinds = [list(_with_inner_types(kind)) for kind in schema.types]
    try:
        footer = Flatbuffer.root(_footer(data, magic=b"ARROW1"))
        for header, body in _messages(data, footer.records(2, "<q16x")):
            size.shared += sum(_buffer_sizes(header.table(1), body))
        for batch, body in _messages(data, footer.records(3, "<q16x")):
            size.rows += batch.number(0)
            lengths = (length for (length,) in batch.records(1, "<q8x"))
            buffers = _buffer_sizes(batch, body)
            of_views = (count for (count,) in batch.records(4, "<q"))
            for column, inner in zip(size.columns, kinds, strict=True):
                column.items += sum(islice(lengths, 1, len(inner)))
                count = sum(_buffer_count(kind) + (next(of_views, 0) if str(kind) in _VIEWS else 0) for kind in inner)
                column.unpacked += sum(islice(buffers, count))
            size.shared += sum(buffers)
    except (struct.error, EOFError, OverflowError) as exc:
        raise ValueError("the metadata is damaged") from exc
    return size


def _with_inner_types(kind: Any) -> Iterator[Any]:
    """Yields a type and those within it, in the order in which both formats store them."""
    kind = getattr(kind, "storage_type", kind)
    yield kind
    for place in range(kind.num_fields):
        yield from _with_inner_types(kind.field(place).type)


def _buffer_count(kind: Any) -> int:
    lacks_mask = types.is_null(kind) or types.is_union(kind) or types.is_run_end_encoded(kind)
    return int(kind.num_buffers - lacks_mask)


def _messages(data: bytes, blocks: Iterator[tuple[int, ...]]) -> Iterator[tuple[Flatbuffer, Any]]:
    for (offset,) in blocks:
        message = ipc.read_message(pyarrow.py_buffer(data)[offset:])
        yield Flatbuffer.root(message.metadata.to_pybytes()).table(2), message.body


def _buffer_sizes(batch: Flatbuffer, body: Any) -> Iterator[int]:
    """A compressed buffer begins with its unpacked size, or with -1 if it was left as it is."""
    is_compressed = batch.place(3) is not None
    for offset, length in batch.records(2, "<qq"):
        yield max(0, length, struct.unpack_from("<q", body, offset)[0] if is_compressed and length else 0)
