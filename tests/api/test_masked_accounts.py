"""The accountant of a masked sum agrees with its result, for each adversary."""

import pytest
from sklearn.datasets import load_iris

from p2p_labeldp import Accountant, federate, simulate


@pytest.mark.slow
@pytest.mark.parametrize(("mechanism", "engine"), [("masked_counts", "virtual"), ("masked_feature_sums", "population")])
def test_a_simulated_sum_has_the_account_of_its_result(mechanism, engine):
    features, labels = load_iris(return_X_y=True)
    done = simulate(X=features[::3], y=labels[::3], mechanism=mechanism, engine=engine, minimum_size=10, seed=0)
    assert done.result.peers == 40  # of which 2 may collude
    spent = Accountant.from_json(done.accountant.to_json())
    assert spent.epsilon(done.delta) == pytest.approx(1.0, rel=1e-4)
    assert spent.epsilon(done.delta, view="learner+3") == pytest.approx(done.local_epsilon, rel=1e-4)


@pytest.mark.medium
def test_under_masks_the_learner_learns_as_much_as_a_reader_of_the_models():
    done = federate(data="masked-updates", settings={"updates.sampling_rate": 1.0, "updates.rounds": 2})
    alone, models, few, more = (
        done.accountant.epsilon(1e-9, view=view) for view in ("learner", "models", "learner+23", "learner+24")
    )
    assert done.result.central.epsilon < alone == models == few < 5 < more
    assert "against the learner" in repr(done.accountant)
