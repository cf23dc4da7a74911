"""An account that version 0.1.0.post3 saved opens with its epsilon, and names the curator that it left out."""

from pathlib import Path

import pytest

from p2p_labeldp import Accountant

SAVED = Path(__file__).parent / "stored-0.1.0.post3" / "accounts" / "cluster_rr.json"


def test_an_earlier_account_of_cluster_rr_names_its_curator():
    account = Accountant.from_json(SAVED.read_text())
    assert (account.epsilon(0.0), account.kind) == (pytest.approx(1.0), "bound")
    assert repr(account).endswith("no local epsilon: a trusted curator sees the true labels")
