"""Admission control: a round can accept only enrolled peers, as a defence against Sybil attacks.

The operator signs an *enrolment* for each peer: an envelope with the peer's id, signed with the enrolment key. The
manifest contains the id of this key, and each peer record contains the peer's enrolment. All peers and the learner
verify it, so no server has to be asked during a round, and no list of peers is published.

Enrolments do not expire. To remove a peer, use a new enrolment key and enrol all other peers again. An enrolment admits
a peer id, not a person: the operator decides how many ids one person gets.
"""

from enum import StrEnum

import msgspec

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.errors import AuthenticationFailed, RemoteProtocolError
from p2p_labeldp.protocol.messages import Hash
from p2p_labeldp.protocol.wire import decode_payload

KIND = "enrolment"
MAX_ENROLMENT_BYTES = 256  # a valid enrolment has 132 bytes


class Admission(StrEnum):
    """Which peers can join a round: all, or only enrolled ones."""

    OPEN = "open"
    ALLOWLIST = "allowlist"


class NotAdmitted(AuthenticationFailed):
    """The peer has no valid enrolment for this round."""


class Enrolment(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """Content of an enrolment: the id of the admitted peer."""

    peer: Hash


_decoder = msgspec.msgpack.Decoder(Enrolment)


def enrol(peer_id: bytes, keys: KeyRing) -> bytes:
    """Returns a peer's permission to join rounds, signed with ``keys``, the operator's enrolment key."""
    return keys.sign(KIND, msgspec.msgpack.encode(Enrolment(peer_id)))


def signer_of(enrolment: bytes, keys: KeyRing) -> tuple[bytes, bytes]:
    """Returns the id of the enrolment key that signed an enrolment, and the id of the enrolled peer.

    Raises:
        AuthenticationFailed: The signature is invalid.
        MalformedMessage: The data is not an enrolment.
    """
    signed = keys.verify(KIND, enrolment, max_bytes=MAX_ENROLMENT_BYTES)
    return signed.peer_id, decode_payload(signed.payload, _decoder).peer


def check(enrolment: bytes, *, peer_id: bytes, enrolment_key: bytes, keys: KeyRing) -> None:
    """Checks that the enrolment key has enrolled this peer.

    Raises:
        NotAdmitted: The enrolment is missing, for another peer, or signed with another key.
        RemoteProtocolError: As in ``signer_of``.
    """
    if not enrolment:
        raise NotAdmitted("not admitted: no enrolment")
    signer, enrolled = signer_of(enrolment, keys)
    if signer != enrolment_key:
        raise NotAdmitted("not admitted: the enrolment is not signed with the round's enrolment key")
    if enrolled != peer_id:
        raise NotAdmitted("not admitted: the enrolment is for another peer")


def describe_admission(enrolment_key: bytes | None) -> str:
    """Returns in words whom a round with this enrolment key admits."""
    return "open admission" if enrolment_key is None else f"admission by enrolment key {enrolment_key.hex()}"


def why_not(enrolment: bytes, *, peer_id: bytes, enrolment_key: bytes | None, keys: KeyRing) -> str | None:
    """Returns why a round does not admit this peer, or None if it does. Without ``enrolment_key`` it admits all."""
    if enrolment_key is None:
        return None
    try:
        check(enrolment, peer_id=peer_id, enrolment_key=enrolment_key, keys=keys)
    except RemoteProtocolError as exc:
        return getattr(exc, "detail", "") or f"not admitted: {exc}"
    return None


def is_open_to_all(enrolment_key: bytes | None, *, learner: bytes) -> bool:
    """Whether a learner can let anyone join: its round needs no enrolments, or it signs them with its own key."""
    return enrolment_key in (None, learner)
