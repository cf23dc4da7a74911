"""Compares the rows of ``noisy.csv`` with the accepted reports, for a reader that does not know the classes."""

from collections.abc import Hashable, Sequence

type ClustersAndLabels = Sequence[tuple[int, Hashable]]


def agree_but_for_names(rows: ClustersAndLabels, reports: ClustersAndLabels) -> bool:
    """Returns whether the rows of a file are these reports, with some name of its own for each class."""
    if [cluster for cluster, _ in rows] != [cluster for cluster, _ in reports]:
        return False
    pairs = {(name, label) for (_, name), (_, label) in zip(rows, reports, strict=True)}
    return len(pairs) == len({name for name, _ in pairs}) == len({label for _, label in pairs})
