"""Which requests go through the proxy of the environment."""

import pytest

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.runtime.sockets.http.proxy import proxy_for


@pytest.mark.parametrize(
    ("host", "listed", "is_direct"),
    [
        ("learner.example", "learner.example", True),
        ("learner.example", "other.example,learner.example:8443", True),
        ("learner.example", "learner.example:443", False),
        ("::1", "::1", True),
        ("::1", "[::1]:8443", True),
    ],
)
def test_no_proxy_can_name_a_host_with_its_port(monkeypatch, host, listed, is_direct):
    monkeypatch.setenv("https_proxy", "http://proxy.example:3128")
    monkeypatch.setenv("no_proxy", listed)
    assert (proxy_for(host, port=8443, secure=True) is None) == is_direct


def test_the_proxy_for_plain_requests_is_not_used_for_tls(monkeypatch):
    monkeypatch.setattr("urllib.request.getproxies", lambda: {"http": "http://proxy.example:3128"})
    assert proxy_for("learner.example", secure=True) is None


@pytest.mark.parametrize("value", ["https://proxy.example:3128", "socks5://proxy.example:1080", "http:///path"])
def test_a_value_that_names_no_plain_http_proxy_is_refused(monkeypatch, value):
    monkeypatch.setenv("https_proxy", value)
    monkeypatch.setenv("no_proxy", "other.example")
    with pytest.raises(ConfigurationError, match=r"^HTTPS_PROXY: http://"):
        proxy_for("learner.example", secure=True)
