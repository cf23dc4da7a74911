"""Messages of a study, and the encoding of its signed records. Every length is checked before bytes are parsed.

    request      reply           between
    Apply        CurrentList     site -> learner, until the site is admitted
    Find         Found           coordinator (the office) -> learner
    CurrentList  CurrentList     coordinator or site -> learner or relay; both then have the newer list
    Hello        Status          site -> learner, in the lobby
    HelloFlips   Status          the same, if the invitation allows a range of flip probabilities
    InRound      EncodedReply    site -> site or learner, with a message of ``sites.protocol``
    Leave        EncodedReply    site -> learner
    Ping         Pong            site -> site
    Forward      EncodedReply    site -> relay, with a message to relay
    Fetch        RelayedBatch    site -> relay
    any          No

Between sites, they travel in envelopes (``Letter``) that are signed, padded and encrypted end to end. The format is the
same on the direct route and through a relay. A request is sealed for the key in the recipient's application. It names
an ephemeral key for its reply, which the sender drops afterwards. That gives replies forward secrecy: a recorded reply,
which can have a sealed label in it, cannot be opened with keys that are stolen later.
"""

from functools import cache
from typing import Annotated, Any

import msgspec
from msgspec import Meta

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.crypto.sealing import box_info
from p2p_labeldp.errors import MalformedMessage, RemoteProtocolError
from p2p_labeldp.optional.sites.limits import MAX_CLUSTERS, MAX_SITES
from p2p_labeldp.protocol.messages import Hash, RecordBytes, Seconds
from p2p_labeldp.protocol.wire import decode_payload
from p2p_labeldp.runtime.codec import MAX_MESSAGE_BYTES

MAX_BATCH = 256  # relayed messages in one batch
MAX_FOUND = 8  # applications that claim one code; the coordinator computes the code of each
MAX_LINES = 4 * MAX_SITES
MAX_LINE = 6000  # characters; enough for the names of all sites

Text = Annotated[str, Meta(max_length=MAX_LINE)]
Word = Annotated[str, Meta(max_length=40, pattern=r"\A[0-9A-Za-z.+-]*\Z")]
Nonce = Annotated[bytes, Meta(max_length=16)]
Time = Annotated[float, Meta(ge=0, le=1e11)]
Small = Annotated[bytes, Meta(max_length=8192)]  # an application with the most rows fits
BySite = Annotated[tuple[RecordBytes, ...], Meta(max_length=MAX_SITES)]
Batch = Annotated[tuple[tuple[Nonce, bytes], ...], Meta(max_length=MAX_BATCH)]
BLOCK_BYTES = 2048  # letters are padded to a multiple of this, so that a relay sees only their rough length


class Record(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=True):
    """Base class of messages and signed records. The name of a class is part of its format, unless it has a tag."""


class Opening(Record, frozen=True):
    """Announces a round: its signed manifest and rosters, and the roll call answers that determine its members."""

    manifest: bytes
    rosters: Annotated[tuple[bytes, ...], Meta(max_length=MAX_CLUSTERS)]
    reaches: BySite


class Apply(Record, frozen=True):
    """A site's signed application to join the study, and the short code by which the coordinator looks it up."""

    application: Small
    code: Word


class Find(Record, frozen=True):
    """Request of the coordinator for the applications that were sent with this site code."""

    code: Word


class Found(Record, frozen=True):
    """Reply to ``Find``: the signed applications that were sent with the code."""

    applications: Annotated[tuple[Small, ...], Meta(max_length=MAX_FOUND)]


class CurrentList(Record, frozen=True, tag="Listed"):
    """The signed site list; empty if there is none, or the recipient has it."""

    sites: bytes = b""


class Hello(Record, frozen=True):
    """Heartbeat of a waiting site, with its clock, its program version and its answer to the last roll call."""

    clock: Time
    version: Word
    reach: RecordBytes = b""


class HelloFlips(Hello, frozen=True):
    """A ``Hello`` that also has the smallest flip probability that the site accepts."""

    least_flip: Annotated[float, Meta(ge=0, le=1)] = 1.0


class Status(Record, frozen=True):
    """State of the lobby: lines to print, the version of the site list, and the roll call or the site's round.

    ``ahead`` is how many seconds the site's clock is ahead, and ``left_out`` why the last roll call left it out.
    """

    lines: Annotated[tuple[Text, ...], Meta(max_length=MAX_LINES)]
    number: int
    call: Nonce = b""
    opening: Opening | None = None
    elapsed: Seconds = 0.0
    over: bool = False
    left_out: Text = ""
    ahead: float = 0.0


