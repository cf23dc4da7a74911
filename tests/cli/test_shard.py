"""``shard`` runs several peers of one round in one process, from a file with secrets."""

import asyncio
import gc
import json
import re
import signal
import subprocess
from contextlib import closing
from functools import partial

import pytest
from support.commands import unhurried
from support.commands.forked import Command
from support.network.free_ports import free_ports

from p2p_labeldp.cli.app import main
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.deployment import guard_locks
from p2p_labeldp.events import Ended, Outcome, Reason
from p2p_labeldp.network import collector_host, manifest_wait, peers
from p2p_labeldp.network.options import keys_of
from p2p_labeldp.network.peer_setup import PeerSetup
from p2p_labeldp.network.store import Store
from p2p_labeldp.protocol import admission
from p2p_labeldp.randomness import Secret
from p2p_labeldp.runtime.garbage_collection import YOUNG_OBJECTS

KEY = "5e" * 32
MISPLACED = {"port": 0, "enrolment": admission.enrol(b"\xab" * 32, Keys(b"o" * 32)).hex()}


def shard_of(**changes):
    """Writes a settings file for one peer without a learner."""
    peer = {"key": KEY, "port": 1, "example": {"features": [1.0], "label": "benign"}}
    values = {"learner": f"{'ab' * 32}@127.0.0.1:1", "classes": ["malignant", "benign"], "host": "127.0.0.1"}
    return {**values, "peers": [peer | changes.pop("peer", {})], **changes}


@pytest.mark.processes
@pytest.mark.parametrize("closed", [True, False], ids=["closed", "as version 0.3.0 wrote it"])
@pytest.mark.usefixtures("own_directory")
def test_three_peers_in_one_process_complete_a_round(tmp_path, capsys, monkeypatch, closed):
    """The shard's flips and selections have no seed. The test holds for each of the eight possible sets of reports."""
    monkeypatch.setattr(collector_host, "LINGER_SECONDS", 0.5)  # it would wait 5 s for peers whose receipt was lost
    office = Keys(b"o" * 32)
    at, *ports = free_ports(4)
    key = str(tmp_path / "learner.key")
    assert main(["keygen", key]) == 0
    assert main(["examples", "breast-cancer", "--count", "3", "--out", str(tmp_path / "people")]) == 0
    keys = []
    for i in range(3):
        assert main(["keygen", str(tmp_path / f"{i}.key")]) == 0
        keys.append((tmp_path / f"{i}.key").read_text().strip())
    capsys.readouterr()
    ids = [keys_of(str(tmp_path / f"{i}.key"))[1] for i in range(3)]
    members = [
        {
            "key": keys[i],
            "port": ports[i],
            "example": json.loads((tmp_path / "people" / f"{i}.json").read_text()),
            "contacts": [f"{ids[0]}@127.0.0.1:{ports[0]}"] if i else [],
            **({"enrolment": admission.enrol(bytes.fromhex(ids[i]), office).hex()} if closed else {}),
        }
        for i in range(3)
    ]
    address = f"{keys_of(key)[1]}@127.0.0.1:{at}"
    file = tmp_path / "shard.json"
    file.write_text(json.dumps(shard_of(learner=address) | {"peers": members}))
    serving = ("learner", "by-hand", "--listen", f"127.0.0.1:{at}", "--bind", "0.0.0.0", "--key", key)
    serving += ("--set=network.gossip_period=0.2",)  # joining takes three periods
    serving += (f'--set=policy.enrolment_key="{office.peer_id.hex()}"',) * closed
    sharing = ("shard", str(file), "--state", str(tmp_path / "state"), "--bind", "0.0.0.0", "--json")
    with subprocess.Popen([*unhurried.COMMAND, *sharing], stdout=subprocess.PIPE, text=True) as shard:
        try:
            assert unhurried.run([*serving, "--json", *unhurried.SETTINGS]) == 0
            said, _ = shard.communicate(timeout=900)
        finally:
            shard.kill()
    ends = [json.loads(line) for line in said.splitlines()]
    assert sorted(end["peer"] for end in ends) == sorted(ids)
    assert [end["outcome"] for end in ends] == ["reported"] * 3
    result = json.loads(capsys.readouterr().out)
    assert (result["outcomes"], result["open_to_all"]) == ({"reported": 3}, not closed)
    assert len([*(tmp_path / "state").glob("*.state")]) == 3


