"""Downloads image data sets with pooch and verifies their checksums.

Each file is decompressed and compared with the published checksum before it gets its final name, so no unverified file
ever has that name. The sources are tried in turn. The tests use a local server; the addresses in the catalogue have
never been tried.
"""

from __future__ import annotations

import hashlib
import logging
import shutil
import tarfile
import tempfile
import zlib
from collections.abc import Callable, Sequence
from pathlib import Path

from p2p_labeldp.data.datasets.catalogue import DataFile, ImageSet
from p2p_labeldp.data.datasets.local_files import FileState, look, read
from p2p_labeldp.errors import ConfigurationError, TransportError

TIMEOUT_SECONDS = 30
"""Seconds without data after which the next source is tried."""


def nobody_listens(line: str) -> None:
    """Default progress callback, which prints nothing."""


def fetch(
    wanted: ImageSet,
    directory: Path,
    *,
    sources: Sequence[str] | None = None,
    say: Callable[[str], None] = nobody_listens,
) -> list[Path]:
    """Downloads the missing files of a data set.

    Args:
        wanted: The data set.
        directory: The data directory. It is created if missing.
        sources: Addresses to use instead of the catalogue's. Each ends in a slash.
        say: Called with a line of text for each download.

    Returns:
        The new files.

    Raises:
        ConfigurationError: The directory cannot be written to, or has a file of that name with other content.
        TransportError: No source had the published content. The message has the reason for each source.
    """
    missing = []
    for file in wanted.files:
        found = look(wanted, file, directory)
        if found.state is FileState.MISSING:
            missing.append(file)
        elif found.state is not FileState.VERIFIED:
            raise ConfigurationError(f"{str(found.path)!r} is {found.state.value}; remove it first", field="data fetch")
    if not missing:
        return []
    home = directory / wanted.name
    try:
        home.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(prefix=".fetch-", dir=home) as scratch:
            return _from_sources(wanted, missing, tuple(sources or wanted.sources), home, Path(scratch), say)
    except OSError as exc:
        raise ConfigurationError(f"{str(home)!r} can't be written to: {exc.strerror}", field="--data-dir") from exc


def _from_sources(
    wanted: ImageSet,
    missing: list[DataFile],
    sources: tuple[str, ...],
    home: Path,
    scratch: Path,
    say: Callable[[str], None],
) -> list[Path]:
    names = [wanted.archive] if wanted.archive else [f"{file.name}.gz" for file in missing]
    written: list[Path] = []
    for name in names:
        failures = []
        for source in sources:
            say(f"{source}{name}")
            try:
                downloaded = _download(source + name, scratch / name)
                if wanted.archive:
                    written += _unpacked(wanted, missing, downloaded, home, scratch)
                else:
                    file = next(one for one in missing if name == f"{one.name}.gz")
                    _verify_checksum(file, _decompress(downloaded, file))
                    written.append(Path(shutil.move(downloaded, home / name)))
                break
            except TransportError as exc:
                failures.append(f"{source}{name}: {exc}")
        else:
            raise TransportError("; ".join(failures))
    return written


def _download(url: str, path: Path) -> Path:
    """Downloads one file and returns its path."""
    import pooch
    import requests

    path.unlink(missing_ok=True)
    # pooch suggests to pin the checksum that it computed. The catalogue already has the checksums.
    pooch.get_logger().setLevel(logging.WARNING)
    downloader = pooch.HTTPDownloader(timeout=TIMEOUT_SECONDS)
    try:
        return Path(pooch.retrieve(url, known_hash=None, fname=path.name, path=path.parent, downloader=downloader))
    except requests.RequestException as exc:  # RequestException is an OSError, like the error for a full disk
        raise TransportError(f"can't be downloaded: {_reason(exc)}") from exc


def _reason(error: Exception) -> str:
    """Returns a short reason for a failed download: the HTTP status, or the type of the exception."""
    response = getattr(error, "response", None)
    if response is not None:
        return f"status {response.status_code}"
    return type(error).__name__


def _decompress(path: Path, file: DataFile) -> bytes:
    try:
        return read(path, most=file.size + 1)
    except (EOFError, zlib.error, OSError) as exc:
        raise TransportError("the download is truncated or not a valid gzip file") from exc


def _verify_checksum(file: DataFile, content: bytes) -> None:
    if hashlib.sha256(content).hexdigest() != file.sha256:
        what = "truncated" if len(content) < file.size else "altered"
        raise TransportError(
            f"the download is {what}: {file.name} has {len(content)} bytes and does not match the published checksum"
        )


def _unpacked(wanted: ImageSet, missing: list[DataFile], archive: Path, home: Path, scratch: Path) -> list[Path]:
    """Extracts only the wanted files from an archive: all of them or none."""
    folder = home / wanted.folder
    ready = []
    try:
        with tarfile.open(archive) as members:
            for file in missing:
                member = members.extractfile(f"{wanted.folder}/{file.name}")
                content = b"" if member is None else member.read(file.size + 1)
                _verify_checksum(file, content)
                ready.append(scratch / file.name)
                ready[-1].write_bytes(content)
    except (tarfile.TarError, EOFError, zlib.error) as exc:
        raise TransportError("the download is truncated or not a valid archive") from exc
    except KeyError as exc:
        raise TransportError(f"the archive lacks a file: {exc.args[0]}") from exc
    folder.mkdir(exist_ok=True)
    return [Path(shutil.move(path, folder / path.name)) for path in ready]
