"""``verify`` prints one line for each check. Its exit status says whether all of them passed."""

import json
import shutil

import pytest
from support.features import in_quotes

from p2p_labeldp.cli import main

SMALL = ["--set", "data.peers=60", "--set", "clusters.count=4", "--set", "clusters.minimum_size=8", "--quiet"]


@pytest.fixture(scope="module")
def kept(tmp_path_factory):
    """Saves a round on the in-memory network."""
    place = tmp_path_factory.mktemp("runs") / "one"
    assert main(["run", "breast-cancer", *SMALL, "--engine", "virtual", "--out", str(place)]) == 0
    return place


@pytest.fixture
def one(kept, tmp_path):
    return shutil.copytree(kept, tmp_path / "one")


def asked(capsys, *arguments):
    capsys.readouterr()
    status = main(["verify", *map(str, arguments), "--verbose"])
    out, err = capsys.readouterr()
    return status, out.partition("\nVerdict")[0], err


@pytest.mark.medium
def test_the_short_answer_has_the_guarantee_and_every_check_that_did_not_pass(one, capsys):
    assert main(["verify", str(one)]) == 0
    checks, verdict = capsys.readouterr().out.split("\n\n")
    assert [line.split()[0] for line in checks.splitlines()] == [
        "signature", "adversaries", "rule", "receipts", "other", "randomness",
    ]  # fmt: skip
    assert "No check failed, but this run is not private" in verdict
    text = (one / "guarantee.json").read_text()
    (one / "guarantee.json").write_text(text.replace('"epsilon": 1.0', '"epsilon": 0.1', 1))
    assert main(["verify", str(one)]) == 1
    checks, verdict = capsys.readouterr().out.split("\n\n")
    assert "FAILED" in checks.splitlines()[-1]
    assert "Do not rely on this guarantee. These checks failed: epsilons, result.json." in verdict


@pytest.mark.slow
def test_each_check_has_one_line(one, capsys):
    status, out, err = asked(capsys, one)
    lines = [line.split("  ") for line in out.splitlines()]
    assert (status, err) == (0, "")
    assert [line[0].strip() for line in lines][:4] == ["signature", "settings", "deltas", "fewest members"]
    assert len(lines) == 20
    assert "FAILED" not in out
    assert out.startswith("signature       not checked  unsigned: run on an in-memory network")


@pytest.mark.medium
def test_one_cluster_is_written_in_the_singular(one, tmp_path, capsys):
    alone = tmp_path / "alone"
    small = ["--set", "data.peers=20", "--set", "clusters.count=1", "--quiet"]
    assert main(["run", "breast-cancer", *small, "--engine", "virtual", "--out", str(alone)]) == 0
    _, out, _ = asked(capsys, alone)
    assert "1/s^2 in 1 cluster\n" in out
    assert "20 peers in 1 cluster\n" in out
    assert "numbers for 1 roster\n" in out
    assert main(["report", str(alone), "--out", str(tmp_path / "page.html")]) == 0
    assert "1 clusters" not in (tmp_path / "page.html").read_text()
    _, out, _ = asked(capsys, one)  # the control
    count = len(json.loads((one / "guarantee.json").read_text())["statement"]["clusters"])
    assert count > 1
    assert f"1/s^2 in {count} clusters\n" in out
    assert f"60 peers in {count} clusters\n" in out


def test_json_has_the_same_checks(one, capsys):
    _, out, _ = asked(capsys, one)
    status, told, _ = asked(capsys, one, "--json")
    verdict = json.loads(told)
    assert status == 0
    assert list(verdict) == ["holds", "learner", "checks", "private"]
    assert (verdict["holds"], verdict["learner"]) == (True, None)
    assert [[check["status"], check["text"]] for check in verdict["checks"]] == [
        [line[16:27].strip(), line[29:]] for line in out.splitlines()
    ]
    names = zip((check["check"] for check in verdict["checks"]), out.splitlines(), strict=True)
    assert {name: line[:14].strip() for name, line in names if name != line[:14].strip()} == {
        "terms": "settings",
        "holding minima": "fewest members",
        "views": "adversaries",
        "facts": "events",
        "coins": "randomness",
    }