@pytest.mark.slow
@pytest.mark.processes
@pytest.mark.usefixtures("own_directory")
def test_peers_that_must_refuse_every_roster_stay_out_and_the_needed_limit_is_named_once(tmp_path, capsys):
    [port] = free_ports(1)
    (tmp_path / "ages.csv").write_text("age\n41.5\n50.5\n63.5\n")
    serving = ["learner", str(tmp_path / "ages.csv"), "--classes", "malignant,benign", "--flip", "0.2"]
    serving += ["--listen", f"127.0.0.1:{port}", "--set=clusters.minimum_size=3", *unhurried.SETTINGS]
    with Command(*serving, logs=tmp_path / "logs") as learner:
        shard = shard_of(learner=learner.says(r"\w{64}@[\d.]+:\d+")[0], limits={"max_local_epsilon": 1.0})
        members = [shard["peers"][0] | {"key": f"{port:064x}", "port": port} for port in free_ports(2)]
        (tmp_path / "shard.json").write_text(json.dumps(shard | {"peers": members}))
        assert main(["shard", str(tmp_path / "shard.json"), "--state", str(tmp_path / "state")]) == 5
    said = capsys.readouterr()
    assert said.out.splitlines() == ["refused (policy)"] * 2
    assert " ".join(said.err.split()).count("needs at least FILE's limits.max_local_epsilon 1.39") == 1


@pytest.mark.parametrize(
    ("shard", "complaint"),
    [
        ("none", "is not a shard; `p2p-labeldp deploy` writes them"),
        (shard_of(more=1), "is not a shard"),
        (shard_of(peers=[]), "lists no peers"),
        (shard_of(peer={"key": "5e5e"}), "the key of a peer is invalid"),
        (
            shard_of(peer={"example": {"features": [1.0], "label": "healthy"}}),
            "it must be one of malignant, benign",
        ),
        (shard_of(limits={"max_epsilon": -1}), "--max-epsilon: -1"),
        (shard_of(peer=MISPLACED), "is the enrolment of peer abab"),
        (shard_of(peer=MISPLACED, updates=True, limits={"max_local_epsilon": 18}), "is the enrolment of peer abab"),
        (shard_of(learner="nobody"), "id@host:port is needed"),
    ],
)
def test_invalid_file_is_refused_in_one_line_without_its_secrets(tmp_path, capsys, shard, complaint):
    file = tmp_path / "shard.json"
    file.write_text(shard if isinstance(shard, str) else json.dumps(shard))
    assert main(["shard", str(file), "--state", str(tmp_path / "state")]) == 2
    err = capsys.readouterr().err
    assert complaint in err
    assert err.count("\n") == 1
    assert not re.search("5e5e|healthy", err)


def test_exit_status_tells_a_locked_state_file_and_a_signal_from_an_outcome(tmp_path, monkeypatch, capsys):
    port, nobody = free_ports(2)
    shard = shard_of(peer={"port": port}, learner=f"{'ab' * 32}@127.0.0.1:{nobody}")
    (tmp_path / "shard.json").write_text(json.dumps(shard))
    command = ["shard", str(tmp_path / "shard.json"), "--state", str(tmp_path), "--quiet"]

    async def terminated(*_, **__):
        signal.raise_signal(signal.SIGTERM)
        await asyncio.Event().wait()

    with monkeypatch.context() as patch:
        patch.setattr(manifest_wait, "fetch_manifest", terminated)
        assert (main(command), capsys.readouterr().out) == (143, "")
        assert (main([*command, "--no-exit-status"]), capsys.readouterr().out) == (0, "")
    monkeypatch.setattr(peers, "PATIENCE_SECONDS", 0.0)
    assert (main(command), capsys.readouterr().out) == (3, "unreachable\n")
    (file,) = tmp_path.glob("*.state")
    with closing(Store(file, peer_id=file.stem)):
        assert (main(command), main([*command, "--no-exit-status"])) == (1, 1)


