"""Every route to a real peer has the default limits, and names what a round needs in its own words."""

import asyncio
import json
import math
import sys
from pathlib import Path
from subprocess import PIPE

import pytest
from support.commands.at_a_terminal import Window
from support.network import own_clock
from support.network.free_ports import free_ports
from support.rounds.deployed_rounds import SUM, DeployedRound
from support.rounds.round_setup import LEARNER

from p2p_labeldp import open_round, take_part
from p2p_labeldp.cli import main
from p2p_labeldp.deployment import shard
from p2p_labeldp.network.options import policy_of

pytestmark = pytest.mark.medium
ROWS = [[0.0], [1.0], [2.0]]
EXAMPLE = {"features": [1.0], "label": "no"}
ROUNDS = {
    "the usual epsilon": ({"epsilon": 1.0}, {}),
    "a large epsilon": ({"epsilon": 2.345}, {}),
    "no flips": ({"flip": 0.0}, {}),
    "a masked sum": ({"epsilon": 1.0}, {"mechanism.kind": "masked_counts"}),
    "private updates": (
        {"epsilon": 2.0},
        {"updates.rounds": 2, "updates.epsilon_direction": 7, "updates.epsilon_magnitude": 2},
    ),
}


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def learner_of(kind):
    noise, settings = ROUNDS[kind]
    if kind != "private updates":
        settings = {"clusters.minimum_size": 3, "exchange.deadlines.join": 600, **settings}
    return open_round(ROWS, classes=["no", "yes"], listen="127.0.0.1:0", peers=3, settings=settings, **noise)


def command_of(route, address, *, updates):
    port = 0 if updates else free_ports(1)[0]
    if route == "shard":
        peers = [{"key": "5e" * 32, "port": port, "example": EXAMPLE}]
        content = {"learner": address, "classes": ["no", "yes"], "host": "127.0.0.1", "peers": peers}
        Path("shard.json").write_text(json.dumps(content | {"updates": updates}))
        return ["shard", "shard.json", "--state", "states"]
    Path("own.json").write_text(json.dumps(EXAMPLE))
    main(["keygen", "own.key"])
    place = "--updates" if updates else f"--listen=127.0.0.1:{port}"
    return ["peer", "own.json", "--key=own.key", "--classes=no,yes", f"--learner={address}", place]


@pytest.mark.filterwarnings("ignore::UserWarning")
@pytest.mark.parametrize(
    ("route", "kind", "needed"),
    [
        ("peer", "a large epsilon", "at least --max-epsilon 2.35"),
        ("peer", "no flips", "--max-epsilon inf"),
        ("peer", "a masked sum", "--mechanism masked_counts"),
        ("peer", "private updates", "at least --max-epsilon 9"),
        ("shard", "a large epsilon", "at least FILE's limits.max_epsilon 2.35"),
        ("shard", "no flips", 'FILE\'s limits.max_epsilon "inf"'),
        ("shard", "a masked sum", 'FILE\'s limits.mechanism "masked_counts"'),
        ("shard", "private updates", "at least FILE's limits.max_epsilon 9"),
    ],
)
async def test_a_command_without_limits_refuses_and_names_what_the_round_needs(route, kind, needed):
    async with learner_of(kind) as learner:
        command = command_of(route, learner.address, updates=kind == "private updates")
        process = await asyncio.create_subprocess_exec(
            sys.executable, "-m", "p2p_labeldp", *command, "--json", stdout=PIPE, stderr=PIPE
        )
        out, err = await process.communicate()
    assert (json.loads(out)["outcome"], process.returncode) == ("refused", 5)
    assert f"this round needs {needed}" in " ".join(err.decode().split())


@pytest.mark.filterwarnings("ignore::UserWarning")
@pytest.mark.parametrize("output", [[], ["--quiet"]], ids=["progress", "quiet"])
@pytest.mark.parametrize("kind", ["a large epsilon", "private updates"])
@pytest.mark.parametrize("route", ["peer", "shard"])
async def test_a_terminal_shows_the_refusal_once_and_wrapped(route, kind, output):
    pytest.importorskip("termios")
    async with learner_of(kind) as learner:
        command = command_of(route, learner.address, updates=kind == "private updates")
        with Window(*command, *output, environment={"COLUMNS": "80", "NO_COLOR": "1"}) as window:
            await asyncio.to_thread(window.status)
            assert window.screen.count("this round needs at least") == 1
            assert "the same command joins" not in window.screen  # it would refuse again
            assert window.broken_lines == []


