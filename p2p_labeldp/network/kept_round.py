"""What a learner's state file says about its rounds, for labels and private updates alike.

A learner needs this before it knows the kind of a stored round, and also for the state files of other keys.
"""

import math
from dataclasses import dataclass

import msgspec

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.errors import AuthenticationFailed, ProtocolError
from p2p_labeldp.events import Event
from p2p_labeldp.network.store import Store, WithManifest
from p2p_labeldp.protocol import manifest as manifests
from p2p_labeldp.protocol.messages import MAX_ENVELOPE_BYTES
from p2p_labeldp.protocol.question import tag_in
from p2p_labeldp.protocol.stored_events import Admitted, Recorded, Rostered
from p2p_labeldp.runtime.waiting import PATIENCE_SECONDS


class _RunManifest(msgspec.Struct):
    """The fields of a manifest of private updates that are needed here."""

    nonce: bytes
    opened: float
    round_seconds: float
    patience: float = PATIENCE_SECONDS


@dataclass(frozen=True, slots=True, kw_only=True)
class KeptRound:
    """The unfinished round or run in a state file.

    Args:
        has_peers: Whether somebody has joined it.
        is_spent: Whether peers may have spent their labels on it.
        expires: Unix time from which no peer waits for it, unless its learner has returned.
        limit: The latest that ``expires`` can become; None for private updates, whose every step puts it off.
    """

    has_peers: bool
    is_spent: bool
    expires: float
    limit: float | None


def of(store: Store) -> KeptRound | None:
    """Returns the unfinished round or run in a learner's state file, or None."""
    log = store.facts()
    openings = [event for event in log if isinstance(event, WithManifest)]
    if not openings:
        return None
    is_spent = any(isinstance(event, Rostered | Admitted) for event in log)
    expires, limit = _expiry(openings[0].manifest, log, is_spent=is_spent)
    return KeptRound(
        has_peers=is_spent or any(isinstance(event, Recorded) and event.records for event in log),
        is_spent=is_spent,
        expires=expires,
        limit=limit,
    )


def question_in(envelope: bytes, learner: bytes) -> bytes:
    """Returns the tag of the question in a signed manifest.

    Raises:
        ProtocolError: It is no manifest of this learner.
    """
    signer, manifest = _open(envelope)
    if signer != learner:
        raise AuthenticationFailed("the manifest is not signed by the learner")
    return tag_in(manifest.nonce)


def _expiry(envelope: bytes, log: list[Event], *, is_spent: bool) -> tuple[float, float | None]:
    """Returns ``expires`` and ``limit`` of ``KeptRound``."""
    try:
        _signer, manifest = _open(envelope)
    except ProtocolError:  # its learner reports the damage
        return math.inf, None
    if isinstance(manifest, manifests.Manifest):
        # A peer without a roster gives up earlier.
        awaited = manifest.limit if is_spent else manifest.deadlines.exchange + manifest.grace_period
        return manifest.opened + awaited, manifest.opened + manifest.limit
    # After its last stored step, the learner can have waited for a round and for silent peers. Then these wait for it.
    return manifest.opened + max(event.at for event in log) + manifest.round_seconds + 2 * manifest.patience, None


def _open(envelope: bytes) -> tuple[bytes, manifests.Manifest | _RunManifest]:
    """Returns the signer and the content of a manifest. Its signature is valid for only one of the two kinds."""
    keys = Keys(bytes(32))  # any key can verify
    try:
        signed = keys.verify(manifests.UPDATES_KIND, envelope, max_bytes=MAX_ENVELOPE_BYTES)
    except ProtocolError:
        signer = keys.verify(manifests.KIND, envelope, max_bytes=MAX_ENVELOPE_BYTES).peer_id
        return signer, manifests.open_manifest(envelope, keys=keys, learner=signer).manifest
    return signed.peer_id, msgspec.msgpack.decode(signed.payload, type=_RunManifest)
