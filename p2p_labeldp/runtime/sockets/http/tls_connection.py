"""TLS for server connections, with limits that also apply to the handshake.

asyncio's own TLS reports a connection to the server only after the handshake, and waits for the client when it closes.
Clients that never finish the handshake, or never close their side, could hold any number of connections. Here the
server counts a connection before its handshake, and closes it as soon as everything is sent (RFC 8446, section 6.1,
lets each side close on its own).
"""

import asyncio
import ssl
from contextlib import suppress
from typing import Any, cast

_PIECE_BYTES = 1 << 16


class Secured(asyncio.Protocol):
    """Decrypts what a transport receives for the protocol ``inner``, and encrypts what that protocol sends.

    ``inner`` learns of the connection before the handshake.
    """

    def __init__(self, inner: asyncio.Protocol, tls: ssl.SSLContext) -> None:
        self._inner = inner
        self._incoming = ssl.MemoryBIO()
        self._outgoing = ssl.MemoryBIO()
        self._tls = tls.wrap_bio(self._incoming, self._outgoing, server_side=True)
        self._handshake_done = False

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._plain = cast(asyncio.Transport, transport)  # uvloop's transports are not subclasses
        self._inner.connection_made(_TlsTransport(self, self._plain))

    def connection_lost(self, exc: Exception | None) -> None:
        self._inner.connection_lost(exc)

    def pause_writing(self) -> None:
        self._inner.pause_writing()

    def resume_writing(self) -> None:
        self._inner.resume_writing()

    def data_received(self, data: bytes) -> None:
        self._incoming.write(data)
        try:
            if not self._handshake_done:
                self._tls.do_handshake()
                self._handshake_done = True
            while not self._plain.is_closing():
                piece = self._tls.read(_PIECE_BYTES)
                if not piece:  # the client has closed its side
                    self._plain.close()
                    break
                self._inner.data_received(piece)
        except ssl.SSLWantReadError:
            pass
        except ssl.SSLError:
            self._flush_outgoing()  # an alert with the reason, if TLS has one
            self._plain.close()
        self._flush_outgoing()

    def write(self, data: bytes) -> None:
        """Encrypts and sends ``data``. Before the handshake nothing can be sent."""
        if self._handshake_done:
            self._tls.write(data)
            self._flush_outgoing()

    def close(self) -> None:
        """Tells the client that nothing follows, and closes the connection when everything is sent."""
        if self._handshake_done:
            with suppress(ssl.SSLError):  # raised because the client has not closed its side yet
                self._tls.unwrap()
            self._flush_outgoing()
        self._plain.close()

    def _flush_outgoing(self) -> None:
        if self._outgoing.pending and not self._plain.is_closing():
            self._plain.write(self._outgoing.read())


class _TlsTransport(asyncio.Transport):
    """Transport that encrypts everything written to it with TLS."""

    def __init__(self, secured: Secured, plain: asyncio.Transport) -> None:
        super().__init__()
        self._secured = secured
        self._plain = plain

    def write(self, data: bytes | bytearray | memoryview[Any]) -> None:
        self._secured.write(bytes(data))

    def close(self) -> None:
        self._secured.close()

    def abort(self) -> None:
        self._plain.abort()

    def is_closing(self) -> bool:
        return self._plain.is_closing()

    def set_write_buffer_limits(self, high: int | None = None, low: int | None = None) -> None:
        self._plain.set_write_buffer_limits(high, low)

    def pause_reading(self) -> None:
        self._plain.pause_reading()

    def resume_reading(self) -> None:
        self._plain.resume_reading()

    def can_write_eof(self) -> bool:
        return False

    def get_extra_info(self, name: str, default: Any = None) -> Any:
        return self._plain.get_extra_info(name, default)
