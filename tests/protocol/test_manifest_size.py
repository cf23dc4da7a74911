"""A suggested number of clusters always fits into a manifest, and only what does not fit is refused."""

import msgspec
import pytest

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.protocol import manifest as manifests
from p2p_labeldp.protocol import manifest_size
from p2p_labeldp.protocol.manifest import Deadlines, Masking
from p2p_labeldp.protocol.messages import MAX_ENVELOPE_BYTES
from p2p_labeldp.protocol.round_parameters import RoundParameters

KEYS = Keys(bytes(32))
FEW_CLASSES = ("a", "b")
MANY_CLASSES = tuple(f"{'é' * 100}{i}" for i in range(256))
LONGEST_SETTINGS = {
    "enrolment_key": bytes(32),
    "quorum": 2**40,
    "minimum_size": 2**40,
    "masking": Masking(colluding_share=0.1, one_group=False, colluders=2**40),
}


def manifest(count, features, classes, *, merged=False, **changes):
    row = [1.0] * features
    ids = [0] * count if merged else list(range(count))
    defaults = {"target_epsilon": 1.0, "flip_probability": None, "tolerated_loss": 0.25, "minimum_size": 2}
    return RoundParameters(
        classes=classes,
        clustering={"mean": row, "scale": row, "centroids": [row] * count, "cluster_of_centroid": ids},
        deadlines=Deadlines(join=1.0, exchange=2.0, closing=3.0, report=4.0),
        gossip_period=0.1,
        study=False,
        **defaults | changes,
    ).manifest(round_key=KEYS.sealing_public, opened=0.0)


@pytest.mark.parametrize("features", [2, 15, 16, 384, 20_000])
@pytest.mark.parametrize("classes", [FEW_CLASSES, MANY_CLASSES], ids=["few", "many"])
def test_the_advised_number_fits_beside_the_longest_settings(features, classes):
    advised = manifest_size.max_clusters(features, classes)
    manifest_size.check_count(advised, features, classes)
    envelope = manifests.sign(manifest(advised, features, classes, **LONGEST_SETTINGS), KEYS)
    assert len(envelope) <= MAX_ENVELOPE_BYTES


def first_refused_count(features, start):
    """Returns the first number of clusters from ``start`` on that is refused beforehand, and the error's text."""
    count = start
    while True:
        try:
            manifest_size.check_count(count, features, FEW_CLASSES)
        except ConfigurationError as error:
            return count, str(error)
        count += 1


@pytest.mark.parametrize("features", [15, 16, 384, 20_000])
def test_what_is_refused_beforehand_would_not_fit_beside_the_shortest_settings(features):
    advised = manifest_size.max_clusters(features, FEW_CLASSES)
    count, error = first_refused_count(features, start=advised + 1)
    assert f"use at most {advised} clusters" in error
    with pytest.raises(ConfigurationError, match=f"clusters.count: {count} given"):
        manifest(count, features, FEW_CLASSES, merged=True)


def test_the_last_check_is_exact_to_the_byte():
    short = manifest(257, 384, ("a", "b" * 256))
    spare_bytes = MAX_ENVELOPE_BYTES - len(manifests.sign(short, KEYS))
    name = "b" * (256 + spare_bytes)
    full = manifests.sign(manifest(257, 384, ("a", name)), KEYS)
    assert manifests.open_manifest(full, keys=KEYS, learner=KEYS.peer_id).clustering.count == 257
    with pytest.raises(ConfigurationError, match="do not fit into the manifest"):
        manifest_size.check_encoded(msgspec.structs.replace(short, classes=("aa", name)))


def test_too_many_features_for_one_cluster_get_their_own_advice():
    with pytest.raises(ConfigurationError, match=r"; use fewer features$"):
        manifest_size.check_count(1, 40_000, FEW_CLASSES)
