"""Configurations, studies, invitations and examples: UTF-8 is read, and any other bytes give one line."""

import re
import time
from pathlib import Path
from random import Random

import pytest

from p2p_labeldp import config
from p2p_labeldp.deployment.shard import read_content
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.optional.sites import invitation

SITES = Path(__file__).parents[1] / "compatibility" / "stored-0.1.0.post3" / "sites"
INVITATION = (SITES / "heart.invite").read_text(encoding="utf-8")
STUDY = INVITATION.partition("[added]")[0].replace("phase_seconds = 1.5", "phase_seconds = 60")
READERS = {
    "configuration": (config.load, config.locate("breast-cancer").read_text(encoding="utf-8")),
    "study": (lambda path: invitation.study_in(invitation.text_of(path, "STUDY")), STUDY),
    "invitation": (lambda path: invitation.read(path).digest, INVITATION),
    "example": (lambda path: read_content(str(path), field="EXAMPLE"), '{"features": [1.5, 2],\n"label": "süß"}\n'),
}
ODD = [
    "",
    '"',
    "[",
    "]",
    "{",
    ".",
    "=",
    "\n",
    "\0",
    "-",
    "nan",
    "inf",
    "1e999",
    "9" * 30,
    "[]",
    "{}",
    "true",
    "\\u0000",
]
LONG = [
    "[" + "a." * 100_000 + "a]",
    "a." * 100_000 + "a = 1",
    "a = {" + '"a" . ' * 50_000 + "a = 1}",
    "a = " + ("{" + "a." * 20 + "a = ") * 100 + "1" + "}" * 100,
    "a = " + "[" * 100_000,
    "a = " + "9" * 200_000,
    "a" * 200_000 + " = 1",
    '."' * 100_000,
    " " * 200_000,
]


def refusal(read, path, data):
    path.write_bytes(data)
    try:
        read(path)
    except ConfigurationError as exc:
        return str(exc)
    return ""


@pytest.mark.parametrize("name", READERS)
def test_the_mark_and_the_line_ends_of_windows_give_the_same_value(tmp_path, name):
    (read, text), values = READERS[name], []
    for encoding, end in (("utf-8", "\n"), ("utf-8-sig", "\r\n")):
        (tmp_path / "file").write_text(text, encoding=encoding, newline=end)
        values.append(read(tmp_path / "file"))
    assert values[0] == values[1]


@pytest.mark.parametrize("name", READERS)
@pytest.mark.parametrize(("encoding", "line"), [("utf-16", 1), ("utf-16-le", 1), ("utf-16-be", 1), ("cp1252", 3)])
def test_another_encoding_is_refused_with_its_line_and_the_way_out(tmp_path, name, encoding, line):
    read, text = READERS[name]
    message = refusal(read, tmp_path / "file", f" \r\n\rsüß{text}".encode(encoding))
    assert re.search(f"line {line} .*encoding is not UTF-8; save the file as UTF-8.*Excel.*PowerShell", message)
    assert "--encoding" not in message


@pytest.mark.slow
@pytest.mark.parametrize("name", READERS)
def test_damaged_files_give_a_value_or_one_line(tmp_path, name):
    (read, text), random, refusals = READERS[name], Random(name), []
    for _ in range(300):
        data = bytearray(text.encode())
        start = random.choice([random.randrange(len(data)), data.find(b"= ", random.randrange(len(data))) + 2])
        end = random.choice([start, start + 1, data.find(b"\n", start)])
        data[start:end] = random.choice([*map(str.encode, ODD), random.randbytes(2)])
        refusals.append(refusal(read, tmp_path / "file", data))
    assert sum(map(bool, refusals)) > 50
    assert not any("\n" in one for one in refusals)


@pytest.mark.medium
@pytest.mark.parametrize("name", READERS)
def test_long_and_deep_files_are_refused_in_linear_time(tmp_path, name):
    """All take less than a second of CPU time. A quadratic step takes minutes."""
    start = time.process_time()
    for text in LONG:
        assert 0 < len(refusal(READERS[name][0], tmp_path / "file", text.encode())) < 1000
    assert time.process_time() - start < 8
