"""Reads the columns of a Parquet or Feather file. It unpacks only those that can be used and fit the limits."""

from collections import defaultdict, deque
from collections.abc import Collection, Iterator
from typing import Any

import numpy as np
import pyarrow
from pyarrow import compute, feather, ipc, parquet, types

from p2p_labeldp.data.user_tables.cells import Cells, Encoder, cell_text
from p2p_labeldp.data.user_tables.files import arrow_sizes
from p2p_labeldp.data.user_tables.files.arrow_sizes import ColumnSize, FileSize
from p2p_labeldp.data.user_tables.files.file_kinds import MAX_BYTES, Content
from p2p_labeldp.data.user_tables.files.records import check_size
from p2p_labeldp.data.user_tables.findings import quoted, table_error
from p2p_labeldp.data.user_tables.printed_names import LOOK_WIDTH
from p2p_labeldp.data.user_tables.vector_advice import SPLIT_VECTORS
from p2p_labeldp.user_io.long_names import short_forms
from p2p_labeldp.user_io.remedies import Wording

_MOST_ITEMS = 20_000_000  # in all lists of a column: ten for each row of the longest table
_LISTS_AT_ONCE = 10_000
_TOO_MANY_ITEMS = f"its lists have more than {_MOST_ITEMS:,} items; use fewer rows, or {SPLIT_VECTORS}"


def columns_of(content: Content, leave_out: Collection[str]) -> Iterator[tuple[Any, Cells | str]]:
    """Yields the Arrow field of each column with its cells, or with the reason why it has none.

    Raises:
        ConfigurationError: The file is too large, even without the columns that the user wants to ``leave_out``.
    """
    source = pyarrow.py_buffer(content.data)
    if content.kind == "parquet":
        file = parquet.ParquetFile(source)
        schema = file.schema_arrow
        check_size(file.metadata.num_rows, file.metadata.num_columns)
        size = arrow_sizes.of_parquet(content.data, file.metadata, schema)
    elif content.data.startswith(b"ARROW1"):
        schema = ipc.open_file(source).schema
        check_size(0, len(schema))
        size = arrow_sizes.of_feather(content.data, schema)
    else:  # version 1 of Feather has no compression
        table = feather.read_table(source)
        schema = table.schema
        size = FileSize(columns=[ColumnSize() for _ in schema], rows=table.num_rows)
    check_size(size.rows, len(schema))

    reasons = _reasons_not_to_unpack(schema, size, leave_out, file_name=content.name)
    wanted = [place for place in range(len(schema)) if place not in reasons]
    if not wanted or not size.rows:
        columns = [pyarrow.chunked_array([], schema.field(place).type) for place in wanted]
    elif content.kind == "parquet":
        file = parquet.ParquetFile(source, metadata=file.metadata, read_dictionary=size.dictionaries)
        columns = _parquet_columns(file, wanted)
    else:
        columns = feather.read_table(source, columns=wanted).columns
    column_at = dict(zip(wanted, columns, strict=True))
    for place, field in enumerate(schema):
        yield field, reasons.get(place) or _cells_of(column_at[place])


def is_text(kind: Any) -> bool:
    """Returns whether an Arrow type is that of texts, or of categories that are texts."""
    return str(kind.value_type if types.is_dictionary(kind) else kind) in ("string", "large_string", "string_view")


