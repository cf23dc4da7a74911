"""Writes deployment files into a new directory. Only their owner can reach files with keys or labels."""

import os
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import yaml

from p2p_labeldp.errors import ConfigurationError, refusing_path

IMAGE_USER = 10_001


def secrets_owner() -> tuple[int, int]:
    """Returns uid and gid for containers: the current user's; for root and on Windows the image's."""
    if sys.platform != "win32" and os.geteuid() != 0:
        return os.geteuid(), os.getegid()
    return IMAGE_USER, IMAGE_USER


def write(out: str, *, public: Mapping[str, str], secret: Mapping[str, str]) -> None:
    """Writes texts into the new or empty directory ``out``, by relative path. ``secret`` is for the owner only.

    A secret in a subdirectory is protected by that directory, and the file itself is readable. Docker mounts it with
    its owner and mode, and under rootless Docker the container's user is never that owner.
    """
    directory = Path(out)
    with refusing_path(out, "written", field="--out"):
        directory.mkdir(parents=True, exist_ok=True)
        if any(directory.iterdir()):
            raise ConfigurationError(f"{out!r} is not empty; choose a new directory", field="--out")
        for name, text in secret.items():
            file = directory / name
            file.parent.mkdir(mode=0o700, exist_ok=True)
            with os.fdopen(os.open(file, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "wb") as opened:
                opened.write(text.encode())
            if file.parent != directory:
                file.chmod(0o644)
        for name, text in public.items():
            (directory / name).write_bytes(text.encode())
            (directory / name).chmod(0o644)  # whatever the umask: the containers may run as another user


def as_yaml(documents: Sequence[Mapping[str, Any]], *, heading: str) -> str:
    """Returns one or more YAML documents as one text, with a comment at the top."""
    comment = "".join(f"# {line}\n" for line in heading.splitlines())
    return comment + yaml.dump_all(documents, Dumper=_DumperWithoutAnchors, sort_keys=False, width=120)


class _DumperWithoutAnchors(yaml.SafeDumper):
    """Writes shared values in full, without YAML anchors."""

    def ignore_aliases(self, data: object) -> bool:
        return True
