"""A secret key and an id look alike, and neither is taken for the other. An id may come from a file of Windows."""

import asyncio
from pathlib import Path

import pytest

from p2p_labeldp import load, take_part
from p2p_labeldp.cli import main
from p2p_labeldp.errors import ConfigurationError, PrivacyWarning
from p2p_labeldp.network import options, secret_or_id

SECRET, OTHER = bytes(range(32)), "ab" * 32
ID = secret_or_id.derive_id(SECRET).hex()


@pytest.fixture(autouse=True)
def _files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("keys").mkdir()
    Path("keys/alice.key").write_text(SECRET.hex() + "\n")
    Path("keys/alice.id").write_text(ID + "\n")
    Path("keys/office.key").write_text("cd" * 32)
    Path("example.json").write_text('{"features": [1], "label": "no"}')


def refusal(capsys, line):
    assert main(line.split()) == 2
    said = capsys.readouterr().err
    assert SECRET.hex() not in said
    return said


PEER = "peer example.json --classes no,yes"


@pytest.mark.parametrize("name", ["keys/alice.id", "keys/bob.key", "copy"])
@pytest.mark.parametrize("line", [f"enrol {OTHER} --out e", f"{PEER} --learner {OTHER}@127.0.0.1:1"])
def test_the_id_of_a_key_nearby_is_refused_as_a_key_under_any_name(capsys, line, name):
    Path(name).write_text(ID + "\r\n")
    assert "holds the id of the key" in refusal(capsys, f"{line} --key {name}")
    assert not [*Path().rglob("*.state"), *Path().glob("e")]


@pytest.mark.parametrize("name", ["bob.id", "bob_id.txt", "bob.pub"])
@pytest.mark.filterwarnings("ignore")
def test_a_key_that_is_named_like_an_id_is_refused(name):
    Path(name).write_text("ef" * 32)
    with pytest.raises(ConfigurationError, match=r"^key: .* named like an id; .*end its name with \.key"):
        asyncio.run(take_part([1.0], "no", classes=["no", "yes"], learner=f"{OTHER}@127.0.0.1:1", key=name))
    assert options.keys_of(str(Path(name).rename("bob.key")))[0].hex() == "ef" * 32


def test_such_a_key_works_with_one_warning_if_it_has_a_state_file(capsys):
    name = "bob.id"
    Path(name).write_text("ef" * 32)
    Path(f"{name}.state").touch()
    with pytest.warns(PrivacyWarning, match="named like an id"):
        assert options.keys_of(name)[0].hex() == "ef" * 32
    assert main(["enrol", OTHER, "--key", name, "--out", "e"]) == 0
    assert capsys.readouterr().err.count(f"warning: {name!r} is used as a secret key") == 1


def test_a_key_and_its_id_work_without_a_warning(capsys):
    Path("public.key").write_text(ID)
    assert main(["enrol", ID, "--key", "keys/office.key", "--out", "e"]) == 0
    assert options.keys_of("keys/alice.key") == (SECRET, ID)
    assert capsys.readouterr().err == ""


@pytest.mark.parametrize(
    "line",
    [
        "enrol {} --key keys/office.key --out e",
        PEER + " --key keys/office.key --learner {}@127.0.0.1:1",
        PEER + f" --key keys/office.key --learner {OTHER}@127.0.0.1:1 --enrolment-key {{}}",
        "verify run --learner-key {}",
        pytest.param(
            "manifest create by-hand --key keys/office.key --out m --set policy.enrolment_key={}",
            marks=pytest.mark.slow,
        ),
    ],
)
def test_a_secret_is_refused_as_an_id_and_not_shown(capsys, line):
    assert "is given, but an id is needed" in refusal(capsys, line.format(SECRET.hex()))


@pytest.mark.parametrize("mode", [0o644, 0o600])
@pytest.mark.filterwarnings("ignore")
def test_an_id_from_a_file_that_is_named_like_a_key_is_refused_until_that_is_renamed(mode):
    Path("learner-public.key").write_text(OTHER)
    Path("learner-public.key").chmod(mode)
    with pytest.raises(ConfigurationError, match=r"named like a secret key; .*end the file's name with \.id"):
        options.peer_id(OTHER, field="id")
    Path("learner-public.key").rename("learner.id")
    assert options.peer_id(OTHER, field="id").hex() == OTHER


@pytest.mark.parametrize("line", [f"enrol {OTHER} --out e", f"{PEER} --learner {OTHER}@127.0.0.1:1"])
def test_one_text_is_not_both_the_key_and_an_id(capsys, line):
    Path("received").write_text(OTHER)
    assert "also given as an id" in refusal(capsys, f"{line} --key received")


@pytest.mark.parametrize("text", [SECRET.hex(), ID])
def test_no_key_is_created_under_the_name_of_a_secret_or_an_id(text):
    with pytest.raises(ConfigurationError, match=r"^key: .*the name of the key file"):
        asyncio.run(take_part([1.0], "no", classes=["no", "yes"], learner=f"{OTHER}@127.0.0.1:1", key=text))
    assert not Path(text).exists()


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_key_that_an_editor_of_windows_has_saved_still_shows_that_its_id_is_no_key(encoding):
    Path("saved.key").write_text(f"{(secret := bytes(range(32))).hex()}\r\n", encoding=encoding)
    Path("printed").write_text(f"{secret_or_id.derive_id(secret).hex()}\r\n", encoding="utf-8-sig")
    with pytest.raises(ConfigurationError, match="holds the id of the key"):
        options.keys_of("printed")


def test_a_key_is_read_as_utf_8_only():
    Path("saved.key").write_text(f"{SECRET.hex()}\r\n", encoding="utf-8-sig")
    assert options.keys_of("saved.key") == (SECRET, ID)
    Path("saved.key").write_text(f"{SECRET.hex()}\r\n", encoding="utf-16")
    with pytest.raises(ConfigurationError, match=r"line 1 .*save the file as UTF-8"):
        options.keys_of("saved.key")


@pytest.mark.parametrize("text", [f"{ID}\r\n", f"\ufeff{ID}\r", f"{ID.upper()}\r"])
def test_an_id_from_a_file_of_windows_is_read(text):
    assert options.peer_id(text, field="id").hex() == ID
    assert str(options.address_of(f"{text}@host\r:1\r\n", "address")) == f"{ID}@host:1"
    assert str(options.parse_learner_address(f"{text}@https://host\r", "address")[0]) == f"{ID}@host:443"
    assert load("by-hand", [f"policy.enrolment_key={text.lower()}"]).policy.enrolment_key == ID


@pytest.mark.parametrize("read_as", ["utf-8", "latin-1"])
def test_an_id_from_a_file_in_utf_16_gets_the_way_out(read_as):
    text = f"{ID}\r\n".encode("utf-16").replace(b"\0", b"").decode(read_as, "surrogateescape")  # as a shell passes it
    for read in (
        lambda: options.peer_id(text, field="id"),
        lambda: options.parse_learner_address(f"{text}@host:1", "address"),
        lambda: load("by-hand", [f"policy.enrolment_key={text}"]),
    ):
        with pytest.raises(ConfigurationError, match="another encoding, so save the file as UTF-8"):
            read()
