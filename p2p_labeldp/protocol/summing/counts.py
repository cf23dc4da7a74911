"""Derives the vectors and parameters of a round of masked counts from its manifest and a roster."""

from p2p_labeldp.errors import ClusterTooSmall, ConfigurationError
from p2p_labeldp.mechanisms.masked_counts import MaskedCounts
from p2p_labeldp.protocol.manifest import OpenedManifest
from p2p_labeldp.protocol.summing.lists import SumParameters

MAX_NUMBERS = 1 << 16  # longest vector: 256 KiB, which fit into a message beside 60,000 features


def mechanism_of(opened: OpenedManifest) -> MaskedCounts:
    """Returns the mechanism of a round.

    Raises:
        ConfigurationError: Its epsilon is out of range.
    """
    manifest = opened.manifest
    assert manifest.masking is not None
    assert manifest.target_epsilon is not None
    return MaskedCounts.calibrated(
        num_classes=len(manifest.classes),
        epsilon=manifest.target_epsilon,
        tolerated_loss=manifest.tolerated_loss,
        colluding_share=manifest.masking.colluding_share,
        one_group=manifest.masking.one_group,
        colluders=manifest.masking.colluders,
    )


def clusters_of(opened: OpenedManifest, group: int) -> range:
    """Returns the clusters whose counts a group adds up."""
    return range(group, group + 1) if opened.counted is None else range(opened.counted.count)


def row_of(opened: OpenedManifest, features: tuple[float, ...]) -> int:
    """Returns which of its group's clusters a member belongs to, as an index."""
    return 0 if opened.counted is None else int(opened.counted.assign(features)[0])


def parameters_of(opened: OpenedManifest, *, roster: bytes, members: tuple[bytes, ...]) -> SumParameters:
    """Returns the parameters of a group's sum. They follow from the manifest and the number of members alone.

    Raises:
        ClusterTooSmall: The group has fewer members than the manifest's minimum.
        ConfigurationError: Peers cannot run this sum.
    """
    if len(members) < opened.manifest.minimum_size:
        raise ClusterTooSmall(f"{len(members)} members; the round needs {opened.manifest.minimum_size}")
    mechanism = mechanism_of(opened)
    length = len(clusters_of(opened, 0)) * mechanism.numbers
    if length > MAX_NUMBERS:
        raise ConfigurationError(
            f"the clusters and classes need {length} counts; a group adds up at most {MAX_NUMBERS}", field="clusters"
        )
    return SumParameters(
        round_id=opened.round_id,
        roster=roster,
        members=members,
        group=mechanism.group(len(members)).for_peers(),
        length=length,
        learner=opened.learner,
        round_key=opened.manifest.round_key,
    )
