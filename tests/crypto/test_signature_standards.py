"""HTTP signatures agree with the RFCs' vectors, and the signed bytes with those of another library."""

import base64
import datetime
from types import SimpleNamespace

import http_message_signatures as library
import pytest
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey
from http_message_signatures._components import _parse_component_ids
from support.inputs.signed_request import BEN, NOW, REQUEST, request_headers, response_headers

from p2p_labeldp.crypto import http_signatures
from p2p_labeldp.crypto.http_signatures import (
    REFUSAL_COMPONENTS,
    REQUEST_COMPONENTS,
    RESPONSE_COMPONENTS,
    content_digest,
    sign_refusal,
    signature_base,
)
from p2p_labeldp.crypto.identity import SigningKey, verify

# Vectors of the standards


def test_rfc_9421_b_2_6_gives_its_signed_bytes_and_signature():
    key = SigningKey(base64.urlsafe_b64decode("n4Ni-HpISpVObnQMW0wOhCKROaIKqKtW_2ZYb2p9KcU="))
    assert key.public == base64.urlsafe_b64decode("JrQLj5P_89iXES9-vFgrIy29clF9CC_oPPsw3c5D0bs=")
    components = ('"date"', '"@method"', '"@path"', '"@authority"', '"content-type"', '"content-length"')
    values = ("Tue, 20 Apr 2021 02:07:55 GMT", "POST", "/foo", "example.com", "application/json", "18")
    params = (
        '("date" "@method" "@path" "@authority" "content-type" "content-length")'
        ';created=1618884473;keyid="test-key-ed25519"'
    )
    base = signature_base(components, values, params)
    assert base.decode() == (
        '"date": Tue, 20 Apr 2021 02:07:55 GMT\n'
        '"@method": POST\n'
        '"@path": /foo\n'
        '"@authority": example.com\n'
        '"content-type": application/json\n'
        '"content-length": 18\n'
        f'"@signature-params": {params}'
    )
    signature = base64.b64decode(
        "wqcAqbmYJ2ji2glfAMaRy4gruYYnx2nEFN2HN6jrnDnQCK1u02Gb04v9EDgwUPiu4A0w6vuQv5lIp5WPpBKRCw=="
    )
    assert key.sign(base) == signature
    verify(key.public, signature, base)


@pytest.mark.parametrize(
    ("body", "digest"),
    [
        (b'{"hello": "world"}\n', "RK/0qy18MlBSVnWgjwz6lZEWjP/lF5HF9bvEF8FabDg="),  # RFC 9530, B.1
        (b'{"hello": "world"}', "X48E9qOokqqrvdts8nOJRJN3OWDUoyWxBf7kbu9DBPE="),  # RFC 9421, B.2
        (b"", "47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU="),
    ],
)
def test_digests_of_the_rfcs(body, digest):
    assert content_digest(body) == f"sha-256=:{digest}:"
    assert content_digest(body) == library.ContentDigest.create(body)


# Comparison with the library


class HexKeyResolver(library.HTTPSignatureKeyResolver):
    def resolve_public_key(self, key_id):
        return Ed25519PublicKey.from_public_bytes(bytes.fromhex(key_id))


def bytes_verified_by_library(message, components):
    """Verifies a message with the library and returns the signed bytes that it computed from the message."""
    verifier = library.HTTPMessageVerifier(
        signature_algorithm=library.algorithms.ED25519, key_resolver=HexKeyResolver()
    )
    verifier.max_clock_skew = datetime.timedelta(days=36500)  # so that the test does not depend on the current time
    (result,) = verifier.verify(message, max_age=None, expect_tag="p2p-labeldp", require_components=components)
    base, _, _ = verifier._build_signature_base(
        message,
        covered_component_ids=_parse_component_ids(components),
        signature_params=result.parameters,
    )
    return base.encode()


@pytest.fixture
def signed_bytes(monkeypatch):
    """A list that gets the signed bytes of each message that the test signs."""
    bases = []

    def record_base(components, values, params):
        base = signature_base(components, values, params)
        bases.append(base)
        return base

    monkeypatch.setattr(http_signatures, "signature_base", record_base)
    return bases


def as_request(headers):
    url = f"http://{REQUEST['authority']}{REQUEST['path']}"
    return SimpleNamespace(method="POST", url=url, headers=dict(headers))


def test_signed_bytes_of_a_request_equal_those_of_the_library(signed_bytes):
    headers = request_headers()
    assert bytes_verified_by_library(as_request(headers), REQUEST_COMPONENTS) == signed_bytes[-1]


def test_signed_bytes_of_a_response_equal_those_of_the_library(signed_bytes):
    request = request_headers()
    headers = response_headers(request, status=404)
    message = SimpleNamespace(status_code=404, headers=headers, request=as_request(request))
    assert bytes_verified_by_library(message, RESPONSE_COMPONENTS) == signed_bytes[-1]


def test_signed_bytes_of_a_refusal_equal_those_of_the_library(signed_bytes):
    headers = sign_refusal(BEN, status=400, content_type="text/plain", body=b"unsigned", now=NOW)
    message = SimpleNamespace(status_code=400, headers=headers, request=None)
    assert bytes_verified_by_library(message, REFUSAL_COMPONENTS) == signed_bytes[-1]
