"""Route, content types and size limits that client and server share."""

from multidict import CIMultiDictProxy

ROUTE = "/p2p/v1"
CONTENT_TYPE = "application/vnd.p2p-labeldp"
REFUSAL_TYPE = "text/plain"
USER_AGENT = "p2p-labeldp/2"  # with the version of the protocol
DETAIL = "p2p-detail"  # field of a response that says why a request was refused; for people, and not signed
PREFER = "prefer"  # field of a request that allows to hold it, as ``wait=SECONDS`` (RFC 7240); not signed
TOO_MANY = 429  # Too Many Requests (RFC 6585, section 4)

MAX_BODY_BYTES = 1 << 20  # ``codec.MAX_MESSAGE_BYTES`` must allow as much
MAX_FIELD_BYTES = 1024  # longest name or value of a header field; our longest value has 370 bytes
MAX_FIELDS = 32  # our requests have 9 or 10
# Of a server, and of a client. The proxies of ``configs/deploy`` then still have connections for all other requests.
MAX_HELD_REQUESTS = 200

# Fields that we read. If one is repeated, a proxy and we could each use another value. Other fields can be repeated.
_FIELDS_IN_USE = (
    "content-digest",
    "content-encoding",
    "content-length",
    "content-type",
    "host",
    "p2p-recipient",
    "signature",
    "signature-input",
    "transfer-encoding",
)


class Unfit(Exception):
    """A request is refused with this HTTP ``status``. The reason ``word`` is the body of the refusal, and ``detail``
    tells the sender more."""

    def __init__(self, status: int, word: str, detail: str = "") -> None:
        super().__init__(word)
        self.detail = detail
        self.status = status
        self.word = word


def repeated_field(fields: CIMultiDictProxy[str]) -> str | None:
    """Returns the name of a header field that occurs more than once, or None. Checks only fields that we use."""
    return next((name for name in _FIELDS_IN_USE if len(fields.getall(name, ())) > 1), None)


def is_encoded(fields: CIMultiDictProxy[str]) -> bool:
    """Whether the body is compressed or otherwise encoded. Decoding could expand a short body to a huge size."""
    return "content-encoding" in fields
