"""What version 0.16.0 stated or planned for a roster with thousands of flips is still accepted.

``stored-0.16.0/flips/guarantee.json`` was written by commit b62757fd, for a seeded run with one cluster of 20,000 peers
and a flip probability of 0.35. Never regenerate it. It states an epsilon of 0.417, where 0.0145 holds.
"""

import json
from pathlib import Path

import pytest
from support.rounds.stored_rounds import verified_statuses

from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.cli import main
from p2p_labeldp.protocol import roster

STATEMENT = Path(__file__).with_name("stored-0.16.0") / "flips" / "guarantee.json"


def changed(tmp_path, *, epsilon=None, version=None):
    """Returns the path of a copy of the unsigned statement, with another epsilon against the learner or version."""
    content = json.loads(STATEMENT.read_text())
    statement = content["statement"]
    if epsilon is not None:
        statement["clusters"][0]["epsilon"] = statement["views"][0]["epsilon"] = epsilon
    if version is not None:
        statement["versions"]["p2p_labeldp"] = version
    path = tmp_path / "guarantee.json"
    path.write_text(json.dumps(content))
    return path


@pytest.mark.slow
def test_the_far_too_large_epsilon_is_verified(capsys, monkeypatch):
    monkeypatch.chdir(STATEMENT.parent)
    assert verified_statuses(capsys, "verify guarantee.json")["epsilons"] == "ok"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("change", "status"),
    [
        pytest.param({"epsilon": 0.0145}, 0, id="true, and within the headroom of today's search"),
        pytest.param({"epsilon": 0.0142}, 1, id="too small"),
        pytest.param({"epsilon": 0.7}, 1, id="above the local epsilon"),
        pytest.param({"version": "0.18.0"}, 1, id="by a later version"),
    ],
)
def test_only_a_true_epsilon_of_an_earlier_version_may_differ(tmp_path, change, status):
    assert main(["verify", str(changed(tmp_path, **change))]) == status


@pytest.mark.slow
@pytest.mark.parametrize(
    ("size", "holding_minimum", "flip", "target"),
    [(10_000, 9_500, 0.4018, 0.012), (10_000, 10_000, 0.43154, 0.008), (20_000, 19_000, 0.49496, 0.02)],
)
def test_a_peer_accepts_the_flips_that_it_planned(size, holding_minimum, flip, target):
    """These are results of ``plan_roster`` in that version."""
    assert roster.fits(size, holding_minimum, flip, target, 2, Rule.CURIOUS)
