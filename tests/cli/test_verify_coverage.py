"""``verify`` covers the model, the other files of a run, and all releases of a peer's label."""

import json
import os
import shutil

import pytest
from support.features import needs
from support.rounds.deployed_rounds import SUM, DeployedRound

from p2p_labeldp.cli import main
from p2p_labeldp.events import Outcome


@pytest.fixture(scope="module")
def kept(tmp_path_factory):
    played = DeployedRound()
    played.play()
    return played.save(tmp_path_factory.mktemp("runs") / "one")


@pytest.fixture
def run(kept, tmp_path):
    return shutil.copytree(kept, tmp_path / "one")


@pytest.fixture
def verified(capsys):
    def verified(*arguments):
        capsys.readouterr()
        status = main(["verify", *map(str, arguments), "--json"])
        verdict = json.loads(capsys.readouterr().out)
        assert status == (not verdict["holds"])
        return verdict | {check["check"]: (check["status"], check["text"]) for check in verdict["checks"]}

    return verified


@pytest.mark.parametrize("name", ["model.npz", "columns.json"])
def test_a_changed_file_of_the_model_fails(run, verified, name):
    assert verified(run)["model"][0] == "ok"
    (run / name).write_bytes((run / name).read_bytes() + b" ")
    assert verified(run)["model"] == ("failed", f"{name} differs from the file that the statement was created from")


def test_the_digest_of_the_model_is_signed(run, verified):
    document = json.loads((run / "guarantee.json").read_text())
    del document["statement"]["model"]
    (run / "guarantee.json").write_text(json.dumps(document))
    assert verified(run)["signature"][0] == "failed"


@needs("named pipes in folders")
def test_a_model_that_is_missing_is_not_checked_and_one_that_is_a_pipe_fails(run, verified):
    assert verified(run / "guarantee.json")["model"][0] == "not checked"
    (run / "model.npz").unlink()
    assert verified(run)["model"] == ("not checked", "the directory has no model.npz")
    os.mkfifo(run / "model.npz")
    assert verified(run)["model"] == ("failed", "model.npz cannot be read: Not a regular file")


def test_files_that_no_check_reads_are_named(run, verified):
    assert verified(run)["other files"] == ("not checked", "the statement does not cover README.txt")
    (run / "README.txt").unlink()
    assert "other files" not in verified(run)
    (run / "report.html").touch()
    assert verified(run)["other files"] == ("not checked", "the statement does not cover report.html")


@pytest.mark.medium
@pytest.mark.parametrize(
    ("options", "private"), [("", True), ("--seed 1", False), ("--set mechanism.flip_probability=0", False)]
)
def test_a_run_with_a_seed_or_without_noise_holds_but_is_not_private(tmp_path, verified, options, private):
    table, out = tmp_path / "table.csv", tmp_path / "run"
    table.write_text("weight,ill\n" + "".join(f"{row * 37 % 101}.5,{row % 2}\n" for row in range(60)))
    arguments = ["run", str(table), "--label", "ill", "--engine", "population", "--quiet", "--out", str(out)]
    assert main([*arguments, *options.split()]) == 0
    verdict = verified(out)
    assert (verdict["holds"], verdict["private"]) == (True, private)


def receipt_line(rounds, folder, verified):
    """Runs rounds with these parameters for one label. Returns the last one's line of the receipt and local epsilon."""
    state = folder / "state"
    for parameters in rounds:
        played = DeployedRound(**parameters)
        assert played.play(state, another_roster=True, label_budget=10.0) == Outcome.REPORTED
    verdict = verified(played.save(folder / "run"), "--receipt", state)
    status, text = verdict["own receipt"]
    assert status == "ok"
    result = json.loads((folder / "run" / "result.json").read_text())
    return text, result["clusters"][0]["local_epsilon"]


@pytest.mark.medium
@pytest.mark.parametrize(
    ("adversary", "condition"),
    [("malicious", "even if it breaks the protocol"), ("curious", "if it follows the protocol")],
)
def test_the_line_of_a_receipt_gives_the_guarantee_of_a_single_release(tmp_path, verified, adversary, condition):
    text, local = receipt_line([{"adversary": adversary}], tmp_path, verified)
    assert f"1 at 0.112 against this learner alone, {condition}; local epsilon {local:.6g} at" in text


@pytest.mark.medium
@pytest.mark.parametrize(
    ("earlier", "total"), [([{}], "2 releases"), ([{}, SUM | {"target_epsilon": 0.5}], "3 releases")]
)
def test_the_line_of_a_receipt_covers_all_releases_of_its_label(tmp_path, verified, earlier, total):
    text, local = receipt_line([*earlier, {}], tmp_path, verified)
    summed = sum(parameters.get("target_epsilon", 0.0) for parameters in earlier)
    assert f"{total} of this label, in total: epsilon {local + summed:.6g} at 0 against their learners" in text
    assert "epsilon 1 " not in text


@pytest.mark.medium
@pytest.mark.parametrize(
    ("kind", "adversaries"),
    [
        ("resampling", ["learner and 1 member that follows the protocol", "learner and one or more malicious members"]),
        ("masked_counts", ["learner and 6 malicious members", "learner and any number of malicious members"]),
    ],
)
def test_each_epsilon_is_printed_with_its_adversary(tmp_path, verified, kind, adversaries):
    options = ["--engine", "population", "--quiet", "--set", f"mechanism.kind={kind}", "--out", str(tmp_path)]
    assert main(["run", "iris", *options]) == 0
    printed = [part.partition(":")[0] for part in verified(tmp_path)["views"][1].split("; ")]
    assert printed[:3] == ["learner alone" + ", if it follows the protocol" * (kind == "resampling"), *adversaries]
