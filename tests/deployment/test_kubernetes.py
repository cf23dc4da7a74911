"""The objects that ``deploy k8s`` writes."""

import copy
import itertools
import json
from pathlib import Path

import kubernetes_validate
import pytest
import yaml
from support.commands.printed_output import numbered_commands
from support.features import has_mode

from p2p_labeldp.cli.app import main
from p2p_labeldp.optional.updates import public_run

SMALL = ("breast-cancer", "--peers", "40", "--shards", "4", "--set", "clusters.count=2")
SITE = Path(__file__).parents[2] / "configs/deploy/site.yaml"
BUILD = "build -t p2p-labeldp image"
BUILD_SMALL = "build --build-arg KIND=shard -t p2p-labeldp-shard image"
SHARDS = [f"p2p-peers-{i}" for i in range(4)]


def deployed(out, *arguments):
    assert main(["deploy", "k8s", *SMALL, *arguments, "--out", str(out)]) == 0
    return out


@pytest.fixture(scope="module")
def out(tmp_path_factory):
    return deployed(tmp_path_factory.mktemp("round"))


@pytest.fixture(scope="module")
def objects(out):
    return read(out / "peers.yaml", out / "learner.yaml", out / "result.yaml")


def read(*files):
    loader = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
    return [document for file in files for document in yaml.load_all(file.read_text(), loader)]


def named(objects, kind):
    return {one["metadata"]["name"]: one for one in objects if one["kind"] == kind}


def pod_of(job):
    return job["spec"]["template"]["spec"]


def volumes_of(job, kind):
    return [volume[kind] for volume in pod_of(job)["volumes"] if kind in volume]


def own_name(objects, job):
    """Returns the name of a Job's Secret and claim."""
    tag = objects[0]["metadata"]["labels"]["round"].removeprefix("p2p-")
    return f"{job}-{tag}"


def validate(document):
    kubernetes_validate.validate(document, kubernetes_validate.latest_version(), strict=True)


@pytest.mark.medium
def test_the_shards_are_spread_over_the_nodes_but_can_always_follow_their_volumes(objects):
    template = named(objects, "Job")["p2p-peers-0"]["spec"]["template"]
    (rule,) = template["spec"]["topologySpreadConstraints"]
    assert rule["labelSelector"]["matchLabels"].items() <= template["metadata"]["labels"].items()
    assert (rule["maxSkew"], rule["whenUnsatisfiable"]) == (1, "ScheduleAnyway")


@pytest.mark.medium
def test_the_files_match_the_schema_of_the_api(objects):
    for document in (*objects, *read(SITE)):
        validate(document)
    of_peers = ["Service", *["Secret"] * 4, *["PersistentVolumeClaim"] * 4, *["Job"] * 4]
    of_learner = ["Service", "Secret", "ConfigMap", "PersistentVolumeClaim", "Job"]
    assert [one["kind"] for one in objects] == [*of_peers, *of_learner, "Pod"]


def test_the_schema_finds_a_misspelt_field(objects):
    """The positive control of the test above."""
    job = copy.deepcopy(named(objects, "Job")["p2p-peers-0"])
    job["spec"]["backofflimit"] = job["spec"].pop("backoffLimit")
    with pytest.raises(kubernetes_validate.ValidationError, match="backofflimit"):
        validate(job)


def test_only_the_owner_can_read_the_files_with_keys(out):
    assert has_mode(out / "peers.yaml", 0o600)
    assert has_mode(out / "learner.yaml", 0o600)


def test_each_pod_names_only_its_own_secret_and_claim(objects):
    jobs = named(objects, "Job")
    assert list(jobs) == [*SHARDS, "p2p-learner"]
    for name, job in jobs.items():
        assert [volume["secretName"] for volume in volumes_of(job, "secret")] == [own_name(objects, name)]
        assert volumes_of(job, "persistentVolumeClaim") == [{"claimName": own_name(objects, name)}]
        assert not volumes_of(job, "projected")


def test_the_claims_need_only_the_default_storage_class(objects):
    claims = named(objects, "PersistentVolumeClaim")
    assert list(claims) == [own_name(objects, job) for job in (*SHARDS, "p2p-learner")]
    for claim in claims.values():
        assert claim["spec"]["accessModes"] == ["ReadWriteOnce"]
        assert "storageClassName" not in claim["spec"]


