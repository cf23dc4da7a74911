"""A statement with its own files passes. It fails if any file is changed."""

import shutil
from hashlib import sha256

import msgspec
import pytest
from support.results.signed_runs import play, sign, write
from support.results.verdicts import FILES, refused, statuses, why_not

from p2p_labeldp import events
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Accepted, Asked, Ended, Listed, Signed
from p2p_labeldp.results.result import from_json, with_codes
from p2p_labeldp.results.run_directory import claimed
from p2p_labeldp.results.statement import Engine, Status, content, verify

# --- valid runs ----------------------------------------------------------------------------------------------------


def test_a_signed_round_passes_every_check(one):
    scene, _, directory = one
    assert sorted(path.name for path in directory.iterdir()) == sorted(FILES)
    verdict = verify(directory, learner=scene.learner.hex())
    assert verdict.holds
    found = statuses(verdict)
    assert [name for name, status in found.items() if status is not Status.OK] == ["coins"]
    assert set(found) == {
        *("signature", "terms", "deltas", "holding minima", "flips", "epsilons", "views", "rule"),
        *("config.json", "result.json", "facts", "sizes", "reports", "outcomes", "noisy.csv", "who asked whom"),
        *("manifest", "rosters", "receipts", "coins"),
    }


@pytest.mark.parametrize("lost", [range(5), range(13)])
def test_peers_without_a_report_need_no_receipt(round_of, tmp_path, lost):
    for engine in (Engine.PROCESSES, Engine.DEPLOYMENT):
        _, run = play(round_of, engine=engine, lost=lost)
        verdict = verify(write(run, tmp_path / engine.value))
        assert verdict.holds
        assert verdict.statement.reports == len(verdict.statement.receipts) < 13


@pytest.mark.slow
@pytest.mark.parametrize(
    "name",
    [
        *("virtual", "population", "permutation", "cluster_rr", "uniform_rr", "given flip", "no privacy", "no reports"),
        *("without a seed", "three classes"),
    ],
)
def test_an_unsigned_round_passes_and_lists_what_was_not_checked(unsigned, name):
    verdict = verify(unsigned / name)
    assert verdict.holds
    assert not (unsigned / name / "evidence.json").exists()
    found = statuses(verdict)
    assert found["signature"] is found["receipts"] is found["coins"] is Status.UNCHECKED
    assert (found["sizes"] is Status.UNCHECKED) == (verdict.statement.engine is Engine.POPULATION)
    assert "signature" in why_not(unsigned / name, learner="0" * 64)


def test_the_file_alone_passes_and_lists_what_was_not_checked(one):
    _, _, directory = one
    found = statuses(verify(directory / "guarantee.json"))
    assert found["signature"] is found["epsilons"] is found["views"] is Status.OK
    assert found["facts"] is found["receipts"] is Status.UNCHECKED


def test_the_file_has_no_peer_names_and_no_digest_of_the_reports(one):
    scene, _, directory = one
    text = (directory / "guarantee.json").read_text()
    assert not [me for me in scene.ids if me.hex()[:16] in text]
    assert sha256((directory / "noisy.csv").read_bytes()).hexdigest() not in text
    assert sha256((directory / "facts.jsonl").read_bytes()).hexdigest() in text  # the control


# --- changed files -------------------------------------------------------------------------------------------------


def edit(directory, change):
    """Changes the events and their digest, and has the learner sign the statement."""
    path = directory / "facts.jsonl"
    told = change([events.decode(line) for line in path.read_bytes().splitlines()])
    path.write_bytes(b"".join(events.encode(event) + b"\n" for event in told))


def first(told, kind):
    return next(place for place, event in enumerate(told) if isinstance(event, kind))


def dropped(told, kind):
    place = first(told, kind)
    return told[:place] + told[place + 1 :]


def replaced(told, kind, **change):
    place = first(told, kind)
    return [*told[:place], msgspec.structs.replace(told[place], **change), *told[place + 1 :]]


CHANGES = {
    "a report is gone": (lambda told: dropped(told, Accepted), {"reports", "outcomes", "noisy.csv", "receipts"}),
    "a report twice": (lambda told: [*told, told[first(told, Accepted)]], {"reports"}),
    "a label": (
        lambda told: replaced(told, Accepted, label=1 - told[first(told, Accepted)].label),
        {"noisy.csv"},
    ),
    "no label at all": (lambda told: replaced(told, Accepted, label=7), {"reports", "noisy.csv"}),
    "a stranger": (lambda told: replaced(told, Accepted, peer="f" * 64), {"reports", "receipts"}),
    "another flip": (lambda told: replaced(told, Signed, flip_probability=0.2), {"sizes"}),
    "another size": (lambda told: replaced(told, Signed, size=50), {"sizes"}),
    "a member is gone": (lambda told: dropped(told, Listed), {"sizes", "rosters"}),
    "no roster": (lambda told: dropped(told, Signed), {"sizes"}),
    "an ask": (lambda told: [*told, Asked(peer=told[first(told, Accepted)].peer, mate=1)], {"who asked whom"}),
}


