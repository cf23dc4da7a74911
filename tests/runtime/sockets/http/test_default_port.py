"""Port 443 may be signed or left out. No other host or port may differ from the field Host."""

from contextlib import nullcontext

import pytest
from support.network.raw_http import ADA, BEN, NOW

from p2p_labeldp.crypto.http_signatures import sign_request, verify_request
from p2p_labeldp.errors import AuthenticationFailed

SAME = [("a.example:443", "a.example"), ("[::1]:443", "[::1]")]
DIFFERENT = [("a.example:444", "a.example"), ("a.example:443", "a.example:444"), ("a.example:443", "b.example")]


@pytest.mark.parametrize("step", [1, -1])
@pytest.mark.parametrize("hosts", SAME + DIFFERENT)
def test_both_spellings_of_port_443_are_accepted(hosts, step):
    signed, received = hosts[::step]
    common = {"method": "POST", "path": "/", "body": b"", "recipient": BEN.peer_id, "now": NOW}
    fields = sign_request(ADA, authority=signed, content_type="a/b", nonce=bytes(16), **common)
    with nullcontext() if hosts in SAME else pytest.raises(AuthenticationFailed):
        assert verify_request(fields, authority=received, **common).peer_id == ADA.peer_id
