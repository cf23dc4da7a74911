"""The files that ``deploy`` writes, and the deployments that it refuses."""

import json
import os
import re
import shlex
import shutil
import subprocess
from itertools import pairwise
from pathlib import Path

import pytest
import yaml
from support.commands.printed_output import last_of_each, numbered_commands
from support.features import has_mode, in_quotes
from support.soak.kubernetes import write_table

from p2p_labeldp.cli.app import main
from p2p_labeldp.cli.options.round_source import CommandSource, RoundOptions
from p2p_labeldp.config import load
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.deployment.plan import id_of
from p2p_labeldp.deployment.shard import read
from p2p_labeldp.experiment.real_round import public_round
from p2p_labeldp.network.options import keys_of
from p2p_labeldp.protocol import admission
from p2p_labeldp.runtime.address import parse_address

SMALL = ("breast-cancer", "--peers", "40", "--shards", "4", "--set", "clusters.count=2", "--set", "policy.epsilon=2")

ONE_EACH = ["--peers", "40", "--shards", "40"]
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
    return list(yaml.load_all(file.read_text(), getattr(yaml, "CSafeLoader", yaml.SafeLoader)))


def test_every_peer_is_in_one_shard_and_has_its_own_key(deployed):
    shards = [read(str(file)) for file in (deployed("compose") / "secrets").glob("shard-*.json")]
    keys = [peer.key for shard in shards for peer in shard.peers]
    assert len(shards) == 4
    assert len(set(keys)) == len(keys) == 40
    assert {shard.limits.max_epsilon for shard in shards} == {2.0}


@pytest.mark.slow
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


@pytest.mark.medium
@pytest.mark.parametrize(
    ("settings", "colluders"),
    [
        ([], 5),
        (["mechanism.colluders=9"], 9),
        (["mechanism.one_group=false", "clusters.count=1"], 5),
        (["mechanism.colluders=0"], None),
    ],
)
def test_peers_of_masked_counts_insist_on_the_number_that_their_learner_signs(deployed, settings, colluders):
    given = [f"--set={one}" for one in last_of_each(["mechanism.kind=masked_counts", "clusters.count=2", *settings])]
    out = deployed("compose", "breast-cancer", "--peers", "100", "--shards", "1", *given)
    limits = read(str(out / "secrets/shard-0.json")).limits
    assert (limits.colluders, limits.max_colluder_epsilon) == (colluders, colluders and 1.0)
    assert f"mechanism.colluders={colluders or 0}" in " ".join(learner_of(out)[0])


def test_only_the_learner_that_deploy_wrote_for_bundled_data_has_no_owners_to_instruct(deployed):
    words = documents(deployed("compose") / "compose.yaml")[0]["services"]["learner"]["command"]
    settings = [setting for option, setting in pairwise(words) if option == "--set"]
    config = load("breast-cancer", settings)
    assert not CommandSource(words[1], settings, RoundOptions(), print).has_owners(config)
    assert CommandSource("round.toml", settings, RoundOptions(), print).has_owners(config)
    assert CommandSource(words[1], [], RoundOptions(), print).has_owners(config)


def test_contacts_have_the_addresses_at_which_peers_listen(deployed):
    shards = [read(str(file)) for file in (deployed("compose") / "secrets").glob("shard-*.json")]
    addresses = {(shard.host, peer.port) for shard in shards for peer in shard.peers}
    contacts = {parse_address(text)[1:] for shard in shards for peer in shard.peers for text in peer.contacts}
    assert len(addresses) == 40
    assert contacts <= addresses
    assert {parse_address(shard.learner)[1:] for shard in shards} == {("learner", 7800)}


def test_only_the_owner_can_read_secrets_and_no_other_file_has_them(deployed):
    out = deployed("compose")
    secrets = [file for file in (out / "secrets").iterdir() if file.suffix != ".used"]  # markers hold no secret
    assert {has_mode(file, 0o644) for file in secrets} == {True}  # for any user of a container
    assert has_mode(out / "secrets", 0o700)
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


