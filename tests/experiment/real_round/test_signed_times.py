"""A learner continues its round on another computer, and names a setting that its user has really changed."""

import asyncio
import os
import signal
from contextlib import suppress
from pathlib import Path

import numpy as np
import pytest
from support.commands.printed_output import replacing
from support.network.free_ports import free_ports

from p2p_labeldp import ConfigurationError, open_round
from p2p_labeldp.cli import main
from p2p_labeldp.data import kmeans_clusters
from p2p_labeldp.optional.updates import consent
from p2p_labeldp.runtime.sockets.host import Host

pytestmark = [pytest.mark.medium, pytest.mark.filterwarnings("ignore::UserWarning")]

X = np.random.default_rng(0).standard_normal((120, 3))
X -= X.mean(axis=0)  # such a mean is only a rounding error
TABLE = ["features.csv", "--classes=no,yes"]
ROUND = [*TABLE, "--set=exchange.quorum=300"]
UPDATES = [*TABLE, "--set=updates.rounds=2", "--set=data.peers=20"]
STOPPED = 143
KEPT = "the round keeps the times that it was signed with: "


def write_table(rows):
    np.savetxt("features.csv", rows, fmt="%.17g", delimiter=",", header="a,b,c", comments="")


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(os, "cpu_count", lambda: 2)
    write_table(X)
    main(["keygen", "k"])


@pytest.fixture
def learner(monkeypatch, capsys):
    """Runs the command, interrupts it as soon as its round is open, and returns its status and messages."""
    start = Host.start
    monkeypatch.setattr(Host, "start", lambda *a, **k: (start(*a, **k), signal.raise_signal(signal.SIGTERM)))

    def run(*arguments):
        status = main(["learner", "--key=k", f"--listen=127.0.0.1:{free_ports(1)[0]}", *arguments])
        return status, " ".join(capsys.readouterr().err.split())

    return run


@pytest.mark.parametrize(
    "command",
    [
        ROUND,
        [*TABLE, "--set=exchange.mail=600"],
        [*ROUND, "--set=exchange.deadlines.exchange=33.3"],
        [*ROUND, "--set=mechanism.kind=masked_counts"],
        ["breast-cancer"],
    ],
    ids=" ".join,
)
def test_the_command_resumes_with_other_cores(learner, monkeypatch, command):
    assert learner(*command)[0] == STOPPED
    assert KEPT not in learner(*command)[1]
    monkeypatch.setattr(os, "cpu_count", lambda: 1)
    status, messages = learner(*command)
    assert status == STOPPED
    assert KEPT + "network.gossip_period=" in messages


def test_a_manifest_of_another_computer_is_opened(learner, monkeypatch):
    assert main(["manifest", "create", *ROUND, "--key=k", "--out=m"]) == 0
    monkeypatch.setattr(os, "cpu_count", lambda: 4)
    assert learner(*ROUND, "--manifest=m")[0] == STOPPED


def test_the_function_resumes_with_other_cores(monkeypatch):
    async def interrupted(epsilon):
        kept = {"key": "k", "resumable": True, "listen": "127.0.0.1:0"}
        with suppress(TimeoutError):
            async with open_round(X, classes=[0, 1], epsilon=epsilon, peers=300, **kept) as opened:
                await asyncio.wait_for(opened.result(), 0.05)

    asyncio.run(interrupted(1))
    monkeypatch.setattr(os, "cpu_count", lambda: 4)
    with pytest.raises(ConfigurationError, match=r"target_epsilon is 2, but was signed as 1; go back"):
        asyncio.run(interrupted(2))
    asyncio.run(interrupted(1))


@pytest.mark.parametrize("command", [ROUND, [*TABLE, "--clusters=4"], ["iris"]], ids=" ".join)
def test_the_signed_centres_stay_if_k_means_ends_with_others(learner, monkeypatch, command):
    assert learner(*command)[0] == STOPPED
    fit = kmeans_clusters._fit_centroids
    monkeypatch.setattr(kmeans_clusters, "_fit_centroids", lambda rows, count, seed: fit(rows, count, seed + 1) + 1e-15)
    assert learner(*command)[0] == STOPPED


