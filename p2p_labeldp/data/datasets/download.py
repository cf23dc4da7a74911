"""Downloads image data sets with pooch and verifies their checksums.

Each file is decompressed and compared with the published checksum before it gets its final name, so no unverified file
ever has that name. The sources are tried in turn; ``catalogue`` says how far they are tested.
"""

import hashlib
import logging
import tarfile
import tempfile
import zlib
from collections.abc import Callable, Sequence
from pathlib import Path

from p2p_labeldp.data.datasets.catalogue import DataFile, ImageSet
from p2p_labeldp.data.datasets.local_files import FileState, look, read
from p2p_labeldp.errors import ConfigurationError, TransportError, refusing_path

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
    """Downloads the missing files of a data set, and returns their paths.

    Args:
        wanted: The data set.
        directory: The data directory. It is created if missing.
        sources: Addresses to use instead of the catalogue's. Each ends in a slash.
        say: Called with a line of text for each download.

    Raises:
        ConfigurationError: The directory cannot be written to, or has a file of that name with other content.
        TransportError: No source had the published content. The message has the reason for each source.
    """
    missing = []
    for file in wanted.files:
        local_file = look(wanted, file, directory)
        if local_file.state is FileState.MISSING:
            missing.append(file)
        elif local_file.state is not FileState.VERIFIED:
            raise ConfigurationError(
                f"{str(local_file.path)!r} is {local_file.state.value}; remove it first", field="data fetch"
            )
    if not missing:
        return []
    home = directory / wanted.name
    written = []
    downloads = {wanted.archive: missing} if wanted.archive else {f"{file.name}.gz": [file] for file in missing}
    with refusing_path(home, "written to", field="--data-dir"):
        home.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(prefix=".fetch-", dir=home) as scratch:
            for name, files in downloads.items():
                for path in _download_and_verify(wanted, files, sources or wanted.sources, Path(scratch, name), say):
                    (home / wanted.folder).mkdir(exist_ok=True)
                    written.append(path.replace(home / wanted.folder / path.name))
    return written


def _download_and_verify(
    wanted: ImageSet, files: list[DataFile], sources: Sequence[str], path: Path, say: Callable[[str], None]
) -> list[Path]:
    """Downloads to ``path`` from the first source that has the published content. Returns the paths of ``files``."""
    failures = []
    for url in (source + path.name for source in sources):
        say(url)
        try:
            _download(url, path)
            return _extract_files(path, wanted.folder, files) if wanted.archive else [_verify_gzip_file(path, files[0])]
        except TransportError as exc:
            failures.append(f"{url}: {exc}")
    raise TransportError("; ".join(failures))


def _download(url: str, path: Path) -> None:
    import pooch
    import requests

    path.unlink(missing_ok=True)
    # pooch suggests to pin the checksum that it computed. The catalogue already has the checksums.
    pooch.get_logger().setLevel(logging.WARNING)
    downloader = pooch.HTTPDownloader(timeout=TIMEOUT_SECONDS)
    try:
        pooch.retrieve(url, known_hash=None, fname=path.name, path=path.parent, downloader=downloader)
    except requests.RequestException as exc:  # RequestException is an OSError, like the error for a full disk
        reason = type(exc).__name__ if exc.response is None else f"status {exc.response.status_code}"
        raise TransportError(f"can't be downloaded: {reason}") from exc


def _verify_gzip_file(path: Path, file: DataFile) -> Path:
    try:
        _verify_checksum(file, read(path, most=file.size + 1))
    except (EOFError, zlib.error, OSError) as exc:
        raise TransportError("the download is truncated or not a valid gzip file") from exc
    return path


def _verify_checksum(file: DataFile, content: bytes) -> None:
    if hashlib.sha256(content).hexdigest() != file.sha256:
        what = "truncated" if len(content) < file.size else "altered"
        raise TransportError(
            f"the download is {what}: {file.name} has {len(content)} bytes and does not match the published checksum"
        )


def _extract_files(archive: Path, folder: str, files: list[DataFile]) -> list[Path]:
    """Extracts only these files from a folder of an archive, and puts them next to the archive."""
    try:
        with tarfile.open(archive) as members:
            for file in files:
                member = members.extractfile(f"{folder}/{file.name}")
                content = b"" if member is None else member.read(file.size + 1)
                _verify_checksum(file, content)
                archive.with_name(file.name).write_bytes(content)
    except (tarfile.TarError, EOFError, zlib.error) as exc:
        raise TransportError("the download is truncated or not a valid archive") from exc
    except KeyError as exc:
        raise TransportError(f"the archive lacks a file: {exc.args[0]}") from exc
    return [archive.with_name(file.name) for file in files]
