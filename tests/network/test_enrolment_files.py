"""A peer finds its enrolment in the file that ``enrol`` writes, and in its line however that was saved."""

import base64
import json
import textwrap

import pytest

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.network import enrolment_files, options
from p2p_labeldp.protocol import admission

OFFICE, OTHER_OFFICE = Keys(b"E" * 32), Keys(b"F" * 32)
PEER, OTHER_PEER = b"p" * 32, b"q" * 32
ENROLMENT = admission.enrol(PEER, OFFICE)
LINE = ENROLMENT.hex()
TEXTS = {
    "the line": f"{LINE}\n",
    "blanks": f"\r\n \t{LINE}\u00a0 \r\n\r\n",
    "capitals": LINE.upper(),
    "wrapped": textwrap.fill(LINE, 75).replace("\n", "\r\n"),
    "quoted twice": textwrap.fill(LINE, 72, initial_indent="> > ", subsequent_indent="> > "),
    "a mail": f"Grüße, Ada! Room 01\n\n{textwrap.fill(LINE, 76)}\n\nBea\n-- \nOffice 4b, key {OFFICE.peer_id.hex()}\n",
    "twice": f"{LINE}\n\n> {LINE}\n",
    "a list for everybody": f"Bob: {admission.enrol(OTHER_PEER, OFFICE).hex()}\nAda: {LINE}\n",
    "enrol --json": json.dumps({"peer": PEER.hex(), "enrolment_key": OFFICE.peer_id.hex(), "enrolment": LINE}),
}


@pytest.fixture
def read(tmp_path):
    def read_content(content):
        file = tmp_path / "my.enrolment"
        file.write_bytes(content)
        return options.read_enrolment(str(file), expected_peer=PEER)

    return read_content


def test_the_binary_file_is_read(read):
    assert read(ENROLMENT) == (ENROLMENT, OFFICE.peer_id)


@pytest.mark.parametrize("text", TEXTS.values(), ids=TEXTS)
def test_the_line_is_read_in_any_text(read, text):
    for encoding in ("utf-8", "utf-8-sig"):
        assert read(text.encode(encoding)) == (ENROLMENT, OFFICE.peer_id), encoding


@pytest.mark.parametrize("encoding", ["utf-16", "utf-16-le", "cp1252"])
def test_another_encoding_is_named(read, encoding):
    with pytest.raises(ConfigurationError, match=r"line 1 .*encoding is not UTF-8.*save the file as UTF-8"):
        read(f"Grüße\n{LINE}".encode(encoding))


MISTAKES = {
    "it is empty": "\r\n",
    "incomplete or was changed": LINE[:-2],
    "its line is incomplete or was changed": LINE[:80] + f"{int(LINE[80], 16) ^ 1:x}" + LINE[81:],
    "holds only an id or a key": f"peer {PEER.hex()} enrolled by key {OFFICE.peer_id.hex()}\n",
    "is not an enrolment; ask the enrolling party": "See you tomorrow",
    f"ask for an enrolment of the id {PEER.hex()}": admission.enrol(OTHER_PEER, OFFICE).hex(),
    "several keys.*keep only the one for this round": f"{LINE}\n> {admission.enrol(PEER, OTHER_OFFICE).hex()}",
    "a saved mail is not decoded, .* copy the line": base64.encodebytes(LINE.encode()).decode(),
    "larger than 256 KiB": LINE + " " * enrolment_files.MAX_BYTES,
}


@pytest.mark.parametrize("words", MISTAKES)
def test_a_file_without_exactly_one_enrolment_of_the_peer_gets_one_line(read, words):
    with pytest.raises(ConfigurationError, match=f"^--enrolment: .*my.enrolment.*{words}") as refusal:
        read(MISTAKES[words].encode())
    assert "\n" not in str(refusal.value)


def test_the_line_in_place_of_a_file_name_is_explained():
    with pytest.raises(ConfigurationError, match="the enrolment itself is given; save it in a file"):
        options.read_enrolment(LINE, expected_peer=PEER)
