"""The section ``clusters``, and the rules for giving their size together with their count or their minimum."""

from collections.abc import Mapping
from typing import Annotated, Any

import msgspec

from p2p_labeldp.config.fields import Section, Truth, Whole
from p2p_labeldp.errors import ConfigurationError

MINIMUM_SIZE = "clusters.minimum_size"
USUAL_MINIMUM_SIZE = 20


class Clusters(Section, frozen=True, kw_only=True):
    """How peers with similar features are grouped into clusters. Give either their ``count`` or their ``size``."""

    count: Annotated[int, Whole(at_least=1)] = 15
    """Number of clusters that KMeans forms, before small ones are merged. With more clusters, the members of each are
    more alike, so they more often have the same label. With fewer clusters, each is larger and needs less noise. On the
    breast cancer data, the default gives about 30 members per cluster. If you name a table on the command line and
    leave this key unset, the program chooses a number that suits the table. For a table in a configuration, it does so
    only if the default is impossible.
    docs/reference/operations.md#a-learner-without-labels has the limit for a round with peers."""

    minimum_size: Annotated[int, Whole(at_least=2)] = USUAL_MINIMUM_SIZE
    """Smallest number of members of a cluster. A smaller cluster of KMeans is merged into the nearest one, and in a
    real round, a cluster in which fewer peers have joined takes no part. A cluster of 20 needs a flip probability of
    about 0.06 for epsilon = 1. Smaller clusters need much more noise. If ``size`` is below 20, the default of this key
    is ``size`` instead. Beside ``data.groups``, a smaller group is refused, and where nothing is private, as with a
    seed, the default is ``policy.minimum_size``."""

    size: Annotated[int | None, Whole(at_least=2)] = None
    """Number of members of each cluster, as with ``--cluster-size``. No cluster is smaller, and most have a few members
    more. Equal rows that fill two clusters or more are divided at random; see
    docs/guide/tables.md#choose-the-size-of-the-clusters. A typed size replaces the ``count`` of a file and lowers its
    ``minimum_size``, except in a private release, which refuses both. For a real round, choose it above the minimum
    size, so that a cluster can do without some peers that never join."""

    pixels: Annotated[bool, Truth()] = False
    """Whether to cluster an image set by its pixels as they are. Otherwise each pixel is standardised, so that one near
    the border, which is almost always dark, counts as much as one in the middle. With true, the default of ``count`` is
    the square root of the number of peers, and at most 200."""

    def __post_init__(self) -> None:
        super().__post_init__()
        if self.size is not None and self.minimum_size == USUAL_MINIMUM_SIZE:
            msgspec.structs.force_setattr(self, "minimum_size", min(self.size, USUAL_MINIMUM_SIZE))
        check_minimum(self.size, self.minimum_size)


def check_minimum(size: int | None, minimum_size: int) -> None:
    """Refuses a minimum that clusters of this size would not reach."""
    if size is not None and minimum_size > size:
        raise ConfigurationError(
            f"{minimum_size} given, but the clusters are to have {size} members; leave it out, or raise their size",
            field=MINIMUM_SIZE,
        )


def check_one_of(size: object, count: object, *, count_name: str) -> None:
    """Refuses a size together with a count, for which the user has written ``count_name``."""
    if size is not None and count is not None:
        raise ConfigurationError(
            f"{size} given together with {count_name}, but the size decides the number of clusters; leave one of"
            " them out",
            field="clusters.size",
        )


def beside_groups(value: object, *, field: str, groups_name: str) -> ConfigurationError:
    """Returns the error for a number or a size of clusters beside groups, for which the user wrote ``groups_name``."""
    problem = f"{value} given together with {groups_name}, but the groups are the clusters; leave one of them out"
    return ConfigurationError(problem, field=field)


def minimum_for_groups(least_of_peers: int) -> int:
    """Returns the default of ``minimum_size`` beside groups. A private run raises it to the usual one."""
    return max(2, least_of_peers)


def check_groups(clusters: Mapping[str, Any]) -> None:
    """Refuses the values of the section that contradict ``data.groups``."""
    for name in ("count", "size"):
        if clusters.get(name) is not None:
            raise beside_groups(clusters[name], field=f"clusters.{name}", groups_name="data.groups")


def check_size(clusters: Mapping[str, Any]) -> None:
    """Refuses values of the section that contradict its size. A ``Clusters`` cannot tell them from its defaults."""
    check_one_of(clusters.get("size"), clusters.get("count"), count_name="clusters.count")
    check_minimum(clusters.get("size"), clusters.get("minimum_size", 0))


def fit_minimum_to_size(clusters: dict[str, Any], *, is_given: bool) -> None:
    """Lowers the minimum of a source to a typed size. ``clusters`` has the values of the section, and is changed.

    A minimum that the user has not given can stem from a smaller size, so it also rises to the usual one.
    """
    if clusters.get("size") is not None and "minimum_size" in clusters:
        minimum = clusters["minimum_size"] if is_given else max(clusters["minimum_size"], USUAL_MINIMUM_SIZE)
        clusters["minimum_size"] = min(minimum, clusters["size"])
