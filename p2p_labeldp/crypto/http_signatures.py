"""Signs and verifies HTTP requests and responses (RFC 9421, ed25519) with a Content-Digest (RFC 9530, sha-256).

Only one fixed profile is supported. A request's signature covers exactly ``REQUEST_COMPONENTS``, with the parameters
created, expires, nonce, keyid, alg and tag, in this order. The signature of a response, also of an error, covers
exactly ``RESPONSE_COMPONENTS``, with created, keyid, alg and tag. Its last component is the request's own signature,
which covers a new nonce. So a response fits only one request and cannot be an old one. ``p2p-recipient`` is the
recipient's id in hex. ``keyid`` is the signer's public key in hex, from which its id derives.

Any other list, order, parameter, algorithm or spelling is refused, so the verifier never has to interpret a message.
General libraries take ten times as long and leave the list of components to the caller. The signed bytes are the same.

If a request has no readable signature, the response is not bound to a request (``sign_refusal``). No peer accepts it as
an answer.

The caller passes the current time in Unix seconds. Header names are in lower case, and the caller makes sure that each
one occurs only once.
"""

import base64
import hashlib
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from p2p_labeldp.crypto.identity import ID_BYTES, SigningKey, peer_id, verify
from p2p_labeldp.errors import AuthenticationFailed

LABEL = "sig1"
TAG = "p2p-labeldp"
NONCE_BYTES = 16
VALIDITY_SECONDS = 60  # longer than the longest timeout for an answer
ALLOWED_SKEW_SECONDS = 30.0  # NTP keeps a clock within one second; a laptop without it drifts by seconds per week

# Header fields that the signature adds or covers, including content-type.
FIELDS = ("content-digest", "content-type", "p2p-recipient", "signature-input", "signature")

REQUEST_COMPONENTS = ('"@method"', '"@authority"', '"@path"', '"content-digest"', '"content-type"', '"p2p-recipient"')
RESPONSE_COMPONENTS = (
    '"@status"',
    '"content-digest"',
    '"content-type"',
    '"p2p-recipient"',
    '"signature";req;key="sig1"',
)
REFUSAL_COMPONENTS = ('"@status"', '"content-digest"', '"content-type"')

_REQUEST_LIST, _RESPONSE_LIST, _REFUSAL_LIST = (
    f"({' '.join(components)})" for components in (REQUEST_COMPONENTS, RESPONSE_COMPONENTS, REFUSAL_COMPONENTS)
)
_TIME = "([1-9][0-9]{0,14})"  # RFC 8941 allows 15 digits
_KEY_ALG_TAG = f';keyid="([0-9a-f]{{64}})";alg="ed25519";tag="{TAG}"'
_REQUEST_INPUT = re.compile(
    f'{LABEL}=({re.escape(_REQUEST_LIST)};created={_TIME};expires={_TIME};nonce="([0-9a-f]{{32}})"{_KEY_ALG_TAG})'
)
_RESPONSE_INPUT = re.compile(f"{LABEL}=({re.escape(_RESPONSE_LIST)};created={_TIME}{_KEY_ALG_TAG})")
# Base64 of 64 bytes. The last digit has four unused bits, which are zero.
_SIGNATURE = re.compile(f"{LABEL}=:([A-Za-z0-9+/]{{85}}[AQgw]==):")
_VALUE_AT = len(LABEL) + 1


class ClockSkew(AuthenticationFailed):
    """The signature is valid, but the message's time differs too much from this computer's clock.

    One of the clocks is wrong, or the message is old. Unlike other failures, this one can be reported to the sender,
    which can then set its clock.

    Args:
        theirs: Time of the message by its sender's clock, Unix seconds.
        ours: Time by this computer's clock, Unix seconds.
        allowed_seconds: Allowed difference.
    """

    def __init__(self, *, theirs: float, ours: float, allowed_seconds: float) -> None:
        super().__init__(
            f"clock skew: the message was made at {theirs:.0f} by its sender's clock, but it is {ours:.0f} by"
            f" ours; {allowed_seconds:g} s are allowed"
        )
        self.args = (self.detail,)
        self.theirs = theirs
        self.ours = ours
        self.allowed_seconds = allowed_seconds


@dataclass(frozen=True, slots=True, kw_only=True)
class VerifiedRequest:
    """Sender of a request, and the data that binds the response to it.

    Args:
        nonce: 16 bytes, unique among the sender's requests. The caller has to check that.
        created: Time of signing by the sender's clock, Unix seconds.
        expires: Time at which the signature expires by the sender's clock, Unix seconds.
        signature: The ``Signature`` field, which the response covers.
    """

    public: bytes
    peer_id: bytes
    nonce: bytes
    created: int
    expires: int
    signature: str


