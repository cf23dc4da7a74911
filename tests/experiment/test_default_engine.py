"""Without ``--engine``, a round that is too large for processes runs on an engine that keeps all its settings."""

import pytest
from support.computer import pretend
from support.inputs import patient_table

from p2p_labeldp.cli import main
from p2p_labeldp.cli.options.data_source import TableOptions
from p2p_labeldp.config.uses import Use
from p2p_labeldp.engines.processes import fitting
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.experiment import default_engine, suggested_clusters
from p2p_labeldp.experiment.request import JobRequest

ONE_LARGE_SUM = ("--mechanism=masked_counts", "--set=data.peers=600", "--clusters=1")


@pytest.fixture(autouse=True)
def computer_with_eight_gigabytes(monkeypatch):
    pretend(monkeypatch, memory=8 * 10**9)


@pytest.fixture
def large(tmp_path):
    """The arguments for a table with 1,600 training rows."""
    path = tmp_path / "large.csv"
    path.write_text(patient_table.text(patient_table.rows(2000, strength=1.5)), encoding="utf-8")
    return str(path), "--label=outcome"


def table_with(*settings):
    return TableOptions(csv="t.csv", label="y").subject(None, seed=None, overrides=list(settings))


def choice(peers, *settings, is_watched=False):
    return default_engine.choose(table_with(*settings).resolved, Use("run"), peers=peers, is_watched=is_watched)


@pytest.mark.parametrize(
    ("setting", "engine"),
    [
        ("exchange.adversary=malicious", "population"),
        ("mechanism.kind=masked_counts", "population"),
        ("conditions.message_loss=0.1", "virtual"),
        ("conditions.leaving=0.1", "virtual"),
        ("topology.kind=ring", "virtual"),
        ("policy.epsilon=2", "virtual"),
        ("network.clock=real", "processes"),
        ("network.peers_per_process=100", "processes"),
    ],
)
def test_the_engine_is_the_fastest_on_which_the_setting_has_an_effect(setting, engine):
    assert choice(1500, setting).engine == "processes"
    assert choice(1501, setting).engine == engine


@pytest.mark.parametrize("scarce", [{"memory": 10**9}, {"descriptors": 256}, {"addresses": 500}, {"memory": 8 * 10**9}])
@pytest.mark.parametrize("peers", [3000, 100_000])
def test_each_advised_setting_gives_real_processes_that_fit(monkeypatch, scarce, peers):
    limits = pretend(monkeypatch, **scarce)
    advised = (
        choice(peers).note.partition("use ")[2].replace("--set ", "").replace("--peers ", "data.peers=").split(" or ")
    )
    for setting in advised:
        chosen_peers = choice(peers, setting).config.data.peers or peers
        engine, config, note = choice(chosen_peers, setting)
        assert (engine, note) == ("processes", "")
        assert fitting.shortage(limits, chosen_peers, config.network.peers_per_process) is None


@pytest.mark.parametrize(("peers", "engine"), [(3000, "processes"), (60_000, "population")])
def test_a_built_in_data_set_keeps_its_processes_as_long_as_they_fit(peers, engine):
    source = TableOptions().subject(None, seed=None, overrides=["data.name=synthetic"])
    assert default_engine.choose(source.resolved, Use("run"), peers=peers).engine == engine


def test_a_packing_that_leaves_too_many_processes_is_dropped_with_a_warning():
    request = JobRequest(settings=table_with("network.peers_per_process=2").resolved)
    with pytest.warns(
        UserWarning, match=r"too many for a process each|network\.peers_per_process has no effect"
    ) as said:
        engine, _ = default_engine.chosen(request, Use("run"), peers=4000)
    assert (engine, len(said)) == ("population", 2)


def test_a_watched_round_shares_processes():
    engine, config, _ = choice(3000, is_watched=True)
    assert (engine, config.network.peers_per_process) == ("processes", 1500)


def test_a_setting_whose_engine_does_not_fit_is_refused():
    with pytest.raises(ConfigurationError, match=r"^--dashboard: .*leave it out, or --peers 1500$"):
        choice(50_000, is_watched=True)
    with pytest.raises(ConfigurationError, match=r"^conditions.delay: .*free memory"):
        choice(1_000_000, "conditions.delay=1")


@pytest.mark.slow
@pytest.mark.parametrize("options", [(), ("--mechanism=cluster_rr",)])
def test_a_large_table_gives_the_result_of_the_population_engine_with_one_note(capsys, tmp_path, large, options):
    command = ["run", *large, *options, "--seed=1", "--quiet", "--out"]
    assert main([*command, str(tmp_path / "chosen")]) == 0
    (note,) = [line for line in capsys.readouterr().err.splitlines() if "engine" in line]
    assert note.startswith("note: 1,600 peers are too many for a process each, so they run on the population engine")
    assert main([*command, str(tmp_path / "named"), "--engine=population"]) == 0
    assert (tmp_path / "chosen/noisy.csv").read_bytes() == (tmp_path / "named/noisy.csv").read_bytes()


@pytest.mark.slow
def test_a_named_engine_is_refused_with_advice_that_fits(monkeypatch, capsys, large):
    pretend(monkeypatch, descriptors=1064)
    assert main(["run", *large, "--engine=processes", "--set=topology.kind=star"]) == 2
    assert capsys.readouterr().err.endswith("more than 1500; use --engine virtual, or --peers 900\n")


@pytest.mark.slow
def test_a_sum_that_is_too_large_for_peers_is_computed_with_arrays(capsys, large):
    assert main(["run", *large, *ONE_LARGE_SUM]) == 0
    assert "note: the round runs on the population engine, because real peers refuse it" in capsys.readouterr().err


@pytest.mark.slow
@pytest.mark.parametrize("option", ["--engine=processes", "--set=topology.kind=ring"])
def test_such_a_sum_is_refused_if_the_user_asks_for_peers(capsys, large, option):
    assert main(["run", *large, *ONE_LARGE_SUM, option]) == 2
    assert "a masked sum allows at most 512 peers" in capsys.readouterr().err


@pytest.mark.slow
@pytest.mark.parametrize("command", ["run --engine=population", "compare --trials=2", "deploy compose --out=round"])
def test_no_clusters_are_suggested_if_their_number_is_given(monkeypatch, tmp_path, large, command):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(suggested_clusters, "count_for", lambda *_, **__: pytest.fail("clusters were suggested"))
    assert main([*command.split(), *large, "--clusters=2", "--set=data.peers=60"]) == 0