@pytest.mark.medium
@pytest.mark.parametrize(
    ("platform", "arguments", "message"),
    [
        ("compose", ["--peers", "1"], "--peers: 1 given; it must be a whole number from 2"),
        ("compose", ["--peers", "30", "--shards", "31"], "--shards: 31 given; it must be from 1 to 30"),
        ("compose", ["--peers", "1100", "--shards", "1100"], "--shards: 1100 given; it must be at most 1022"),
        ("compose", ["--peers", "101", "--shards", "101", "--memory", "99999"], "it must be at most 99"),
        ("compose", [*ONE_EACH, "--memory", "2000"], "41 containers need 2292 MiB, and 2000 MiB are available"),
        ("compose", [*ONE_EACH, "--subnet", "10.9.0.0/27"], "it has 29 free addresses, and 41 are needed"),
        ("compose", ["--peers", "40", "--subnet", "10.9.0.0/29"], "it has 5 free addresses, and 9 are needed"),
        ("compose", ["--peers", "40", "--subnet", "10.9.0.1/27"], "--subnet: '10.9.0.1/27' given"),
        ("compose", TOO_FEW, "a cluster would have 10 members, and 12 are needed"),
        ("compose", ["--peers", "120000", "--shards", "2"], "one container would have 60000 peers; it has ports for"),
        (
            "compose",
            ["--peers", "40", "--examples", "nowhere"],
            f"--examples: {in_quotes('nowhere/0.json')} can't be read",
        ),
        ("compose", ["--peers", "40", "--set", f"policy.enrolment_key={'ab' * 32}"], "policy.enrolment_key: 'abab"),
        (
            "compose",
            ["--peers", "60", "--set", "data.name=iris", "--set", "data.test_share=0.7"],
            "--peers: 60 given; it must be from 2 to 45",
        ),
        ("k8s", ["--peers", "200000", "--shards", "100001"], "it must be at most 100000"),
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


@pytest.mark.slow
@pytest.mark.parametrize(
    "arguments", ["--peers 101 --memory 99999", "--peers 40 --memory 2000", "--peers 40 --subnet 10.9.0.0/27"]
)
def test_peers_that_cannot_have_a_container_each_get_the_usual_shards(tmp_path, arguments):
    assert main(["deploy", "compose", "breast-cancer", "--clusters=1", *arguments.split(), f"--out={tmp_path}"]) == 0
    assert len(list(tmp_path.glob("secrets/shard-*.json"))) == 8


def test_the_full_name_of_kubernetes_leads_to_the_command(capsys):
    assert main(["deploy", "kubernetes", "iris"]) == 2
    assert "use `deploy k8s`" in capsys.readouterr().err


def test_a_shard_too_large_for_a_secret_is_refused(monkeypatch, tmp_path, capsys):
    monkeypatch.setattr("p2p_labeldp.deployment.kubernetes.SECRET_BYTES", 1000)
    assert main(["deploy", "k8s", *SMALL, "--out", str(tmp_path / "out")]) == 2
    assert "a Secret can have 1000; use more shards" in capsys.readouterr().err


def test_a_directory_that_is_not_empty_is_not_changed(tmp_path, capsys):
    Path(tmp_path / "mine").write_text("")
    assert main(["deploy", "k8s", *SMALL, "--out", str(tmp_path)]) == 2
    assert "is not empty" in capsys.readouterr().err
    assert [file.name for file in tmp_path.iterdir()] == ["mine"]


@pytest.mark.skipif(shutil.which("git") is None, reason="no Git")
@pytest.mark.parametrize("platform", ["compose", "k8s"])
@pytest.mark.parametrize("source", ["by-hand --peers 3", pytest.param("updates --peers 4", marks=pytest.mark.medium)])
def test_git_adds_no_file_with_keys_or_labels(deployed, platform, source):
    out = deployed(platform, *source.split(), "--image", "ours")
    subprocess.run(["git", "init", "--quiet"], cwd=out.parent, check=True)
    listing = ["git", "ls-files", "--others", "--exclude-standard"]
    added = subprocess.run(listing, cwd=out, capture_output=True, text=True, check=True).stdout.split()
    public = {"compose.yaml", "check.yaml", "round.toml", "result.yaml", ".gitignore"}
    assert {name for name in added if not name.startswith("image/")} <= public
    assert len(added) >= 3


@pytest.mark.parametrize(("platform", "file"), [("compose", "check.yaml"), ("k8s", "learner.yaml")])
def test_scripts_are_written_line_by_line(deployed, platform, file):
    text = (deployed(platform, "by-hand", "--peers", "3") / file).read_text()
    assert re.search(r"- -c\n +- \|\n", text)


def learner_of(out):
    """Returns the learner's arguments and the text of each file that it gets, except its key."""
    if out.name == "compose":
        (compose,) = documents(out / "compose.yaml")
        learner = compose["services"]["learner"]
        assert learner["secrets"] == ["learner-key"]
        variables = [name.removeprefix("P2P_LABELDP_") for name in learner["environment"]]
        assert variables == [
            "COLUMNS",
            "SHARD_STATUS",
            "SHARD_LOGS",
            "FETCH",
            "NEW_ROUND",
            "CONTINUE",
            "COMPOSE",
            "MARKER",
            "MARKER_NEEDED",
            "GUARDS",
        ]
        assert learner["volumes"][-2:] == ["./secrets/learner.used:/used", "guards:/guards"]
        mounted = [volume.split(":") for volume in learner["volumes"][1:-2]]
        return learner["command"], {inside: (out / outside).read_text() for outside, inside, _ in mounted}
    _, secret, config_map, _, job = documents(out / "learner.yaml")
    (container,) = job["spec"]["template"]["spec"]["containers"]
    assert list(secret["stringData"]) == ["learner.key"]
    variables = [variable["name"].removeprefix("P2P_LABELDP_") for variable in container["env"]]
    assert variables == ["FETCH", "NEW_ROUND", "SHARD_STATUS", "SHARD_LOGS"]
    paths = {mount.get("subPath"): mount["mountPath"] for mount in container["volumeMounts"]}
    return container["args"], {paths[name]: text for name, text in config_map["data"].items()}


@pytest.mark.medium
@pytest.mark.parametrize(
    ("given", "expected"),
    [
        ([], {"quorum": "40", "patience": "86400", "exchange": "30", "closing": "20", "report": "20"}),
        (["patience=0"], {"patience": "0", "join": "300"}),
        (["deadlines.join=7"], {"patience": "86400", "join": "7"}),
        (["deadlines.report=9"], {"patience": "0", "join": "300", "report": "9"}),
        (["quorum=0", "deadlines.exchange=3.5", "deadlines.join=7"], {"quorum": "0", "join": "7", "exchange": "3.5"}),
    ],
)
def test_the_learner_waits_for_all_peers_and_has_long_phases_unless_they_are_given(deployed, given, expected):
    arguments, _ = learner_of(deployed("compose", *SMALL, *(f"--set=exchange.{one}" for one in given)))
    last = dict(re.findall(r"exchange\.(?:deadlines\.)?(\w+)=(\S+)", " ".join(arguments)))
    assert all(float(last[name]) == float(value) for name, value in expected.items())


@pytest.mark.parametrize("platform", ["compose", "k8s"])
def test_the_learner_gets_each_setting_once(deployed, platform):
    arguments, _ = learner_of(deployed(platform, *SMALL, "--set=exchange.deadlines.join=70"))
    keys = [setting.partition("=")[0] for option, setting in pairwise(arguments) if option == "--set"]
    assert {"data.peers", "exchange.deadlines.join"} <= set(keys)
    assert len(keys) == len(set(keys))


def test_the_round_is_closed_by_a_key_that_is_in_no_file(deployed):
    out = deployed("compose")
    [named] = re.findall(r'policy.enrolment_key="(\w+)"', " ".join(learner_of(out)[0]))
    peers = [peer for file in out.glob("secrets/shard-*.json") for peer in read(str(file)).peers]
    for peer in peers:
        assert admission.signer_of(bytes.fromhex(peer.enrolment), Keys(bytes(32))) == (
            bytes.fromhex(named),
            id_of(peer.key),
        )
    texts = (file.read_text(encoding="utf-8") for file in out.rglob("*.*"))
    written = {word for text in texts for word in re.findall(r"\b[0-9a-f]{64}\b", text)}
    assert len(written) > len(peers)
    assert named not in {id_of(word).hex() for word in written}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("weaker", "size", "why"),
    [
        ([], 40, None),
        ([], 37, None),  # three peers never start
        ([], 200, "local epsilon"),
        (["mechanism.tolerated_loss=0"], 40, "local epsilon"),
        (["clusters.minimum_size=3"], 40, "minimum size 3 below 20"),
        (["mechanism.kind=masked_counts"], 40, "mechanism masked_counts instead of resampling"),
    ],
)
def test_the_peers_accept_only_the_planned_cluster_sizes_flips_and_mechanism(deployed, capsys, weaker, size, why):
    out = deployed("compose", "breast-cancer", "--peers", "40", "--shards", "4", "--set=clusters.count=1")
    limits = json.loads((out / "secrets/shard-0.json").read_text())["limits"]
    key, file = str(out / "secrets/learner.key"), str(out / "round.manifest")
    settings = [f"--set={one}" for one in ("data.peers=40", "clusters.count=1", *weaker)]
    assert main(["manifest", "create", "breast-cancer", *settings, "--key", key, "--out", file]) == 0
    options = [f"--{name.replace('_', '-')}={value}" for name, value in limits.items() if value]
    status = main(["manifest", "check", file, "--learner", keys_of(key)[1], "--size", str(size), *options])
    assert status == (why is not None)
    assert (why or "") in capsys.readouterr().out


@pytest.fixture
def table(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_table(tmp_path / "my patients.csv")
    return "my patients.csv", "--label", "diagnosis", "--epsilon", "2"


@pytest.mark.slow
@pytest.mark.parametrize("platform", ["compose", "k8s"])
def test_the_learner_of_a_table_gets_the_same_whatever_the_labels_are(deployed, table, platform):
    first = learner_of(out := deployed(platform, *table))
    out.rename("first")
    header, *rows = Path(table[0]).read_text().splitlines()
    rows = [f"{row.rpartition(',')[0]},{'well' if i % 3 else 'ill'}" for i, row in enumerate(rows)]
    Path(table[0]).write_text("\n".join([header, *rows, ""]))
    arguments, files = learner_of(deployed(platform, *table))
    new_key = re.compile("[0-9a-f]{64}")  # each deployment has its own enrolment key
    assert (new_key.sub("", " ".join(arguments)), files) == (new_key.sub("", " ".join(first[0])), first[1])
    Path("given.public.json").write_text(files[arguments[1]])
    parameters = public_round.read("given.public.json").prepared().deployed_parameters
    assert (parameters.classes, parameters.target_epsilon) == (("ill", "well"), 2.0)


@pytest.mark.medium
@pytest.mark.parametrize(
    ("arguments", "sizes"), [([], [30] * 8), (["--peers", "24"], [1] * 24), (["--set=data.peers=24"], [3] * 8)]
)
def test_without_peers_all_training_rows_are_in_eight_shards(deployed, table, arguments, sizes):
    files = (deployed("compose", *table, *arguments) / "secrets").glob("shard-*.json")
    assert [len(read(str(file)).peers) for file in files] == sizes


def test_a_table_may_have_more_rows_than_a_local_run_has_processes(deployed, table, monkeypatch):
    monkeypatch.setattr("p2p_labeldp.experiment.config_checks.MAX_PROCESSES", 100)
    assert "exchange.quorum=240" in learner_of(deployed("k8s", *table))[0]


@pytest.mark.parametrize(
    "settings",
    [("data.csv=my patients.csv", "data.label=diagnosis"), ("topology.kind=file", "topology.path=edges.txt")],
)
def test_the_learner_needs_no_file_that_a_setting_names(deployed, table, settings):
    Path("edges.txt").write_text("".join(f"{i} {(i + 1) % 40}\n" for i in range(40)))
    arguments, files = learner_of(deployed("compose", *SMALL, *(f"--set={one}" for one in settings)))
    assert list(files) == [arguments[1]] == ["/round.public.json"]
    assert not re.search("patients|edges", " ".join(arguments))


@pytest.mark.slow
@pytest.mark.parametrize(("platform", "program"), [("compose", "docker"), ("k8s", "kubectl")])
def test_the_printed_commands_name_the_written_files_and_a_new_place_for_the_result(table, capsys, platform, program):
    Path("my round-result").mkdir()
    assert main(["deploy", platform, *table, "--shards", "2", "--verbose", "--out", "my round"]) == 0
    out, err = capsys.readouterr()
    steps = numbered_commands(out)
    *run, fetch, verify, predict, clean = steps
    if platform == "k8s":
        *build, folder = run.pop(0)
        assert (build, Path(folder, "Dockerfile").is_file()) == (["docker", "build", "-t", "p2p-labeldp"], True)
    named = {word for command in (*run, clean) for word in command if word.endswith(".yaml")}
    assert named == {str(file) for file in Path("my round").glob("*.yaml") if file.name != "check.yaml"}  # included
    assert {command[0] for command in (*run, fetch, clean)} == {program}
    assert [fetch[-1], verify[-2:], predict[-3:]] == [
        "my round-result-2",
        ["verify", "my round-result-2"],
        ["predict", "my round-result-2", "my round/held-out.csv"],
    ]
    assert re.search("one shard holds up to 5.% of a cluster", err)
    assert main(shlex.split(re.search(r" (plan .* --leaving .*)", out)[1])) == 0


@pytest.mark.medium
def test_the_commands_for_kubernetes_show_the_learners_log_and_do_not_wait_for_a_failed_job(tmp_path, capsys):
    assert main(["deploy", "k8s", *SMALL, "--out", str(tmp_path / "round")]) == 0
    said = capsys.readouterr().out
    assert re.search(r"kubectl logs -f -l app=p2p-learner,\S+ --tail=-1", said)
    assert "--for=jsonpath=.status.conditions job -l app=p2p-learner," in said


def test_two_deployments_in_folders_of_one_name_share_no_volume(deployed):
    (first,) = documents((out := deployed("compose")) / "compose.yaml")
    out.rename(out.with_name("first"))
    (second,) = documents(deployed("compose") / "compose.yaml")
    assert first["name"] != second["name"]
    first_names, second_names = ({volume["name"] for volume in one["volumes"].values()} for one in (first, second))
    assert len(first_names | second_names) == 12


@pytest.mark.parametrize("source", ["by-hand --peers 3", pytest.param("updates --peers 4", marks=pytest.mark.medium)])
def test_no_printed_command_of_compose_deletes_the_record_of_released_labels(tmp_path, capsys, source):
    assert main(["deploy", "compose", *source.split(), "--out", str(tmp_path)]) == 0
    commands = [words[4:] for words in numbered_commands(capsys.readouterr().out) if words[0] == "docker"]
    assert [words[:2] for words in commands] == [["up"], ["cp", "learner:/state/result/."], ["down"]]


def test_compose_shows_only_the_learner_pulls_no_default_image_and_gives_up(deployed):
    usual = os.umask(0o077)
    try:
        out = deployed("compose")
    finally:
        os.umask(usual)
    assert has_mode(out / "round.toml", 0o644)
    for name, service in documents(out / "compose.yaml")[0]["services"].items():
        assert service.get("attach", True) == (name == "learner")
        assert "--quiet" not in service["command"]  # the learner's progress is all that a person sees for minutes
        assert (service["pull_policy"], service["restart"]) == ("never", "on-failure:5")


def test_compose_keeps_the_round_at_sigterm_and_names_the_command_that_ends_it(deployed):
    (document,) = documents(deployed("compose", *SMALL) / "compose.yaml")
    assert all("--no-exit-status" not in service["command"] for service in document["services"].values())
    words = document["services"]["learner"]["command"]
    command = words[words.index("--end-command") + 1]
    assert command == "docker compose -p ${COMPOSE_PROJECT_NAME} kill --signal SIGUSR1 learner"


@pytest.mark.parametrize(("given", "planned"), [((), "malicious"), (("--set=exchange.adversary=curious",), "curious")])
def test_the_hint_plans_for_the_adversary_of_the_deployed_round(tmp_path, capsys, given, planned):
    assert main(["deploy", "k8s", *SMALL, *given, "--verbose", "--out", str(tmp_path / "round")]) == 0
    (hint,) = [line for line in capsys.readouterr().out.splitlines() if "--leaving" in line]
    assert f"--adversary {planned}" in hint