@pytest.mark.filterwarnings("ignore::UserWarning")
@pytest.mark.parametrize(
    ("kind", "first", "needed", "then"),
    [
        ("a large epsilon", {}, "at least max_epsilon=2.35", {"max_epsilon": 2.35}),
        ("a large epsilon", {"max_local_epsilon": 7.0}, "at least max_epsilon=2.35", {"max_epsilon": 2.35}),
        ("a large epsilon", {"label_budget": 7.0}, "at least max_epsilon=2.35", {"max_epsilon": 2.35}),
        ("no flips", {"max_epsilon": None}, "max_epsilon=math.inf", {"max_epsilon": math.inf}),
        ("a masked sum", {"max_epsilon": 1.0}, "mechanism='masked_counts'", {"mechanism": "masked_counts"}),
        ("private updates", {}, "at least max_epsilon=9", {"max_epsilon": 9}),
    ],
)
def test_take_part_refuses_and_then_reports_in_the_same_round_with_what_it_has_named(kind, first, needed, then):
    place = {"updates": True} if kind == "private updates" else {"listen": "127.0.0.1:0"}

    async def play():
        async with learner_of(kind) as learner:

            def peer(number, **limits):
                own = {"classes": ["no", "yes"], "learner": learner.address, "key": f"{number}.key"}
                return take_part(ROWS[number], "no", **own, **place, **limits)

            refused = await peer(0, **first)
            assert (refused.outcome, refused.spent) == ("refused", False)
            assert f"this round needs {needed}" in refused.cause
            outcomes = await asyncio.gather(*(peer(number, **then) for number in range(3)))
            assert [one.outcome for one in outcomes] == ["reported"] * 3

    own_clock.run(play(), step=0.05, limit=10**4)


@pytest.mark.filterwarnings("ignore::UserWarning")
@pytest.mark.parametrize(
    ("limits", "delta", "local_epsilon"), [({}, 1 / 400, 1.477), ({"max_epsilon": 1.0}, 1 / 9, 2.107)]
)
def test_three_peers_report_with_the_flips_that_their_delta_needs(limits, delta, local_epsilon):
    async def play():
        async with learner_of("the usual epsilon") as learner:
            own = {"classes": ["no", "yes"], "learner": learner.address, "listen": "127.0.0.1:0", **limits}
            outcomes = await asyncio.gather(*(take_part(row, "no", key=f"{row[0]}.key", **own) for row in ROWS))
            assert {(one.outcome, one.epsilon, one.delta) for one in outcomes} == {("reported", 1.0, delta)}
            assert outcomes[0].local_epsilon == pytest.approx(local_epsilon, abs=1e-3)

    own_clock.run(play(), step=0.05, limit=10**4)


@pytest.mark.parametrize(
    ("parameters", "needed"),
    [
        ({"target_epsilon": None, "flip_probability": 0.11}, "--max-delta 0.112"),
        ({"target_epsilon": 2.0}, "--max-epsilon 2"),
        ({"target_epsilon": None, "flip_probability": 0.01}, "--max-epsilon 3.34"),
        (SUM | {"target_epsilon": 3.0}, "--mechanism masked_counts --max-epsilon 3"),
    ],
)
def test_the_check_of_a_manifest_has_the_defaults(parameters, needed, monkeypatch, capsys):
    monkeypatch.setattr("time.time", lambda: 1.0)  # the round has opened at the time 0
    Path("manifest").write_bytes(DeployedRound(**parameters).envelope)
    check = ["manifest", "check", "manifest", f"--learner={LEARNER.peer_id.hex()}", "--json"]
    assert main(check) == 1
    [reason] = json.loads(capsys.readouterr().out)["reasons"]
    assert reason.replace("at least ", "").replace(" and ", " ").endswith(f"this round needs {needed}")
    assert main([*check, *needed.split()]) == 0
    assert main([*check, "--max-epsilon=inf"]) == 0


def test_the_peers_of_a_deployment_without_flips_accept_their_round_also_if_version_0_15_0_wrote_it():
    def limit_of(limits):
        Path("shard.json").write_text(json.dumps(written | {"limits": limits}))
        return policy_of(**shard.read("shard.json").limits.as_arguments()).epsilon

    assert main(["deploy", "compose", "iris", "--memory=99999", "--out=d", "--flip=0"]) == 0
    written = json.loads(Path("d/secrets/shard-0.json").read_text())
    unset = dict.fromkeys(["max_epsilon", "max_local_epsilon", "colluders", "max_colluder_epsilon", "max_delta"])
    assert limit_of(written["limits"]) is None
    assert limit_of(unset | {"minimum_size": 20, "trust_learner": False, "mechanism": "resampling"}) is None
    assert limit_of(written["limits"] | {"max_epsilon": None}) == 1
