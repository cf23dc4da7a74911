"""A changed statement, or one with another signer, fails. The unchanged statement is the control."""

import copy
import functools
import json
import shutil

import msgspec
import pytest
from msgspec.structs import replace
from support.results.signed_runs import with_first_cluster
from support.results.verdicts import STRANGER, failed_checks, failures, is_refused

from p2p_labeldp.crypto.envelope import OVERHEAD_BYTES
from p2p_labeldp.crypto.identity import PUBLIC_BYTES
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.protocol.report import RECEIPT_KIND
from p2p_labeldp.results.statement import (
    Engine,
    content,
    directory_checks,
    verify,
)


def leaves(value, path=()):
    """Yields the path and the value of each number, string, boolean and null in a JSON document."""
    if isinstance(value, dict | list):
        items = value.items() if isinstance(value, dict) else enumerate(value)
        for key, inner in items:
            yield from leaves(inner, (*path, key))
    else:
        yield path, value


def similar_value(value):
    """Returns another value that is plausible in the same field."""
    if isinstance(value, bool):
        return not value
    if isinstance(value, int):
        return value + 1
    if isinstance(value, float):
        return value * (1 - 1e-6) if value else 1e-6
    if isinstance(value, str) and len(value) >= 64 and set(value) <= set("0123456789abcdef"):
        other_digit = "1" if value.endswith("0") else "0"
        return value[:-1] + other_digit
    alternatives = {None: 1, "inf": 5.0, "processes": "deployment", "deployment": "processes", "malicious": "curious"}
    return alternatives.get(value, f"{value}x")


def forgeries(document):
    """Yields the path of each field, with a copy of the document in which only that field is changed."""
    for path, value in leaves(document):
        forged = copy.deepcopy(document)
        parent = forged
        for key in path[:-1]:
            parent = parent[key]
        parent[path[-1]] = similar_value(value)
        yield path, forged


def unnoticed_changes(directory):
    """Changes each field of ``guarantee.json`` in turn, and returns the paths of those with which the run passes."""
    file = directory / content.NAME
    honest = json.loads(file.read_text())
    unnoticed = []
    for path, forged in forgeries(honest):
        file.write_text(json.dumps(forged))
        if not is_refused(directory):
            unnoticed.append(path)
    file.write_text(json.dumps(honest))
    return unnoticed


@pytest.fixture
def read_once(monkeypatch):
    """Parses the other files of a run only once, for tests that change nothing but its statement."""
    monkeypatch.setattr(directory_checks, "read", functools.cache(directory_checks.read))


# Fields


@pytest.mark.slow
def test_each_changed_field_fails(saved, read_once):
    fields = list(leaves(json.loads(saved.file.read_text())))
    assert len(fields) > 60
    assert unnoticed_changes(saved.directory) == []
    assert not is_refused(saved.directory)


@pytest.mark.slow
def test_each_changed_field_fails_even_if_the_learner_signs_it(saved, read_once):
    """A malicious learner can sign any statement, so the other files have to reveal the change."""
    honest = json.loads(saved.file.read_text())["statement"]
    for path, forged in forgeries(honest):
        try:
            statement = msgspec.convert(forged, content.Statement, strict=False)
        except msgspec.ValidationError, ConfigurationError:  # not a possible value
            continue
        saved.file.write_text(content.to_file(statement, saved.learner_keys))
        assert is_refused(saved.directory), path

    saved.sign_statement()
    assert not is_refused(saved.directory)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["virtual", "population", "cluster_rr", "without a seed"])