class InRound(Record, frozen=True):
    """Wraps a message of a site's state machine, for another site or the learner in the round with this id."""

    round_id: Hash
    body: bytes


class Leave(Record, frozen=True):
    """Tells the learner that this site has finished and will send nothing more."""


class Ping(Record, frozen=True):
    """Tests during a roll call whether another site can be reached. Has the digest of the caller's site list."""

    digest: Hash


class Pong(Record, frozen=True):
    """Reply to ``Ping``: whether the site waits in the lobby, and its site list if the caller has another one."""

    waiting: bool
    sites: bytes


class Forward(Record, frozen=True):
    """Asks a relay to pass an encrypted message (``letter``) to the site with the id ``to``."""

    to: Hash
    letter: bytes


class Fetch(Record, frozen=True):
    """Asks a relay for waiting messages. Carries the sender's site list version and its replies to earlier ones."""

    number: int
    replies: Batch = ()


class RelayedBatch(Record, frozen=True, tag="Mail"):
    """Reply to ``Fetch``: encrypted messages from other sites, each with a random ticket that its reply must name."""

    letters: Batch


class EncodedReply(Record, frozen=True, tag="Data"):
    """Reply to ``InRound`` or ``Forward``, with the recipient's encoded reply. Empty as a reply to ``Leave``."""

    body: bytes = b""


class No(Record, frozen=True):
    """Refuses a request."""

    why: Text


Message = (
    Apply | Find | Found | CurrentList | Hello | Status | InRound | Leave | Ping | Pong | Forward | Fetch
    | RelayedBatch | EncodedReply | No | HelloFlips
)  # fmt: skip

encode = msgspec.msgpack.encode


class Declined(RemoteProtocolError):
    """The other party refused a request with the message ``No``."""


@cache
def _decoder(kind: Any) -> msgspec.msgpack.Decoder[Any]:
    return msgspec.msgpack.Decoder(kind)


def decode(data: bytes) -> Message:
    """Returns the message in ``data``, or raises ``MalformedMessage``."""
    if len(data) > MAX_MESSAGE_BYTES:
        raise MalformedMessage(f"message of {len(data)} bytes; at most {MAX_MESSAGE_BYTES} are accepted")
    message: Message = decode_payload(data, _decoder(Message))
    return message


def expect[R: Record](data: bytes, kind: type[R]) -> R:
    """Returns the reply in ``data``. Raises ``RemoteProtocolError`` unless it is of this kind."""
    reply = decode(data)
    if isinstance(reply, kind):
        return reply
    if isinstance(reply, No):
        raise Declined(reply.why)
    raise MalformedMessage(f"the reply is not of the type {kind.__name__}")


def sign(record: Record, keys: Keys) -> bytes:
    """Returns the signed envelope of a record."""
    return keys.sign(f"sites {type(record).__name__}", encode(record))


def verify[R: Record](envelope: bytes, kind: type[R]) -> tuple[bytes, R]:
    """Returns the signer's id and the record, or raises ``RemoteProtocolError``."""
    signed = Keys.verify(f"sites {kind.__name__}", envelope)
    return signed.peer_id, decode_payload(signed.payload, _decoder(kind))


class Letter(Record, frozen=True):
    """A message between sites. A request has the recipient's id in ``to``, and an ephemeral key for the reply.

    In a reply, ``to`` and ``reply_key`` are both the request's ``reply_key``.
    """

    to: Hash
    reply_key: Hash
    at: Time
    body: bytes


def seal(letter: Letter, *, keys: Keys, public: bytes, study: bytes) -> bytes:
    """Signs a message with ``keys``, and encrypts it for the key ``public``, bound to the study's digest."""
    signed = sign(letter, keys) + b"\x80"  # marks the end, as in ISO/IEC 7816-4
    return keys.seal(public, signed + bytes(-len(signed) % BLOCK_BYTES), info=box_info("letter", study))


def unseal(sealed: bytes, *, keys: Keys, study: bytes) -> tuple[bytes, Letter]:
    """Returns the sender's id and the message, or raises ``RemoteProtocolError``."""
    return verify(keys.open(sealed, info=box_info("letter", study)).rstrip(b"\0")[:-1], Letter)
