"""What ``deploy`` chooses and says so that a large round finishes."""

import re
from dataclasses import replace
from pathlib import Path

import pytest
import yaml
from support.commands.printed_output import replacing
from support.soak.kubernetes import write_table

from p2p_labeldp.cli.app import main
from p2p_labeldp.deployment import duration, needs
from p2p_labeldp.deployment.shard import read
from p2p_labeldp.experiment.real_round import deployed_learner
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.processes import machine_limits

IRIS = "iris --peers 60 --shards 8 --clusters 1"


@pytest.fixture
def deploy(tmp_path, monkeypatch, capsys):
    """Returns a function that deploys into the folder "round", and returns all that it prints."""
    monkeypatch.chdir(tmp_path)
    real_limits = machine_limits.read()

    def run(arguments, *, cores=2.0):
        limits = replace(real_limits, cores=cores, memory=8 << 30, descriptors=1 << 20)
        monkeypatch.setattr(machine_limits, "read", lambda: limits)
        assert main(["deploy", *arguments.split(), "--verbose", "--out", "round"]) == 0
        return "".join(capsys.readouterr())

    return run


def learner_command():
    return yaml.safe_load(Path("round/compose.yaml").read_bytes())["services"]["learner"]["command"]


@pytest.mark.medium
@pytest.mark.parametrize(("choice", "known_peers"), [("", 16), ("--set topology.kind=random_regular", 60)])
def test_peers_start_from_seeds_unless_the_user_has_chosen_a_topology(deploy, choice, known_peers):
    deploy(f"compose {IRIS} {choice}")
    shards = [read(str(file)) for file in Path("round/secrets").glob("shard-*")]
    contacts = {contact for shard in shards for peer in shard.peers for contact in peer.contacts}
    assert len(contacts) == known_peers
    assert len({re.split("[@:]", contact)[1] for contact in contacts}) == 8


def test_it_says_the_calls_the_memory_and_the_time(deploy):
    said = deploy(f"compose {IRIS}")
    assert "roughly 717 MiB and 1 minute on this computer's 2 cores, for 3,540 calls between peers." in said
    assert re.findall("warning: (.*?),", said) == ["with one cluster"]


@pytest.mark.medium
@pytest.mark.parametrize(("cores", "minutes", "deadline"), [(1.0, 60, 3556), (4.0, 16, 902), (64.0, 8, 459)])
def test_time_deadline_and_warning_follow_the_cost_of_a_call_and_the_usable_cores(
    deploy, monkeypatch, cores, minutes, deadline
):
    monkeypatch.setattr(duration, "CALL_SECONDS", 1.0)
    said = deploy(f"compose {IRIS}", cores=cores)
    assert f"and {minutes} minutes on" in said
    assert f"exchange.deadlines.exchange={deadline}" in learner_command()
    assert bool(re.search("warning: this round takes.*--peers.*Kubernetes", said)) is (minutes > 30)


def test_kubernetes_warns_if_a_core_for_each_shard_is_not_enough(deploy, monkeypatch):
    monkeypatch.setattr(duration, "CALL_SECONDS", 10.0)
    assert "even with a core for each shard" in deploy(f"k8s {IRIS}")


@pytest.mark.medium
def test_too_many_peers_for_the_memory_get_a_warning_with_a_number_that_fits(deploy):
    warning = deploy("compose breast-cancer --memory 900").splitlines()[-1]
    assert "does not fit into the 900 MiB" in warning
    advice = re.search(r"--peers \d+ --shards 8", warning)[0]
    Path("round").rename("too-large")
    assert "does not fit" not in deploy(f"compose breast-cancer --memory 900 {advice}")


def test_only_large_clusters_need_further_memory():
    assert needs.large_clusters_mib([50, 100, 160]) == 0
    assert needs.large_clusters_mib([1150]) == pytest.approx(3450)


@pytest.mark.medium
@pytest.mark.parametrize("is_closed", [True, False])
def test_the_learner_of_a_deployment_has_no_instructions_for_owners(deploy, monkeypatch, capsys, is_closed):
    async def only_announce(_prepared, setup, *_, **__):
        setup.announce(Address(setup.keys.peer_id, "learner", 7800))

    write_table(Path("t.csv"))
    deploy("compose t.csv --label diagnosis")
    enrolment = [f"--set={word}" for word in learner_command() if "enrolment_key" in word and is_closed]
    monkeypatch.setattr(deployed_learner, "lead", only_announce)
    main(["learner", "round/round.public.json", *enrolment])
    assert ("my.json" not in capsys.readouterr().err) is is_closed


@pytest.mark.slow
@pytest.mark.parametrize("settings", ["--clusters 70", "--clusters 37 --set clusters.minimum_size=38"])
def test_the_advice_for_a_long_round_leaves_delta_small(deploy, monkeypatch, settings):
    monkeypatch.setattr(duration, "PEER_SECONDS", 4.0)
    advice = re.search("as with (.*?),", deploy(f"compose digits {settings}"))[1]
    Path("round").rename("too-long")
    advised = " ".join(replacing(settings.split(), advice.split()))
    assert re.findall("warning: (delta|this round)", deploy(f"compose digits {advised}")) == []
