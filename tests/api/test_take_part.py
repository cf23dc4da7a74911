"""Real peers and learners in a program's own event loop, with each other and with the commands."""

import asyncio
import json
import os
import re
import signal
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from sklearn.exceptions import ConvergenceWarning
from support.commands import unhurried
from support.features import WINDOWS
from support.network.free_ports import free_ports

from p2p_labeldp import ConfigurationError, open_round, take_part
from p2p_labeldp.cli import main
from p2p_labeldp.events import Committed, Joined
from p2p_labeldp.learning import convergence, erm
from p2p_labeldp.network import options
from p2p_labeldp.protocol import timetable
from p2p_labeldp.results import saved_run

CLASSES, ANY_PORT = ["no", "yes"], "127.0.0.1:0"
ROWS = np.array([[0.0, 1.0], [1.0, 0.5], [2.0, 4.0]], dtype=np.float32)
SMALL = {"clusters.minimum_size": 3, "exchange.deadlines.join": 300, "exchange.deadlines.closing": 60}
ROUND = {"classes": CLASSES, "epsilon": 1.0, "peers": 3, "listen": ANY_PORT, "settings": SMALL}


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(timetable, "LEAST_LOOPBACK_SECONDS", unhurried.EXCHANGE_SECONDS)


def peer(i, learner, **more):
    usual = {"features": ROWS[i], "label": CLASSES[i % 2], "classes": CLASSES, "listen": ANY_PORT}
    return take_part(learner=learner, key=f"keys/{i}.key", **usual | more)


def open_files():
    """Returns the open descriptors. Windows has no list of them."""
    return [] if WINDOWS else sorted(os.listdir("/dev/fd"))


@pytest.mark.slow
def test_peers_in_a_thread_join_the_command_which_has_no_label(capsys):
    Path("features.csv").write_text("age,ward\n" + "".join(f"{20 + i * 7 % 23},{'ab'[i % 2]}\n" for i in range(40)))
    main(["keygen", "k"])
    place = f"127.0.0.1:{free_ports(1)[0]}"
    address = f"{options.keys_of('k')[1]}@{place}"
    command = ["learner", "features.csv", "--classes", "no,yes", "--epsilon", "1", "--listen", place, "--key", "k"]
    command += ["--out", "out", "--set=clusters.minimum_size=3", *unhurried.SETTINGS]

    async def three():
        return await asyncio.gather(*(peer(i, address) for i in range(3)))

    with ThreadPoolExecutor() as threads:
        peers = threads.submit(asyncio.run, three())
        assert main(command) == 0
    for outcome in peers.result():
        assert (outcome.outcome, outcome.reason, outcome.spent, outcome.delta) == ("reported", None, True, 1 / 400)
        assert outcome.epsilon <= 1 < outcome.local_epsilon
    assert main(["verify", "out", "--learner-key", address, "--receipt", "keys/0.key.state"]) == 0
    assert main(["report", "out"]) == 0
    assert main(["predict", "out", "features.csv"]) == 0
    assert "40 of 40 rows scored" in capsys.readouterr().err
    again = asyncio.run(peer(0, address))
    assert (again.outcome, again.reason, again.spent, again.epsilon) == ("refused", "label_spent", True, None)


@pytest.mark.medium
def test_the_command_shard_joins_a_round_of_masked_counts_in_a_thread(capsys):
    frame, at = pd.DataFrame(ROWS, columns=["age", "dose"]), f"127.0.0.1:{free_ports(1)[0]}"
    main(["keygen", "k"])
    members = [
        {"key": f"{i:064x}", "port": port, "example": {"features": ROWS[i].tolist(), "label": str(i % 2)}}
        for i, port in enumerate(free_ports(3))
    ]
    shard = {"learner": f"{options.keys_of('k')[1]}@{at}", "classes": ["0", "1"], "host": "127.0.0.1", "peers": members}
    Path("shard.json").write_text(json.dumps(shard | {"limits": {"mechanism": "masked_counts"}}))
    settings = SMALL | {"mechanism.kind": "masked_counts"}

    async def lead():
        async with open_round(
            frame, classes=[0, 1], epsilon=1, peers=3, listen=at, key="k", out="out", settings=settings
        ) as learner:
            return await learner.result()

    command = ["shard", "shard.json", "--state", "state"]
    with ThreadPoolExecutor() as threads:
        learner = threads.submit(asyncio.run, lead())
        assert main(command) == 0
    result = learner.result()
    assert (result.result.outcomes, result.sums.shape) == ({"reported": 3}, (1, 2))
    assert result.epsilon <= 1
    assert set(result.predict(frame[["dose", "age"]]).tolist()) <= {0, 1}
    assert main(["verify", "out"]) == 0
    capsys.readouterr()
    assert (main(command), capsys.readouterr().out) == (0, "reported\n" * 3)  # although the learner is gone


