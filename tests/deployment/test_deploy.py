"""The files that ``deploy`` writes, and the deployments that it refuses."""

import json
import re
import stat
from pathlib import Path

import kubernetes_validate
import pytest
import yaml

from p2p_labeldp.cli.app import main
from p2p_labeldp.cli.keygen import keys_of
from p2p_labeldp.deployment.shard import read
from p2p_labeldp.protocol.address import parse_address

SMALL = ("breast-cancer", "--peers", "40", "--shards", "4", "--set", "clusters.count=2", "--set", "policy.epsilon=2")

TOO_FEW = ["--peers", "10"]
for _setting in ("clusters.count=1", "clusters.minimum_size=5", "policy.minimum_size=12"):
    TOO_FEW += ["--set", _setting]


@pytest.fixture
def deployed(tmp_path, capsys):
    """Returns a function that deploys for a platform and returns the directory."""

    def deploy(platform, *arguments):
        out = tmp_path / platform
        enough = ["--memory", "999999"] if platform == "compose" else []  # whatever this computer has left
        assert main(["deploy", platform, *(arguments or SMALL), *enough, "--out", str(out)]) == 0
        capsys.readouterr()
        return out

    return deploy


def documents(file):
    return list(yaml.safe_load_all(file.read_text()))


def test_every_peer_is_in_one_shard_and_has_its_own_key(deployed):
    shards = [read(str(file)) for file in (deployed("compose") / "secrets").glob("shard-*.json")]
    keys = [peer.key for shard in shards for peer in shard.peers]
    assert len(shards) == 4
    assert len(set(keys)) == len(keys) == 40
    assert {shard.limits.max_epsilon for shard in shards} == {2.0}


@pytest.mark.parametrize("platform", ["compose", "k8s"])
@pytest.mark.parametrize(
    ("own", "weaker"),
    [
        (["target_epsilon=0.7"], ["target_epsilon=0.8"]),
        (["kind=masked_counts", "target_epsilon=0.7"], ["kind=masked_counts", "target_epsilon=0.8"]),
        (["target_epsilon=none", "flip_probability=0.1"], ["target_epsilon=none", "flip_probability=0.09"]),
    ],
)
def test_peers_accept_the_deployed_round_and_refuse_one_with_less_noise(deployed, tmp_path, platform, own, weaker):
    def settings(mechanism):
        given = ["data.peers=40", "clusters.count=1", "exchange.deadlines.join=3000"]
        return [f"--set={one}" for one in (*given, *(f"mechanism.{one}" for one in mechanism))]

    out = deployed(platform, "breast-cancer", "--peers", "40", "--shards", "1", *settings(own))
    if platform == "compose":
        shard = (out / "secrets/shard-0.json").read_text()
    else:
        shard = documents(out / "peers.yaml")[1]["stringData"]["shard-0.json"]
    limits = [f"--{name.replace('_', '-')}={value}" for name, value in json.loads(shard)["limits"].items() if value]
    key = str(tmp_path / "key")
    assert main(["keygen", key]) == 0
    for status, mechanism in enumerate((own, weaker)):
        file = str(tmp_path / f"{status}.manifest")
        assert main(["manifest", "create", "breast-cancer", "--key", key, "--out", file, *settings(mechanism)]) == 0
        assert main(["manifest", "check", file, "--learner", keys_of(key)[1], "--size", "40", *limits]) == status


def test_contacts_have_the_addresses_at_which_peers_listen(deployed):
    shards = [read(str(file)) for file in (deployed("compose") / "secrets").glob("shard-*.json")]
    addresses = {(shard.host, peer.port) for shard in shards for peer in shard.peers}
    contacts = {parse_address(text)[1:] for shard in shards for peer in shard.peers for text in peer.contacts}
    assert len(addresses) == 40
    assert contacts <= addresses
    assert {parse_address(shard.learner)[1:] for shard in shards} == {("learner", 7800)}


