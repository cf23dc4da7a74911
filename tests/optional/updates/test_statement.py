"""``verify`` refuses a false guarantee of private updates, even if the learner has signed it."""

import json
import math
import shutil
from hashlib import sha256

import numpy as np
import pytest
from msgspec.structs import replace
from support.results.verdicts import STRANGER, failures
from support.rounds.hand_driven_updates import LEARNER, RUN_KEYS

from p2p_labeldp.config.changes import parsed
from p2p_labeldp.config.entry_points import ENTRY_POINTS
from p2p_labeldp.config.resolver import resolve
from p2p_labeldp.config.sources import WITHOUT_DATA
from p2p_labeldp.optional.updates import public_run, saved_run, shared_result
from p2p_labeldp.optional.updates.engines.interface import TrainedModel
from p2p_labeldp.optional.updates.protocol.manifest import open_federation, sign_manifest
from p2p_labeldp.optional.updates.public_rows import PublicRows
from p2p_labeldp.optional.updates.statement import COVERED, EVIDENCE, RESULT, verify
from p2p_labeldp.results.run_directory import RunDirectory
from p2p_labeldp.results.statement import Engine, content


@pytest.fixture(scope="module")
def honest_directory(tmp_path_factory):
    """The files of a deployed learner. No guarantee depends on the model, so no round has to be run."""
    settings = ["data.peers=8", "updates.sampling_rate=1", "updates.rounds=2", "updates.budget=1000"]
    resolved = resolve(WITHOUT_DATA, map(parsed, settings), ENTRY_POINTS["learner"])
    rows = PublicRows.of_arrays(np.eye(2), None, classes=["a", "b"])
    run = public_run.of_public_rows(resolved, rows)
    parameters = run.parameters()
    model = TrainedModel(parameters=(0.0, 0.0, 0.0), cohorts=(8, 8), participations={}, complete=True)
    finished = shared_result.finished(run.config, rows, parameters, model, engine=Engine.DEPLOYMENT, seed=None)

    manifest = parameters.manifest(run_key=RUN_KEYS.sealing_public, opened=0.0)
    directory = tmp_path_factory.mktemp("honest")
    saved_run.save(finished, RunDirectory(directory), keys=LEARNER, manifest=sign_manifest(manifest, LEARNER))
    return directory


@pytest.fixture
def directory(honest_directory, tmp_path):
    return shutil.copytree(honest_directory, tmp_path / "run")


@pytest.fixture
def statement(directory):
    """The fields of the honest statement, which the test can change."""
    return json.loads((directory / content.NAME).read_text())["statement"]


def sign_statement(statement, directory, keys=LEARNER):
    (directory / content.NAME).write_text(content.signed_text(statement, keys))


def replace_manifest(directory, keys=LEARNER, **changes):
    """Puts another signed manifest into the evidence, and returns the id of its run."""
    file = directory / EVIDENCE
    envelope = bytes.fromhex(json.loads(file.read_text())["manifest"])
    manifest = open_federation(envelope, keys=LEARNER, learner=LEARNER.peer_id).manifest
    forged = sign_manifest(replace(manifest, **changes), keys)
    file.write_text(json.dumps({"manifest": forged.hex()}))
    return sha256(forged).hexdigest()


def failures_of(path, **options):
    return failures(verify(path, **options).checks)


def test_an_honest_run_passes_also_if_it_is_signed_again(directory, statement):
    statement["run"] = replace_manifest(directory)
    sign_statement(statement, directory)
    assert verify(directory, learner=LEARNER.peer_id.hex()).private


def test_a_seed_or_an_infinite_epsilon_ends_the_claim_of_privacy(directory):
    honest = verify(directory).statement
    assert not replace(honest, seed=0).claims_privacy
    assert not replace(honest, central=replace(honest.central, epsilon=math.inf)).claims_privacy


def test_the_signer_must_be_both_the_expected_and_the_stated_learner(directory, statement):
    assert list(failures_of(directory, learner=STRANGER.peer_id.hex())) == ["signature"]
    sign_statement(statement, directory, keys=STRANGER)
    assert list(failures_of(directory)) == ["signature"]


@pytest.mark.parametrize(
    ("guarantee", "check"), [("central", "central"), ("changed_row", "central"), ("local", "local")]
)
@pytest.mark.parametrize("field", ["epsilon", "delta", "adversary", "compares"])
def test_a_guarantee_that_does_not_follow_from_the_parameters_fails(directory, statement, guarantee, check, field):
    stated = statement[guarantee]
    false_values = {
        "epsilon": 0.9999 * stated["epsilon"],
        "delta": 1e-12,
        "adversary": "anyone",
        "compares": "any runs",
    }
    stated[field] = false_values[field]
    sign_statement(statement, directory)
    assert list(failures_of(directory / content.NAME)) == [check]


def test_a_finite_epsilon_without_noise_fails(directory, statement):
    sign_statement(statement | {"sigma": 0.0}, directory)
    assert "epsilon inf" in failures_of(directory / content.NAME)["central"]


@pytest.mark.parametrize("name", COVERED)
def test_a_changed_or_missing_file_fails(directory, name):
    file = directory / name
    file.write_bytes(file.read_bytes() + b" ")
    assert failures_of(directory) == {name: "differs from the file that was stated"}
    file.unlink()
    assert "cannot be read" in failures_of(directory)[name]


@pytest.mark.parametrize(
    ("section", "field"),
    [
        ("central", "epsilon"),
        ("central", "delta"),
        ("central", "epsilon_changed_row"),
        ("local", "epsilon"),
        (None, "seed"),
        (None, "peers"),
        (None, "pipeline"),
    ],
)
def test_a_result_that_claims_something_else_fails_even_with_the_right_digest(directory, statement, section, field):
    file = directory / RESULT
    result = json.loads(file.read_text())
    fields = result if section is None else result[section]
    fields[field] = 0
    file.write_text(json.dumps(result))
    statement["files"][RESULT] = sha256(file.read_bytes()).hexdigest()
    sign_statement(statement, directory)
    assert failures_of(directory) == {RESULT: "has other guarantees than the statement"}


@pytest.mark.parametrize(
    ("field", "value"),
    [
        ("population", 9),
        ("sampling_rate", 0.9),
        ("rounds", 3),
        ("projection", 99.0),
        ("sigma", 0.0),
        ("epsilon_direction", 3.5),
        ("epsilon_magnitude", 3.5),
        ("budget", 2000.0),
        ("budget", None),
    ],
)
def test_each_parameter_must_be_the_one_that_the_peers_were_told(directory, statement, field, value):
    statement["run"] = replace_manifest(directory, **{field: value})
    sign_statement(statement, directory)
    assert failures_of(directory) == {"manifest": f"{field} not as stated"}


def test_the_manifest_of_another_run_fails(directory):
    replace_manifest(directory, nonce=b"n" * 16)
    assert failures_of(directory) == {"manifest": "belongs to another run"}


def test_the_manifest_of_another_signer_fails(directory, statement):
    statement["run"] = replace_manifest(directory, keys=STRANGER)
    sign_statement(statement, directory)
    assert "has no manifest of this learner" in failures_of(directory)["manifest"]


def test_a_signed_statement_without_evidence_fails(directory):
    (directory / EVIDENCE).unlink()
    assert "has no manifest of this learner" in failures_of(directory)["manifest"]
