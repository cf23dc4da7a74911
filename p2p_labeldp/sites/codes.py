"""Short codes that people read out by telephone: 50 bits of scrypt over an invitation or an application.

A forger has to compute about 2^50 of these hashes to find other data with a given code. Users type a code instead of
comparing it, so they cannot confirm one unread.
"""

from __future__ import annotations

import hashlib

from p2p_labeldp.errors import ConfigurationError

ALPHABET = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"  # Crockford's: no letters that look like digits
LENGTH = 10
COST = 1 << 16  # scrypt's N: 64 MiB for each hash


def code_of(data: bytes) -> str:
    """Returns the code of an invitation's digest or of a signed application."""
    hashed = hashlib.scrypt(data, salt=b"p2p-labeldp code", n=COST, r=8, p=1, maxmem=1 << 27, dklen=LENGTH)
    return typed("".join(ALPHABET[byte % len(ALPHABET)] for byte in hashed), field="code")


def typed(text: str, *, field: str) -> str:
    """Returns a code in its usual form. Case, spaces and hyphens do not matter; O is 0, and I and L are 1."""
    code = text.upper().translate(str.maketrans("OIL", "011", " -\r\n"))
    if len(code) != LENGTH or not set(code) <= set(ALPHABET):
        raise ConfigurationError(f"{text[:40]!r} given; ten characters such as 4TRK9-WX2PM are needed", field=field)
    return f"{code[:5]}-{code[5:]}"
