"""Encodes and decodes the messages of this package's protocols."""

import msgspec

from p2p_labeldp.errors import MalformedMessage
from p2p_labeldp.protocol.messages import AnyMessage
from p2p_labeldp.runtime.codec import Codec, explain_decode_error
from p2p_labeldp.runtime.codec import encode as encode

CODEC = Codec(AnyMessage)
decode = CODEC.decode
kind_of = CODEC.kind_of


def decode_payload[T](payload: bytes, decoder: msgspec.msgpack.Decoder[T]) -> T:
    """Decodes the content of a verified envelope. The verification has already limited its length.

    Raises:
        MalformedMessage: The content does not have the type of ``decoder``.
    """
    try:
        return decoder.decode(payload)
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as exc:
        problem = explain_decode_error(exc, decoder.type)
        raise MalformedMessage(f"the content of the signed record is invalid: {problem}") from exc
