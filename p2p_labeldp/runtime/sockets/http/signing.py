"""The signatures of one request and its reply, as four functions without I/O.

    client                              server
    fields = sign_post(...)      --->   request = accept_post(fields, ...)
    verify_reply(...)            <---   sign_reply(request, ...)

They apply ``crypto.http_signatures`` to this protocol's route and content type. ``client`` and ``server`` add limits
and connections, and ``examples/small_round`` calls the same functions with plain aiohttp. ``now`` is in Unix seconds.
"""

import os
from collections.abc import Mapping

from p2p_labeldp.crypto.http_signatures import (
    ALLOWED_SKEW_SECONDS,
    NONCE_BYTES,
    VerifiedRequest,
    VerifiedResponse,
    sign_request,
    sign_response,
    verify_request,
    verify_response,
)
from p2p_labeldp.crypto.identity import SigningKey
from p2p_labeldp.crypto.nonces import NonceCache
from p2p_labeldp.runtime.address import Address, authority
from p2p_labeldp.runtime.sockets.http.conventions import CONTENT_TYPE, ROUTE, USER_AGENT


def sign_post(key: SigningKey, to: Address, body: bytes, *, now: float) -> dict[str, str]:
    """Returns the header fields of a request with this body. Each call draws a new nonce."""
    host = authority(to.host, to.port)
    signed = sign_request(
        key,
        method="POST",
        authority=host,
        path=ROUTE,
        content_type=CONTENT_TYPE,
        body=body,
        recipient=to.peer_id,
        now=now,
        nonce=os.urandom(NONCE_BYTES),
    )
    return {"host": host, "user-agent": USER_AGENT, **signed}


def accept_post(
    key: SigningKey,
    fields: Mapping[str, str],
    body: bytes,
    *,
    host: str,
    nonces: NonceCache,
    now: float,
    allowed_skew_seconds: float = ALLOWED_SKEW_SECONDS,
) -> VerifiedRequest:
    """Verifies a request to the owner of ``key`` at ``host``, and adds its nonce to ``nonces``. Returns who sent it.

    Raises:
        ProtocolError: The signature does not verify, the time is not accepted, or the request is a replay.
    """
    request = verify_request(
        fields,
        method="POST",
        authority=host,
        path=ROUTE,
        body=body,
        recipient=key.peer_id,
        now=now,
        allowed_skew_seconds=allowed_skew_seconds,
    )
    nonces.accept(request.public, request.nonce, now=now)
    return request


def sign_reply(key: SigningKey, request: VerifiedRequest, body: bytes, *, now: float) -> dict[str, str]:
    """Returns the header fields of a response with the status 200, whose signature fits only this request."""
    return sign_response(
        key,
        status=200,
        content_type=CONTENT_TYPE,
        body=body,
        recipient=request.peer_id,
        request_signature=request.signature,
        now=now,
    )


def verify_reply(
    key: SigningKey, to: Address, sent: Mapping[str, str], *, status: int, fields: Mapping[str, str], body: bytes
) -> VerifiedResponse:
    """Verifies that ``to`` has signed this response to the request whose fields were ``sent``.

    Raises:
        AuthenticationFailed: The response is not signed, or has another signer, recipient or request.
    """
    return verify_response(
        fields, status=status, body=body, sender=to.peer_id, recipient=key.peer_id, request_signature=sent["signature"]
    )
