"""Encodes and decodes messages (MessagePack). The length is checked before the bytes are parsed."""

import re
from typing import TypeVar, get_args

import msgspec

from p2p_labeldp.errors import MalformedMessage
from p2p_labeldp.events import printable
from p2p_labeldp.protocol.messages import MAX_MESSAGE_BYTES, AnyMessage, GetManifest, GetRound, ManifestReply, Message

_encoder = msgspec.msgpack.Encoder()
_decoder: msgspec.msgpack.Decoder[AnyMessage] = msgspec.msgpack.Decoder(AnyMessage)

_KINDS = {kind.__struct_config__.tag: kind for kind in get_args(AnyMessage)}
_TAG = re.compile(rb"[\x91-\x9f][\xa1-\xbf]")  # a short array that begins with a short text
_PLACE = re.compile(r"(.*) - at `\$(?:\[(\d+)\])?([^`]*)`", re.DOTALL)  # how msgspec ends an error, such as `$[2][0]`

T = TypeVar("T")


def encode(message: Message) -> bytes:
    """Returns the bytes of a message."""
    if type(message) is GetManifest and not message.state:  # a learner of 0.2.0 refuses further fields
        return _encoder.encode((message.__struct_config__.tag, message.host, message.port))
    if type(message) is GetRound and not message.enrolment:
        return _encoder.encode((message.__struct_config__.tag, message.run_id))
    if type(message) is ManifestReply and not message.fan_out:  # and so does a peer of 0.2.0
        return _encoder.encode((message.__struct_config__.tag, message.manifest, message.elapsed))
    return _encoder.encode(message)


def decode(data: bytes) -> AnyMessage:
    """Returns the message in ``data``.

    Raises:
        MalformedMessage: The data is longer than ``MAX_MESSAGE_BYTES``, or is not a message of this protocol.
    """
    if len(data) > MAX_MESSAGE_BYTES:
        raise MalformedMessage(f"message of {len(data)} bytes; at most {MAX_MESSAGE_BYTES} are accepted")
    try:
        return _decoder.decode(data)
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as exc:
        raise MalformedMessage(f"the data is not a message of this protocol: {_cause(exc, kind_of(data))}") from exc


def kind_of(data: bytes) -> type[Message] | None:
    """Returns the kind of message whose tag is at the start of ``data``, even if the rest is invalid."""
    return _KINDS.get(data[2 : 2 + (data[1] & 0x1F)].decode("latin-1")) if _TAG.match(data) else None


def decode_payload(payload: bytes, decoder: msgspec.msgpack.Decoder[T]) -> T:
    """Decodes the content of a verified envelope. The verification has already limited its length.

    Raises:
        MalformedMessage: The content does not have the type of ``decoder``.
    """
    try:
        return decoder.decode(payload)
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as exc:
        raise MalformedMessage(f"the content of the signed record is invalid: {_cause(exc, decoder.type)}") from exc


def _cause(error: Exception, kind: object) -> str:
    """Returns the text of a decoder's error, with the name of the field in place of its index in the array."""
    text = str(error)
    if not (isinstance(kind, type) and issubclass(kind, msgspec.Struct)):
        return printable(text)
    field = ""
    if found := _PLACE.fullmatch(text):
        text, index, field = found.groups()
        names = ("tag",) * (kind.__struct_config__.tag is not None) + kind.__struct_fields__
        if index is not None and int(index) < len(names):
            field = f".{names[int(index)]}{field}"
    return printable(f"{kind.__name__}{field}: {text}")
