"""Says before any label is spent how closely a real round will show the share of each class.

Nobody knows yet who will come, so the margin is that of equal clusters, and of a share of one half, where it is widest.
"""

from typing import NamedTuple

import numpy as np

from p2p_labeldp.errors import ConfigurationError, PrivacyError
from p2p_labeldp.experiment.preparation import PreparedRun
from p2p_labeldp.mechanisms.masked_counts import MaskedCounts
from p2p_labeldp.protocol.roster import plan_for
from p2p_labeldp.results.class_shares import ShareSurvey
from p2p_labeldp.results.share_intervals import ReportCounts, noise_reach
from p2p_labeldp.user_io.wording import counted

_MAX_PLANNED_SIZE = 200  # a larger roster takes seconds to plan, and its few flips hardly change the interval
_MAX_PEERS = 1_000_000  # bounds the memory; more peers only narrow the margin


class Announcement(NamedTuple):
    """The margin in words: as a ``warning`` if the shares are all that the round will show, otherwise as a ``note``."""

    note: str = ""
    warning: str = ""
    short_note: str = ""
    """The note as a sentence, for a reader who has just been told the number of peers."""


def announcement(prepared: PreparedRun) -> Announcement:
    """Returns what a real round will show; nothing if no roster of the expected size can be signed."""
    peers = prepared.deployed_parameters.quorum or int(prepared.sizes.sum())
    if peers < 2:
        return Announcement()
    try:
        margin = _margin(prepared, min(peers, _MAX_PEERS))
    except PrivacyError, ConfigurationError:
        return Announcement()
    points = counted(max(round(100 * margin), 1), "percentage point")
    within = f"within about {points} if {peers:,} peers report"
    if prepared.has_one_centre and prepared.config.resamples:
        only_shares = "with one cluster, the model cannot use the features. You will learn only the share of each class"
        return Announcement(warning=f"{only_shares}, {within}")
    return Announcement(
        note=f"you will learn the share of each class {within}", short_note=f"Expect class shares within {points}."
    )


def _margin(prepared: PreparedRun, peers: int) -> float:
    """Returns half the width of the interval."""
    parameters = prepared.deployed_parameters
    most_clusters = max(peers // max(parameters.minimum_size, 2), 1)  # smaller ones are merged
    clusters = min(len(prepared.sizes), most_clusters)
    size = round(peers / clusters)
    if isinstance(prepared.mechanism, MaskedCounts):
        assert parameters.masking is not None
        group = prepared.mechanism.group(peers if parameters.masking.one_group else size)
        shape = len(prepared.sizes) * group.size / group.honest
        return min(noise_reach(shape, float(prepared.mechanism.noise_scale), peers) / peers, 0.5)
    flip = plan_for(min(size, _MAX_PLANNED_SIZE), parameters).flip_probability
    num_classes = len(parameters.classes)
    if clusters == 1:
        return ShareSurvey(members=peers, reports=peers, flip_probability=flip, num_classes=num_classes).margin()
    counts = np.zeros((clusters, num_classes), dtype=np.int64)
    counts[:, 0] = size  # only the number of reports matters
    return ReportCounts(counts=counts, members=np.full(clusters, size), flips=np.full(clusters, flip)).margin()
