"""A round by hand: a learner and three peers, each started as a command, with keys of their own."""

import itertools
import json
import socket
import time
from contextlib import ExitStack
from pathlib import Path

import numpy as np
import pytest
from support import depth
from support.commands import unhurried
from support.commands.forked import Command
from support.commands.peer_command import ADDRESS, CLASSES, peer_command
from support.commands.printed_output import replacing
from support.features import has_mode
from support.network.free_ports import free_ports
from support.results.secrecy import told

from p2p_labeldp import __version__
from p2p_labeldp.cli.app import main

pytestmark = pytest.mark.usefixtures("own_directory")


@pytest.fixture
def start(tmp_path):
    """Starts a ``Command``. One that still runs at the end is killed."""
    logs = (tmp_path / f"logs-{number}" for number in itertools.count())
    with ExitStack() as running:
        yield lambda *arguments, **options: running.enter_context(Command(*arguments, logs=next(logs), **options))


@pytest.mark.slow
@pytest.mark.processes
@pytest.mark.parametrize("kind", ["open", "allowlist", "of a manifest"])
def test_learner_and_three_peers_complete_a_round(tmp_path, capsys, start, kind):
    """At full depth, the learner and the first peer of the open round run in new interpreters, as the tutorial's do."""
    fresh = depth.FULL and kind == "open"
    signed_before = kind == "of a manifest"
    assert main(["examples", "breast-cancer", "--count", "3", "--out", str(tmp_path / "people")]) == 0
    ids = []
    for i in range(3):
        capsys.readouterr()
        assert main(["keygen", str(tmp_path / f"{i}.key")]) == 0
        ids.append(capsys.readouterr().out.strip())
    listed, brings = (), [()] * 3
    if kind == "allowlist":
        key, enrolments = str(tmp_path / "enrolment.key"), [str(tmp_path / f"{i}.enrolment") for i in range(3)]
        assert main(["keygen", key]) == 0
        listed = ("--set", f"policy.enrolment_key={capsys.readouterr().out.strip()}")
        for peer_id, file in zip(ids, enrolments, strict=True):
            assert main(["enrol", peer_id, "--key", key, "--out", file]) == 0
        brings = [("--enrolment", file) for file in enrolments]
    at, *places = free_ports(4)
    round_key, more = tmp_path / "round.round-key", []
    if signed_before:
        more = ["--key", str(tmp_path / "learner.key"), "--manifest", str(tmp_path / "round")]
        assert main(["keygen", more[1]]) == 0
        assert main(["manifest", "create", "by-hand", "--out", more[3], *more[:2], *unhurried.SETTINGS]) == 0
        assert round_key.exists()
    serve = ["learner", "by-hand", "--listen", f"127.0.0.1:{at}", "--json", *unhurried.SETTINGS, *listed, *more]
    learner = start(*serve, "--out", str(tmp_path / "out"), fresh=fresh)
    address = learner.says(ADDRESS)[1]
    commands = [peer_command(tmp_path, i, ids=ids, places=places, learner=address) for i in range(3)]
    peers = [start(*commands[i], *brings[i], fresh=fresh and i == 0) for i in range(3)]
    *ended, result = [json.loads(party.output()) for party in (*peers, learner)]
    assert not round_key.exists()
    if signed_before:
        assert main(serve) == 2  # the round's key is deleted, so no report can be decrypted again
        assert "each manifest works for only one round" in capsys.readouterr().err
    assert [one["outcome"] for one in ended] == ["reported"] * 3
    assert [one["peer"] for one in ended] == ids
    assert result["outcomes"] == {"reported": 3}
    assert result["seed"] is None
    assert result["accuracy"]["non_private"] is result["accuracy"]["majority"] is None
    (cluster,) = result["clusters"]
    assert (cluster["size"], cluster["delta"]) == (3, 1 / 9)
    assert cluster["epsilon"] <= 1
    assert cluster["flip_probability"] == pytest.approx(0.186, abs=1e-3)  # for the peers' default of delta
    noisy = np.loadtxt(tmp_path / "out" / "noisy.csv", delimiter=",", skiprows=1)
    assert noisy.shape == (3, 32)
    assert set(noisy[:, -1]) <= {0, 1}
    assert_that_it_can_be_shown(tmp_path / "out", ids, learner=address.partition("@")[0], capsys=capsys)
    for i in range(3):
        own = ["--receipt", str(tmp_path / f"{i}.key.state"), "--learner-key", address]
        assert main(["verify", str(tmp_path / "out" / "guarantee.json"), *own]) == 0
        assert f"counted, in cluster 0 of 3, flipped with {cluster['flip_probability']}" in capsys.readouterr().out


