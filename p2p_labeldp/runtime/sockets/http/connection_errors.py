"""Says in words why a request got no response. The texts of aiohttp show Python objects, and do not name a proxy."""

import errno
import os
import ssl

import aiohttp

# What the versions of OpenSSL say if the other side answers a handshake in plain text
_NOT_TLS = "WRONG_VERSION_NUMBER", "RECORD_LAYER_FAILURE", "PACKET_LENGTH_TOO_LONG", "UNKNOWN_PROTOCOL"


def explain(error: BaseException) -> str:
    """Returns the reason for an error of ``posting.post``. It never has the password of a proxy."""
    match error:
        case aiohttp.ClientConnectorCertificateError():
            about = getattr(error.certificate_error, "verify_message", "invalid")
            return f"certificate: {about} (SSL_CERT_FILE names other authorities)"
        case aiohttp.ClientProxyConnectionError():
            return "the proxy does not answer"
        case aiohttp.ClientConnectorDNSError():
            return f"the name {error.host} has no address (DNS)"
        case aiohttp.ClientConnectorError(os_error=ssl.SSLError() as cause):
            reason = getattr(cause, "reason", None)
            if reason in _NOT_TLS:
                return "it has no TLS, so call it without https:// and without TLS options"
            return f"the TLS handshake failed: {reason or cause}"
        case aiohttp.ClientConnectorError(os_error=ConnectionRefusedError()):
            return "nothing listens there"
        case aiohttp.ClientConnectorError(os_error=ConnectionResetError(), ssl=ssl.SSLContext()):
            return "it has closed the connection during the handshake, so it may have no TLS"
        case aiohttp.ClientConnectorError(errno=int(number)) if number in errno.errorcode:
            return os.strerror(number)
        case aiohttp.ClientConnectorError(os_error=cause):
            return str(cause) or type(cause).__name__
        case _:
            return str(error)
