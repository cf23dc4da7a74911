"""The HTTP proxy that the environment names, for outbound-only parties."""

import ipaddress
import os
import urllib.request
from contextlib import suppress

from yarl import URL

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.runtime.address import bracket_ipv6, format_place


def proxy_for(host: str, *, secure: bool, port: int | None = None) -> URL | None:
    """Returns the proxy in ``HTTPS_PROXY``, or in ``HTTP_PROXY`` for requests without TLS.

    Returns None if no proxy is set, or if ``NO_PROXY`` lists the host: alone, as ``HOST:PORT``, or in a range of IP
    addresses such as ``10.0.0.0/8``.

    Raises:
        ConfigurationError: The variable does not name an HTTP proxy.
    """
    scheme = "https" if secure else "http"
    text = urllib.request.getproxies().get(scheme)
    names = [host] if port is None else [host, f"{bracket_ipv6(host)}:{port}"]
    if text is None or any(map(urllib.request.proxy_bypass, names)) or _is_in_exempt_range(host):
        return None
    try:
        url = URL(text if "://" in text else f"http://{text}")
    except ValueError:
        url = URL()
    # After an unescaped / in a password, its beginning would count as the port, which messages show.
    if url.scheme != "http" or not url.host or "@" in url.path_qs + url.fragment:
        needed = "http://[USER:PASSWORD@]HOST:PORT is needed"  # the value is not shown, because of the password
        escapes = "; in a password, write / as %2F, ? as %3F and # as %23" if "@" in text else ""
        raise ConfigurationError(needed + escapes, field=f"{scheme.upper()}_PROXY")
    return url


def advice_for(host: str, *, secure: bool, port: int) -> str:
    """Names the proxy of ``proxy_for`` and how to change it, for a request that has failed. It is empty without one."""
    proxy = proxy_for(host, secure=secure, port=port)
    if proxy is None:
        return ""
    variable = "https_proxy" if secure else "http_proxy"
    source = _as_spelled(variable) or "the system's settings"
    exceptions = _as_spelled("no_proxy") or "NO_PROXY"
    place = format_place(proxy.host or "", proxy.port or 80)  # without user and password
    return f"requests go through the proxy {place}, so check {source}, or add {host} to {exceptions}"


def with_advice(failure: str, advice: str) -> str:
    """Adds the text of ``advice_for`` to that of a failure."""
    return f"{failure}; {advice}" if advice else failure


def _as_spelled(variable: str) -> str:
    """Returns the spelling of a variable that has an effect, which is that in small letters if several are set."""
    return max((name for name in os.environ if name.lower() == variable), default="")


def _is_in_exempt_range(host: str) -> bool:
    """A name is not looked up for this, because often only the proxy can do that."""
    for entry in urllib.request.getproxies().get("no", "").split(","):
        with suppress(ValueError):
            if ipaddress.ip_address(host) in ipaddress.ip_network(entry.strip(), strict=False):
                return True
    return False
