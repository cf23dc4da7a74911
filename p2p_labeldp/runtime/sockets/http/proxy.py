"""The HTTP proxy that the environment names, for parties that only send requests."""

import urllib.request

from yarl import URL

from p2p_labeldp.errors import ConfigurationError


def proxy_for(host: str, *, secure: bool) -> URL | None:
    """Returns the proxy in ``HTTPS_PROXY``, or in ``HTTP_PROXY`` for requests without TLS.

    Returns None if no proxy is set, or if ``NO_PROXY`` lists the host.

    Raises:
        ConfigurationError: The variable does not name an HTTP proxy.
    """
    scheme = "https" if secure else "http"
    text = urllib.request.getproxies().get(scheme)
    if text is None or urllib.request.proxy_bypass(host):
        return None
    try:
        url = URL(text if "://" in text else f"http://{text}")
    except ValueError:
        url = URL()
    if url.scheme != "http" or not url.host:  # the value is not shown, because it can have a password
        raise ConfigurationError("http://[USER:PASSWORD@]HOST:PORT is needed", field=f"{scheme.upper()}_PROXY")
    return url
