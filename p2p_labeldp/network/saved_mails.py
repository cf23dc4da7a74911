"""Decodes a saved mail, so that an id or an enrolment can be found in its text or in an attachment.

Anybody can send a mail. The caller limits its size, and this module limits what would make the parser slow.
"""

import codecs
import email
import html
import re
from collections.abc import Iterator
from contextlib import suppress
from email.errors import MessageError
from email.header import decode_header
from email.message import Message
from email.policy import Compat32
from typing import NamedTuple

from p2p_labeldp.data.user_tables.files import encodings

_MAX_CONTAINERS = 30  # parts that have parts; the parser compares each line with all boundaries around it
_MAX_FIELD_LENGTH = 2000  # the time to parse a header field grows with the square of its length
_MAX_DEPTH = 3  # of mails that are attached to each other as files
_SLOW_CHARSETS = "punycode", "idna"  # they need quadratic time, and no mail program uses them
_CONTAINER = re.compile(rb"content-type:\W*(?:multipart|message)/", re.IGNORECASE)
_BEFORE_THE_HEADER = re.compile(rb"\A\s*(?:[0-9]+\s+)?")  # Apple Mail begins a file with its length
_NEXT_MAIL = re.compile(rb"\n(?=From \S+ +\w{3} \w{3} )")  # in an mbox file
_TECHNICAL_FIELDS = "mime-version", "content-type", "content-transfer-encoding", "message-id", "received"
_INLINE_TAG = re.compile(r"</?(?:a|b|code|em|font|i|span|strong|u|wbr)\b[^<>]*>", re.IGNORECASE)
_TAG = re.compile(r"<[^<>]*>")


class EmailPart(NamedTuple):
    """The subject, a text or an attachment of a mail. ``text`` is its ``content`` as a reader sees it."""

    content: bytes
    text: str
    file_name: str = ""
    is_text: bool = True


class _ShortFields(Compat32):
    def header_fetch_parse(self, _name: str, value: str) -> str:
        return value[:_MAX_FIELD_LENGTH].encode("ascii", "replace").decode()


def parts_of(content: bytes, *, depth: int = 0) -> list[EmailPart]:
    """Returns the decoded parts of a mail and of the mails that it forwards; none if it is no readable mail."""
    if encodings.shows_encoding(content):  # an editor has saved it again
        content = encodings.text_of(content, None).encode()
    if depth > _MAX_DEPTH or len(_CONTAINER.findall(content)) > _MAX_CONTAINERS:
        return []
    sources = _NEXT_MAIL.split(_BEFORE_THE_HEADER.sub(b"", content))
    try:
        mails = [email.message_from_bytes(source, policy=_ShortFields()) for source in sources]
        return [part for mail in mails if _is_mail(mail) for part in _decode(mail, depth)]
    except (MessageError, ValueError, LookupError, TypeError):  # ``email`` raises all of these for a damaged header
        return []


def without_markup(page: str) -> str:
    """Returns the text of an HTML page, with a line break for each tag that can divide words."""
    text = _TAG.sub("\n", _INLINE_TAG.sub("", page))
    with suppress(ValueError):  # a character's number has thousands of digits
        return html.unescape(text)
    return text


def _is_mail(message: Message) -> bool:
    """The parser also finds a header in a note such as ``Name: Ada``."""
    has_letterhead = "from" in message and "subject" in message and bool(message.get_payload())
    return has_letterhead or any(field in message for field in _TECHNICAL_FIELDS)


def _decode(mail: Message, depth: int) -> Iterator[EmailPart]:
    for message in mail.walk():
        if "subject" in message:
            yield EmailPart(b"", _decode_field(message["subject"]))
        content = message.get_payload(decode=True)
        if isinstance(content, bytes):
            file_name = _decode_field(message.get_filename(""))
            is_text = message.get_content_maintype() == "text"
            attached_mail = parts_of(content, depth=depth + 1) if file_name else []
            yield from attached_mail or [EmailPart(content, _text_of(message, content), file_name, is_text)]


def _decode_field(value: str) -> str:
    words = decode_header(" ".join(value.split()))  # it would drop the space at which a long field is folded
    return "".join(word if isinstance(word, str) else _in_charset(word, charset) for word, charset in words)


def _text_of(message: Message, content: bytes) -> str:
    text = _in_charset(content, message.get_content_charset())
    if str(message.get_param("delsp")).lower() == "yes":  # a space marks a line break within a word (RFC 3676)
        text = re.sub(r" \r?\n", "", text)
    return without_markup(text) if message.get_content_subtype() == "html" else text


def _in_charset(content: bytes, charset: str | None) -> str:
    with suppress(LookupError, ValueError):
        if charset and codecs.lookup(charset).name not in _SLOW_CHARSETS:
            return content.decode(charset)
    return encodings.text_of(content, None)
