"""Options for TLS and ``--bind``, shared by the commands that accept connections from peers."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, TypeAlias

import typer

from p2p_labeldp.errors import ConfigurationError

if TYPE_CHECKING:
    from p2p_labeldp.network.tls import Tls

TlsCertificate: TypeAlias = Annotated[
    str | None,
    typer.Option("--tls-certificate", metavar="FILE", help="Use TLS. This computer's certificate, PEM."),
]
TlsKey: TypeAlias = Annotated[
    str | None, typer.Option("--tls-key", metavar="FILE", help="The certificate's private key, PEM.")
]
TlsAuthority: TypeAlias = Annotated[
    str | None, typer.Option("--tls-authority", metavar="FILE", help="Certificate authority of the other parties, PEM.")
]
Bind: TypeAlias = Annotated[
    str | None,
    typer.Option(
        "--bind",
        metavar="ADDRESS",
        help="Address to listen on, such as 0.0.0.0, if it differs from the HOST in --listen that others use.",
    ),
]


def tls_of(certificate: str | None, key: str | None, authority: str | None) -> Tls | None:
    """Loads the TLS certificate, key and authority from their files. Returns None if no file is given.

    Raises:
        ConfigurationError: Only some of the options are given, or a file is invalid.
    """
    if certificate is None and key is None and authority is None:
        return None
    if certificate is None or key is None or authority is None:
        raise ConfigurationError(
            "works only together with --tls-key and --tls-authority; give all three or none", field="--tls-certificate"
        )
    from p2p_labeldp.network import tls

    return tls.load(certificate=certificate, key=key, authority=authority)


def bind_of(address: str | None) -> str | None:
    """Checks the option ``--bind`` and returns it.

    Raises:
        ConfigurationError: The value is not a host name or IP address.
    """
    if address is not None:
        from p2p_labeldp.protocol.address import authority

        try:
            authority(address, 1)
        except ConfigurationError as exc:
            raise ConfigurationError(str(exc).removeprefix("address: "), field="--bind") from exc
    return address
