"""A request that Ada signs for Ben, and his signed response."""

from p2p_labeldp.crypto.http_signatures import sign_request, sign_response, verify_request, verify_response
from p2p_labeldp.crypto.identity import SigningKey

ADA, BEN, EVE = (SigningKey(bytes([i]) * 32) for i in (1, 2, 3))
NOW = 1_700_000_000
CONTENT_TYPE = "application/vnd.p2p-labeldp"
REQUEST = {"method": "POST", "authority": "127.1.2.3:9000", "path": "/p2p/v1", "body": b"question"}


def request_headers(key=ADA, recipient=BEN, now=NOW, nonce=bytes(16), content_type=CONTENT_TYPE, **changes):
    """Returns the signed header fields of ``REQUEST``, or of a request that differs by ``changes``."""
    message = REQUEST | changes
    return sign_request(key, content_type=content_type, recipient=recipient.peer_id, now=now, nonce=nonce, **message)


def check_request(headers, recipient=BEN, now=NOW, allowed_skew=30, **changes):
    """Verifies header fields that arrived with ``REQUEST``, or with a request that differs by ``changes``."""
    message = REQUEST | changes
    return verify_request(headers, recipient=recipient.peer_id, now=now, allowed_skew_seconds=allowed_skew, **message)


def response_headers(request, key=BEN, recipient=ADA, status=200, body=b"answer", content_type=CONTENT_TYPE):
    """Returns the signed header fields of the response to a request with the fields ``request``."""
    return sign_response(
        key,
        status=status,
        content_type=content_type,
        body=body,
        recipient=recipient.peer_id,
        request_signature=request["signature"],
        now=NOW,
    )


def check_response(headers, request, sender=BEN, recipient=ADA, status=200, body=b"answer"):
    """Verifies the header fields of the response to a request with the fields ``request``."""
    return verify_response(
        headers,
        status=status,
        body=body,
        sender=sender.peer_id,
        recipient=recipient.peer_id,
        request_signature=request["signature"],
    )