@pytest.mark.parametrize("as_json", [True, False])
def test_failed_check_is_named_and_status_is_1(one, capsys, as_json):
    text = (one / "guarantee.json").read_text()
    (one / "guarantee.json").write_text(text.replace('"epsilon": 1.0', '"epsilon": 0.1', 1))
    status, out, err = asked(capsys, one, *(["--json"] if as_json else []))
    assert (status, err) == (1, "")
    if as_json:
        verdict = json.loads(out)
        assert verdict["holds"] is False
        assert [one["check"] for one in verdict["checks"] if one["status"] == "failed"] == ["epsilons", "result.json"]
    else:
        assert "epsilons        FAILED       cluster 0: epsilon 0.1 stated, 1 calculated\n" in out


def test_signature_of_another_learner_fails(one, capsys):
    status, out, _ = asked(capsys, one, "--learner-key", "ab" * 32)
    assert status == 1
    assert f"signature       FAILED       by no one, not by {'ab' * 32}" in out


def test_receipt_of_another_round_fails(one, tmp_path, capsys):
    from p2p_labeldp.crypto.keys import Keys
    from p2p_labeldp.events import Outcome
    from p2p_labeldp.network.store import Store
    from p2p_labeldp.protocol.messages import Report
    from p2p_labeldp.protocol.report import sign_receipt
    from p2p_labeldp.protocol.stored_events import EndedIn, JoinedAs

    me = Keys(bytes(32))
    receipt = sign_receipt(Report(bytes(32), bytes(32), b"sealed"), me.peer_id, keys=Keys(b"learner".ljust(32)))
    joined = {"cluster": 0, "label_id": "label", "host": "h", "port": 1, "sequence": 1, "over_by": 1.0}
    state = Store(tmp_path / "state", peer_id=me.peer_id.hex())
    state(JoinedAs(peer="me", round_id=bytes(32), **joined))
    state(EndedIn(peer="me", outcome=Outcome.REPORTED, round_id=bytes(32), receipt=receipt))
    state.close()
    status, out, _ = asked(capsys, one, "--receipt", tmp_path / "state")
    assert status == 1
    assert "own receipt     FAILED       signed by learner" in out


@pytest.mark.parametrize(
    ("arguments", "complaint"),
    [
        (["nowhere"], "DIR: 'nowhere' cannot be read: No such file"),
        ([], "Missing argument 'DIR'"),
        (["a\0b"], "cannot be read"),
        (["one", "--learner-key", "me"], "--learner-key: 'me' given; an id of 64 hexadecimal digits is needed"),
        (["one", "--receipt", "nowhere"], "--receipt: 'nowhere' is not a state file"),
        (["one/facts.jsonl"], f"p2p-labeldp: {in_quotes('one/facts.jsonl')}: is not a statement of a guarantee: "),
        (["one/result.json"], f"{in_quotes('one/result.json')}: the keys statement, public and signature are needed"),
        (
            ["one-other/cp1252.csv"],
            f"{in_quotes('one-other/cp1252.csv')}: is not a statement of a guarantee: it is not JSON",
        ),
        (["one-other"], "p2p-labeldp: guarantee.json: is not a statement of a guarantee: it is not JSON"),
    ],
)
def test_bad_input_is_one_line(one, monkeypatch, arguments, complaint, capsys):
    monkeypatch.chdir(one.parent)
    other = one.parent / "one-other"
    other.mkdir(exist_ok=True)
    for name in ("cp1252.csv", "guarantee.json"):
        (other / name).write_bytes("alter,straße\n".encode("cp1252"))
    status, out, err = asked(capsys, *arguments)
    assert (status, out) == (2, "")
    assert complaint in err
    assert err.count("\n") == 1


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "file", "verdict"),
    [
        ("--engine population", "", "No check failed:"),
        ("--engine population", "guarantee.json", "No check failed, but anyone could have written this file:"),
        ("--engine population --epsilon 30", "", "No check failed, but the guarantee is weak:"),
        ("--engine virtual --set conditions.message_loss=0.99", "", "No check failed, but no cluster took part:"),
    ],
)
def test_a_statement_that_assures_little_is_not_praised(tmp_path, capsys, options, file, verdict):
    table = tmp_path / "table.csv"
    table.write_text("x,y\n" + "".join(f"{row * 7 % 61 / 8},{row % 2}\n" for row in range(60)))
    assert main(["run", str(table), "--label", "y", "--quiet", "--out", str(tmp_path / "run"), *options.split()]) == 0
    capsys.readouterr()
    assert main(["verify", str(tmp_path / "run" / file)]) == 0
    assert f"Verdict  {verdict}" in capsys.readouterr().out