def _reasons_not_to_unpack(
    schema: Any, size: FileSize, leave_out: Collection[str], *, file_name: str
) -> dict[int, str]:
    """Returns a reason by the place of each such column. Raises an error if the others are too large."""
    reasons = {}
    for place, kind in enumerate(schema.types):
        if kind.num_fields or hasattr(kind, "storage_type"):
            without_rows = _cells_of(pyarrow.chunked_array([pyarrow.nulls(0, kind)]))
            if isinstance(without_rows, str):
                reasons[place] = without_rows
            elif size.columns[place].items > _MOST_ITEMS:
                reasons[place] = _TOO_MANY_ITEMS

    names = [" ".join(name.split()) for name in schema.names]
    sizes = {place: column.unpacked for place, column in enumerate(size.columns) if place not in reasons}
    largest_first = sorted(sizes, key=sizes.__getitem__, reverse=True)
    total = size.shared + sum(sizes.values())
    for place in largest_first:
        if total > MAX_BYTES and names[place] in leave_out:
            reasons[place] = "the file would be too large with it"
            total -= sizes[place]
    if total <= MAX_BYTES:
        return reasons
    remedy = "take a part of its rows, or remove columns from the file"
    largest = next((place for place in largest_first if place not in reasons), None)
    if largest is not None and total - sizes[largest] <= MAX_BYTES:
        name = short_forms(names, LOOK_WIDTH)[largest]
        option = Wording(f"add {quoted(['--leave-out', name])}", python=f"name {name!r} in data.leave_out")
        remedy = f"take a part of its rows, or remove the column {name!r}; for a run, you can " + option
    size_in_words = f"{np.ceil(10 * total / (1 << 30)) / 10:,.1f} GiB"
    raise table_error(f"{file_name!r} has {size_in_words} once unpacked; the maximum is 1 GiB; " + remedy)


def _parquet_columns(file: Any, wanted: list[int]) -> list[Any]:
    """Reads each row group alone, because Arrow cannot join lists that have different dictionaries while it reads."""
    names = file.schema_arrow.names
    wanted_names = list(dict.fromkeys(names[place] for place in wanted))
    table = pyarrow.concat_tables(file.read_row_group(group, wanted_names) for group in range(file.num_row_groups))
    by_name: defaultdict[str, deque[Any]] = defaultdict(deque)  # several columns can have one name
    for name, column in zip(table.column_names, table.columns, strict=True):
        by_name[name].append(column)
    in_order = [by_name[name].popleft() if by_name[name] else None for name in names]
    return [in_order[place] for place in wanted]


def _cells_of(column: Any) -> Cells | str:
    column.validate(full=True)
    whole = column.combine_chunks()
    return _cells_of_lists(whole) if hasattr(column.type, "value_field") else _cells_of_values(whole)


def _cells_of_lists(lists: Any) -> Cells | str:
    """Prints lists of texts or whole numbers, which can be ticked boxes. For other lists, returns the reason.

    The type decides, and not the cells, because these can be protected.
    """
    item_type = lists.type.value_type
    if types.is_dictionary(item_type):
        item_type = item_type.value_type
    if types.is_floating(item_type) or types.is_decimal(item_type):
        return f"its values are lists of numbers; to use them, {SPLIT_VECTORS}"
    if not (types.is_integer(item_type) or is_text(item_type) or types.is_null(item_type)):
        return (
            f"its values are lists of the type {str(item_type)[:40]!r}; only those of texts or whole numbers are read"
        )
    items = lists.flatten()
    if len(items) > _MOST_ITEMS:
        return _TOO_MANY_ITEMS
    if types.is_dictionary(items.type) and str(item_type) in ("string", "large_string"):
        lengths = compute.binary_length(items.dictionary).take(items.indices)
        if (compute.sum(lengths).as_py() or 0) > MAX_BYTES:
            return "its lists have more than 1 GiB of text; use fewer rows"
    encoder = Encoder()
    for start in range(0, len(lists), _LISTS_AT_ONCE):
        encoder.add(list(map(cell_text, lists.slice(start, _LISTS_AT_ONCE).to_pylist())))
    return encoder.cells()


def _cells_of_values(whole: Any) -> Cells | str:
    """Converts an Arrow column to ``Cells``, using Arrow's own dictionary encoding. Otherwise returns the reason."""
    value_type = whole.type
    encoder = Encoder()
    try:
        whole = whole if hasattr(whole, "indices") else whole.dictionary_encode()
        encoder.add(values := [*whole.dictionary.to_pylist(), None])
    except NotImplementedError, TypeError, OverflowError, ValueError:  # records; dates after the year 9999
        return f"its values, of type {str(value_type)[:40]!r}, are not single numbers, texts or valid dates"
    codes = whole.indices.cast("int32").fill_null(len(values) - 1).to_numpy(zero_copy_only=False)
    return encoder.cells().rows(codes.astype(np.int32))
