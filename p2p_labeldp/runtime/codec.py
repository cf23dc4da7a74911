"""What the messages of every protocol share, and their encoding as MessagePack.

A host knows no protocol. It gets a ``Codec``, which decodes the messages of one protocol and refuses all other bytes.
Whatever else the host must know about a message, the message's class declares.
"""

import re
from collections.abc import Callable
from typing import Annotated, Any, ClassVar, dataclass_transform, get_args

import msgspec

from p2p_labeldp.errors import MalformedMessage
from p2p_labeldp.events import printable

MAX_MESSAGE_BYTES = 1 << 20  # checked before parsing; a manifest with 100 centroids of 784 features fits

_encoder = msgspec.msgpack.Encoder()
_TAG = re.compile(rb"[\x91-\x9f][\xa1-\xbf]")  # a short array that begins with a short string
# How msgspec ends an error, such as `$[2][0]`
_ERROR_LOCATION = re.compile(r"(.*) - at `\$(?:\[(\d+)\])?([^`]*)`", re.DOTALL)


@dataclass_transform(frozen_default=True)  # otherwise a type checker wants frozen=True in every subclass
class Message(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """Base class of all messages. A subclass declares its fields with their types, and a recipient checks them.

    Each kind of message needs a tag, by which a recipient recognises it. With ``tag=True`` that is the class's name.
    The name of a field must not begin with an underscore.

    Example:
        >>> from p2p_labeldp import Message
        >>> class Share(Message, tag=True):
        ...     total: float
        ...     senders: list[int]
        >>> Share(1.5, [0, 2]).total
        1.5
    """

    # A kind of message declares here how hosts must treat it. The underscores leave every usual name free for fields.
    _private: ClassVar[bool] = False  # its recipient is chosen in secret, so no log, event or count may show it

    def _awaits_news(self, reply: Message) -> bool:
        """Whether the sender would ask again after this reply, so that a host may hold the request instead."""
        return False


class Done(Message, frozen=True, tag="done"):
    """Confirms a request that needs no other reply."""


class Refusal(Message, frozen=True, tag="no"):
    """Refuses a request for the given reason. With ``retry``, the same request may succeed later."""

    reason: Annotated[str, msgspec.Meta(max_length=64)]
    retry: bool = False


def encode(message: Message) -> bytes:
    """Returns the bytes of a message."""
    return _encoder.encode(message)


class Codec:
    """Decodes the messages of one protocol, and no others. ``kinds`` is the union of their classes.

    A protocol whose fields have further types gives ``hooks`` for msgspec's decoder, and replaces ``encode``.
    """

    def __init__(self, kinds: Any, **hooks: Any) -> None:
        kinds = kinds | Done | Refusal
        self.encode: Callable[[Message], bytes] = encode
        self._decoder = msgspec.msgpack.Decoder(kinds, **hooks)
        self._kinds = {kind.__struct_config__.tag: kind for kind in get_args(kinds)}

    def decode(self, data: bytes) -> Any:
        """Returns the message in ``data``. Raises ``MalformedMessage`` if it is too long, or not of this protocol."""
        if len(data) > MAX_MESSAGE_BYTES:
            raise MalformedMessage(f"message of {len(data)} bytes; at most {MAX_MESSAGE_BYTES} are accepted")
        try:
            return self._decoder.decode(data)
        except (msgspec.DecodeError, ValueError, RecursionError) as exc:  # ValueError: of a hook, or invalid UTF-8
            cause = explain_decode_error(exc, self.kind_of(data))
            raise MalformedMessage(f"the data is not a message of this protocol: {cause}") from exc

    def kind_of(self, data: bytes) -> type[Message] | None:
        """Returns the kind of message whose tag is at the start of ``data``, even if the rest is invalid."""
        return self._kinds.get(data[2 : 2 + (data[1] & 0x1F)].decode("latin-1")) if _TAG.match(data) else None


def explain_decode_error(error: Exception, kind: object) -> str:
    """Returns the text of a decoder's error, with the name of the field in place of its index in the array."""
    text = str(error)
    if not (isinstance(kind, type) and issubclass(kind, msgspec.Struct)):
        return printable(text)
    field = ""
    if match := _ERROR_LOCATION.fullmatch(text):
        text, index, field = match.groups()
        names = kind.__struct_fields__
        if kind.__struct_config__.tag is not None:
            names = ("tag", *names)
        if index is not None and int(index) < len(names):
            field = f".{names[int(index)]}{field}"
    return printable(f"{kind.__name__}{field}: {text}")