@pytest.mark.parametrize("command", [ROUND, [*TABLE, "--cluster-size=30"], UPDATES], ids=" ".join)
def test_other_last_digits_are_the_same_table_but_another_cell_is_not(learner, command):
    assert learner(*command)[0] == STOPPED
    write_table(np.nextafter(X[::-1], 9))
    assert learner(*command)[0] == STOPPED
    changed = X.copy()
    changed[7, 1] += 0.001
    write_table(changed)
    status, messages = learner(*command)
    assert status == 2
    assert "the table has other rows or columns, because its feature 2 is" in messages


@pytest.mark.parametrize(
    ("command", "change", "named"),
    [
        (ROUND, "--epsilon=2", "mechanism.target_epsilon is 2, but was signed as 1"),
        (ROUND, "--classes=yes,no", "data.classes is yes,no, but was signed as no,yes"),
        (ROUND, "--set=network.gossip_period=3", "network.gossip_period is 3, but was signed as 1.505"),
        (ROUND, "--set=exchange.deadlines.report=99", "exchange.deadlines.report is 99, but was signed as 20"),
        (ROUND, "--set=exchange.patience=99", "exchange.patience is 99, but was signed as 86400"),
        (ROUND, "--leave-out=c", "the column 'c' is not used, but was signed as used"),
        ([*TABLE, "--clusters=4"], "--clusters=3", "(clusters.count or clusters.size) is 3, but was signed as 4"),
        (UPDATES, "--set=updates.poll_seconds=2", "updates.poll_seconds is 2, but was signed as 0.25"),
    ],
)
def test_a_changed_setting_is_named_alone_and_the_round_is_kept(learner, monkeypatch, command, change, named):
    assert learner(*command)[0] == STOPPED
    monkeypatch.setattr(os, "cpu_count", lambda: 4)
    status, messages = learner(*replacing(command, [change]))
    assert status == 2
    assert f"{named}; go back to the signed value to continue" in messages
    assert "new key" not in messages
    assert "it resumes" not in messages
    assert learner(*command)[0] == STOPPED


def test_a_time_of_private_updates_that_is_no_longer_set_stays(learner):
    assert learner(*UPDATES, "--set=updates.round_seconds=77")[0] == STOPPED
    assert learner(*UPDATES)[0] == STOPPED


def test_a_learner_that_holds_rows_out_is_told_which_file_it_lacks(learner, monkeypatch, tmp_path):
    np.savetxt("rows.csv", np.c_[X, np.arange(120) % 2], fmt="%g", delimiter=",", header="a,b,c,y", comments="")
    Path("run.toml").write_text('[data]\ncsv = "rows.csv"\nlabel = "y"\ntest_share = 0.2\n[updates]\nrounds = 2\n')
    assert learner("run.toml")[0] == STOPPED
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "elsewhere"))
    assert "if the table is the same, copy row-order.secret" in learner("run.toml")[1]


def test_a_run_that_an_earlier_version_began_with_the_default_share_is_resumed(learner):
    np.savetxt("rows.csv", np.c_[X, np.arange(120) % 2], fmt="%g", delimiter=",", header="a,b,c,y", comments="")
    Path("run.toml").write_text('[data]\ncsv = "rows.csv"\nlabel = "y"\n[updates]\nrounds = 2\n')
    assert "data.test_share: missing" in learner("run.toml")[1]
    with pytest.MonkeyPatch.context() as earlier_version:
        earlier_version.setattr(consent, "require", lambda resolved: None)
        assert learner("run.toml")[0] == STOPPED
    status, messages = learner("run.toml")
    assert (status, "it resumes its run" in messages) == (STOPPED, True), messages
    assert "warning" not in messages
