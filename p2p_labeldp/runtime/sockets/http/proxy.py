"""The HTTP proxy that the environment names, for outbound-only parties."""

import urllib.request

from yarl import URL

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.runtime.address import bracket_ipv6


def proxy_for(host: str, *, secure: bool, port: int | None = None) -> URL | None:
    """Returns the proxy in ``HTTPS_PROXY``, or in ``HTTP_PROXY`` for requests without TLS.

    Returns None if no proxy is set, or if ``NO_PROXY`` lists the host, alone or as ``HOST:PORT``.

    Raises:
        ConfigurationError: The variable does not name an HTTP proxy.
    """
    scheme = "https" if secure else "http"
    text = urllib.request.getproxies().get(scheme)
    names = [host] if port is None else [host, f"{bracket_ipv6(host)}:{port}"]
    if text is None or any(map(urllib.request.proxy_bypass, names)):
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
