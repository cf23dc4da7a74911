"""A statement with its own files passes. It fails if any file is changed."""

import dataclasses
import shutil
from hashlib import sha256

import pytest
from msgspec.structs import replace
from support.results.signed_runs import PEERS, run_signed_round
from support.results.verdicts import FILES, STRANGER, failed_checks, is_refused, statuses

from p2p_labeldp import events
from p2p_labeldp.errors import ConfigurationError, PrivacyError
from p2p_labeldp.events import Accepted, Asked, Ended, Listed, Signed
from p2p_labeldp.experiment import save_run
from p2p_labeldp.results.result import from_json, with_codes
from p2p_labeldp.results.run_directory import claimed
from p2p_labeldp.results.statement import (
    CheckStatus,
    Engine,
    verify,
)

CHECKS_OF_STATEMENT = ["signature", "terms", "deltas", "holding minima", "flips", "epsilons", "views", "rule"]
CHECKS_OF_FILES = ["config.json", "result.json", "facts", "sizes", "reports", "outcomes", "noisy.csv", "who asked whom"]
CHECKS_OF_EVIDENCE = ["manifest", "rosters", "receipts"]


def digest_of(file):
    return sha256(file.read_bytes()).hexdigest()


# Valid runs


def test_a_signed_round_passes_every_check(saved):
    assert {path.name for path in saved.directory.iterdir()} == {*FILES, "README.txt"}
    verdict = verify(saved.directory, learner=saved.scene.learner.hex())
    assert verdict.holds

    passed = dict.fromkeys(CHECKS_OF_STATEMENT + CHECKS_OF_FILES + CHECKS_OF_EVIDENCE + ["effects"], CheckStatus.OK)
    assert statuses(verdict) == passed | dict.fromkeys(["other files", "coins"], CheckStatus.UNCHECKED)


def test_a_run_is_private_only_if_it_passes_and_has_no_seed(local_round, unsigned_run):
    assert verify(local_round.file).private
    assert not verify(local_round.file, learner=STRANGER.peer_id.hex()).private
    assert not verify(unsigned_run("uniform_rr")).private


@pytest.mark.medium
@pytest.mark.parametrize("adversary", ["malicious", pytest.param(None, marks=pytest.mark.slow)])
@pytest.mark.parametrize("engine", [Engine.PROCESSES, Engine.DEPLOYMENT])
@pytest.mark.parametrize("lost_peers", [5, PEERS])
def test_peers_without_a_report_need_no_receipt(tmp_path, lost_peers, engine, adversary):
    saved = run_signed_round(tmp_path, engine=engine, adversary=adversary, lost=range(lost_peers))
    assert verify(saved.directory).holds
    assert saved.statement.reports < PEERS
    assert len(saved.statement.receipts) == saved.statement.reports


@pytest.mark.slow
def test_an_unsigned_round_passes_and_lists_what_was_not_checked(unsigned_directory):
    assert not (unsigned_directory / "evidence.json").exists()
    verdict = verify(unsigned_directory)
    assert verdict.holds

    unchecked = {check.name for check in verdict.checks if check.status is CheckStatus.UNCHECKED}
    assert {"signature", "receipts", "coins"} <= unchecked
    assert ("sizes" in unchecked) == (verdict.statement.engine is Engine.POPULATION)
    assert "signature" in failed_checks(unsigned_directory, learner="0" * 64)


def test_the_file_alone_passes_and_lists_what_was_not_checked(saved):
    status_by_check = statuses(verify(saved.file))
    for check in ("signature", "epsilons", "views"):
        assert status_by_check[check] is CheckStatus.OK
    for check in ("facts", "receipts"):
        assert status_by_check[check] is CheckStatus.UNCHECKED


def test_the_file_has_no_peer_names_and_no_digest_of_the_reports(saved):
    text = saved.file.read_text()
    for peer_id in saved.scene.ids:
        assert peer_id.hex()[: events.SHORT_ID] not in text
    assert digest_of(saved.directory / "noisy.csv") not in text
    assert digest_of(saved.directory / "facts.jsonl") in text  # the control


