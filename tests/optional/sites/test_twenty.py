"""Twenty sites in network namespaces, with one command each."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
from support import depth
from support.network.hosts import why_not

pytestmark = [pytest.mark.processes, pytest.mark.slow]


def twenty(tmp_path, *options):
    if (why := why_not()) is not None:
        pytest.skip(why)
    environment = {**os.environ, "OPENBLAS_NUM_THREADS": "1", "TMPDIR": str(tmp_path), "PYTHONUTF8": "1"}
    phase = min(max(10, round(3 * os.getloadavg()[0] / os.cpu_count())), 40)  # seconds; longer on a busy computer
    command = [sys.executable, "-m", "support.soak.twenty_sites", f"--phase={phase}", *options]
    done = subprocess.run(command, cwd=Path(__file__).parents[2], env=environment, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    return json.loads(done.stdout)


# At the usual depth, test_rounds.py has a frozen site among five, in
# test_a_site_that_drops_out_within_the_tolerated_loss_does_not_void_the_round.
@pytest.mark.full_depth
def test_nineteen_sites_report_in_the_first_attempt_if_one_is_frozen(tmp_path):
    found = twenty(tmp_path, "--kind=frozen", "--rows=6")  # a site has no report with probability 20^-6
    assert (found["reported"], found["void"], found["spent"]) == (19, 0, ["Nice"])


def test_all_sites_that_can_take_part_report_and_the_others_are_told_why(tmp_path):
    sites = depth.choose(usual=7, full=20)  # the first seven have every kind of trouble and of firewall
    found = twenty(tmp_path, f"--sites={sites}", f"--least={sites - 2}")
    assert (found["reported"], found["free"], found["spent"]) == (sites - 2, ["Graz", "Turin"], [])
    assert "had no answer from 10.213.77.1:7801 (firewall?)" in found["last"]["Graz"]
    assert "s ahead of the learner's" in found["last"]["Turin"]
