"""Decodes the two notations in which Parquet and Feather files have their metadata, for ``arrow_sizes``.

PyArrow does not show the sizes in a Feather file. It shows those in a Parquet file, but ``RowGroupMetaData.column``
aborts the whole process if one byte of them is damaged.
"""

import io
import struct
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

_TRUE, _FALSE, _BYTE, _SHORT, _INT, _LONG, _DOUBLE, _BINARY, _LIST, _SET = range(1, 11)
_STRUCT = 12


def thrift_struct(stream: io.BytesIO) -> dict[int, Any]:
    """Reads a struct in Thrift's compact protocol, by the numbers of its fields. Only integers keep their values.

    The caller must know that it is not nested too deeply. Damage raises ``struct.error``.
    """
    fields = {}
    number = 0
    while (head := _byte(stream)) & 15:
        number = number + (head >> 4) if head >> 4 else _signed(stream)
        if head & 15 not in (_TRUE, _FALSE):  # whose value is their type
            fields[number] = _thrift_value(stream, head & 15)
    return fields


def _thrift_value(stream: io.BytesIO, kind: int) -> Any:
    if kind in (_SHORT, _INT, _LONG):
        return _signed(stream)
    if kind == _STRUCT:
        return thrift_struct(stream)
    if kind in (_LIST, _SET):
        head = _byte(stream)
        count = head >> 4 if head >> 4 < 15 else _unsigned(stream)
        return [_thrift_value(stream, head & 15) for _ in range(count)]
    if kind in (_TRUE, _FALSE, _BYTE):
        return _byte(stream)
    if kind not in (_DOUBLE, _BINARY):
        raise struct.error("Parquet has no such type")
    stream.read(8 if kind == _DOUBLE else _unsigned(stream))
    return None


def _byte(stream: io.BytesIO) -> int:
    if not (one := stream.read(1)):
        raise struct.error("the end is missing")
    return one[0]


def _unsigned(stream: io.BytesIO) -> int:
    value = shift = 0
    while (byte := _byte(stream)) >= 128:
        value |= (byte & 127) << shift
        shift += 7
    return value | byte << shift


def _signed(stream: io.BytesIO) -> int:
    value = _unsigned(stream)
    return (value >> 1) ^ -(value & 1)


@dataclass(frozen=True, slots=True)
class Flatbuffer:
    """A table of FlatBuffers, whose fields are named by their position. Damage raises ``struct.error``."""

    data: bytes
    start: int

    @classmethod
    def root(cls, data: bytes) -> Flatbuffer:
        return cls(data, struct.unpack_from("<I", data)[0])

    def place(self, position: int) -> int | None:
        directory = self.start - self._read("<i", self.start)
        entry = 4 + 2 * position
        offset = self._read("<H", directory + entry) if entry < self._read("<H", directory) else 0
        return self.start + offset if offset else None

    def number(self, position: int) -> int:
        return 0 if (place := self.place(position)) is None else max(0, self._read("<q", place))

    def table(self, position: int) -> Flatbuffer:
        if (place := self.place(position)) is None:
            raise struct.error("a part of the metadata is missing")
        return Flatbuffer(self.data, place + self._read("<I", place))

    def records(self, position: int, form: str) -> Iterator[tuple[int, ...]]:
        if self.place(position) is None:
            return iter(())
        start = self.table(position).start
        return struct.iter_unpack(form, self.data[start + 4 :][: self._read("<I", start) * struct.calcsize(form)])

    def _read(self, form: str, place: int) -> int:
        return int(struct.unpack_from(form, self.data, place)[0])