# Changed events


def first_event(saved, kind):
    return next(event for event in saved.run.facts if isinstance(event, kind))


def failures_after_replacing(saved, event, replacements):
    """Replaces an event by a list of others, has the learner state the new digest, and returns the failed checks."""
    file = saved.directory / "facts.jsonl"
    lines = file.read_bytes().splitlines(keepends=True)
    position = lines.index(events.encode(event) + b"\n")
    lines[position] = events.encode_lines(replacements)
    file.write_bytes(b"".join(lines))
    failures_with_old_digest = failed_checks(saved.directory)

    saved.sign_statement(facts=digest_of(file))
    remaining_failures = failed_checks(saved.directory)
    assert "facts" not in remaining_failures
    assert failures_with_old_digest == remaining_failures | {"facts"}
    return remaining_failures


def test_the_time_of_an_event_is_covered_only_by_the_digest(saved):
    """This is the control of the next tests."""
    report = first_event(saved, Accepted)
    assert failures_after_replacing(saved, report, [replace(report, at=report.at + 1)]) == set()


@pytest.mark.parametrize(
    ("kind", "change", "checks"),
    [
        (Accepted, {"label": 7}, {"reports", "noisy.csv"}),
        (Accepted, {"peer": "f" * 64}, {"reports", "receipts"}),
        (Signed, {"flip_probability": 0.2}, {"sizes"}),
        (Signed, {"size": 50}, {"sizes"}),
    ],
)
def test_a_changed_event_fails(saved, kind, change, checks):
    event = first_event(saved, kind)
    assert checks <= failures_after_replacing(saved, event, [replace(event, **change)])


@pytest.mark.parametrize(("kind", "checks"), [(Listed, {"sizes", "rosters"}), (Signed, {"sizes"})])
def test_a_removed_member_or_roster_fails(saved, kind, checks):
    assert checks <= failures_after_replacing(saved, first_event(saved, kind), [])


def test_a_removed_report_fails(saved):
    checks = {"reports", "noisy.csv", "receipts"}
    if saved.statement.engine is Engine.DEPLOYMENT:  # there the outcomes follow from the reports
        checks.add("outcomes")
    assert checks <= failures_after_replacing(saved, first_event(saved, Accepted), [])


def test_a_repeated_report_fails(saved):
    report = first_event(saved, Accepted)
    assert "reports" in failures_after_replacing(saved, report, [report, report])


def test_a_report_with_the_other_label_fails(saved):
    report = first_event(saved, Accepted)
    forged = replace(report, label=1 - report.label)
    assert failures_after_replacing(saved, report, [forged]) == {"noisy.csv"}


def test_a_saved_selection_fails(saved):
    report = first_event(saved, Accepted)
    selection = Asked(peer=report.peer, mate=1)
    assert failures_after_replacing(saved, report, [report, selection]) == {"who asked whom"}


def test_false_outcomes_fail(local_round, tmp_path):
    saved = local_round.copy_to(tmp_path / "round")
    end = first_event(saved, Ended)
    forged = replace(end, outcome=events.Outcome.FAILED)
    assert failures_after_replacing(saved, end, [forged]) == {"outcomes"}


# Changed files


@pytest.mark.medium
@pytest.mark.parametrize(
    ("name", "checks"),
    [("evidence.json", {"manifest"}), ("facts.jsonl", {"facts"}), ("guarantee.json", {"facts", "manifest"})],
)
def test_a_file_of_another_round_fails(local_round, other_round, tmp_path, name, checks):
    assert not is_refused(other_round.directory)
    mixed = local_round.copy_to(tmp_path / "mixed").directory
    shutil.copy(other_round.directory / name, mixed)
    assert checks <= failed_checks(mixed)


