"""The released function that lays out a comparison still takes its JSON, also that of an early version."""

import json
from dataclasses import replace

import pytest
from p2p_labeldp.reports.terminal.comparison_table import compared
from support.inputs.comparisons import comparison_of

from p2p_labeldp import comparing
from p2p_labeldp.comparing.computing.difference import paired
from p2p_labeldp.comparing.output import printed_answer
from p2p_labeldp.reports.terminal import layout

COMPARISON = comparison_of(resampling=0.9, uniform_rr=0.7, cluster_rr=0.8, none=0.95, majority=0.4)


@pytest.mark.parametrize("verbose", [False, True])
def test_the_json_of_a_comparison_gives_the_sections_of_the_command(verbose):
    difference = paired([0.9, 0.9], [0.75, 0.75], metric="accuracy", held_out=20, trained_on=80)
    comparison = replace(COMPARISON, against_flipping=difference)
    record = json.loads(json.dumps(comparing.plain(comparison)))
    expected = printed_answer.sections(comparison, title="t", verbose=verbose)
    assert compared(record, title="t", verbose=verbose) == expected


def test_a_record_of_the_first_release_does_not_deny_that_real_peers_can_resample():
    record = comparing.plain(COMPARISON)
    for name in ("left_out", "against_flipping", "auc_trials", "unconverged"):
        del record[name]
    for row in record["rows"]:
        for name in ("auc", "method", "converged", "deployable"):
            del row[name]
    assert "Real peers can run only resampling." in layout.as_text(compared(record, title="t"), width=300)