def assert_that_it_can_be_shown(directory, ids, *, learner, capsys):
    """Checks that the saved round passes `verify`, and that its files reveal no label request and no true label."""
    capsys.readouterr()
    assert main(["verify", str(directory), "--learner-key", learner, "--json"]) == 0
    verdict = json.loads(capsys.readouterr().out)
    assert (verdict["holds"], verdict["learner"]) == (True, learner)
    assert [check["check"] for check in verdict["checks"] if check["status"] != "ok"] == ["other files", "coins"]
    assert main(["report", str(directory)]) == 0
    capsys.readouterr()
    assert told(directory, ids, CLASSES.split(",")) == []


@pytest.fixture
def signed(tmp_path, capsys):
    """Creates a learner's key and a manifest signed by it."""
    key, file = str(tmp_path / "learner.key"), str(tmp_path / "round")
    assert main(["keygen", key]) == 0
    assert main(["manifest", "create", "by-hand", "--key", key, "--out", file]) == 0
    capsys.readouterr()
    return tmp_path, key, file


@pytest.mark.slow
@pytest.mark.parametrize(
    ("change", "complaint"),
    [
        ({"--key": None}, "--key: missing"),
        ({"--key": "other.key"}, "--manifest: this learner did not sign the manifest"),
        ({"--manifest": "nothing"}, "can't be read"),
        (
            {"--set": "mechanism.target_epsilon=0.5"},
            "--manifest: differs from the configuration in target_epsilon;",
        ),
        ({"later": 58.0}, "within 58 s; create a new manifest; delete the round key next to the old manifest\n"),
        ({"later": -90.0}, "s in the future; correct the clocks and create a new manifest\n"),
        ({"round-key": "00" * 32}, "--manifest: the round key next to the manifest belongs to another round"),
        ({"round-key": "none"}, "is not a round key"),
    ],
)
def test_manifest_that_the_learner_cannot_use_is_refused_and_its_key_kept(
    signed, capsys, monkeypatch, change, complaint
):
    directory, key, file = signed
    assert main(["keygen", str(directory / "other.key")]) == 0
    options = {"--key": key, "--manifest": file, "--listen": f"127.0.0.1:{free_ports(1)[0]}"}
    if "later" in change:
        now = time.time
        monkeypatch.setattr(time, "time", lambda: now() + change["later"])
    if "round-key" in change:
        Path(f"{file}.round-key").write_text(change["round-key"])
    kept = Path(f"{file}.round-key").read_bytes()
    changed = {
        name: str(directory / value) if value in ("other.key", "nothing") else value for name, value in change.items()
    }
    options |= {name: value for name, value in changed.items() if name.startswith("--")}
    arguments = [text for name, value in options.items() if value for text in (name, value)]
    assert main(["learner", "by-hand", *arguments]) == 2
    err = capsys.readouterr().err
    assert complaint in err
    assert err.count("\n") == 1
    assert Path(f"{file}.round-key").read_bytes() == kept


@pytest.mark.medium
def test_round_key_is_kept_if_the_learner_cannot_listen(signed, capsys):
    _, key, file = signed
    with socket.create_server(("127.0.0.1", 0)) as taken:
        at = f"127.0.0.1:{taken.getsockname()[1]}"
        assert main(["learner", "by-hand", "--key", key, "--manifest", file, "--listen", at]) == 2
    assert Path(f"{file}.round-key").exists()


