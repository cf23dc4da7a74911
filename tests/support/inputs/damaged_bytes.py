"""Damages bytes for tests of decoders and signatures."""

import random


def altered(data: bytes, at: int = -1) -> bytes:
    """Returns ``data`` with one bit flipped in byte ``at``. Overwriting the byte could leave it unchanged."""
    at %= len(data)
    return data[:at] + bytes([data[at] ^ 1]) + data[at + 1 :]


def damaged(data: bytes, rng: random.Random, *, lines: tuple[bytes, ...] = ()) -> bytes:
    """Returns the bytes with zero to three faults. ``lines`` can be inserted after the first line."""
    hurt = bytearray(data)
    wrongs = ["flip", "truncate", "extend", "insert", "repeat", *(["line"] if lines else [])]
    for _ in range(rng.randint(0, 3)):
        at = rng.randrange(len(hurt) or 1)
        match rng.choice(wrongs):
            case "flip" if hurt:
                hurt[at] ^= 1 << rng.randrange(8)
            case "truncate":
                del hurt[at:]
            case "extend":
                hurt += rng.randbytes(rng.randint(1, 40))
            case "insert":
                hurt[at:at] = rng.randbytes(rng.randint(1, 5))
            case "repeat":
                hurt[at:at] = hurt[at : at + rng.choice([20, 200])]
            case "line":
                start = hurt.find(b"\r\n") + 2
                hurt[start:start] = rng.choice(lines)
    return bytes(hurt)