def test_a_given_storage_class_is_that_of_all_claims(tmp_path):
    out = deployed(tmp_path, "--storage-class", "fast")
    claims = named(read(out / "peers.yaml", out / "learner.yaml"), "PersistentVolumeClaim")
    assert [claim["spec"]["storageClassName"] for claim in claims.values()] == ["fast"] * 5


def test_a_shard_has_the_host_name_of_its_file_before_it_is_ready(objects):
    service = named(objects, "Service")["p2p-peers"]["spec"]
    assert (service["clusterIP"], service["publishNotReadyAddresses"]) == ("None", True)
    for i, name in enumerate(SHARDS):
        job = named(objects, "Job")[name]
        shard = json.loads(named(objects, "Secret")[own_name(objects, name)]["stringData"][f"shard-{i}.json"])
        assert shard["host"] == f"{pod_of(job)['hostname']}.{pod_of(job)['subdomain']}" == f"{name}.p2p-peers"
        assert job["spec"]["template"]["metadata"]["labels"]["app"] == "p2p-peers"
    assert service["selector"] == {"app": "p2p-peers"}  # so one that is left over serves the next deployment


def test_a_pod_is_replaced_only_when_it_has_ended_and_as_often_as_needed(objects):
    for job in named([*objects, *read(SITE)], "Job").values():
        assert (pod_of(job)["restartPolicy"], job["spec"]["podReplacementPolicy"]) == ("Never", "Failed")
        assert job["spec"].get("parallelism", 1) == 1
        assert job["spec"]["backoffLimit"] > 1000


def test_sigterm_keeps_the_round_and_only_a_failure_that_would_repeat_ends_a_job(objects):
    for name, job in named(objects, "Job").items():
        (container,) = pod_of(job)["containers"]
        assert "--no-exit-status" not in container["args"]
        assert "lifecycle" not in container
        assert container["imagePullPolicy"] == "IfNotPresent"
        disruption, failure = job["spec"]["podFailurePolicy"]["rules"]
        assert (disruption["action"], failure["action"]) == ("Ignore", "FailJob")
        assert failure["onExitCodes"]["values"] == ([2, 3, 4, 5] if name in SHARDS else [2, 3, 4])


def test_no_pod_is_evicted_from_a_node_that_is_cut_off_or_scheduled_onto_one(objects):
    jobs = named([*objects, *read(SITE)], "Job")
    for pod in (*map(pod_of, jobs.values()), named(objects, "Pod")["p2p-result"]["spec"]):
        assert pod["tolerations"] == [
            {"key": f"node.kubernetes.io/{trouble}", "operator": "Exists", "effect": "NoExecute"}
            for trouble in ("unreachable", "not-ready")
        ]


def test_two_deployments_share_no_keys_settings_or_state(objects, tmp_path):
    others = read(*deployed(tmp_path).glob("*.yaml"))
    for kind in ("Secret", "ConfigMap", "PersistentVolumeClaim"):
        assert not named(objects, kind).keys() & named(others, kind).keys()
    (settings,) = volumes_of(named(objects, "Job")["p2p-learner"], "configMap")
    assert settings["name"] in named(objects, "ConfigMap")
    assert all(secret["immutable"] for secret in named(objects, "Secret").values())


def result_paths(objects):
    (container,) = named(objects, "Pod")["p2p-result"]["spec"]["containers"]
    return [f"p2p-result:{mount['mountPath']}/result" for mount in container["volumeMounts"]]


def selected_jobs(objects, command):
    """Returns the Jobs that have the labels of a command, and whose pods have them too."""
    wanted = {tuple(label.split("=")) for label in command[command.index("-l") + 1].split(",")}
    return [
        name
        for name, job in named(objects, "Job").items()
        if all(wanted <= part["metadata"]["labels"].items() for part in (job, job["spec"]["template"]))
    ]


def test_the_printed_commands_find_nothing_of_another_deployment(objects, tmp_path, capsys):
    own = read(*deployed(tmp_path).glob("*.yaml"))
    _, _, logs, wait, _, _, (_, _, source, _), *_ = numbered_commands(capsys.readouterr().out)
    assert source in result_paths(own)
    assert source not in result_paths(objects)
    for command in (logs, wait):
        assert selected_jobs(own, command) == ["p2p-learner"]
        assert selected_jobs(objects, command) == []


def test_scripts_find_the_result_at_its_released_path(objects):
    assert "p2p-result:/state/result" in result_paths(objects)


