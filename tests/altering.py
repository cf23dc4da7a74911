"""Damages bytes for tests of decoders and signatures."""

from hypothesis import strategies as st


def altered(data: bytes, at: int = -1) -> bytes:
    """Returns ``data`` with one bit flipped in byte ``at``. Overwriting the byte could leave it unchanged."""
    at %= len(data)
    return data[:at] + bytes([data[at] ^ 1]) + data[at + 1 :]


def choose(draw, values):
    """Draws one of the values. Unlike ``sampled_from``, this builds no new strategy for each example."""
    return values[draw(st.integers(0, len(values) - 1))]


def damage(draw, data: bytes, *, lines: tuple[bytes, ...] = ()) -> bytes:
    """Returns the bytes with zero to three faults.

    Args:
        data: The bytes.
        lines: Lines that can be inserted after the first line.
    """
    hurt = bytearray(data)
    wrongs = ["flip", "truncate", "extend", "insert", "repeat", *(["line"] if lines else [])]
    for _ in range(draw(st.integers(0, 3))):
        at = draw(st.integers(0, max(len(hurt) - 1, 0)))
        match choose(draw, wrongs):
            case "flip" if hurt:
                hurt[at] ^= 1 << draw(st.integers(0, 7))
            case "truncate":
                del hurt[at:]
            case "extend":
                hurt += draw(st.binary(min_size=1, max_size=40))
            case "insert":
                hurt[at:at] = draw(st.binary(min_size=1, max_size=5))
            case "repeat":
                hurt[at:at] = hurt[at : at + choose(draw, [20, 200])]
            case "line":
                start = hurt.find(b"\r\n") + 2
                hurt[start:start] = choose(draw, lines)
    return bytes(hurt)


damaged = st.composite(damage)
