"""Recognises the kind of a file by its first bytes, and unpacks it within limits.

File names are not reliable: a table saved as ``.xls`` is often text or a web page.
"""

import gzip
import io
import re
import zipfile
import zlib
from dataclasses import dataclass
from pathlib import Path
from typing import IO

from p2p_labeldp.data.user_tables.files import pipes
from p2p_labeldp.data.user_tables.findings import FIELD, table_error
from p2p_labeldp.errors import ConfigurationError, refusing_path
from p2p_labeldp.user_io import user_paths
from p2p_labeldp.user_io.remedies import Wording

SHEET_OPTION = Wording("--sheet NAME", python="data.sheet")
MAX_BYTES = 1 << 30
"""Maximum size of a file, before and after unpacking. The whole file is read into memory."""
MAX_RATIO = 200
"""Maximum compression ratio, as a guard against decompression bombs. Real tables reach about 20."""
_FREE = 64 << 20  # unpacked bytes, below which the ratio does not matter
_BLOCK = 1 << 20
SHEET = "data.sheet"

_BINARY = {
    b"PAR1": "parquet",
    b"ARROW1": "feather",
    b"FEA1": "feather",
    b"$FL2": "spss",
    b"$FL3": "spss",
    b"<stata_dta>": "stata",
    b"HEADER RECORD*******LIB": "sas-transport",
    b"\xd0\xcf\x11\xe0": "workbook",
}
_NO_TABLE = {
    b"%PDF": "a PDF; ask for the table it was made from, as CSV or an Excel workbook",
    b"SQLite format 3": "an SQLite database; export the table as CSV: sqlite3 -header -csv FILE 'select * from TABLE'",
    b"\x00\x01\x00\x00Standard": "an Access database; in Access, export the table as an Excel workbook",
    b"RDX": "an R workspace; in R: write.csv(TABLE, 'table.csv', row.names = FALSE)",
    b"X\n\x00": "an R object; in R: write.csv(readRDS(FILE), 'table.csv', row.names = FALSE)",
    b"\x89PNG": "a picture; type or export the table as CSV",
    b"\xff\xd8\xff": "a picture; type or export the table as CSV",
    b"BZh": "packed by bzip2; unpack it first",
    b"\xfd7zXZ": "packed by xz; unpack it first",
    b"\x28\xb5\x2f\xfd": "packed by zstd; unpack it first",
    b"7z\xbc\xaf": "a 7z archive; unpack it first",
    b"Rar!": "a RAR archive; unpack it first",
    b"\x89HDF": "an HDF5 file; in Python: pandas.read_hdf(FILE).to_csv('table.csv', index=False)",
    b"\x80\x04\x95": "a Python pickle; in Python: pandas.read_pickle(FILE).to_csv('table.csv', index=False)",
    b"{\\rtf": "a text document; copy the table into a spreadsheet and save that",
}
_DAMAGED = "damaged: its end is missing, or bytes were changed; copy it again"
_HIDDEN_FILE = re.compile(r"^__MACOSX|(^|/)\.")
_TAGS = (b"<!doctype html", b"<html", b"<table")


@dataclass(frozen=True, slots=True, kw_only=True)
class Content:
    """Unpacked content of a file. For an archive, ``name`` is that of the file in it.

    ``kind`` is ``text``, ``workbook``, ``parquet``, ``feather``, ``spss``, ``stata``, ``sas`` or ``sas-transport``.
    """

    kind: str
    data: bytes
    name: str


def content(path: str | Path, *, member: str | None = None) -> Content:
    """Reads a file into memory. ``member`` names the file to read from a zip archive that has several.

    Raises:
        ConfigurationError: The file cannot be read, is too large, or is not a table.
    """
    file = Path(user_paths.resolved(path, field=FIELD))
    with refusing_path(path, "read", field=FIELD):
        if file.stat().st_size > MAX_BYTES:
            raise _refusal(path, "larger than 1 GiB; remove rows or columns from the file")
        data = pipes.read_bytes(file)
    return _unpack_content(data, file.name, member)


