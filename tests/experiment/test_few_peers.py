"""One refusal says all that a run with too few peers needs."""

import pytest

from p2p_labeldp import config, experiment
from p2p_labeldp.errors import ConfigurationError


def prepare(*settings):
    return experiment.prepare(config.load("breast-cancer", settings), engine="population", seed=0)


@pytest.mark.parametrize(
    ("peers", "refusal"),
    [
        (10, "data.peers: .* use 20 peers or more, or --cluster-size 10$"),
        (17, "data.peers: .* use 20 peers or more, or --cluster-size 17$"),
        (2, "data.peers: .* use 20 peers or more$"),  # peers refuse a cluster of 2
    ],
)
def test_the_refusal_names_the_needed_peers_and_the_size_that_fits(peers, refusal):
    with pytest.raises(ConfigurationError, match=refusal):
        prepare(f"data.peers={peers}")


def test_both_remedies_work():
    prepare("data.peers=20")
    prepare("data.peers=10", "clusters.size=10")
