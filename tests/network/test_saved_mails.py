"""An enrolment or an id is found in a saved mail, however the mail program has encoded it."""

import json
import random
import textwrap
from email import policy
from email.message import EmailMessage

import pytest

from p2p_labeldp.cli import main
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.network import enrolment_files, saved_mails
from p2p_labeldp.protocol import admission

PEER = Keys(b"P" * 32).peer_id
ENROLMENT = admission.enrol(PEER, Keys(b"E" * 32))
OTHER_DIGITS = "5e" * 32


def mail(text="Here it is.", *, subject="The round", files=(), **encoding):
    message = EmailMessage(policy.SMTP)
    message["From"], message["Subject"], message["X-Digest"] = "ada@example.org", subject, OTHER_DIGITS
    message.set_content(text, **encoding)
    for name, content in dict(files).items():
        message.add_attachment(content, "application", "octet-stream", filename=name)
    return message


def forwarded(message):
    outer = mail()
    outer.add_attachment(message)
    return outer


def in_base64(line):
    return mail(f"Grüße\n{line}\n", cte="base64")


MAILS = {
    "base64": in_base64,
    "quoted-printable": lambda line: mail(f"Grüße, this is what it printed: {line}", cte="quoted-printable"),
    "UTF-16": lambda line: mail(f"Привет {line}", charset="utf-16-le", cte="base64"),
    "Japanese": lambda line: mail(f"番号は{line}です", charset="iso-2022-jp", cte="base64"),
    "flowed": lambda line: mail(f"{line[:30]} \n{line[30:]}", params={"format": "flowed", "delsp": "yes"}),
    "HTML": lambda line: mail(f"<p>Id</p><p>&nbsp;<span>{line[:30]}</span><wbr>{line[30:]}</p>", subtype="html"),
    "subject": lambda line: mail(subject=f"Grüße {line}"),
    "attached text": lambda line: mail(files={"ada.txt": line.encode("utf-16")}),
    "beside a picture": lambda line: mail(line, files={"logo.png": OTHER_DIGITS.center(2000).encode()}),
    "forwarded": lambda line: forwarded(in_base64(line)),
    "attached mail": lambda line: mail(files={"old.eml": bytes(in_base64(line))}),
    "saved again": lambda line: bytes(in_base64(line)).decode().encode("utf-16"),
    "Apple Mail": lambda line: b"512   \n" + bytes(forwarded(in_base64(line))) + b"<plist/>",
    "mbox": lambda line: b"\n".join(one.as_bytes(unixfrom=True) for one in (mail(), in_base64(line))),
    "a note that is no mail": lambda line: f"From: Ada\nId: {line}\n".encode(),
}


def enrolments_in(message):
    return [one.envelope for one in enrolment_files.find_all(bytes(message))]


@pytest.fixture
def enrol(tmp_path, monkeypatch, capsys):
    """Runs ``enrol`` for a folder with one mail, and returns what it prints."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / "ids").mkdir()
    (tmp_path / "office.key").write_text("0f" * 32)

    def run(message):
        (tmp_path / "ids" / "ada.eml").write_bytes(bytes(message))
        main(["enrol", "ids", "--key", "office.key", "--out", "out", "--json"])
        return capsys.readouterr()

    return run


@pytest.mark.parametrize("write", MAILS.values(), ids=MAILS)
def test_the_line_of_an_enrolment_is_found(write):
    assert enrolments_in(write(ENROLMENT.hex())) == [ENROLMENT]


def test_the_attached_file_of_an_enrolment_is_found():
    assert enrolments_in(mail(files={"ada.enrolment": ENROLMENT})) == [ENROLMENT]


def test_a_quoted_line_is_found_in_html():
    page = "".join(f'<div class="a">&gt; {piece}</div>' for piece in textwrap.wrap(ENROLMENT.hex()))
    assert enrolments_in(mail(page, subtype="html")) == enrolments_in(page.encode()) == [ENROLMENT]


@pytest.mark.medium
@pytest.mark.parametrize("write", MAILS.values(), ids=MAILS)
def test_the_id_is_found_and_no_digest_of_the_header(write, enrol):
    assert [one["peer"] for one in json.loads(enrol(write(PEER.hex())).out)["peers"]] == [PEER.hex()]


@pytest.mark.parametrize("name", ["ada.key", "Grüße.KEY", "ada.key.txt"])
def test_an_attached_key_is_not_published_as_an_id(name, enrol):
    assert "holds no id" in enrol(mail(files={name: OTHER_DIGITS.encode()})).err


def test_the_address_of_the_learner_is_no_id(enrol):
    assert "holds no id" in enrol(mail(f"{OTHER_DIGITS}@learner.example:7800 does not answer")).err


@pytest.mark.parametrize("empty_line", [b"\n\n", b"\r\r"])
def test_a_deeply_nested_mail_is_not_parsed(empty_line):
    assert not saved_mails.parts_of((b"Content-Type: message/rfc822" + empty_line) * 5000)


def test_a_damaged_mail_raises_no_error():
    rng = random.Random(0)
    whole = bytes(forwarded(mail("Grüße", subject="Grüße", files={"Grüße": ENROLMENT})))
    for _ in range(100):
        enrolments_in(bytes(rng.choice(b"\0\xff*=?;'\n") if rng.random() < 0.01 else byte for byte in whole))
