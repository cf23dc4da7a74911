"""A malicious directory gives one error line quickly, and never passes as a guarantee."""

import json
import os
import shutil
from hashlib import sha256

import msgspec
import pytest
from support.features import needs
from support.results.signed_runs import CONFIG, play, receipt_of, sign, write
from support.results.verdicts import FILES

from p2p_labeldp.accounting import planning
from p2p_labeldp.config import Mechanism
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.protocol.round_outcome import CollectedRoster
from p2p_labeldp.results.round_guarantees import of_clusters, of_views
from p2p_labeldp.results.statement import Engine, Status, content, untrusted_files, verify


@pytest.fixture(scope="module")
def kept(tmp_path_factory, round_of):
    """Scene and directory of a round with real keys."""
    scene, run = play(round_of, engine=Engine.DEPLOYMENT)
    return scene, write(run, tmp_path_factory.mktemp("kept") / "one")


@pytest.fixture
def one(kept, tmp_path):
    """A copy of the directory that the test can change."""
    scene, directory = kept
    return scene, shutil.copytree(directory, tmp_path / "one")


def stated(directory):
    return content.from_file((directory / "guarantee.json").read_bytes()).statement


def texts(verdict, status=Status.FAILED):
    return {check.name: check.text for check in verdict.checks if check.status is status}


@pytest.mark.parametrize("name", FILES)
@needs("named pipes in folders")
def test_only_regular_files_are_read(one, name):
    """Reading a pipe without a writer would block, and reading a device might never end."""
    _, directory = one
    assert verify(directory).holds
    (directory / name).rename(directory.parent / "elsewhere")
    os.mkfifo(directory / name)
    with pytest.raises(ConfigurationError, match="Not a regular file"):
        verify(directory)
    (directory / name).unlink()
    (directory / name).symlink_to("/dev/zero")
    with pytest.raises(ConfigurationError, match="Not a regular file"):
        verify(directory)
    (directory / name).unlink()
    (directory / name).symlink_to(directory.parent / "elsewhere")  # the control
    assert verify(directory).holds


@pytest.mark.parametrize("name", FILES)
@needs("files with holes")
def test_a_huge_sparse_file_is_refused(one, name):
    _, directory = one
    os.truncate(directory / name, 1 << 40)
    with pytest.raises(ConfigurationError):
        verify(directory)


def test_an_endless_line_is_split(tmp_path):
    (tmp_path / "long").write_bytes(b"a\n" + b"b" * (untrusted_files.MAX_LINE_BYTES + 1))
    with untrusted_files.opened(tmp_path / "long") as file:
        assert [len(line) for line in untrusted_files.lines_of(file)] == [2, untrusted_files.MAX_LINE_BYTES, 1]


def test_a_deeply_nested_configuration_fails(one):
    scene, directory = one
    deep = b"[" * 200_000
    (directory / "config.json").write_bytes(deep)
    sign(msgspec.structs.replace(stated(directory), config_hash=sha256(deep).hexdigest()), directory, learner(scene))
    assert texts(verify(directory))["config.json"].startswith("is not a configuration")


def learner(scene):
    return scene.collector._keys


@pytest.mark.parametrize(
    ("change", "complaint"),
    [
        ({"mechanism": Mechanism(kind="uniform_rr", target_epsilon=0.1)}, "uniform_rr needs the population engine"),
        ({"exchange": "permute"}, "permute needs the population engine"),
        ({}, ""),
    ],
)
def test_central_mechanisms_fail_for_engines_with_peers(one, change, complaint):
    scene, directory = one
    sign(msgspec.structs.replace(stated(directory), **change), directory, learner(scene))
    assert complaint in texts(verify(directory / "guarantee.json")).get("terms", "")
    assert bool(complaint) == ("terms" in texts(verify(directory / "guarantee.json")))


def test_with_the_file_alone_the_cluster_size_is_not_checked(one):
    """A learner states that each cluster had 30 members. Only the rosters contradict it."""
    scene, directory = one
    honest, own = stated(directory), receipt_of(scene, directory, 0)
    size = 30
    rosters = [
        CollectedRoster(
            cluster.id,
            size,
            cluster.flip_probability,
            planning.roster_delta(size),
            planning.holding_minimum(size, honest.mechanism.tolerated_loss),
        )
        for cluster in honest.clusters
    ]
    found = of_clusters(rosters, CONFIG, 2)
    larger = [
        msgspec.structs.replace(
            cluster,
            size=size,
            delta=roster.delta,
            holding_minimum=roster.holding_minimum,
            epsilon=new.epsilon,
            local_epsilon=new.local_epsilon,
        )
        for cluster, roster, new in zip(honest.clusters, rosters, found, strict=True)
    ]
    lie = msgspec.structs.replace(honest, clusters=larger, views=of_views(rosters, found, CONFIG, 2))
    sign(lie, directory, learner(scene))
    verdict = verify(directory / "guarantee.json", receipt=own)
    assert verdict.holds
    assert (
        "if it follows the protocol, if the cluster was as large as stated;" in texts(verdict, Status.OK)["own receipt"]
    )
    assert {"rosters", "sizes"} <= set(texts(verify(directory, receipt=own)))
    sign(honest, directory, learner(scene))  # the control
    verdict = verify(directory, receipt=own)
    assert verdict.holds
    assert "as large as stated" not in texts(verdict, Status.OK)["own receipt"]


def test_a_number_too_large_for_a_float_is_refused(one):
    _, directory = one
    document = json.loads((directory / "guarantee.json").read_text())
    for number in ("1e400", "-1e400", "NaN", "1" * 5000):
        document["statement"]["clusters"][0]["epsilon"] = "here"
        (directory / "guarantee.json").write_text(json.dumps(document).replace('"here"', number))
        with pytest.raises(ConfigurationError):
            verify(directory)