@pytest.mark.parametrize("name", CHANGES)
def test_changed_events_fail_with_and_without_a_changed_digest(one, name):
    scene, _, directory = one
    change, failing = CHANGES[name]
    stated = content.from_file((directory / "guarantee.json").read_bytes()).statement
    edit(directory, list)
    assert why_not(directory) == set()
    edit(directory, change)
    found = why_not(directory)
    assert "facts" in found
    digest = sha256((directory / "facts.jsonl").read_bytes()).hexdigest()
    sign(msgspec.structs.replace(stated, facts=digest), directory, scene.collector._keys)
    found = why_not(directory)
    assert "facts" not in found
    assert failing <= found | ({"outcomes"} if stated.engine is Engine.PROCESSES else set())


def test_false_outcomes_fail(kept, tmp_path):
    directory = shutil.copytree(kept[Engine.PROCESSES][2], tmp_path / "one")
    edit(directory, lambda told: replaced(told, Ended, outcome=events.Outcome.FAILED))
    assert why_not(directory) == {"facts", "outcomes"}


@pytest.mark.parametrize("name", [name for name in FILES if name != "guarantee.json"])
def test_a_file_of_another_round_fails(kept, another, tmp_path, name):
    _, _, directory = kept[Engine.PROCESSES]
    mixed = shutil.copytree(directory, tmp_path / "mixed")
    shutil.copy(another[1] / name, mixed / name)
    if name in ("config.json", "result.json"):  # they can belong to another configuration
        (mixed / name).write_text((mixed / name).read_text().replace("0.1", "0.2"))
    same = (mixed / name).read_bytes() == (directory / name).read_bytes()
    assert refused(mixed) is not same
    assert not same or name == "noisy.csv"
    assert not refused(another[1])


def test_a_statement_of_another_round_fails(kept, another, tmp_path):
    mixed = shutil.copytree(kept[Engine.PROCESSES][2], tmp_path / "mixed")
    shutil.copy(another[1] / "guarantee.json", mixed)
    assert {"facts", "manifest"} <= why_not(mixed)


def test_missing_or_additional_evidence_fails(one, unsigned, tmp_path):
    _, _, directory = one
    too_much = shutil.copytree(unsigned / "virtual", tmp_path / "too much")
    assert not refused(too_much)
    shutil.copy(directory / "evidence.json", too_much)
    assert why_not(too_much) == {"receipts"}
    (directory / "evidence.json").unlink()
    assert why_not(directory) == {"receipts"}


# --- invalid input ------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("name", FILES)
def test_an_incomplete_directory_is_invalid_input(one, name):
    _, _, directory = one
    (directory / name).write_text("{")
    if name in ("config.json", "noisy.csv"):  # the other files can be read without it
        assert why_not(directory) == {name}
        return
    with pytest.raises(ConfigurationError):
        verify(directory)


def test_a_directory_without_a_statement_is_invalid_input(one):
    _, _, directory = one
    (directory / "guarantee.json").unlink()
    with pytest.raises(ConfigurationError, match=r"guarantee\.json' cannot be read: No such file"):
        verify(directory)
    with claimed(directory.parent / "new"), pytest.raises(ConfigurationError):
        verify(directory.parent / "new")


@pytest.mark.parametrize(
    ("name", "stored", "forged", "check"),
    [
        ("virtual", '"method_code": "local"', '"method_code": "exact"', "views"),
        ("cluster_rr", '"method_code": "bound"', '"method_code": "exact"', "views"),
        ("permutation", '"mechanism": "permute"', '"mechanism": "resampling"', "result.json"),
    ],
)
@pytest.mark.slow
def test_an_unsigned_code_must_agree_with_the_statement(unsigned, tmp_path, name, stored, forged, check):
    changed = shutil.copytree(unsigned / name, tmp_path / name)
    assert "method_code" not in (changed / "guarantee.json").read_text()
    (changed / "result.json").write_text((changed / "result.json").read_text().replace(stored, forged))
    assert [name for name, status in statuses(verify(changed)).items() if status is Status.FAILED] == [check]


@pytest.mark.slow
def test_the_codes_of_a_result_are_those_that_the_words_of_its_methods_gave(unsigned):
    for file in unsigned.glob("*/result.json"):
        result = from_json(file.read_bytes())
        assert result.mechanism is not None
        only_words = [msgspec.structs.replace(view, method_code=None) for view in result.views]
        assert with_codes(msgspec.structs.replace(result, views=only_words)) == result
