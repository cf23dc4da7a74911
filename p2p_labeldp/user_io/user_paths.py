"""Resolves the paths that users give, as options, in configuration files and in Python.

A shell expands ``~`` only in some places: not in ``--out=~/round``, not in quotes, and on Windows hardly anywhere.
Taken as the name of a folder, it would make a path depend on the working directory. A peer would then find no state
file, and release its label again.

``cli/options/paths.py`` calls ``resolved`` for every command, and ``plain_arguments`` for every public function. A path
in a configuration is resolved when its file is read, so that a saved configuration does not show the home directory.
"""

import os
from pathlib import PurePath

from p2p_labeldp.errors import ConfigurationError, warn_caller

_FORMATS = {
    "a page": ".html .htm",
    "a table of text": ".csv .tsv",
    "a workbook": ".xlsx .xlsm .xlsb .xls .ods .numbers",
    "a document": ".pdf .docx .doc .odt .rtf .pptx .ppt .md .tex .ipynb",
    "a picture": ".png .jpg .jpeg .gif .svg .tif .tiff .webp .eps",
    "an archive": ".zip .gz .tgz .bz2 .xz .zst .7z .tar",
    "a file of statistics software": ".sav .zsav .dta .sas7bdat .xpt .rds .rdata .mat",
    "a binary table": ".parquet .feather .arrow .orc .h5 .hdf5 .npy .npz .pkl .pickle .sqlite .db",
    "JSON": ".json .jsonl .ndjson",
    "XML": ".xml",
    "YAML": ".yaml .yml",
    "TOML": ".toml",
}
"""The endings by which other programs decide how to open a file. ``.txt`` promises no format."""


def _warn(sentence: str) -> None:
    warn_caller([sentence], UserWarning)


def resolved(path: str | os.PathLike[str], *, field: str) -> str:
    """Returns a path with the home directory in place of a leading ``~`` or ``~USER``. Other paths keep their meaning.

    Versions up to 0.4.0 made a folder named ``~`` in the working directory. A file in there can be a key whose label is
    spent, so it stays in use, with a warning. The result never begins with ``~``, so it can be resolved again.

    Raises:
        ConfigurationError: The home directory is unknown, or the path exists both there and in a folder named ``~``.
    """
    text = os.fspath(path)
    parts = PurePath(text).parts
    if not parts or not parts[0].startswith("~") or "\0" in text:
        return text
    here = os.path.abspath(text)
    if not text.startswith("~"):  # such as ./~/key, from which a Path would drop the point
        return here
    home = os.path.expanduser(parts[0])
    if not os.path.isabs(home) or (parts[0] != "~" and not os.path.isdir(home)):
        if parts[0] != "~" and (len(parts) == 1 or os.path.lexists(parts[0])):
            return here  # an ordinary name, such as ~draft.csv
        problem = f"{text!r} given, but {parts[0]} is not a home directory on this computer"
        raise ConfigurationError(f"{problem}; give the full path", field=field)
    at_home = os.path.expanduser(text)
    if not os.path.lexists(here) or os.path.realpath(here) == os.path.realpath(at_home):
        return at_home
    folder = f"an earlier version took {parts[0]} as the name of a folder"
    if os.path.lexists(at_home):
        raise ConfigurationError(
            f"{text!r} can mean {at_home!r} or {here!r}, because {folder}; give one of these full paths", field=field
        )
    _warn(
        f"{field}: {here!r} is used for {text!r}, because {folder}; from another directory it would not be found, so"
        f" move everything in {os.path.abspath(parts[0])!r} to {home!r}"
    )
    return here


def format_named(path: str) -> str | None:
    """Returns the format that the ending of a path stands for, such as "a workbook"; None if it names none."""
    ending = PurePath(path).suffix.lower()
    return next((name for name, endings in _FORMATS.items() if ending in endings.split()), None)


def check_directory_name(path: str, *, field: str) -> None:
    """Warns if a new directory for results is named like a file."""
    if (named := format_named(path)) is not None and not os.path.lexists(path):
        _warn(f"{field}: {path!r} is named like {named}, but it will be a directory with several files")
