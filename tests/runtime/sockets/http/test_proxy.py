"""Which requests go through the proxy of the environment."""

import pytest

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