def test_the_reports_of_another_round_pass_only_if_they_are_the_same(local_round, other_round, tmp_path):
    mixed = local_round.copy_to(tmp_path / "mixed").directory
    shutil.copy(other_round.directory / "noisy.csv", mixed)
    reports_differ = digest_of(mixed / "noisy.csv") != digest_of(local_round.directory / "noisy.csv")
    assert is_refused(mixed) == reports_differ


@pytest.mark.parametrize("name", ["config.json", "result.json"])
def test_a_file_with_another_flip_probability_fails(local_round, tmp_path, name):
    directory = local_round.copy_to(tmp_path / "round").directory
    file = directory / name
    file.write_text(file.read_text().replace("0.1", "0.2"))
    assert failed_checks(directory) == {name}


def test_a_signed_statement_without_evidence_fails(saved):
    (saved.directory / "evidence.json").unlink()
    assert failed_checks(saved.directory) == {"receipts"}


@pytest.mark.medium
def test_an_unsigned_statement_with_evidence_fails(saved, unsigned_run, tmp_path):
    directory = shutil.copytree(unsigned_run("virtual"), tmp_path / "unsigned")
    assert not is_refused(directory)
    shutil.copy(saved.directory / "evidence.json", directory)
    assert failed_checks(directory) == {"receipts"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "stored", "forged", "check"),
    [
        ("virtual", '"method_code": "local"', '"method_code": "exact"', "views"),
        ("cluster_rr", '"method_code": "bound"', '"method_code": "exact"', "views"),
        ("virtual", '"epsilon_at_learner_delta": 0.0', '"epsilon_at_learner_delta": 0.5', "views"),
        ("permutation", '"mechanism": "permute"', '"mechanism": "resampling"', "result.json"),
    ],
)
def test_an_unsigned_code_must_agree_with_the_statement(unsigned_run, tmp_path, name, stored, forged, check):
    directory = shutil.copytree(unsigned_run(name), tmp_path / name)
    assert "method_code" not in (directory / "guarantee.json").read_text()
    file = directory / "result.json"
    file.write_text(file.read_text().replace(stored, forged))
    assert failed_checks(directory) == {check}


@pytest.mark.slow
def test_the_codes_of_a_result_are_those_that_the_words_of_its_methods_gave(unsigned_directory):
    result = from_json((unsigned_directory / "result.json").read_bytes())
    assert result.mechanism is not None
    views_without_codes = [replace(view, method_code=None) for view in result.views]
    assert with_codes(replace(result, views=views_without_codes)) == result


# Invalid input


@pytest.mark.parametrize("name", ["evidence.json", "facts.jsonl", "guarantee.json", "result.json"])
def test_a_damaged_file_that_other_checks_need_is_invalid_input(saved, name):
    (saved.directory / name).write_text("{")
    with pytest.raises(ConfigurationError):
        verify(saved.directory)


@pytest.mark.parametrize("name", ["config.json", "noisy.csv"])
def test_any_other_damaged_file_fails_its_own_check(saved, name):
    (saved.directory / name).write_text("{")
    assert failed_checks(saved.directory) == {name}


def test_a_directory_without_a_statement_is_invalid_input(saved):
    saved.file.unlink()
    with pytest.raises(ConfigurationError, match=r"guarantee\.json' cannot be read: No such file"):
        verify(saved.directory)


def test_the_directory_of_an_unfinished_run_is_invalid_input(tmp_path):
    with claimed(tmp_path / "new"), pytest.raises(ConfigurationError):
        verify(tmp_path / "new")


def test_the_run_of_a_users_mechanism_says_why_it_has_no_statement(local_round, tmp_path):
    result = local_round.run.result
    claim = replace(result.views[0], method="not proved", method_code="claimed")
    run = dataclasses.replace(local_round.run, result=replace(result, mechanism="own", views=[claim]))
    with claimed(tmp_path) as directory:
        save_run(run, directory)
    with pytest.raises(PrivacyError, match="its guarantee is not proved"):
        verify(tmp_path)
