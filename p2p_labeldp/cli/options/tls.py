"""Options for TLS and ``--bind``, shared by the commands that accept connections from peers."""

from __future__ import annotations

from typing import Annotated, TypeAlias

import typer

from p2p_labeldp.network.options import bind_of as bind_of
from p2p_labeldp.network.options import tls_of as tls_of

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