def test_only_the_owner_can_read_secrets_and_no_other_file_has_them(deployed):
    out = deployed("compose")
    secrets = [*(out / "secrets").iterdir()]
    assert {stat.S_IMODE(file.stat().st_mode) for file in secrets} == {0o600}
    assert stat.S_IMODE((out / "secrets").stat().st_mode) == 0o700
    keys = [peer["key"] for file in secrets if file.suffix == ".json" for peer in json.loads(file.read_text())["peers"]]
    keys.append((out / "secrets" / "learner.key").read_text().strip())
    for file in (out / "compose.yaml", out / "round.toml"):
        assert not any(key in file.read_text() for key in keys)


def test_compose_services_can_write_only_their_state_and_do_not_run_as_root(deployed):
    (compose,) = documents(deployed("compose") / "compose.yaml")
    assert len(compose["services"]) == 5
    for name, service in compose["services"].items():
        assert service["read_only"]
        assert not service["user"].startswith("0:")
        assert service["cap_drop"] == ["ALL"]
        assert service["volumes"][0] == f"{name}-state:/state"
        assert "ports" not in service
    assert compose["services"]["learner"]["depends_on"] == [f"peers-{i}" for i in range(4)]


def test_kubernetes_files_match_the_schema_of_the_api(deployed):
    out = deployed("k8s")
    version = kubernetes_validate.latest_version()
    kinds = []
    for file in (out / "peers.yaml", out / "learner.yaml"):
        assert stat.S_IMODE(file.stat().st_mode) == 0o600
        assert "never tried on a cluster" in file.read_text()
        for document in documents(file):
            kubernetes_validate.validate(document, version, strict=True)
            kinds.append(document["kind"])
    assert kinds == [
        "Service",
        *["Secret"] * 4,
        "Job",
        "Service",
        "Secret",
        "ConfigMap",
        "PersistentVolumeClaim",
        "Job",
    ]


def test_state_outlasts_pods_and_restarts_do_not_end_the_job(deployed):
    out = deployed("k8s", *SMALL, "--storage-class", "shared")
    for file in (out / "peers.yaml", out / "learner.yaml", Path(__file__).parents[2] / "configs/deploy/site.yaml"):
        *_, claim, job = documents(file)
        for document in (claim, job):
            kubernetes_validate.validate(document, kubernetes_validate.latest_version(), strict=True)
        pod = job["spec"]["template"]["spec"]
        assert pod["volumes"][0] == {"name": "state", "persistentVolumeClaim": {"claimName": claim["metadata"]["name"]}}
        assert (pod["restartPolicy"], job["spec"]["podReplacementPolicy"]) == ("Never", "Failed")
        assert job["spec"]["backoffLimit"] > 1000


def test_the_schema_finds_a_misspelt_field(deployed):
    """The positive control of the test above."""
    job = documents(deployed("k8s") / "peers.yaml")[-1]
    job["spec"]["completionmode"] = job["spec"].pop("completionMode")
    with pytest.raises(kubernetes_validate.ValidationError, match="completionmode"):
        kubernetes_validate.validate(job, kubernetes_validate.latest_version(), strict=True)


def test_kubernetes_pods_have_a_host_name_before_they_are_ready_and_see_only_their_own_secret(deployed):
    service, *secrets, job = documents(deployed("k8s") / "peers.yaml")
    pod = job["spec"]["template"]["spec"]
    assert service["spec"]["publishNotReadyAddresses"]
    assert service["spec"]["clusterIP"] == "None"
    assert service["metadata"]["name"] == pod["subdomain"]
    assert (job["spec"]["completionMode"], job["spec"]["completions"], job["spec"]["parallelism"]) == ("Indexed", 4, 4)
    (mount,) = [one for one in pod["containers"][0]["volumeMounts"] if one["name"] == "secrets"]
    assert mount["subPathExpr"] == "shard-$(JOB_COMPLETION_INDEX).json"
    hosts = [json.loads(one["stringData"][f"shard-{i}.json"])["host"] for i, one in enumerate(secrets)]
    assert hosts == [f"{job['metadata']['name']}-{i}.{pod['subdomain']}" for i in range(4)]


