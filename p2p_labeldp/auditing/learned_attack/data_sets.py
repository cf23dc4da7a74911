"""Two data sets that differ in the label of one member."""

from dataclasses import dataclass

import numpy as np

from p2p_labeldp.auditing.observations import Array

_MOST_NAMED = 6  # members that a description lists by their numbers


@dataclass(frozen=True, slots=True, kw_only=True)
class DataSetPair:
    """The ``member`` has the first of the two ``labels`` in one data set, and the second in the other.

    ``others`` has the labels of the remaining members, in their order.
    """

    member: int
    labels: tuple[int, int]
    others: tuple[int, ...]

    @classmethod
    def of(cls, member: int, labels: tuple[int, int], row: Array) -> DataSetPair:
        """Takes the others' labels from a ``row`` of all members. The order of ``labels`` does not matter."""
        others = tuple(np.delete(row, member).tolist())
        return cls(member=int(member), labels=(int(min(labels)), int(max(labels))), others=others)

    @property
    def rows(self) -> Array:
        """The true labels of both data sets, shape (2, size)."""
        others = np.array(self.others, dtype=np.int32)
        return np.array([np.insert(others, self.member, label) for label in self.labels])

    def among(self, row: Array) -> DataSetPair:
        """Returns the same member and labels, with the others' labels of a ``row`` of all members."""
        return DataSetPair.of(self.member, self.labels, row)

    def among_equals(self) -> DataSetPair:
        """Returns the same member and labels, among others that all have the most common of their labels."""
        return self.among(np.full(len(self.others) + 1, np.bincount(self.others or (0,)).argmax()))

    def __str__(self) -> str:
        changed = f"member {self.member} has label {self.labels[0]} or {self.labels[1]}"
        if not self.others:
            return changed
        row = self.rows[0]
        row[self.member] = -1
        counts = np.bincount(self.others)
        common = int(counts.argmax())
        groups = [_describe_group(row, int(label)) for label in np.flatnonzero(counts) if label != common]
        return ", ".join([changed, *groups, f"and {'the rest' if groups else 'all others'} have label {common}"])


def _describe_group(row: Array, label: int) -> str:
    members = np.flatnonzero(row == label).tolist()
    if len(members) == 1:
        return f"member {members[0]} has label {label}"
    who = f"members {', '.join(map(str, members))}" if len(members) <= _MOST_NAMED else f"{len(members)} others"
    return f"{who} have label {label}"