@pytest.mark.slow
async def test_a_real_learner_uses_its_method_and_warns_if_the_fit_did_not_converge(monkeypatch):
    def unconverged(*arguments, fit=erm.fit, **options):
        convergence.report()
        return fit(*arguments, **options)

    monkeypatch.setattr(erm, "fit", unconverged)
    with pytest.warns(ConvergenceWarning) as caught:  # noqa: PT031  the round ends inside the block
        async with open_round(ROWS, **ROUND | {"settings": SMALL | {"learner.method": "plain"}}) as learner:
            await asyncio.gather(*(peer(i, learner.address) for i in range(3)))
            trained = (await learner.result()).result.learner
    about_the_fit = [one for one in caught if one.category is ConvergenceWarning]
    assert (trained.method, trained.converged, len(about_the_fit)) == ("plain", False, 1)


async def test_cancelling_leaves_no_task_port_or_file_and_the_label_free(capsys):
    joined, before = asyncio.Event(), open_files()
    handler, tasks = signal.getsignal(signal.SIGTERM), asyncio.all_tasks()

    async def both():
        async with open_round(ROWS, key="k", out="out", resumable=False, **ROUND) as learner:
            await peer(0, learner.address, resumable=False, on_event=lambda e: isinstance(e, Joined) and joined.set())

    running = asyncio.create_task(both())
    await joined.wait()
    assert signal.getsignal(signal.SIGTERM) is handler
    with pytest.raises(ConfigurationError, match="in use by another instance"):
        await peer(0, f"{'ab' * 32}@127.0.0.1:1")
    running.cancel()
    with pytest.raises(asyncio.CancelledError):
        await running
    assert (asyncio.all_tasks(), open_files()) == (tasks, before)
    assert not saved_run.read("out").result.complete
    async with open_round(ROWS, **ROUND) as learner:
        outcome = await peer(0, learner.address, classes=CLASSES[::-1])
    assert (outcome.outcome, outcome.reason, outcome.spent) == ("refused", "policy", False)
    assert (await learner.result()).model is None
    assert capsys.readouterr() == ("", "")


@pytest.mark.slow
async def test_parties_that_are_cancelled_after_the_roster_continue_their_round():
    learner_at, *places = (f"127.0.0.1:{port}" for port in free_ports(4))

    async def everybody(on_event=None):
        kept = {"on_event": on_event}
        async with open_round(ROWS, key="k", out="out", **ROUND | {"listen": learner_at}, **kept) as learner:
            async with asyncio.TaskGroup() as peers:
                for i, place in enumerate(places):
                    peers.create_task(peer(i, learner.address, listen=place, **kept))
            return await learner.result()

    first = asyncio.create_task(
        everybody(lambda event: isinstance(event, Committed) and not first.cancelling() and first.cancel())
    )
    with pytest.raises(asyncio.CancelledError):
        await first
    assert os.listdir("out") == ["unfinished.json"]
    assert (await everybody()).result.outcomes == {"reported": 3}


@pytest.mark.parametrize(
    ("change", "text"),
    [
        ({"label": "secret"}, "label: it must be one of no, yes"),
        ({"features": [1.0, float("nan")]}, "features: a value is missing"),
        ({"features": ROWS}, "features: shape (3, 2) given"),
        ({"classes": "no,yes"}, "classes: 'no,yes' given; a list is needed"),
        ({"max_epsilon": -1}, "max_epsilon: "),
        ({"listen": "here"}, "listen: 'here' given"),
        ({"tls_key": "k.pem"}, "tls_certificate: works only together with tls_key and"),
    ],
)
async def test_wrong_argument_of_a_peer_is_named_and_creates_nothing(change, text):
    with pytest.raises(ConfigurationError, match=f"^{re.escape(text)}"):
        await peer(0, f"{'ab' * 32}@127.0.0.1:1", **change)
    assert not os.listdir()


@pytest.mark.parametrize(
    ("change", "text"),
    [
        ({"epsilon": -1}, "epsilon: "),
        ({"resumable": True, "key": None}, "resumable: given without key"),
        ({"peers": 2.5}, "peers: "),
        ({"clusters": 4}, "clusters: 4 given"),
        ({"settings": {}}, "clusters.minimum_size: 20 members are needed"),
        ({"settings": SMALL | {"exchange.deadlines.exchange": 1}}, "exchange.deadlines.exchange: 1 given"),
    ],
)
async def test_wrong_argument_of_a_learner_is_named(change, text):
    with pytest.raises(ConfigurationError, match=f"^{re.escape(text)}"):
        await open_round(ROWS, **ROUND | change).__aenter__()
