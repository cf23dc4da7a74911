"""The search finds the planted bug of simulations/election.py, and the committed table shows that run."""

import pytest

import election
from election import Elector, Forgetful
from lib.frame import RESULTS, read_table


def leaders_and_terms(rows):
    elected = {(row["node"], row["term"]) for row in rows if row["role"] == "leader"}
    return len(elected), len({term for _, term in elected})


@pytest.mark.slow
def test_an_unsaved_vote_is_found_within_the_default_seeds_and_needs_few_faults():
    error, seed, faults = election.counterexample(Forgetful)
    assert error.__notes__[-1] == f"To repeat it, use seed={seed}, faults={faults}"
    assert len(faults) <= 6
    assert "down" in {fault["fault"] for fault in faults}
    with pytest.raises(AssertionError, match="both lead term"):
        election.trial(Forgetful, seed, faults)
    assert election.counterexample(Elector, range(seed + 10)) is None
    assert read_table(RESULTS / "election.csv")[0] == [f"seed={seed}, faults={faults}"]


def test_the_committed_table_has_two_leaders_of_a_term_only_with_the_bug():
    rows = read_table(RESULTS / "election.csv")[1]
    leaders, terms = leaders_and_terms(row for row in rows if row["class"] == "Forgetful")
    assert leaders > terms
    leaders, terms = leaders_and_terms(row for row in rows if row["class"] == "Elector")
    assert leaders == terms > 0