@pytest.mark.slow
@pytest.mark.processes
def test_restarted_learner_has_every_report(tmp_path, capsys, start):
    """The learner is killed when its peers have their roster. The same command then continues the round."""
    assert main(["examples", "breast-cancer", "--count", "3", "--out", str(tmp_path / "people")]) == 0
    for name in (*range(3), "learner"):
        assert main(["keygen", str(tmp_path / f"{name}.key")]) == 0
    ids = capsys.readouterr().out.split()[-4:]
    at, *places = free_ports(4)
    serving = ["learner", "by-hand", "--listen", f"127.0.0.1:{at}", "--key", str(tmp_path / "learner.key"), "--json"]
    # A restarted learner does not release its peers, so they stay until the closing deadline.
    serving += ["--out", str(tmp_path / "out"), *replacing(unhurried.SETTINGS, ["--set=exchange.deadlines.closing=12"])]
    learner = start(*serving)
    address = learner.says(ADDRESS)[1]
    assert address.startswith(ids[3])
    peers = [start(*peer_command(tmp_path, i, ids=ids, places=places, learner=address)) for i in range(3)]
    for peer in peers:
        peer.says("requested a member's flipped label")
    learner.kill()
    assert not (tmp_path / "out" / "result.json").exists()
    again = start(*serving)
    *ended, result = [json.loads(party.output()) for party in (*peers, again)]
    assert f"it resumes its interrupted round; version {__version__}" in again.said()
    assert "peers can join" not in again.said()
    assert [one["outcome"] for one in ended] == ["reported"] * 3
    assert result["outcomes"] == {"reported": 3}
    assert "complete" not in result  # only incomplete results have this field
    saved_events = map(json.loads, (tmp_path / "out" / "facts.jsonl").read_text().splitlines())
    last = {event["fact"]: event["at"] for event in saved_events}
    assert result["round_seconds"] == last["Accepted"] > last["Signed"] > 0  # the restart does not reset the clock
    assert json.loads((tmp_path / "out" / "result.json").read_text()) == result
    assert_that_it_can_be_shown(
        tmp_path / "out", ids[:3], learner=ids[3], capsys=capsys
    )  # including the time before the restart


@pytest.mark.slow
@pytest.mark.processes
def test_peer_stopped_before_its_round_opens_abstains_and_exits_with_143(tmp_path, start):
    (tmp_path / "e.json").write_text('{"features": [1.0], "label": "malignant"}')
    assert main(["keygen", str(tmp_path / "e.key")]) == 0
    at, nobody = free_ports(2)
    waiting = ["peer", str(tmp_path / "e.json"), "--key", str(tmp_path / "e.key"), "--classes", CLASSES, "--json"]
    peer = start(*waiting, "--listen", f"127.0.0.1:{at}", "--learner", f"{'0' * 64}@127.0.0.1:{nobody}", fresh=True)
    peer.says("^this peer is")
    while True:  # until it accepts connections, since it prints no line
        try:
            socket.create_connection(("127.0.0.1", at)).close()
            break
        except ConnectionRefusedError:
            time.sleep(0.001)
    peer.process.terminate()
    out = peer.output()
    assert peer.process.exitcode == 143
    assert (json.loads(out)["outcome"], json.loads(out)["reason"]) == ("abstained", "not_ready")


def test_learner_without_a_key_takes_no_state_file(tmp_path, capsys):
    assert main(["learner", "by-hand", "--state", str(tmp_path / "s")]) == 2
    assert "--state: given without --key" in capsys.readouterr().err


def test_key_file_is_readable_only_by_its_owner_and_never_overwritten(tmp_path, capsys):
    key = tmp_path / "a.key"
    assert main(["keygen", str(key), "--json"]) == 0
    assert json.loads(capsys.readouterr().out)["file"] == str(key)
    assert has_mode(key, 0o600)
    secret = key.read_text()
    assert main(["keygen", str(key)]) == 2
    assert "exists already" in capsys.readouterr().err
    assert key.read_text() == secret


def test_two_keys_differ(tmp_path, capsys):
    for name in "ab":
        assert main(["keygen", str(tmp_path / name)]) == 0
    first, second = capsys.readouterr().out.split()
    assert first != second