def _unpack_content(data: bytes, name: str, member: str | None, depth: int = 0) -> Content:
    if data.startswith(b"\x1f\x8b") and depth < 2:
        try:
            with gzip.GzipFile(fileobj=io.BytesIO(data)) as packed:
                inner = _read_within_limits(packed, len(data), name)
        except (OSError, EOFError, zlib.error) as exc:
            raise _refusal(name, _DAMAGED) from exc
        return _unpack_content(inner, name.removesuffix(".gz"), member, depth + 1)
    if data.startswith(b"PK\x03\x04") and depth < 2:
        return _of_archive(data, name, member, depth)
    return Content(kind=_kind(data, name), data=data, name=name)


def _kind(data: bytes, name: str) -> str:
    for start, what in _NO_TABLE.items():
        if data.startswith(start):
            raise _refusal(name, what)
    for start, kind in _BINARY.items():
        if data.startswith(start):
            return kind
    if data[:4] in (b"\x72\x02\x01\x00", b"\x73\x02\x01\x00", b"\x72\x01\x01\x00", b"\x73\x01\x01\x00"):
        return "stata"
    if data[84:92] == b"SAS FILE":
        return "sas"
    if data[:1024].lstrip(b"\xef\xbb\xbf \r\n\t").lower().startswith(_TAGS):
        raise _refusal(name, "a web page, whatever its name says; open it in a spreadsheet and save it as a workbook")
    return "text"


def _of_archive(data: bytes, name: str, member: str | None, depth: int) -> Content:
    try:
        archive = zipfile.ZipFile(io.BytesIO(data))
    except (zipfile.BadZipFile, ValueError, NotImplementedError) as exc:  # the last: unknown ZIP version
        raise _refusal(name, _DAMAGED) from exc
    with archive:
        files = [file for file in archive.infolist() if not file.is_dir()]
        _check_size(sum(file.file_size for file in files), len(data), name)
        names = {file.filename for file in files}
        if "xl/workbook.xml" in names or "xl/workbook.bin" in names or "content.xml" in names:
            return Content(kind="workbook", data=data, name=name)
        if any(file.endswith(".iwa") for file in names):
            raise _refusal(name, "an Apple Numbers document; in Numbers: File, Export To, Excel")
        if any(file.startswith(("word/", "ppt/")) for file in names):
            raise _refusal(name, "a text document; copy the table into a spreadsheet and save that")
        tables = [file for file in files if not _HIDDEN_FILE.search(file.filename)]
        chosen = [file for file in tables if member in (None, file.filename, Path(file.filename).name)]
        if len(chosen) != 1:
            listed = ", ".join(repr(file.filename) for file in tables[:10]) or "nothing"
            problem = f"holds {listed}; choose one with " + SHEET_OPTION if tables else "is an empty archive"
            raise ConfigurationError(f"{name!r} " + problem, field=SHEET if member else FIELD)
        try:
            with archive.open(chosen[0]) as packed:
                inner = _read_within_limits(packed, max(1, chosen[0].compress_size), name)
        except (zipfile.BadZipFile, OSError, EOFError, zlib.error, NotImplementedError) as exc:
            # zipfile raises NotImplementedError for an unknown compression method.
            raise _refusal(name, _DAMAGED) from exc
        except RuntimeError as exc:
            raise _refusal(name, "protected by a password; unpack it first") from exc
    return _unpack_content(inner, chosen[0].filename, None if depth else member, depth + 1)


def _read_within_limits(packed: IO[bytes] | gzip.GzipFile, size: int, name: str) -> bytes:
    """Reads a compressed file. Raises an error as soon as it exceeds the limit on size or compression ratio."""
    parts = []
    total = 0
    while part := packed.read(_BLOCK):
        total += len(part)
        _check_size(total, size, name)
        parts.append(part)
    return b"".join(parts)


def _check_size(unpacked: int, packed: int, name: str) -> None:
    if unpacked > MAX_BYTES or unpacked > max(_FREE, MAX_RATIO * packed):
        problem = f"larger than 1 GiB once unpacked, or unpacks to more than {MAX_RATIO} times its size"
        raise _refusal(name, f"{problem}; take a part of its rows")


def _refusal(path: str | Path, what: str) -> ConfigurationError:
    return table_error(f"{str(path)!r} is {what}")