def test_examples_of_the_user_are_deployed(deployed, tmp_path):
    examples = tmp_path / "people"
    assert main(["examples", "breast-cancer", "--count", "20", "--out", str(examples)]) == 0
    out = deployed(
        "compose",
        "breast-cancer",
        "--peers",
        "20",
        "--shards",
        "1",
        "--set",
        "clusters.count=1",
        "--examples",
        str(examples),
    )
    (shard,) = [read(str(file)) for file in (out / "secrets").glob("shard-*.json")]
    given = [json.loads((examples / f"{i}.json").read_text()) for i in range(20)]
    held = [{"features": peer.example.features, "label": peer.example.label} for peer in shard.peers]
    assert sorted(held, key=str) == sorted(given, key=str)
    assert held != given  # ports are public; equal with probability 1/20!


@pytest.mark.parametrize(
    ("platform", "arguments", "message"),
    [
        ("compose", ["--peers", "1"], "--peers: 1 given; at least 2 are needed"),
        ("compose", ["--peers", "30", "--shards", "31"], "--shards: 31 given; it must be from 1 to 30"),
        ("compose", ["--peers", "1100"], "--shards (not given, so --peers): 1100 given; it must be at most 1022"),
        ("compose", ["--peers", "101", "--memory", "99999"], "it must be at most 99"),
        ("compose", ["--peers", "40", "--memory", "2000"], "41 containers need 2240 MiB, and 2000 MiB are available"),
        ("compose", ["--peers", "40", "--subnet", "10.9.0.0/27"], "it has 29 free addresses, and 41 are needed"),
        ("compose", ["--peers", "40", "--subnet", "10.9.0.1/27"], "--subnet: '10.9.0.1/27' given"),
        ("compose", TOO_FEW, "a cluster would have 10 members, and 12 are needed"),
        ("compose", ["--peers", "4000", "--shards", "2"], "one container would have 2000 peers; its limit of open"),
        ("compose", ["--peers", "40", "--examples", "nowhere"], "--examples: 'nowhere/0.json' can't be read"),
        ("compose", ["--peers", "40", "--set", f"policy.enrolment_key={'ab' * 32}"], "policy.enrolment_key: given"),
        (
            "compose",
            ["--peers", "60", "--set", "data.name=iris", "--set", "data.test_share=0.7"],
            "--peers: 60 given; it must be from 2 to 45",
        ),
        ("k8s", ["--peers", "200000", "--shards", "100001"], "an Indexed Job can have at most 100000"),
    ],
)
def test_an_impossible_deployment_is_refused_in_one_line_before_any_file_is_written(
    tmp_path, capsys, platform, arguments, message
):
    out = tmp_path / "out"
    enough = [] if "--memory" in arguments or platform == "k8s" else ["--memory", "999999"]
    assert main(["deploy", platform, "breast-cancer", *arguments, *enough, "--out", str(out)]) == 2
    err = capsys.readouterr().err
    assert message in err
    assert err.count("\n") == 1
    assert not out.exists()


def test_a_shard_too_large_for_a_secret_is_refused(monkeypatch, tmp_path, capsys):
    monkeypatch.setattr("p2p_labeldp.deployment.kubernetes.SECRET_BYTES", 1000)
    assert main(["deploy", "k8s", *SMALL, "--out", str(tmp_path / "out")]) == 2
    assert "a Secret can have 1000; use more shards" in capsys.readouterr().err


def test_a_directory_that_is_not_empty_is_not_changed(tmp_path, capsys):
    Path(tmp_path / "mine").write_text("")
    assert main(["deploy", "k8s", *SMALL, "--out", str(tmp_path)]) == 2
    assert "is not empty" in capsys.readouterr().err
    assert [file.name for file in tmp_path.iterdir()] == ["mine"]


@pytest.mark.parametrize(("given", "seconds"), [([], "22"), (["--set=exchange.deadlines.exchange=3.5"], "3.5")])
def test_the_exchange_phase_leaves_time_for_the_disks_unless_its_length_is_given(deployed, given, seconds):
    out = deployed("compose", *SMALL, *given)
    assert re.findall(r"deadlines\.exchange=([0-9.]+)", (out / "compose.yaml").read_text())[-1] == seconds