LEARNER = "0" * 64 + "@127.0.0.1:7800"


@pytest.mark.parametrize(
    ("changes", "complaint"),
    [
        ({"--learner": "nobody"}, "--learner: 'nobody' given; id@host:port is needed"),
        ({"--learner": "127.0.0.1:7800"}, 'address that the learner prints after "the learner is"'),
        ({"--key": "none.key"}, "create one with `p2p-labeldp keygen none.key`"),
        ({"example": "none.json"}, "`p2p-labeldp examples` writes"),
        ({"--contact": "x@y"}, "--contact: 'x@y' given; id@host:port is needed"),
        ({"--listen": "7801"}, "--listen: '7801' given; host:port is needed"),
        ({"--key": "none.key"}, "--key: 'none.key' can't be read"),
        ({"--classes": "ill"}, "--classes: 1 classes given; there must be 2 to 256"),
        ({"--classes": "a,b"}, "it must be one of a, b"),
        ({"example": "none.json"}, "EXAMPLE: 'none.json' can't be read"),
    ],
)
def test_input_with_which_a_peer_cannot_start_is_one_line(tmp_path, capsys, changes, complaint):
    example, key = tmp_path / "e.json", tmp_path / "k.key"
    example.write_text('{"features": [1.0], "label": "malignant"}')
    main(["keygen", str(key)])
    capsys.readouterr()
    options = {"--key": str(key), "--classes": CLASSES, "--listen": "127.0.0.1:7801", "--learner": LEARNER, **changes}
    path = options.pop("example", str(example))
    assert main(["peer", path, *(text for pair in options.items() for text in pair)]) == 2
    out, err = capsys.readouterr()
    assert out == ""
    assert err.count("\n") == 1
    assert complaint in err
    assert "malignant'" not in err  # the message never contains the label


def test_commands_for_deployments_have_no_seed_option(capsys):
    for name in ("learner", "peer", "keygen"):
        assert main([name, "--help"]) == 0
        text = capsys.readouterr().out
        assert "--seed" not in text
        assert "Example" in text


@pytest.mark.slow
@pytest.mark.processes
def test_three_peers_add_up_masked_counts_and_their_labels_are_spent(tmp_path, capsys, monkeypatch, start):
    monkeypatch.chdir(tmp_path)
    assert main(["examples"]) == 0
    for number in range(4):
        assert main(["keygen", f"{number}.key"]) == 0
    ids, ports = capsys.readouterr().out.split()[-4:], free_ports(4)
    own = [("--key", f"{i}.key", "--listen", f"127.0.0.1:{port}", "--json") for i, port in enumerate(ports)]
    steps = [f"--set=exchange.deadlines.{name}=200" for name in ("exchange", "report")]
    serving = ("learner", "by-hand", *own[3], "--set=mechanism.kind=masked_counts", *unhurried.SETTINGS, *steps)
    serving += ("--set=exchange.question=diagnosis",)  # its key serves a second round
    known = (
        "--classes",
        CLASSES,
        f"--learner={ids[3]}@127.0.0.1:{ports[3]}",
        f"--contact={ids[0]}@127.0.0.1:{ports[0]}",
    )
    peers = [("peer", f"people/{i}.json", *own[i], *known, "--mechanism=masked_counts") for i in range(3)]
    running = [start(*serving, "--out=out"), *(start(*peer) for peer in peers)]
    result, *ended = [json.loads(party.output()) for party in running]
    assert [one["outcome"] for one in ended] == ["reported"] * 3
    assert (sum(result["sums"][0]), result["clusters"][0]["delta"]) == (3, 0)
    assert main(["verify", "out", "--receipt", "0.key.state"]) == 0
    assert "in the masked sum of group 0 of 3" in capsys.readouterr().out
    assert main(["report", "out"]) == 0
    start(*serving)
    again = start(*peers[0], "--label-budget=1.5")
    assert json.loads(again.output())["reason"] == "label_spent"
    assert "epsilon 2 in all, above 1.5" in again.said()