ENDINGS = {
    "reported": (Outcome.REPORTED, None),
    "refused": (Outcome.REFUSED, Reason.POLICY),
    "late": (Outcome.LATE, None),
    "abstained": (Outcome.ABSTAINED, Reason.NO_POOL),
}


@pytest.fixture
def shard_that_ends(tmp_path, monkeypatch):
    """Returns a function that gives the status of a shard whose peers have these ``ENDINGS``, now or ``earlier``."""

    def run(endings, *options, earlier=False):
        secrets = [bytes([number + 1]) * 32 for number in range(len(endings))]
        names = [Keys(Secret(secret).identity()).peer_id.hex() for secret in secrets]
        planned = dict(zip(names, endings, strict=True))

        def outcome_of(peer):
            outcome, reason = ENDINGS[planned[peer.name]]
            return Ended(peer=peer.name, outcome=outcome, reason=reason)

        def take_part(parties, *, ended, **_):
            for peer in parties:
                ended(outcome_of(peer))

        monkeypatch.setattr("p2p_labeldp.cli.shard.take_part", None if earlier else take_part)
        monkeypatch.setattr(PeerSetup, "last_outcome", lambda peer: outcome_of(peer) if earlier else None)
        monkeypatch.setattr(PeerSetup, "spent", property(lambda peer: planned[peer.name] in ("reported", "abstained")))
        members = [shard_of()["peers"][0] | {"key": secret.hex(), "port": 0} for secret in secrets]
        (tmp_path / "shard.json").write_text(json.dumps(shard_of() | {"peers": members}))
        return main(["shard", str(tmp_path / "shard.json"), "--state", str(tmp_path / "state"), "--quiet", *options])

    return run


@pytest.mark.parametrize(
    ("endings", "status", "last_line"),
    [
        (["refused", "reported", "abstained"], 0, ""),
        (["late", "late"], 3, "no peer has reported (label free: 2)\n"),
        (["late", "refused"], 5, "no peer has reported (refused: 1, label free: 1)\n"),
        (["refused", "abstained"], 4, "no peer has reported (label spent: 1, refused: 1)\n"),
    ],
)
def test_a_shard_fails_if_none_of_its_peers_has_reported(shard_that_ends, capsys, endings, status, last_line):
    assert (shard_that_ends(endings), capsys.readouterr().err) == (status, last_line)
    assert shard_that_ends(endings, "--no-exit-status") == 0


@pytest.mark.parametrize(("endings", "status"), [(["abstained", "reported"], 0), (["abstained"], 4)])
def test_a_restarted_shard_repeats_its_status(shard_that_ends, endings, status):
    assert shard_that_ends(endings, earlier=True) == status


def test_in_compose_such_a_shard_gives_docker_no_reason_to_restart_it(shard_that_ends, tmp_path, monkeypatch, capsys):
    (tmp_path / guard_locks.UNGUARDED).touch()
    monkeypatch.setenv(guard_locks.FOLDER_VARIABLE, str(tmp_path))
    assert shard_that_ends(["refused"]) == 0
    assert "no peer has reported" in capsys.readouterr().err


def test_garbage_is_collected_rarely_while_the_peers_run(tmp_path, monkeypatch, request):
    request.addfinalizer(partial(gc.set_threshold, *gc.get_threshold()))
    gc.set_threshold(700)  # the tests' own threshold is above that of a shard, which would keep it
    thresholds, usual = [], gc.get_threshold()
    monkeypatch.setattr("p2p_labeldp.cli.shard.take_part", lambda *_, **__: thresholds.append(gc.get_threshold()[0]))
    file = tmp_path / "shard.json"
    file.write_text(json.dumps(shard_of()))
    assert main(["shard", str(file), "--state", str(tmp_path / "state")]) == 143  # no peer has an outcome
    assert (thresholds, gc.get_threshold()) == ([YOUNG_OBJECTS], usual)
