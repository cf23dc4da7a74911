"""Finds data files on disk and verifies their checksums.

The data directory is the given one (``--data-dir``), or that of the environment variable P2P_LABELDP_DATA, or the
user's cache directory, in this order. In it, a file of the data set ``mnist`` is ``mnist/NAME``, or compressed
``mnist/NAME.gz``. Files from an archive can also be in the archive's own folder, inside of or next to ``cifar-10``.

Users often have the files already, so they are also looked for directly in the data directory, in the folder that
torchvision uses, and with the dot of ``train-images.idx3-ubyte``, which some archives have. MNIST and Fashion-MNIST use
the same file names, so such a file counts only if it has the published content.
"""

import gzip
import hashlib
import os
import shlex
import zlib
from dataclasses import dataclass
from enum import Enum
from pathlib import Path

from p2p_labeldp.data.datasets.catalogue import IMAGE_SETS, DataFile, ImageSet
from p2p_labeldp.errors import UNUSABLE_PATH, ConfigurationError
from p2p_labeldp.user_io import user_paths

VARIABLE = "P2P_LABELDP_DATA"
_OTHER_CHECKSUM = "does not have the published checksum"


class FileState(Enum):
    """Whether a data file is present, complete and has the published checksum."""

    VERIFIED = "verified"
    UNVERIFIED = "unverified"
    """Complete, but not with the published content."""
    TRUNCATED = "truncated"
    MISSING = "missing"


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class FoundFile:
    """Result of looking for a file.

    ``content`` is decompressed; it is empty if the file is missing or cannot be decompressed. ``detail`` says what is
    wrong and what to do; it is empty for a verified file.
    """

    file: DataFile
    path: Path | None
    state: FileState
    content: bytes
    detail: str = ""


def data_directory(given: str | Path | None = None) -> Path:
    """Returns the data directory: ``given``, otherwise $P2P_LABELDP_DATA, otherwise the user's cache directory."""
    if given is not None:
        return Path(user_paths.resolved(given, field="--data-dir"))
    if os.environ.get(VARIABLE):
        return Path(user_paths.resolved(os.environ[VARIABLE], field=VARIABLE))
    import pooch

    return Path(pooch.os_cache("p2p-labeldp"))


def look(wanted: ImageSet, file: DataFile, directory: Path) -> FoundFile:
    """Compares a file with the published checksum. Raises ``ConfigurationError`` if it exists and cannot be read."""
    path = find(wanted, file, directory)
    if path is None:
        detail = _why_not_found(wanted, file, directory)
        return FoundFile(file=file, path=None, state=FileState.MISSING, content=b"", detail=detail)
    try:
        content = read(path, most=file.size + 1)
    except EOFError, zlib.error:
        content = b""
    except OSError as exc:  # gzip also raises an OSError, without an errno, if the file is not gzipped
        problem = f"{str(path)!r} can't be read: {exc.strerror or exc}"
        raise ConfigurationError(problem, field="data.name", code=UNUSABLE_PATH) from exc
    if len(content) < file.size:
        detail = f"{str(path)!r} is truncated: {len(content)} of {file.size} bytes can be read; fetch it again"
        return FoundFile(file=file, path=path, state=FileState.TRUNCATED, content=content, detail=detail)
    digest = hashlib.sha256(content).hexdigest()
    if digest != file.sha256:
        detail = (
            f"{str(path)!r} is altered: its SHA-256 is {digest[:16]}.. instead of {file.sha256[:16]}..; fetch it "
            "again, or set data.verify = false, which marks the results as unverified"
        )
        return FoundFile(file=file, path=path, state=FileState.UNVERIFIED, content=content, detail=detail)
    return FoundFile(file=file, path=path, state=FileState.VERIFIED, content=content)


def _why_not_found(wanted: ImageSet, file: DataFile, directory: Path) -> str:
    """Names the file that was rejected and the reason, or says that there is none. Both come with advice."""
    if rejected := _loose_files(wanted, file, directory):
        fault = _fault_of(rejected[0], file)
        use_anyway = f", or move it to {str(directory / wanted.name)!r} and set data.verify = false"
        advice = _how_to_get(wanted, directory, use_anyway if fault == _OTHER_CHECKSUM else "")
        return f"{str(rejected[0])!r} {fault}; to get the right file, {advice}"
    problem = f"{wanted.name}/{file.name} is missing in {str(directory)!r}"
    if os.path.isfile(directory / f"{wanted.name}.npz"):
        problem += f", and Keras's {wanted.name}.npz has a format that is not read"
    return f"{problem}: " + _how_to_get(wanted, directory, f", or set {VARIABLE} to its directory")


def _how_to_get(wanted: ImageSet, directory: Path, alternative: str) -> str:
    """Returns the advice for a missing file. Its command downloads to the directory that has been searched."""
    if wanted.archive is not None and (directory / wanted.archive).is_file():
        return f"unpack {wanted.archive} there"
    command = f"p2p-labeldp data fetch {wanted.name}"
    if directory != data_directory():
        path = str(directory.absolute())
        command += " --data-dir " + (f'"{path}"' if os.name == "nt" else shlex.quote(path))
    return f"download it with `{command}`{alternative}"


def find(wanted: ImageSet, file: DataFile, directory: Path) -> Path | None:
    """Returns the path of a file, or None if it is missing. A file in its usual place is not read."""
    folders = [directory / wanted.name]
    if wanted.folder:
        folders += [directory / wanted.name / wanted.folder, directory / wanted.folder]
    paths = (folder / name for folder in folders for name in (file.name, f"{file.name}.gz"))
    return next(filter(Path.is_file, paths), None) or _find_elsewhere(wanted, file, directory)


def _find_elsewhere(wanted: ImageSet, file: DataFile, directory: Path) -> Path | None:
    return next((path for path in _loose_files(wanted, file, directory) if not _fault_of(path, file)), None)


def _loose_files(wanted: ImageSet, file: DataFile, directory: Path) -> list[Path]:
    """Returns the files of this name in the places where a browser or another library leaves them."""
    folders = [directory, directory / wanted.name]
    if wanted.torchvision_folder:
        folders += [directory / wanted.torchvision_folder, directory / Path(wanted.torchvision_folder).name]
    names = (file.name, f"{file.name}.gz", file.name.replace("-idx", ".idx"))
    return [folder / name for folder in folders for name in names if os.path.isfile(folder / name)]


def _fault_of(path: Path, file: DataFile) -> str:
    """Returns why a file does not have the published content; empty if it has."""
    try:
        content = read(path, most=file.size + 1)
    except EOFError, zlib.error:
        return "is truncated or damaged"
    except gzip.BadGzipFile:
        return "is not a valid gzip file, but perhaps an error page"
    except OSError as exc:
        return f"can't be read ({exc.strerror or exc})"
    digest = hashlib.sha256(content).hexdigest()
    if digest == file.sha256:
        return ""
    for image_set in IMAGE_SETS.values():
        if any(other.sha256 == digest and other.name == file.name for other in image_set.files):
            return f"belongs to {image_set.name}"
    if len(content) < file.size:
        return f"is truncated to {len(content)} of {file.size} bytes"
    return _OTHER_CHECKSUM


def read(path: Path, *, most: int) -> bytes:
    """Reads at most ``most`` bytes of a file, decompressed if its name ends in .gz. The limit keeps a small compressed
    file from filling the memory."""
    with gzip.open(path) if path.suffix == ".gz" else path.open("rb") as stream:
        return stream.read(most)
