"""Signed records are verified before they are decoded, and for one kind only. Only valid ones are cached."""

import pytest
from hypothesis import given
from hypothesis import strategies as st
from support.inputs.damaged_bytes import altered

from p2p_labeldp.crypto import envelope
from p2p_labeldp.crypto.envelope import OVERHEAD_BYTES, Signed
from p2p_labeldp.crypto.identity import SigningKey
from p2p_labeldp.errors import AuthenticationFailed, MalformedMessage

KEY = SigningKey(bytes(range(32)))


@pytest.fixture(autouse=True)
def _nothing_verified_yet():
    envelope._verified.clear()


@given(st.binary(max_size=300))
def test_envelope_opens_to_its_payload_and_signer(payload):
    data = envelope.sign(KEY, "record", payload)
    expected = Signed(public=KEY.public, peer_id=KEY.peer_id, payload=payload)
    assert envelope.open(data, "record") == envelope.open(data, "record") == expected
    assert len(data) == len(payload) + OVERHEAD_BYTES


def test_format_is_fixed():
    data = envelope.sign(KEY, "record", b"payload")
    signature = KEY.sign(b"p2p-labeldp envelope" + b"\x06record" + b"payload")
    assert data == b"\x01" + KEY.public + signature + b"payload"
    assert OVERHEAD_BYTES == 97


def test_envelope_of_one_kind_does_not_open_as_another():
    data = envelope.sign(KEY, "record", b"payload")
    envelope.open(data, "record")
    for kind in ("roster", "recor", "recordp"):  # the last one would be accepted if the kind had no length before it
        with pytest.raises(AuthenticationFailed):
            envelope.open(data, kind)


def test_envelope_with_any_changed_byte_does_not_open():
    data = envelope.sign(KEY, "record", b"payload")
    envelope.open(data, "record")
    for i in range(len(data)):
        with pytest.raises((AuthenticationFailed, MalformedMessage)):
            envelope.open(altered(data, i), "record")


def test_envelope_with_another_key_does_not_open():
    data = envelope.sign(KEY, "record", b"payload")
    other = SigningKey(bytes(32))
    with pytest.raises(AuthenticationFailed):
        envelope.open(data[:1] + other.public + data[33:], "record")


def test_size_is_checked_before_the_signature(monkeypatch):
    data = envelope.sign(KEY, "record", b"payload")
    assert envelope.open(data, "record", max_bytes=len(data)).payload == b"payload"
    monkeypatch.setattr(envelope, "verify", None)
    for bad, limit in (
        (data, len(data) - 1),
        (data[: OVERHEAD_BYTES - 1], 1000),
        (b"", 1000),
        (b"\x02" + data[1:], 1000),
    ):
        with pytest.raises(MalformedMessage):
            envelope.open(bad, "record", max_bytes=limit)


@given(st.binary(max_size=200), st.booleans())
def test_arbitrary_bytes_are_refused_with_the_right_error(data, versioned):
    with pytest.raises((AuthenticationFailed, MalformedMessage)):
        envelope.open(b"\x01" + data if versioned else data, "record")


def test_only_valid_envelopes_are_cached(monkeypatch):
    calls = []
    real = envelope.verify
    monkeypatch.setattr(envelope, "verify", lambda *args: (calls.append(args), real(*args)))
    good = envelope.sign(KEY, "record", b"payload")
    bad = altered(good)
    for _ in range(3):
        envelope.open(good, "record")
    assert len(calls) == 1
    for _ in range(3):
        with pytest.raises(AuthenticationFailed):
            envelope.open(bad, "record")
    assert len(calls) == 4
    with pytest.raises(MalformedMessage):  # the size limit also applies to a cached envelope
        envelope.open(good, "record", max_bytes=50)


def test_cache_is_bounded_and_drops_the_least_recently_used(monkeypatch):
    monkeypatch.setattr(envelope, "KEPT_VERIFICATIONS", 3)
    data = [envelope.sign(KEY, "record", bytes([i])) for i in range(4)]
    for one in data[:3]:
        envelope.open(one, "record")
    envelope.open(data[0], "record")
    envelope.open(data[3], "record")
    assert len(envelope._verified) == 3
    calls = []
    monkeypatch.setattr(envelope, "verify", lambda *args: calls.append(args))
    for one in (data[0], data[2], data[3]):
        envelope.open(one, "record")
    assert calls == []
    envelope.open(data[1], "record")
    assert len(calls) == 1
