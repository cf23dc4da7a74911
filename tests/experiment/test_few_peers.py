"""One refusal says all that a run with too few peers needs."""

import pytest

from p2p_labeldp import config, experiment
from p2p_labeldp.errors import ConfigurationError


def prepare(*settings):
    return experiment.prepare(config.load("breast-cancer", settings), engine="population", seed=0)


@pytest.mark.parametrize(
    ("peers", "refusal"),
    [
        (10, "data.peers: .* use 20 peers or more, or lower clusters.count from 15 and clusters.minimum_size from 20"),
        (17, "clusters.minimum_size: .* raise data.peers to 20"),
    ],
)
def test_the_refusal_names_the_needed_peers_and_every_setting_that_is_too_large(peers, refusal):
    with pytest.raises(ConfigurationError, match=refusal):
        prepare(f"data.peers={peers}")


def test_both_remedies_work():
    prepare("data.peers=20")
    prepare("data.peers=10", "clusters.count=10", "clusters.minimum_size=10")
