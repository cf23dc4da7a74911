"""After ``kill -9`` of real peers and a real learner, nothing happens twice and no accepted report is lost.

The tests run a few rounds of ``tests/support/soak/killing.py``. ``make soak`` runs it with hundreds of kills.
"""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = [pytest.mark.processes, pytest.mark.slow]

SCRIPT = Path(__file__).parents[1] / "support" / "soak" / "killing.py"


def soak(*arguments):
    done = subprocess.run(
        [sys.executable, str(SCRIPT), "--json", "--pace", "1.5", *arguments],
        capture_output=True,
        text=True,
        env={**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)},
    )
    assert done.stderr == ""
    return json.loads(done.stdout)


def test_after_kills_at_times_and_events_nothing_happens_twice_and_no_report_is_lost():
    summary = soak("--kills", "6", "--seed", "2")
    assert summary["found"] == []
    assert summary["kills"] >= 6
    assert min(summary["at_facts"], summary["at_instants"]) >= 1


LEARNER_AT_ITS_SECOND_REPORT = "7:2:AcceptedFrom"


@pytest.mark.parametrize("forget", [False, True])
def test_a_learner_that_does_not_store_accepted_reports_is_detected(forget):
    unhurried = ("--early-endings", "--pace", "4")  # the phases wait for slow processes, and cost quick ones no time
    summary = soak(*unhurried, "--kill", LEARNER_AT_ITS_SECOND_REPORT, *("--forget", "AcceptedFrom") * forget)
    assert summary["kills"] == 1
    assert any("is lost" in line for line in summary["found"]) == forget
    assert forget or summary["found"] == []


def test_peers_that_are_killed_right_after_their_flip_report_the_stored_labels():
    summary = soak("--early-endings", "--pace", "4", *(f"--kill={peer}:1:Flipped" for peer in range(7)))
    assert summary["kills"] == 7
    assert summary["found"] == []
