"""No real party runs a round of labels, which sends every feature, for a configuration of private updates."""

from pathlib import Path

import msgspec
import pytest

from p2p_labeldp import config, experiment
from p2p_labeldp.cli import main
from p2p_labeldp.config import sources
from p2p_labeldp.config.pipelines import asks_for_updates
from p2p_labeldp.deployment import plan
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.experiment.real_round import deployed_learner, public_round

LINE = "updates: given, but this is a round of labels, in which every peer sends its features"
COMMANDS = [
    "learner --key learner.key --listen 127.0.0.1:1 --out out",
    "manifest create --key learner.key --out out",
]
SOURCES = ["updates", "defaults.toml", "iris --set updates.rounds=20", "t.csv --classes a,b --set updates.rounds=20"]


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(deployed_learner, "lead", lambda *_, **__: pytest.fail("a round was opened"))
    Path("defaults.toml").write_text('[data]\nname = "iris"\n[updates]\nrounds = 20\n')
    Path("t.csv").write_text("x,y\n" + "".join(f"{i * i / 7},{i % 2}\n" for i in range(60)))
    assert main(["keygen", "learner.key"]) == 0
    capsys.readouterr()


def is_refused(capsys, line):
    status = main(line.split())
    [said] = capsys.readouterr().err.splitlines()
    return status == 2 and LINE in said and not Path("out").exists() and not Path("learner.key.state").exists()


@pytest.mark.parametrize("source", [*SOURCES, "masked-updates", "run.updates.json"])
def test_no_manifest_of_labels_is_signed_even_if_the_settings_have_their_defaults(capsys, source):
    assert is_refused(capsys, f"{COMMANDS[1]} {source}")


@pytest.mark.slow
@pytest.mark.parametrize("source", SOURCES)
def test_a_learner_runs_updates_even_if_the_settings_have_their_defaults(monkeypatch, source):
    runs = []
    monkeypatch.setattr("p2p_labeldp.cli.optional.update_learner._lead_run", lambda _, opened: runs.append(opened.plan))
    assert main(f"{COMMANDS[0]} {source} --set data.peers=20".split()) == 0
    assert [run.parameters().population for run in runs] == [20]


def test_a_learner_refuses_the_file_of_an_earlier_deployment_until_the_setting_is_removed(capsys):
    public = public_round.of(experiment.prepare(config.load("by-hand"), engine="processes", seed=None))
    earlier = msgspec.structs.replace(public, config=config.load("by-hand", ["updates.budget=18"]))
    Path("r.public.json").write_text(earlier.to_json())
    assert is_refused(capsys, f"{COMMANDS[0]} r.public.json")
    assert main([*COMMANDS[1].split(), "r.public.json", "--set", "updates.budget=none"]) == 0


def test_the_plan_of_a_round_of_labels_refuses():
    hosting = plan.Hosting(hosts=["a"], learner="b", cores=1)
    with pytest.raises(ConfigurationError, match=LINE):
        plan.make(config.load("updates"), hosting, peers=455, examples=None, settings=())


@pytest.mark.medium
def test_a_local_run_goes_on_with_a_warning(capsys):
    assert main(["run", "defaults.toml", "--engine", "population", "--set", "clusters.count=2"]) == 0
    assert "warning: only `federate` uses the settings of private updates" in capsys.readouterr().err


def test_only_the_bundled_configurations_of_updates_ask_for_them():
    asking = [name for name in config.known() if asks_for_updates(sources.read(name), [])]
    assert asking == ["masked-updates", "updates"]
