"""Recognises an HTTP request of version 0.1.0, so that a learner can tell such a peer why it cannot take part.

This is not in ``first_release``, because the HTTP server should not have to import the protocol and NumPy.
"""

from collections.abc import Sequence


def sent_by_first_release(fields: Sequence[tuple[bytes, bytes]]) -> bool:
    """Whether a request with these raw header fields comes from version 0.1.0 of this package.

    That version sends no User-Agent. Unlike aiohttp, it ends its header with a field ``connection`` in lower case.
    """
    return fields[-1] == (b"connection", b"close") and all(name.lower() != b"user-agent" for name, _ in fields)
