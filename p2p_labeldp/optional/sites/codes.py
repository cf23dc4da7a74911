"""Short fingerprints, verified out of band by telephone: 50 bits of scrypt over an invitation or an application.

A forger has to compute about 2^50 of these hashes to find a second preimage of a given code. Users type a code instead
of comparing it, so they cannot confirm a code without reading it.
"""

import hashlib

from p2p_labeldp.errors import ConfigurationError

ALPHABET = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"  # Crockford's: no letters that look like digits
LENGTH = 10
COST = 1 << 16  # scrypt's N: 64 MiB for each hash


def code_of(data: bytes) -> str:
    """Hashes an invitation's digest or a signed application to a ten-character code that people can read out."""
    hashed = hashlib.scrypt(data, salt=b"p2p-labeldp code", n=COST, r=8, p=1, maxmem=1 << 27, dklen=LENGTH)
    return typed("".join(ALPHABET[byte % len(ALPHABET)] for byte in hashed), field="code")


def typed(text: str, *, field: str) -> str:
    """Normalises a typed code to ``XXXXX-XXXXX``. Ignores case, spaces and hyphens; reads O as 0, and I and L as 1."""
    code = text.upper().translate(str.maketrans("OIL", "011", " -\r\n"))
    if len(code) != LENGTH or not set(code) <= set(ALPHABET):
        raise ConfigurationError(f"{text[:40]!r} given; ten characters such as 4TRK9-WX2PM are needed", field=field)
    return f"{code[:5]}-{code[5:]}"
