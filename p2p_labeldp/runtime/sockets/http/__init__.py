"""Sends each message as a signed POST request and its reply as the signed response.

    signing.py           signs and verifies one request and its reply, for both sides
    client.py            sends requests and verifies the responses; posting.py uses aiohttp for that
    host_names.py        looks up the host names of a client, and keeps the results
    connection_limit.py  limits the connections that a client opens, and keeps dead hosts from holding them
    congestion.py        lowers that limit while servers are overloaded
    connection_errors.py says in words why a request got no response
    failing_hosts.py     logs the hosts to which all calls keep failing
    server.py            checks requests, passes them to a handler and signs the responses
    connection.py        accepts and limits a server's connections; tls_connection.py adds TLS
    rate_limit.py        limits how often peers can send requests
    limited_log.py       limits the log lines that other parties can cause
    proxy.py             finds the HTTP proxy that the environment names
    conventions.py       route, content types and size limits that both sides share

The signatures are those of ``crypto.http_signatures``. Neither side passes on data that does not verify.
"""

from p2p_labeldp.runtime.sockets.http.client import ClientLimits, HttpClient, Refused
from p2p_labeldp.runtime.sockets.http.conventions import CONTENT_TYPE, MAX_BODY_BYTES, ROUTE
from p2p_labeldp.runtime.sockets.http.rate_limit import Rate
from p2p_labeldp.runtime.sockets.http.server import HttpServer, ServerLimits

__all__ = [
    "CONTENT_TYPE",
    "MAX_BODY_BYTES",
    "ROUTE",
    "ClientLimits",
    "HttpClient",
    "HttpServer",
    "Rate",
    "Refused",
    "ServerLimits",
]
