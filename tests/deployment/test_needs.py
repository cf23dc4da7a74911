"""``deploy`` asks only for what a round needs, names the limits of other systems, and says little else."""

import csv
import dataclasses
from pathlib import Path

import pytest
import yaml
from sklearn.datasets import load_breast_cancer
from support.features import has_mode
from support.soak.kubernetes import write_table

from p2p_labeldp.cli.app import main
from p2p_labeldp.cli.output import next_commands
from p2p_labeldp.deployment import needs
from p2p_labeldp.deployment.shard import read
from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.runtime.processes import machine_limits
from p2p_labeldp.runtime.sockets.http.client import MAX_CLIENT_CONNECTIONS, SPARE_CONNECTIONS

SMALL = ("breast-cancer", "--peers", "40", "--clusters", "1")
TABLE = ("t.csv", "--label", "diagnosis", "--clusters", "2")


@pytest.fixture
def deploy(tmp_path, monkeypatch, capsys):
    """Returns a function that deploys on a machine with so many open files, and returns the lines of stderr."""
    monkeypatch.chdir(tmp_path)
    write_table(Path("t.csv"))
    found = machine_limits.read()

    def run(*arguments, files=20_000, status=0):
        monkeypatch.setattr(
            machine_limits, "read", lambda: dataclasses.replace(found, memory=1 << 36, descriptors=files)
        )
        assert main(["deploy", *arguments, "--out", "round"]) == status
        return [line for line in capsys.readouterr().err.splitlines() if not line.startswith("warning: on Windows")]

    return run


def services():
    return yaml.safe_load(Path("round/compose.yaml").read_text())["services"]


@pytest.mark.medium
def test_the_default_fits_a_hard_limit_of_20000_files_and_doctor_names_the_same_number(deploy, capsys):
    assert not any(line.startswith("warning") for line in deploy("compose", "breast-cancer"))
    (files,) = {service["ulimits"]["nofile"]["hard"] for service in services().values()}
    assert files <= 20_000
    assert main(["doctor", "--peers", "455"]) in (0, 1)
    assert f"and {files:,} open files in each\n" in capsys.readouterr().out


def test_a_lower_hard_limit_is_named_last_and_also_by_doctor(deploy, capsys):
    assert "the hard limit here is 1,024" in deploy("compose", *SMALL, "--shards", "8", files=1024)[-1]
    assert main(["doctor"]) == 0
    assert "short of open files" in capsys.readouterr().out


@pytest.mark.medium
@pytest.mark.parametrize(("adversary", "connection_limits"), [("malicious", 1), ("curious", 2)])
def test_a_shard_has_files_for_all_connections_that_can_be_open(deploy, adversary, connection_limits):
    """Against a curious learner, calls have a limit of their own. A single shard holds both ends of its connections."""
    deploy("compose", "breast-cancer", "--peers", "200", "--shards", "1", "--adversary", adversary)
    (files,) = {service["ulimits"]["nofile"]["hard"] for service in services().values()}
    of_one_limit = MAX_CLIENT_CONNECTIONS + SPARE_CONNECTIONS
    among_peers = 2 * connection_limits * of_one_limit
    from_the_learner = of_one_limit
    assert files > among_peers + from_the_learner + 200 * needs.PEER_FILES


def test_the_learner_of_8000_peers_fits_an_ordinary_node():
    assert needs.learner_mib(8000) < 1024


@pytest.mark.medium
@pytest.mark.parametrize(("shards", "limit", "warned"), [(31, 1024, False), (32, 1024, True), (32, 4096, False)])
def test_more_containers_than_linux_has_neighbours_get_a_warning(deploy, monkeypatch, shards, limit, warned):
    Path("setting").write_text(f"{limit}\n")
    monkeypatch.setattr(needs, "_NEIGHBOUR_SETTING", Path("setting"))
    assert ("gc_thresh3=2112" in deploy("compose", *SMALL, "--shards", str(shards))[-1]) == warned


def test_pods_of_peers_get_the_small_image_if_it_is_named(deploy):
    deploy("k8s", *SMALL, "--shards", "2", "--shard-image", "small:1")
    *_, job = yaml.safe_load_all(Path("round/peers.yaml").read_text())
    assert job["spec"]["template"]["spec"]["containers"][0]["image"] == "small:1"


@pytest.mark.medium
@pytest.mark.parametrize(
    ("arguments", "limit", "shards", "is_noted"),
    [
        ("compose by-hand --peers 31", 1024, 31, False),
        ("compose by-hand --peers 32", 1024, 8, False),
        ("compose by-hand --peers 32", 4096, 32, True),
        ("compose by-hand --peers 32 --memory 9999", 4096, 8, False),  # for another computer
        ("compose by-hand --peers 32 --shards 32", 4096, 32, False),
        ("compose updates --peers 32", 1024, 32, True),
        ("k8s by-hand --peers 32", 1024, 32, True),
    ],
)
def test_the_default_number_of_shards_gets_no_warning(deploy, monkeypatch, arguments, limit, shards, is_noted):
    Path("setting").write_text(f"{limit}\n")
    monkeypatch.setattr(needs, "_NEIGHBOUR_SETTING", Path("setting"))
    said = "\n".join(deploy(*arguments.split()))
    written = Path("round/compose.yaml" if arguments.startswith("compose") else "round/peers.yaml")
    assert f" peers in {shards} " in written.read_text().partition("\n")[0]
    assert "neighbours" not in said
    assert ("a container of its own; --shards 8" in said) == is_noted


