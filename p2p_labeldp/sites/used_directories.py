"""Remembers, in the user's state directory, which directories a site has used in a study.

A site's default directory is named after its table. Without this record, a renamed table would get a new directory with
empty ledgers, and its labels could be released again.
"""

from __future__ import annotations

import hashlib
import os
from collections.abc import Sequence
from pathlib import Path

from p2p_labeldp import durable_files
from p2p_labeldp.data.labels import Example
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.sites import site_state
from p2p_labeldp.sites.invitation import Invitation
from p2p_labeldp.user_state import state_directory


def remember(directory: Path, invitation: Invitation, site: str) -> None:
    """Adds a directory to those of a site. Raises ``OSError`` if the record cannot be written."""
    record, directory = _record(invitation, site), directory.resolve()
    if directory not in (used := _used(record)):
        durable_files.replace(record, b"\0".join(map(os.fsencode, [*used, directory])))


def refuse_second(directory: Path, invitation: Invitation, site: str, examples: Sequence[Example]) -> None:
    """Refuses a directory if the site has used another one that is gone, has the same rows, or was in a round.

    A directory that was moved is not a second one. A directory that is in a round has to finish it.
    """
    known = site_state.confirmed(directory, invitation)
    if known and site_state.is_bound(directory):
        return
    try:
        used = _used(_record(invitation, site))
    except OSError:  # ``remember`` fails too, and its caller warns
        return
    for first in used:
        if not site_state.confirmed(first, invitation):
            if not known:
                raise ConfigurationError(
                    f"missing; {site} has used {str(first)!r} in this study, which is gone. Give its new place. A new "
                    "directory could release the same labels again",
                    field="--state",
                )
        elif first != directory.resolve() and (site_state.is_bound(first) or site_state.has_rows(first, examples)):
            raise ConfigurationError(
                f"missing; {site} has used {str(first)!r} in this study. Give that directory. A new one could release "
                "the same labels again",
                field="--state",
            )


def _record(invitation: Invitation, site: str) -> Path:
    return state_directory() / f"site-{hashlib.sha256(invitation.digest + site.encode()).hexdigest()[:32]}"


def _used(record: Path) -> list[Path]:
    """Reads a record. Null bytes separate its paths, because a path can contain any other byte."""
    return [Path(os.fsdecode(path)) for path in record.read_bytes().split(b"\0")] if record.exists() else []
