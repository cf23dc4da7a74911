"""Reads the files that ``manifest create`` writes: a signed manifest, and next to it the secret key of its round."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.errors import ConfigurationError, refusing_path
from p2p_labeldp.network.options import bytes_of
from p2p_labeldp.protocol import manifest as manifests
from p2p_labeldp.protocol.messages import MAX_ENVELOPE_BYTES

if TYPE_CHECKING:
    from p2p_labeldp.network.collector_host import Proposal

ROUND_KEY_SUFFIX = ".round-key"
ROUND_KEY_BYTES = 32


def manifest_in(file: str) -> manifests.OpenedManifest:
    """Reads a manifest and verifies its signature, whoever has signed it."""
    envelope = _read(file)
    keys = Keys(bytes(32))  # any key can verify
    signer = keys.verify(manifests.KIND, envelope).peer_id
    return manifests.open_manifest(envelope, keys=keys, learner=signer)


def proposal_in(file: str) -> Proposal:
    """Reads a manifest that ``manifest create`` wrote, for a learner that is to run its round.

    When the round begins, the learner reads the round key from the file next to the manifest and deletes that file.
    """
    from p2p_labeldp.network.collector_host import Proposal  # only now: `manifest show` and `check` need no server

    secret_file = Path(f"{file}{ROUND_KEY_SUFFIX}")
    return Proposal(
        envelope=_read(file, field="--manifest"),
        secret=lambda: _secret_in(secret_file),
        begun=secret_file.unlink,
    )


def _secret_in(secret_file: Path) -> bytes:
    try:
        secret = bytes_of(secret_file.read_text(encoding="ascii", errors="replace").strip())
    except OSError as exc:
        raise ConfigurationError(
            f"{str(secret_file)!r} can't be read: {exc.strerror}; each manifest works for only one round, so create a "
            "new manifest",
            field="--manifest",
        ) from exc
    if secret is None:
        raise ConfigurationError(
            f"{str(secret_file)!r} is not a round key; create a new manifest with `p2p-labeldp manifest create`",
            field="--manifest",
        )
    return secret


def _read(file: str, *, field: str = "FILE") -> bytes:
    """Returns the signed manifest in a file. Of a larger file it reads only enough to have it refused."""
    with refusing_path(file, "read", field=field), Path(file).open("rb") as opened:
        return opened.read(MAX_ENVELOPE_BYTES + 1)