def test_each_changed_field_of_an_unsigned_statement_fails(unsigned_run, tmp_path, name, read_once):
    directory = shutil.copytree(unsigned_run(name), tmp_path / "run")
    assert unnoticed_changes(directory) == []
    assert not is_refused(directory)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("change", "check"),
    [
        ({"epsilon": 0.5}, "epsilons"),
        ({"local_epsilon": 0.5}, "epsilons"),
        ({"delta": 1e-6}, "deltas"),
        ({"holding_minimum": 2}, "holding minima"),
        ({"flip_probability": 0.3}, "flips"),
        ({"size": 100}, "deltas"),
        ({"size": 10**9}, "terms"),
        ({"size": 1}, "deltas"),
        ({"flip_probability": 2.0}, "flips"),
        ({"flip_probability": None}, "epsilons"),
    ],
)
def test_a_false_number_fails_with_the_file_alone(saved, change, check):
    forged = with_first_cluster(saved.statement, **change)
    saved.sign_statement(clusters=forged.clusters)
    assert check in failed_checks(saved.file)


@pytest.mark.medium
@pytest.mark.parametrize(
    "change", [{"epsilon": 1e-3}, {"delta": 0.0}, {"method": "exact: believe me"}, {"view": "all"}]
)
def test_a_false_view_fails_with_the_file_alone(saved, change):
    for position, honest_view in enumerate(saved.statement.views):
        views = list(saved.statement.views)
        views[position] = replace(honest_view, **change)
        if views[position] != honest_view:  # the delta of the local guarantee is 0 anyway
            saved.sign_statement(views=views)
            assert failed_checks(saved.file) == {"views"}


def test_a_missing_or_additional_view_fails_with_the_file_alone(saved):
    honest_views = saved.statement.views
    for views in (honest_views[1:], honest_views[:-1], [*honest_views, honest_views[0]]):
        saved.sign_statement(views=views)
        assert failed_checks(saved.file) == {"views"}

    saved.sign_statement()
    assert failed_checks(saved.file) == set()


# The signature


def test_a_field_that_is_changed_after_signing_fails(saved):
    document = json.loads(saved.file.read_text())
    document["statement"]["peers"] += 1
    saved.file.write_text(json.dumps(document))
    assert failed_checks(saved.file) == {"signature"}


def test_another_signer_fails_if_the_learner_is_known(saved):
    """Without the learner's id, a file with another signer passes. Therefore users should give the id."""
    learner = saved.scene.learner.hex()
    receipt = saved.receipt_of(0)
    assert failed_checks(saved.directory, learner=learner, receipt=receipt) == set()

    saved.sign_statement(keys=STRANGER, learner=STRANGER.peer_id.hex())
    assert failed_checks(saved.file) == set()
    assert failed_checks(saved.file, learner=learner) == {"signature"}
    assert failed_checks(saved.file, receipt=receipt) == {"own receipt"}
    assert failed_checks(saved.directory) == {"manifest"}  # the evidence has the learner's signature


def test_a_signer_that_is_not_the_stated_learner_fails(saved):
    saved.sign_statement(keys=STRANGER)
    assert failed_checks(saved.file) == {"signature"}


@pytest.mark.parametrize(("kind", "expected_failures"), [(RECEIPT_KIND, {"signature"}), (content.KIND, set())])
def test_a_signature_of_another_message_kind_fails(saved, kind, expected_failures):
    envelope = saved.learner_keys.sign(kind, content._canonical(content._plain(saved.statement)))
    document = json.loads(saved.file.read_text())
    document["signature"] = envelope[1 + PUBLIC_BYTES : OVERHEAD_BYTES].hex()
    saved.file.write_text(json.dumps(document))
    assert failed_checks(saved.directory) == expected_failures


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        ({}, "not by the stated learner"),
        ({"learner": None}, "the learner must sign"),
        ({"learner": None, "unsigned_because": "lost"}, "the learner must sign"),
        ({"learner": None, "unsigned_because": "lost", "engine": Engine.VIRTUAL}, "reason for no signature is wrong"),
    ],
)
def test_a_statement_with_a_removed_signature_fails(saved, change, reason):
    statement = replace(saved.statement, **change)
    saved.file.write_text(content.to_file(statement, keys=None))
    assert reason in failures(verify(saved.directory).checks)["signature"]


def test_the_layout_of_the_file_does_not_matter(saved):
    document = json.loads(saved.file.read_text())
    saved.file.write_text(json.dumps(document, sort_keys=True))
    assert not is_refused(saved.directory)