@pytest.mark.medium
@pytest.mark.parametrize(
    ("arguments", "shards", "is_warned"),
    [
        ("compose --peers 60 --memory 9999 --set mechanism.kind=masked_counts", 20, False),
        ("k8s --set data.peers=60 --set mechanism.tolerated_loss=0.1", 10, False),
        ("compose --peers 60 --memory 900 --set mechanism.kind=masked_counts", 8, True),
        ("compose --peers 60 --shards 8 --set mechanism.kind=masked_counts", 8, True),
    ],
)
def test_the_default_has_the_shards_that_the_loss_of_one_needs_if_they_fit(deploy, arguments, shards, is_warned):
    said = "\n".join(deploy(*arguments.split(), "breast-cancer"))
    written = Path("round/compose.yaml" if arguments.startswith("compose") else "round/peers.yaml")
    assert f" peers in {shards} " in written.read_text().partition("\n")[0]
    assert ("one shard holds" in said) == is_warned


def test_too_little_memory_for_the_usual_shards_does_not_lead_to_more_of_them(deploy):
    deploy("compose", "by-hand", "--peers", "12", "--memory", "500")
    assert len(services()) == 1 + 8


def test_centres_that_are_too_large_for_a_config_map_are_refused(deploy, monkeypatch):
    monkeypatch.setattr("p2p_labeldp.deployment.kubernetes.peers", lambda *_, **__: [])  # Secrets have the same limit
    monkeypatch.setattr("p2p_labeldp.deployment.kubernetes.SECRET_BYTES", 1000)
    assert "a ConfigMap can have 1000; use fewer clusters" in deploy("k8s", *TABLE, status=2)[-1]
    assert not Path("round").exists()


def test_held_out_rows_are_exactly_the_labelled_rows_without_a_peer(deploy):
    header, *lines = Path("t.csv").read_text().splitlines()
    Path("t.csv").write_text("\n".join([header, "50,120.5,east,", *lines]))
    assert any(f"{Path('round/held-out.csv')} with all columns" in line for line in deploy("compose", *TABLE))
    held_out = Path("round/held-out.csv")
    assert has_mode(held_out, 0o600)
    names, *rows = csv.reader(held_out.read_text().splitlines())
    peers = [peer.example for file in Path("round/secrets").glob("shard-*") for peer in read(str(file)).peers]
    found = [(*one.features[:2], one.label) for one in peers] + [(float(a), float(b), label) for a, b, _, label in rows]
    assert (",".join(names), len(rows)) == (header, 60)
    assert sorted(found) == sorted((float(a), float(b), label) for a, b, _, label in csv.reader(lines))


def test_the_note_on_held_out_rows_counts_the_rows_of_a_smaller_round(deploy):
    said = "\n".join(deploy("compose", *TABLE, "--peers", "40", "--shards", "2"))
    assert "40 of 300 labelled rows get a peer. Another 20% are in" in said


def test_many_notes_on_columns_become_one_line_and_the_warning_comes_last(deploy):
    header, *lines = Path("t.csv").read_text().splitlines()
    values = [
        [int(line.partition(",")[0]) + i * j % 7 + 1000 * (j == 8) for j in range(9)] for i, line in enumerate(lines)
    ]
    gaps = [",".join("" if i % 20 == j else str(one) for j, one in enumerate(row)) for i, row in enumerate(values)]
    names = ",".join([*"abcdefgh", "zip"])
    Path("t.csv").write_text("\n".join(map(",".join, zip([names, *gaps], [header, *lines], strict=True))))
    said = deploy("compose", *TABLE, "--shards", "2", "--keep", "zip")
    assert said[2].startswith("note: public columns: a, b, c, ")
    assert "'zip' may identify a person" in said[1]  # after the note that the classes become public
    assert said[-1].startswith("warning: one shard holds")
    assert len(said) == 6  # the other two are on held-out rows, and on the columns that the clusters mix


def test_in_our_images_no_hint_names_a_path_of_the_container(monkeypatch):
    assert "P2P_LABELDP_CONTAINER=1" in (Path(__file__).parents[2] / "configs/deploy/Dockerfile").read_text()
    monkeypatch.setenv("P2P_LABELDP_CONTAINER", "1")
    (hint,) = next_commands.of_saved_run("/state/result").parts
    assert "fetch it with `docker compose cp`" in hint


def test_the_learners_answer_fits_into_80_columns_beside_its_name(deploy, monkeypatch, capsys):
    deploy("compose", "by-hand", "--peers", "3")
    monkeypatch.setenv("COLUMNS", services()["learner"]["environment"]["COLUMNS"])
    answer = [layout.TextSection("Model", ["a word " * 30])]
    layout.show(answer)
    assert capsys.readouterr().out.count("\n") == 1  # outside our images, a pipe gets whole paragraphs
    monkeypatch.setenv("P2P_LABELDP_CONTAINER", "1")
    layout.show(answer)
    assert max(len(f"learner-1  | {line}") for line in capsys.readouterr().out.splitlines()) <= 80


def test_the_image_keeps_the_ledger_of_the_dialogue_on_its_volume():
    dockerfile = (Path(__file__).parents[2] / "configs/deploy/Dockerfile").read_text()
    assert " XDG_STATE_HOME=/state " in dockerfile
    assert "VOLUME /state\n" in dockerfile


def test_bundled_data_have_held_out_rows_too(deploy):
    deploy("compose", "by-hand", "--peers", "3")
    names, *rows = csv.reader(Path("round/held-out.csv").read_text().splitlines())
    data = load_breast_cancer()
    labels = dict(zip(map(tuple, data.data), data.target_names[data.target], strict=True))
    assert (names, len(rows)) == ([*(f"x{i}" for i in range(30)), "label"], 114)
    assert all(labels[tuple(map(float, features))] == label for *features, label in rows)
