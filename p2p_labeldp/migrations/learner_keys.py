"""Finds the questions of a learner's key whose state file, of version 0.16.0 or earlier, has kept none.

Its results have its signed manifests. The rounds of a series usually save them side by side, so that series can go on
with the same command.
"""

import base64
from contextlib import suppress
from pathlib import Path

import msgspec

from p2p_labeldp.errors import ProtocolError
from p2p_labeldp.network import kept_round
from p2p_labeldp.results.statement import evidence_checks


class _SavedManifest(msgspec.Struct):
    manifest: str  # base64 for labels, hex for private updates


def questions_beside(out: Path | None, learner: bytes) -> set[bytes]:
    """Returns the tags of this learner's results beside ``out``, and in the working directory."""
    tags = set()
    for folder in {Path(), Path() if out is None else out.parent}:
        for file in folder.glob(f"*/{evidence_checks.NAME}"):
            for decode in base64.b64decode, bytes.fromhex:
                with suppress(OSError, ValueError, ProtocolError):
                    text = msgspec.json.decode(file.read_bytes(), type=_SavedManifest).manifest
                    tags.add(kept_round.question_in(decode(text), learner))
    return tags