def test_the_pod_for_the_result_can_only_read_the_learners_claim(objects):
    (volume,) = named(objects, "Pod")["p2p-result"]["spec"]["volumes"]
    assert volume["persistentVolumeClaim"] == {"claimName": own_name(objects, "p2p-learner"), "readOnly": True}


def exchange_seconds(objects):
    (container,) = pod_of(named(objects, "Job")["p2p-learner"])["containers"]
    (setting,) = [word for word in container["args"] if word.startswith("exchange.deadlines.exchange=")]
    return float(setting.partition("=")[2])


def test_the_round_waits_a_quarter_of_an_hour_for_a_shard_that_it_could_do_without(objects):
    assert 900 < exchange_seconds(objects) < 960


@pytest.mark.slow
@pytest.mark.parametrize(
    "setting",
    [
        "exchange.adversary=curious",
        "exchange.quorum=0",
        "exchange.patience=0",
        "exchange.deadlines.exchange=40",
        "mechanism.kind=masked_counts",
    ],
)
def test_the_exchange_stays_short_if_it_is_given_or_if_every_round_would_wait_for_its_end(tmp_path, setting):
    assert exchange_seconds(read(deployed(tmp_path, "--set", setting) / "learner.yaml")) < 60


@pytest.mark.slow
@pytest.mark.parametrize(
    ("images", "commands"),
    [
        ("", [BUILD]),
        ("--image r.example/p:1", [BUILD, "tag p2p-labeldp r.example/p:1", "push r.example/p:1"]),
        (
            "--image a:1 --shard-image b:1",
            [BUILD, BUILD_SMALL, "tag p2p-labeldp a:1", "push a:1", "tag p2p-labeldp-shard b:1", "push b:1"],
        ),
        ("--image a@sha256:" + "0" * 64, []),
        ("--image ${IMAGE}", []),
    ],
)
def test_the_printed_commands_begin_with_the_images(tmp_path, capsys, images, commands):
    deployed(tmp_path, *images.split())
    out, err = capsys.readouterr()
    printed = itertools.takewhile(lambda words: words[0] != "kubectl", numbered_commands(out))
    assert [" ".join(words).replace(str(tmp_path / "image"), "image") for _, *words in printed] == commands
    assert ("no registry has the image" in err) == (not images)


@pytest.mark.parametrize("source", ["by-hand --peers 3", pytest.param("updates --peers 4", marks=pytest.mark.medium)])
def test_the_printed_clean_up_deletes_all_but_the_record_of_released_labels(tmp_path, capsys, source):
    assert main(["deploy", "k8s", *source.split(), "--out", str(tmp_path)]) == 0
    (clean_up,) = [words for words in numbered_commands(capsys.readouterr().out) if "delete" in words]
    _, _, kinds, option, selector = clean_up
    label, value = selector.split("=")
    objects = read(*tmp_path.glob("*.yaml"))
    assert option == "-l"
    assert {one["metadata"]["labels"][label] for one in objects} == {value}
    assert {one["kind"] for one in objects if one["kind"].lower() not in kinds.split(",")} == {"PersistentVolumeClaim"}


def run_of_updates(out, *settings):
    arguments = ["breast-cancer", "--peers", "40", "--shards", "4", "--set", "updates.central_epsilon=2", *settings]
    assert main(["deploy", "k8s", *arguments, "--out", str(out)]) == 0
    (config_map,) = named(read(out / "learner.yaml"), "ConfigMap").values()
    ((name, text),) = config_map["data"].items()
    (out / name).write_text(text, encoding="utf-8")
    return public_run.read(str(out / name))


@pytest.mark.slow
def test_a_round_of_updates_waits_a_quarter_of_an_hour_for_a_shard_and_still_a_day_for_all(tmp_path):
    run = run_of_updates(tmp_path)
    assert 900 < run.parameters().round_seconds < 1000
    assert run.patience == run.parameters().patience == 86_400


@pytest.mark.slow
@pytest.mark.parametrize("setting", ["updates.round_seconds=40", "exchange.patience=0", "exchange.deadlines.join=30"])
def test_a_round_of_updates_stays_short_if_its_user_has_limited_the_waiting(tmp_path, setting):
    run = run_of_updates(tmp_path, "--set", setting)
    assert run.parameters().round_seconds < 100
    assert run.patience == 0
