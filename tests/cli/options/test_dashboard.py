"""``--dashboard`` works without a value. It is refused for fast engines and for unusable addresses."""

import socket
import urllib.request
from unittest.mock import Mock

import pytest
from support.commands.at_a_terminal import CTRL_C, Window
from support.features import needs
from support.network.free_ports import free_ports

from p2p_labeldp.cli import main
from p2p_labeldp.cli.options.dashboard import ANYWHERE, spelt_out, stay_until_interrupted
from p2p_labeldp.engines.phase_lengths import phases
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Asked, Joined, Listening
from p2p_labeldp.reports.dashboard import Dashboard


@pytest.mark.parametrize(
    ("typed", "meant"),
    [
        (["--dashboard"], ["--dashboard", ANYWHERE]),
        (["--dashboard", "digits"], ["--dashboard", ANYWHERE, "digits"]),
        (["--dashboard", "--json"], ["--dashboard", ANYWHERE, "--json"]),
        (["--dashboard", "127.0.0.1:80", "digits"], ["--dashboard", "127.0.0.1:80", "digits"]),
        (["--dashboard", "[::1]:80"], ["--dashboard", "[::1]:80"]),
        (["--dashboard=localhost:80", "x"], ["--dashboard=localhost:80", "x"]),
        (["--", "--dashboard"], ["--", "--dashboard"]),
        ([], []),
    ],
)
def test_only_an_address_is_taken_as_the_value(typed, meant):
    assert spelt_out(typed) == meant


@pytest.mark.parametrize("engine", ["virtual", "population"])
def test_engine_that_ends_at_once_is_refused(capsys, engine):
    assert main(["run", "--dashboard", "--engine", engine]) == 2
    said = capsys.readouterr()
    assert said.out == ""
    assert said.err == (
        f"p2p-labeldp: --dashboard: given, but a round of the {engine} engine ends at once; use --engine processes\n"
    )


@pytest.mark.parametrize("engine", ["virtual", "population"])
def test_a_bad_network_is_sent_to_the_one_engine_that_can_be_watched(capsys, engine):
    assert main(["run", "--dashboard", "--engine", engine, "--set", "conditions.message_loss=0.2"]) == 2
    assert capsys.readouterr().err.endswith("ends at once; use --engine processes\n")


@pytest.mark.parametrize("command", ["run", "learner"])
@pytest.mark.usefixtures("own_directory")
def test_invalid_or_used_address_is_refused_before_anything_starts(capsys, command):
    assert main([command, "--dashboard", "127.0.0.1:70000"]) == 2
    assert "--dashboard: '127.0.0.1:70000' given; host:port is needed" in capsys.readouterr().err
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        taken.listen()
        place = f"127.0.0.1:{taken.getsockname()[1]}"
        assert main([command, "--dashboard", place]) == 2
    said = capsys.readouterr()
    assert said.out == ""
    assert said.err.startswith(f"p2p-labeldp: --dashboard: cannot listen on {place}")
    assert said.err.count("\n") == 1


@pytest.mark.parametrize("command", ["run", "learner"])
def test_help_names_the_default_address(capsys, command):
    assert main([command, "--help"]) == 0
    said = " ".join(capsys.readouterr().out.split())
    assert "--dashboard [HOST:PORT]" in said
    assert "Default: 127.0.0.1:7880" in said


ASKS = (Listening(peer=0), Joined(peer=0, at=1.0, cluster=0), Asked(peer=0, at=2.0, mate=1))


@pytest.mark.parametrize(("seed", "drawn"), [([], False), (["--seed", "3"], True)])
def test_requests_for_a_users_table_are_drawn_only_in_a_seeded_run(capsys, monkeypatch, tmp_path, seed, drawn):
    table = tmp_path / "own.csv"
    rows = [f"{number % 7},{number % 5},{'ny'[number % 2]}" for number in range(60)]
    table.write_text("\n".join(["a,b,ill", *rows]))
    sent = []

    def stopped(*_, progress, **__):
        progress.playing(peers=2, clusters=1, engine="processes", pace=phases(peers=2, engine="processes"))
        for event in ASKS:
            progress.happened(event)
        raise ConfigurationError("seen enough")

    def close(self, close=Dashboard.close):
        sent.append(self._board.since(0, 0.0).cells)
        close(self)

    monkeypatch.setattr("p2p_labeldp.experiment.run_experiment._play", stopped)
    monkeypatch.setattr(Dashboard, "close", close)
    assert main(["run", "--csv", str(table), "--label", "ill", "--clusters", "1", "--dashboard", *seed]) == 2
    assert "seen enough" in capsys.readouterr().err
    (cells,) = sent
    assert cells["round"]["title"] == "own.csv"  # the page can be shared, so it must not contain a path
    assert cells["steps"]["joined"] == 1
    assert cells["round"]["graph"] is drawn
    assert ("peer/0" in cells) is drawn


@pytest.mark.slow
@pytest.mark.processes
@needs("a Unix shell")
def test_in_a_terminal_the_page_stays_after_the_result_until_ctrl_c():
    small = ["--set=data.peers=6", "--set=clusters.count=1", "--set=clusters.minimum_size=3", "--quiet"]
    with Window("run", "--dashboard", f"127.0.0.1:{free_ports(1)[0]}", *small) as run:
        run.shows("6 of 6 peers reported")
        page = run.shows(r"stays at (\S+) until")[1]
        with urllib.request.urlopen(f"{page}events") as events:
            assert b'"summary"' in next(line for line in events if line.startswith(b"data: "))
        run.type(CTRL_C)
        assert run.status() == 0


def test_without_a_terminal_the_command_does_not_wait(capsys):
    stay_until_interrupted(Mock())
    assert capsys.readouterr().err == ""