@dataclass(frozen=True, slots=True, kw_only=True)
class VerifiedResponse:
    """Sender of a response, and its time by the sender's clock (Unix seconds)."""

    public: bytes
    peer_id: bytes
    created: int


def content_digest(body: bytes) -> str:
    """Returns the ``Content-Digest`` field of ``body`` (RFC 9530)."""
    return f"sha-256=:{base64.b64encode(hashlib.sha256(body).digest()).decode()}:"


def signature_base(components: Sequence[str], values: Sequence[str], params: str) -> bytes:
    """Returns the bytes to sign (RFC 9421, section 2.5).

    ``components`` are the serialized identifiers of the ``values``, and ``params`` is the serialized
    ``@signature-params``.

    Raises:
        AuthenticationFailed: A value is not printable ASCII. A line break in a value could look like another component.
    """
    text = "".join(values)
    if not (text.isascii() and text.isprintable()):
        raise AuthenticationFailed("a signed field of the message is not printable ASCII")
    lines = [f"{component}: {value}" for component, value in zip(components, values, strict=True)]
    lines.append(f'"@signature-params": {params}')
    return "\n".join(lines).encode()


def sign_request(
    key: SigningKey,
    *,
    method: str,
    authority: str,
    path: str,
    content_type: str,
    body: bytes,
    recipient: bytes,
    now: float,
    nonce: bytes,
) -> dict[str, str]:
    """Signs a request and returns its header fields ``FIELDS``.

    Args:
        method: HTTP method, in upper case.
        authority: Host in lower case, with the port unless it is the scheme's default. It equals the ``Host`` field.
        path: Path without a query, because the signature would not cover a query.
        recipient: Id of the peer that gets the request.
        nonce: 16 random bytes.
    """
    assert len(nonce) == NONCE_BYTES
    created = int(now)
    fields = _make_common_fields(content_type, body, recipient)
    values = (method, authority, path, *fields.values())
    params = f'{_REQUEST_LIST};created={created};expires={created + VALIDITY_SECONDS};nonce="{nonce.hex()}"'
    return _sign(key, fields, REQUEST_COMPONENTS, values, params)


def sign_response(
    key: SigningKey,
    *,
    status: int,
    content_type: str,
    body: bytes,
    recipient: bytes,
    request_signature: str,
    now: float,
) -> dict[str, str]:
    """Signs a response and returns its header fields, those in ``FIELDS``.

    The signature covers ``request_signature``, the request's ``Signature`` field, and so fits only that request.
    """
    fields = _make_common_fields(content_type, body, recipient)
    values = (str(status), *fields.values(), request_signature[_VALUE_AT:])
    params = f"{_RESPONSE_LIST};created={int(now)}"
    return _sign(key, fields, RESPONSE_COMPONENTS, values, params)


def sign_refusal(key: SigningKey, *, status: int, content_type: str, body: bytes, now: float) -> dict[str, str]:
    """Signs the response to a request without a readable signature, whose sender is therefore unknown."""
    fields = {"content-digest": content_digest(body), "content-type": content_type}
    params = f"{_REFUSAL_LIST};created={int(now)}"
    return _sign(key, fields, REFUSAL_COMPONENTS, (str(status), *fields.values()), params)


def verify_request(
    headers: Mapping[str, str],
    *,
    method: str,
    authority: str,
    path: str,
    body: bytes,
    recipient: bytes,
    now: float,
    allowed_skew_seconds: float = ALLOWED_SKEW_SECONDS,
) -> VerifiedRequest:
    """Verifies a request and returns its sender.

    ``authority`` is the ``Host`` field as received, and ``recipient`` the id of the peer that received the request.
    Port 443 may be signed or left out, whatever that field says: we sign it, RFC 9421 omits it under TLS, and a proxy
    that ends TLS may remove it from the field.

    Raises:
        ClockSkew: The signature is valid, but the time is not accepted.
        AuthenticationFailed: The signature is invalid, or the request is not signed in the supported format.
    """
    claim, public, signature = _parse_request_claim(headers)
    params = claim[1]
    created = int(claim[2])
    expires = int(claim[3])
    nonce = bytes.fromhex(claim[4])
    if not 0 < expires - created <= VALIDITY_SECONDS:
        raise AuthenticationFailed(
            f"the signature is valid for {expires - created} s; 1 to {VALIDITY_SECONDS} are accepted"
        )
    digest, content_type, recipient_field = _check_common_fields(headers, body, recipient)

    def check(host: str) -> None:
        values = (method, host, path, digest, content_type, recipient_field)
        verify(public, signature, signature_base(REQUEST_COMPONENTS, values, params))

    try:
        check(authority)
    except AuthenticationFailed:
        host, _, port = authority.rpartition(":")
        if host and port.isdigit() and port != "443":
            raise
        check(host if port == "443" else f"{authority}:443")
    if created > now + allowed_skew_seconds or expires < now - allowed_skew_seconds:
        raise ClockSkew(theirs=created, ours=now, allowed_seconds=allowed_skew_seconds)
    return VerifiedRequest(
        public=public,
        peer_id=peer_id(public),
        nonce=nonce,
        created=created,
        expires=expires,
        signature=headers["signature"],
    )


