"""Every way to start a round with peers keeps its clusters within a manifest, and a begun round keeps its clusters."""

import asyncio
import re
from contextlib import contextmanager, suppress
from pathlib import Path

import numpy as np
import pytest
from support.network.free_ports import free_ports

import p2p_labeldp
from p2p_labeldp import ConfigurationError, open_round
from p2p_labeldp.cli import main
from p2p_labeldp.data import centre_search, kmeans_clusters, sized_clusters
from p2p_labeldp.deployment import kubernetes
from p2p_labeldp.experiment import suggested_clusters
from p2p_labeldp.experiment.real_round import deployed_learner, public_round
from p2p_labeldp.network import collector_host
from p2p_labeldp.protocol import manifest_size

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore::UserWarning")]

X = np.random.default_rng(0).standard_normal((400, 20)).round(3)
Y, CLASSES = np.arange(400) % 3, ["0", "1", "2"]
LABELLED, FEATURES = ["rows.csv", "--label", "y"], ["features.csv", "--classes", "0,1,2"]
REFUSAL = r"12 given, but the centres .* do not fit into the manifest .*; use at most 5 clusters"


@pytest.fixture(autouse=True)
def _tables(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    names = ",".join(f"c{i}" for i in range(20))
    np.savetxt("rows.csv", np.c_[X, Y], fmt="%g", delimiter=",", header=f"{names},y", comments="")
    np.savetxt("features.csv", X, fmt="%g", delimiter=",", header=names, comments="")
    main(["keygen", "k"])


@pytest.fixture
def _small_manifest(monkeypatch):
    monkeypatch.setattr(manifest_size, "MAX_ENVELOPE_BYTES", 2100)


@pytest.fixture
def counts(monkeypatch):
    """Stops at the first clustering, and has the number of clusters that it was asked for."""
    asked = []

    def clustered(_rows, *, count, **_more):
        asked.append(count)
        raise ConfigurationError("stopped by the test", field="test")

    monkeypatch.setattr(kmeans_clusters, "clustered", clustered)
    return asked


async def opened(**more):
    """Opens a round, and interrupts it once the learner has signed or resumed it."""
    with suppress(TimeoutError):
        async with open_round(X, classes=CLASSES, epsilon=1.0, **more) as round_:
            await asyncio.wait_for(round_.result(), 0.05)


COMMANDS = [
    ["run", *LABELLED, "--engine", "processes"],
    ["run", *LABELLED, "--engine", "virtual"],
    ["learner", *FEATURES],
    ["manifest", "create", *FEATURES, "--key", "k", "--out", "m"],
    ["deploy", "compose", *LABELLED, "--out", "d"],
]


@pytest.mark.usefixtures("_small_manifest")
@pytest.mark.parametrize("command", COMMANDS, ids=" ".join)
def test_a_command_suggests_what_fits_and_refuses_more_before_it_clusters(command, counts, capsys):
    assert main([*command, "--clusters", "12"]) == 2
    assert re.search(f"--clusters: {REFUSAL}", capsys.readouterr().err)
    main(command)
    assert counts == [5]


@pytest.mark.usefixtures("_small_manifest")
def test_without_an_engine_run_takes_more_clusters_to_the_population_engine(counts, capsys):
    main(["run", *LABELLED, "--clusters", "12"])
    assert re.search(f"note: the round runs on the population engine.*{REFUSAL}", capsys.readouterr().err)
    assert counts == [12]


@pytest.mark.usefixtures("_small_manifest")
def test_a_configuration_is_refused_before_it_is_clustered(counts, capsys):
    Path("a.toml").write_text('data.csv = "rows.csv"\ndata.label = "y"\nclusters.count = 12\n')
    assert main(["learner", "a.toml", "--listen", f"127.0.0.1:{free_ports(1)[0]}"]) == 2
    assert re.search(f"clusters.count: {REFUSAL}", capsys.readouterr().err)
    assert not counts


@pytest.mark.usefixtures("_small_manifest")
@pytest.mark.parametrize(
    "start",
    [
        lambda **more: p2p_labeldp.simulate(X=X, y=Y, engine="virtual", **more),
        lambda **more: asyncio.run(opened(listen="127.0.0.1:0", **more)),
    ],
)
def test_a_function_suggests_what_fits_and_refuses_more(start, counts):
    with pytest.raises(ConfigurationError, match=f"^clusters: {REFUSAL}"):
        start(clusters=12)
    with pytest.raises(ConfigurationError, match="stopped by the test"):
        start()
    assert counts == [5]


@pytest.mark.usefixtures("_small_manifest")
def test_the_population_engine_has_no_manifest_and_no_limit(counts):
    for given in ([], ["--clusters", "12"]):
        main(["run", *LABELLED, "--engine", "population", *given])
    assert counts == [12, 12]


@pytest.fixture
def _calls_are_dear(monkeypatch):
    """Lets the rule that saves calls decide for the 320 or 400 rows of these tests: it gives 16 or 20 clusters."""
    monkeypatch.setattr(suggested_clusters, "CALLED_MEMBERS", 20)


@pytest.mark.usefixtures("_calls_are_dear")
def test_a_simulation_against_a_malicious_learner_has_as_many_clusters_as_a_deployment(counts):
    main(["deploy", "compose", *LABELLED, "--out", "d"])
    for engine in "virtual", "population":
        main(["run", *LABELLED, "--engine", engine, "--set", "exchange.adversary=malicious"])
    with pytest.raises(ConfigurationError, match="stopped by the test"):
        p2p_labeldp.simulate(X=X, y=Y, adversary="malicious")
    main(["learner", *FEATURES])
    assert counts == [16, 16, 16, 16, 20]


@pytest.mark.usefixtures("_calls_are_dear")
def test_no_clusters_are_added_against_a_curious_learner(counts):
    curious = ["--set", "exchange.adversary=curious"]
    main(["deploy", "compose", *LABELLED, "--out", "d", *curious])
    main(["run", *LABELLED])
    main(["learner", *FEATURES, *curious])
    assert counts == [12, 12, 13]


def test_a_round_that_began_with_larger_clusters_keeps_them(monkeypatch):
    kept = {"key": "k", "resumable": True, "listen": "127.0.0.1:0"}
    asyncio.run(opened(**kept))
    monkeypatch.setattr(suggested_clusters, "CALLED_MEMBERS", 20)
    with pytest.raises(ConfigurationError, match="a round with other parameters"):
        asyncio.run(opened(clusters=20, **kept))
    asyncio.run(opened(**kept))


def test_a_function_resumes_a_round_for_which_another_number_was_suggested(monkeypatch):
    kept = {"key": "k", "resumable": True, "listen": "127.0.0.1:0"}
    with monkeypatch.context() as earlier:
        earlier.setattr(suggested_clusters, "FACTOR", 0.5)
        asyncio.run(opened(**kept))
    with pytest.raises(ConfigurationError, match="a round with other parameters"):
        asyncio.run(opened(clusters=13, **kept))
    asyncio.run(opened(**kept))


def test_the_command_opens_a_manifest_for_which_another_number_was_suggested(monkeypatch, capsys):
    with monkeypatch.context() as earlier:
        earlier.setattr(suggested_clusters, "FACTOR", 0.5)
        assert main(["manifest", "create", *FEATURES, "--key", "k", "--out", "m"]) == 0

    async def checked(prepared, setup, *_, **__):
        collector_host.check_proposal(setup.proposal, terms=prepared.deployed_parameters, keys=setup.keys)
        raise ConfigurationError("the manifest is accepted", field="test")

    monkeypatch.setattr(deployed_learner, "lead", checked)
    command = ["learner", *FEATURES, "--key", "k", "--manifest", "m"]
    main(command)
    assert "the manifest is accepted" in capsys.readouterr().err
    main([*command, "--clusters", "13"])
    assert "differs from the configuration in clustering" in capsys.readouterr().err


@pytest.mark.usefixtures("_small_manifest")
@pytest.mark.parametrize("command", COMMANDS[1:], ids=" ".join)
def test_a_size_that_is_too_small_for_a_manifest_is_refused_with_the_smallest_that_fits(command, capsys):
    assert main([*command, "--cluster-size", "20"]) == 2
    [smallest] = re.findall(r"--cluster-size: 20 given, .* use a size of at least (\d+)", capsys.readouterr().err)
    rows = 400 if "features.csv" in command else 320
    assert rows // int(smallest) == 5 < rows // (int(smallest) - 1)


@contextmanager
def on_another_processor(monkeypatch):
    """Lets the search for clusters of a size end with other centres, as different rounding can."""
    with monkeypatch.context() as other:
        other.setattr(centre_search, "_USUAL_GAIN", 0.5)
        yield


def test_a_function_resumes_a_round_with_the_clusters_of_a_size_that_it_has_signed(monkeypatch):
    kept = {"key": "k", "resumable": True, "listen": "127.0.0.1:0"}
    with on_another_processor(monkeypatch):
        asyncio.run(opened(cluster_size=25, **kept))
    with pytest.raises(ConfigurationError, match="a round with other parameters"):
        asyncio.run(opened(cluster_size=40, **kept))
    asyncio.run(opened(cluster_size=25, **kept))


@pytest.mark.parametrize("source", [FEATURES, ["breast-cancer"]], ids=["table", "configuration"])
def test_the_command_opens_a_manifest_with_the_clusters_of_a_size_that_it_has_signed(monkeypatch, capsys, source):
    options = [*source, "--cluster-size", "25", "--key", "k"]
    with on_another_processor(monkeypatch):
        assert main(["manifest", "create", *options, "--out", "m"]) == 0

    async def checked(prepared, setup, *_, **__):
        collector_host.check_proposal(setup.proposal, terms=prepared.deployed_parameters, keys=setup.keys)
        raise ConfigurationError("the manifest is accepted", field="test")

    monkeypatch.setattr(deployed_learner, "lead", checked)
    main(["learner", *options, "--manifest", "m"])
    assert re.search("of 25 or more that it was signed with.*the manifest is accepted", capsys.readouterr().err, re.S)
    monkeypatch.setattr(sized_clusters, "kept", lambda *_, **__: None)
    main(["learner", *options, "--manifest", "m"])
    assert "differs from the configuration in clustering" in capsys.readouterr().err


def test_a_deployed_learner_gets_the_centres_of_a_size_and_can_still_test_its_model(monkeypatch):
    options = ["breast-cancer", "--peers", "100", "--shards", "2", "--cluster-size", "20"]
    assert main(["deploy", "compose", *options, "--out", "d"]) == 0
    monkeypatch.setattr(sized_clusters, "clustered", None)
    [file] = Path("d").rglob("*.public.json")
    prepared = public_round.read(str(file)).prepared()
    assert prepared.sizes.tolist() == [20] * 5
    assert len(prepared.split.test_labels) == 114


def test_the_suggestion_for_kubernetes_fits_into_its_config_map(monkeypatch):
    rows = np.random.default_rng(0).standard_normal((1600, 60)).round(3)
    names = ",".join(f"c{i}" for i in range(60))
    np.savetxt("many.csv", np.c_[rows, np.arange(1600) % 12], fmt="%g", delimiter=",", header=f"{names},y", comments="")
    monkeypatch.setattr(kubernetes, "SECRET_BYTES", 40_000)  # too little for the 32 clusters of these rows
    monkeypatch.setattr(kubernetes, "peers", lambda *_, **__: [])
    assert main(["deploy", "k8s", "many.csv", "--label", "y", "--image", "a/b:1", "--out", "d"]) == 0
