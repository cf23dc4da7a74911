"""Optional TLS for the connections of a round. Messages are signed and labels are encrypted even without TLS.

TLS hides the messages from observers of the network, for example which cluster a peer is in. It does not hide the
addresses, which show who sends requests to whom. Peers are still identified by their own keys: a certificate only shows
that a connection leads to the right host. It is signed by a private certificate authority (CA) of the round, not by one
in the system's trust store. Either all parties of a round use TLS or none.

An outbound-only peer connects only to the learner, so it needs no certificate. It can use the system's trust store, if
the learner's host has a certificate from a public CA.
"""

import os
import ssl
import sys
from dataclasses import dataclass
from pathlib import Path

from p2p_labeldp.errors import ConfigurationError, refusing_path

_HAS_KEYCHAIN = sys.platform == "darwin"


@dataclass(frozen=True, slots=True, kw_only=True)
class Tls:
    """TLS settings of one party.

    ``server`` presents its certificate. ``client`` checks the issuer of a host's certificate, and its name or address.
    """

    server: ssl.SSLContext
    client: ssl.SSLContext


def load(*, certificate: str, key: str, authority: str) -> Tls:
    """Reads the settings from PEM files.

    Args:
        certificate: Certificate for this party's host, followed by any intermediate certificates.
        key: The certificate's private key, without a password.
        authority: Certificates of the CAs that sign the certificates of the round. A self-signed certificate is its own
            CA.

    Raises:
        ConfigurationError: A file can't be read or does not contain the expected PEM data.
    """
    for file, field in ((certificate, "--tls-certificate"), (key, "--tls-key"), (authority, "--tls-authority")):
        with refusing_path(file, "read", field=field):
            Path(file).open("rb").close()
    server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    client = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    for context in (server, client):
        context.minimum_version = ssl.TLSVersion.TLSv1_3  # no older clients or servers have to be supported
    try:
        server.load_cert_chain(certificate, key, password=_reject_password)
    except (ssl.SSLError, ValueError) as exc:
        raise ConfigurationError(
            f"{certificate!r} and {key!r} are not a PEM certificate and its private key without a password",
            field="--tls-certificate",
        ) from exc
    _trust_authority(authority, client)
    return Tls(server=server, client=client)


def load_client_only(authority: str | None) -> Tls:
    """Returns the settings of an outbound-only peer. It trusts the CAs in the file ``authority``, or the system's.

    Its ``server`` has no certificate, and so could accept no connection. Unlike in ``load``, the client keeps Python's
    minimum version, TLS 1.2.

    Raises:
        ConfigurationError: The file can't be read or contains no certificate.
    """
    client = create_system_context() if authority is None else ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    if authority is not None:
        with refusing_path(authority, "read", field="--tls-authority"):
            _trust_authority(authority, client)
    return Tls(server=ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), client=client)


def create_system_context() -> ssl.SSLContext:
    """Returns a context that verifies the host name, and trusts the system's CAs or those in ``SSL_CERT_FILE``.

    Python also demands extensions that a CA certificate made by plain ``openssl req -x509`` lacks. They are not
    demanded here, so that all parties accept the same certificates.
    """
    context = _create_keychain_context() or ssl.create_default_context()
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context


def _create_keychain_context() -> ssl.SSLContext | None:
    """Returns settings with which macOS checks certificates, because Python does not read its keychain.

    Returns None if the environment names the CAs, and on other systems, whose trust store Python finds itself.
    """
    if not _HAS_KEYCHAIN or os.environ.get("SSL_CERT_FILE") or os.environ.get("SSL_CERT_DIR"):
        return None
    try:
        import truststore
    except ImportError:  # a small installation that was updated without its requirements
        return None
    context = truststore.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_default_certs()  # a CA that was added to Python's own file stays trusted
    return context


def _trust_authority(authority: str, client: ssl.SSLContext) -> None:
    try:
        client.load_verify_locations(cafile=authority)
    except ssl.SSLError as exc:
        raise ConfigurationError(f"{authority!r} contains no PEM certificate", field="--tls-authority") from exc


def _reject_password() -> str:
    """Called by OpenSSL for a key with a password. Without this function OpenSSL would prompt for it."""
    raise ValueError("the key has a password")
