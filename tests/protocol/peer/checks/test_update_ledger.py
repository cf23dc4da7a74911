"""The ledger of private updates: one contribution per round, epsilons that add up, and a budget."""

import math

import pytest

from p2p_labeldp.errors import BudgetExhausted, ConfigurationError, PrivacyError
from p2p_labeldp.optional.updates.protocol.policy import UpdatePolicy
from p2p_labeldp.protocol.peer.checks.update_ledger import UpdateLedger
from p2p_labeldp.protocol.stored_events import ContributedAs

RUN = bytes(32)
OTHER_RUN = b"\1" * 32


def entry(round_number=0, *, run=RUN, round_id=bytes(32), epsilon=6.0, box=b"box", data_id="data"):
    return ContributedAs(
        peer=0, round=round_number, run_id=run, round_id=round_id, data_id=data_id, epsilon=epsilon, box=box
    )


def test_epsilons_add_up_over_rounds_and_runs_but_separately_for_each_data_set():
    ledger = UpdateLedger(
        [entry(0), entry(1, epsilon=0.0), entry(0, run=OTHER_RUN, epsilon=2.5), entry(3, data_id="other")]
    )
    assert ledger.spent("data") == 8.5
    assert ledger.spent("other") == 6.0
    assert ledger.spent("unknown") == 0.0
    assert ledger.last(RUN) == 3
    assert ledger.last(OTHER_RUN) == 0
    assert ledger.last(b"\2" * 32) == -1


def test_a_repeated_contribution_is_ignored_and_a_different_one_is_refused():
    ledger = UpdateLedger()
    assert ledger.enter(entry())
    assert not ledger.enter(entry())
    for other in (entry(box=b"another"), entry(round_id=b"\1" * 32)):
        with pytest.raises(PrivacyError, match="round 0 was answered before"):
            ledger.enter(other)
        assert UpdateLedger().enter(other)  # the control: it is valid by itself
    assert ledger.spent("data") == 6.0


def test_no_contribution_exceeds_the_budget():
    ledger = UpdateLedger([entry(0, run=OTHER_RUN)], budget=12.0)
    assert ledger.affords("data", 6.0)
    ledger.enter(entry(0))
    assert not ledger.affords("data", 6.0)
    with pytest.raises(BudgetExhausted, match="12 of 12 is spent; 6 more"):
        ledger.enter(entry(1))
    assert ledger.enter(entry(1, epsilon=0.0))  # a contribution without an update is free
    assert UpdateLedger([entry(0), entry(0, run=OTHER_RUN)]).enter(entry(1))


def test_a_budget_of_n_epsilons_allows_n_updates_despite_rounding():
    ledger = UpdateLedger(budget=0.3)
    for round_number in range(3):
        assert ledger.affords("data", 0.1)
        ledger.enter(entry(round_number, epsilon=0.1))
    assert not ledger.affords("data", 0.1)


def test_only_the_last_sealed_contribution_is_kept():
    ledger = UpdateLedger()
    for round_number in range(3):
        ledger.enter(entry(round_number, box=bytes([round_number + 1])))
    assert [ledger.find(RUN, round_number).box for round_number in range(3)] == [b"", b"", b"\3"]


@pytest.mark.parametrize("limit", [0.0, -1.0, math.nan, math.inf, True])
def test_limits_that_are_not_positive_numbers_are_refused(limit):
    with pytest.raises(ConfigurationError, match=r"^budget: "):
        UpdateLedger(budget=limit)
    with pytest.raises(ConfigurationError, match=r"^epsilon: "):
        UpdatePolicy(epsilon=limit)
