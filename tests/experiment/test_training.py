"""A run that is not useful advises another mechanism only if that gives a useful model."""

import numpy as np
import pytest

from p2p_labeldp import config, experiment
from p2p_labeldp.data import user_tables


def advice_for(strength):
    """Judges a model of 3,000 rows in clusters that mix two classes. One of 20 columns determines the label."""
    random = np.random.default_rng(0)
    features = random.normal(size=(3000, 20))
    score = strength * features[:, 0] + random.normal(size=3000)
    labels = np.where(score > np.quantile(score, 0.7), "ill", "well")
    chosen = config.from_mapping(
        {
            "data": {"name": "breast-cancer", "test_share": 0.3},
            "mechanism": {"target_epsilon": 2.0},
            "clusters": {"count": 10},
        }
    )
    done = experiment.run(chosen, engine="population", seed=1, table=user_tables.from_arrays(features, labels.tolist()))
    assert done.result.verdict.usefulness.value != "useful"
    return " ".join(done.result.verdict.advice)


@pytest.mark.parametrize(("strength", "advised"), [(4, True), (0, False)])
def test_uniform_rr_is_advised_only_if_features_predict_the_label(strength, advised):
    assert ("mechanism.kind=uniform_rr" in advice_for(strength)) == advised