def verify_response(
    headers: Mapping[str, str],
    *,
    status: int,
    body: bytes,
    sender: bytes,
    recipient: bytes,
    request_signature: str,
) -> VerifiedResponse:
    """Verifies that this is the response of ``sender`` to the request with the ``Signature`` field
    ``request_signature``.

    No clock is needed: the response covers the request's new nonce, so it cannot be older than the request.

    Raises:
        AuthenticationFailed: The signature is invalid, the response is not signed in the supported format, or it has
            another sender, recipient or request.
    """
    claim = _match_field(headers, "signature-input", _RESPONSE_INPUT)
    public = bytes.fromhex(claim[3])
    signature = _parse_signature(headers)
    signer = peer_id(public)
    if signer != sender:
        raise AuthenticationFailed(
            f"the response is signed by {signer.hex()}, but the request was sent to {sender.hex()}"
        )
    digest, content_type, recipient_field = _check_common_fields(headers, body, recipient)
    values = (str(status), digest, content_type, recipient_field, request_signature[_VALUE_AT:])
    verify(public, signature, signature_base(RESPONSE_COMPONENTS, values, claim[1]))
    return VerifiedResponse(public=public, peer_id=signer, created=int(claim[2]))


def claimed_sender(headers: Mapping[str, str]) -> bytes:
    """Returns the id of the sender that a request names, without verifying it. A refusal is addressed to this id.

    Raises:
        AuthenticationFailed: The request has no signature in the supported format.
    """
    return peer_id(_parse_request_claim(headers)[1])


def _make_common_fields(content_type: str, body: bytes, recipient: bytes) -> dict[str, str]:
    """Returns the header fields that requests and responses share, in the order in which they are signed."""
    assert len(recipient) == ID_BYTES
    return {"content-digest": content_digest(body), "content-type": content_type, "p2p-recipient": recipient.hex()}


def _sign(
    key: SigningKey, fields: dict[str, str], components: Sequence[str], values: Sequence[str], params: str
) -> dict[str, str]:
    params += f';keyid="{key.public.hex()}";alg="ed25519";tag="{TAG}"'
    signature = key.sign(signature_base(components, values, params))
    fields["signature-input"] = f"{LABEL}={params}"
    fields["signature"] = f"{LABEL}=:{base64.b64encode(signature).decode()}:"
    return fields


def _parse_request_claim(headers: Mapping[str, str]) -> tuple[re.Match[str], bytes, bytes]:
    """Returns the match of the request's ``Signature-Input``, the public key and the signature."""
    claim = _match_field(headers, "signature-input", _REQUEST_INPUT)
    return claim, bytes.fromhex(claim[5]), _parse_signature(headers)


def _parse_signature(headers: Mapping[str, str]) -> bytes:
    return base64.b64decode(_match_field(headers, "signature", _SIGNATURE)[1])


def _check_common_fields(headers: Mapping[str, str], body: bytes, recipient: bytes) -> tuple[str, str, str]:
    """Returns the values of the fields that requests and responses share, after checking digest and recipient."""
    recipient_field = headers.get("p2p-recipient", "")
    digest = headers.get("content-digest", "")
    if recipient_field != recipient.hex():
        raise AuthenticationFailed(f"message for {recipient_field[:64]!r}, but the receiver's id is {recipient.hex()}")
    if digest != content_digest(body):
        raise AuthenticationFailed(f"content-digest {digest[:80]!r} does not match the body")
    if "content-type" not in headers:
        raise AuthenticationFailed("no content-type")
    return digest, headers["content-type"], recipient_field


def _match_field(headers: Mapping[str, str], field: str, form: re.Pattern[str]) -> re.Match[str]:
    """Parses a signature header. It must be there, in the one supported form."""
    value = headers.get(field, "")
    match = form.fullmatch(value)
    if match is None:
        raise AuthenticationFailed(f"{field} does not have the format that this protocol requires: {value[:400]!r}")
    return match
