"""Encodes and decodes messages (MessagePack). The length is checked before the bytes are parsed."""

from typing import TypeVar

import msgspec

from p2p_labeldp.errors import MalformedMessage
from p2p_labeldp.protocol.messages import MAX_MESSAGE_BYTES, AnyMessage, GetManifest, GetRound, ManifestReply, Message

_encoder = msgspec.msgpack.Encoder()
_decoder: msgspec.msgpack.Decoder[AnyMessage] = msgspec.msgpack.Decoder(AnyMessage)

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
        raise MalformedMessage("the data is not a message of this protocol") from exc


def decode_payload(payload: bytes, decoder: msgspec.msgpack.Decoder[T]) -> T:
    """Decodes the content of a verified envelope. The verification has already limited its length.

    Raises:
        MalformedMessage: The content does not have the type of ``decoder``.
    """
    try:
        return decoder.decode(payload)
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as exc:
        raise MalformedMessage("the content of the signed record is invalid") from exc
