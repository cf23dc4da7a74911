"""Addresses of peers and learners: the class ``Address``, and its text form ``id@host:port``."""

import ipaddress
import re
from collections.abc import Callable
from contextlib import suppress
from functools import lru_cache

import msgspec

from p2p_labeldp.crypto.identity import ID_BYTES
from p2p_labeldp.errors import ConfigurationError, renaming_field
from p2p_labeldp.user_io import decoding
from p2p_labeldp.user_io.wording import as_typed

# Given the id of an authenticated sender and a body, returns the body of the reply, at once.
type Handler = Callable[[bytes, bytes], bytes]

KEPT_AUTHORITIES = 1 << 14  # enough for 10,000 peers in one process; 250 bytes each
MAX_HOST_LENGTH = 253  # of a DNS name in text form
_LABEL = "[a-z0-9_](?:[a-z0-9_-]{0,61}[a-z0-9_])?"  # names of containers can have underscores, which DNS allows
_NAME = re.compile(rf"{_LABEL}(?:\.{_LABEL})*")
_DIGITS = re.compile(r"[0-9.]+")
_ADDRESS = re.compile(r"([0-9a-fA-F]{64})@(?:\[([^\[\]@]+)\]|([^\[\]@:/]+)):([0-9]{1,5})")
_SCHEME = re.compile("[a-zA-Z]{1,10}://")
_PATH = re.compile("[/?#].*")

NOWHERE = "not-listening.invalid", 1
"""Placeholder address of an outbound-only peer. No party may look it up. In case one does, the name is one that can
never exist (RFC 6761)."""
MERGEABLE = NOWHERE[0], 2
"""The placeholder of such a peer if it also accepts a roster that joins several clusters."""


def has_port(host: str) -> bool:
    """Whether a party with this host in its address accepts connections."""
    return host != NOWHERE[0]


class Address(msgspec.Struct, frozen=True, array_like=True):
    """Id, host and port of a peer or learner. Its text is ``id@host:port``."""

    peer_id: bytes
    host: str
    port: int

    def __str__(self) -> str:
        return format_address(self)

    @classmethod
    def parse(cls, text: str) -> Address:
        """Reads ``id@host:port``, as ``parse_address`` does."""
        return cls(*parse_address(text))


@lru_cache(maxsize=KEPT_AUTHORITIES, typed=True)  # ``typed`` because True equals 1, but is not a port
def authority(host: str, port: int) -> str:
    """Returns ``host:port`` as in a URL and in the ``Host`` field, without port 80 (RFC 9421, section 2.2.3).

    Raises:
        ConfigurationError: ``host`` is not a lower-case name or an IP address in its usual form, or ``port`` is not 1
            to 65535.
    """
    if isinstance(port, bool) or not 1 <= port <= 65535:
        raise ConfigurationError(f"port {port} given; it must be from 1 to 65535", field="address")
    if len(host) > MAX_HOST_LENGTH or not _NAME.fullmatch(host) or _DIGITS.fullmatch(host):
        host = _check_ip_address(host)
    return host if port == 80 else f"{host}:{port}"


def _check_ip_address(host: str) -> str:
    try:
        address = ipaddress.ip_address(host)
    except ValueError:
        address = None
    if address is None or str(address) != host or "%" in host:
        raise ConfigurationError(
            f"host {host[:80]!r} given; a lower-case name or an IP address in its usual form is needed",
            field="address",
        )
    return f"[{host}]" if address.version == 6 else host


def is_loopback(host: str) -> bool:
    """Whether only this computer can reach the host."""
    with suppress(ValueError):
        return ipaddress.ip_address(host).is_loopback
    return host == "localhost"


def bracket_ipv6(host: str) -> str:
    """Returns a host as it is written before a port: an IPv6 address in brackets."""
    return f"[{host}]" if ":" in host else host


def format_place(host: str, port: int) -> str:
    """Returns ``host:port``, which ``parse_place`` reads."""
    return f"{bracket_ipv6(host)}:{port}"


def format_address(place: Address) -> str:
    """Returns ``id@host:port``, which ``parse_address`` reads."""
    return f"{place.peer_id.hex()}@{format_place(place.host, place.port)}"


def parse_host(text: str) -> str:
    """Reads a host that a user wrote, or raises ``ConfigurationError``.

    An IPv6 address can have brackets, capitals and leading zeros. It is returned in its usual form, because addresses
    are signed and compared as strings.
    """
    text = as_typed(text)
    host = text[1:-1] if text.startswith("[") and text.endswith("]") else text
    if ":" in host:
        if "%" in host:
            problem = "the zone after % means nothing to other computers, so give an address that needs none"
            raise ConfigurationError(f"host {host[:80]!r} given; {problem}", field="address")
        with suppress(ValueError):
            host = str(ipaddress.IPv6Address(host))
    authority(host, 1)
    return host


def parse_address(text: str, *, typed: str = "") -> tuple[bytes, str, int]:
    """Splits ``id@host:port``. The id is in hex, an IPv6 address in brackets.

    Raises:
        ConfigurationError: It has another form. The error quotes ``typed``, if the text was made from that.
    """
    text = as_typed(text)
    match = _ADDRESS.fullmatch(text)
    if match is None:
        needed = f"id@host:port is needed, with an id of {2 * ID_BYTES} hex digits"
        raise ConfigurationError(f"{(typed or text)[:200]!r} given; {needed}{_hint(text)}", field="address")
    host, port = parse_host(match[2] or match[3]), int(match[4])
    authority(host, port)
    return bytes.fromhex(match[1]), host, port


def parse_place(text: str, *, field: str = "address") -> tuple[str, int]:
    """Splits ``host:port``, or raises ``ConfigurationError``. An IPv6 address is in brackets."""
    text = as_typed(text)
    host, colon, port = text.rpartition(":")
    has_port = colon and port.isascii() and port.isdigit() and 1 <= int(port) <= 65535
    is_cut = host.endswith(":") and not host.endswith("::")  # "::1" is not ":" and the port 1
    if not has_port or not host or is_cut or "/" in host:
        needed = "host:port is needed, with a port from 1 to 65535"
        raise ConfigurationError(f"{text[:200]!r} given; {needed}{_hint(text)}", field=field)
    with renaming_field({"address": field}):
        return parse_host(host), int(port)


def explain_url_parts(text: str) -> str:
    """Says which parts of a URL an address must not have. It is empty if ``text`` has none."""
    scheme = _SCHEME.search(text)
    path = _PATH.search(text, scheme.end() if scheme else 0)
    advice = []
    if scheme:
        advice.append(f"leave out {scheme[0]}")
    if path:
        advice.append(f"an address has no path, so leave out {path[0][:40]!r}")
    return "; ".join(advice)


def _hint(text: str) -> str:
    if advice := decoding.about_argument(text):
        return advice
    if advice := explain_url_parts(text):
        return f"; {advice}"
    return "; write an IPv6 address as in [::1]:7800" if text.count(":") > 1 else ""
