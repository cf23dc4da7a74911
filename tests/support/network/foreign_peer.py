"""The start of a peer that is written from ``docs/reference/protocol.md`` alone. It does not import the package."""

import base64
import hashlib
import re

import msgpack
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey, Ed25519PublicKey

ROUTE, CONTENT_TYPE = "/p2p/v1", "application/vnd.p2p-labeldp"


def id_of(private):
    return hashlib.sha256(Ed25519PrivateKey.from_private_bytes(private).public_key().public_bytes_raw()).digest()


def digest(body):
    return f"sha-256=:{base64.b64encode(hashlib.sha256(body).digest()).decode()}:"


def base(covered, parameters):
    lines = [f"{name}: {value}" for name, value in covered.items()]
    return "\n".join([*lines, f'"@signature-params": {parameters}']).encode()


def signed(private, fields, covered, times):
    key = Ed25519PrivateKey.from_private_bytes(private)
    public = key.public_key().public_bytes_raw().hex()
    parameters = f'({" ".join(covered)});{times};keyid="{public}";alg="ed25519";tag="p2p-labeldp"'
    signature = base64.b64encode(key.sign(base(covered, parameters))).decode()
    return {**fields, "signature-input": f"sig1={parameters}", "signature": f"sig1=:{signature}:"}


def common(body, recipient):
    return {"content-digest": digest(body), "content-type": CONTENT_TYPE, "p2p-recipient": recipient.hex()}


def quoted(fields):
    return {f'"{name}"': value for name, value in fields.items()}


def request(private, message, *, recipient, authority, now, nonce):
    """Returns the header fields and the body of a request."""
    body = msgpack.packb(message)
    fields = common(body, recipient)
    covered = quoted({"@method": "POST", "@authority": authority, "@path": ROUTE, **fields})
    times = f'created={now};expires={now + 60};nonce="{nonce.hex()}"'
    return {"host": authority, "user-agent": "p2p-labeldp/2", **signed(private, fields, covered, times)}, body


def covered_by_reply(fields, asked):
    return {**quoted({"@status": "200", **fields}), '"signature";req;key="sig1"': asked["signature"][len("sig1=") :]}


def reply(private, message, *, recipient, asked, now):
    """Returns the header fields and the body of the reply to a request with the fields ``asked``."""
    body = msgpack.packb(message)
    fields = common(body, recipient)
    return signed(private, fields, covered_by_reply(fields, asked), f"created={now}"), body


def read_reply(fields, body, *, sender, recipient, asked):
    """Verifies a reply and returns its message."""
    parameters = fields["signature-input"].removeprefix("sig1=")
    public = bytes.fromhex(re.search('keyid="([0-9a-f]{64})"', parameters)[1])
    assert hashlib.sha256(public).digest() == sender
    signature = base64.b64decode(fields["signature"][len("sig1=:") : -1])
    covered = covered_by_reply(common(body, recipient), asked)
    Ed25519PublicKey.from_public_bytes(public).verify(signature, base(covered, parameters))
    return msgpack.unpackb(body)


def envelope(private, kind, content):
    key, payload = Ed25519PrivateKey.from_private_bytes(private), msgpack.packb(content)
    return b"\x01" + key.public_key().public_bytes_raw() + key.sign(prefix(kind) + payload) + payload


def read_envelope(data, kind, *, signer):
    """Verifies a signed record and returns its content."""
    version, public, signature, payload = data[0], data[1:33], data[33:97], data[97:]
    assert (version, hashlib.sha256(public).digest()) == (1, signer)
    Ed25519PublicKey.from_public_bytes(public).verify(signature, prefix(kind) + payload)
    return msgpack.unpackb(payload)


def prefix(kind):
    return b"p2p-labeldp envelope" + bytes([len(kind)]) + kind.encode()


def info(purpose, *parts):
    return b"p2p-labeldp box" + b"".join(len(part).to_bytes(4, "big") + part for part in (purpose.encode(), *parts))
