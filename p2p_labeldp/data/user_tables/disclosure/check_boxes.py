"""Finds check boxes that give labels away together, although each alone says little."""

from collections.abc import Sequence

import numpy as np

from p2p_labeldp.data.user_tables.disclosure.public_column import Indices, PublicColumn
from p2p_labeldp.data.user_tables.disclosure.revealing_values import CERTAIN, EVIDENCE, LARGE_PART, surprise

_MOST_BOXES = 200  # a wider table has pixels or words


def find(columns: Sequence[PublicColumn], labels: Indices) -> list[str]:
    """Returns columns of two values that give labels away together.

    If the label is one more check box of a question, those who have ticked no other one have usually ticked this one.
    So for each class, boxes are added as long as the rows without a tick in them have that class more often.
    """
    boxes = [column for column in columns if len(column.distinct) + (column.filled_rows < len(labels)) == 2]
    if not 1 < len(boxes) <= _MOST_BOXES:
        return []
    is_empty = np.array([box.places == np.bincount(box.places).argmax() for box in boxes])
    for label in np.flatnonzero(2 * np.bincount(labels) <= len(labels)):
        is_own = labels == label
        share = is_own.mean()
        own, others = is_empty[:, is_own], is_empty[:, ~is_own]
        chosen = []
        while others.shape[1] > CERTAIN * own.shape[1] * (1 - share) and own.shape[1] >= LARGE_PART * is_own.sum():
            own_left, others_left = own.sum(axis=1), others.sum(axis=1)
            before = own.shape[1] / (own.shape[1] + others.shape[1])
            gain = own_left * np.log((own_left + 1e-9) / (own_left + others_left + 1) / max(before, 1e-9))
            if gain[best := int(gain.argmax())] <= 0:
                break
            chosen.append(best)
            own, others = own[:, own[best]], others[:, others[best]]
        else:
            rest = np.array([[others.shape[1], own.shape[1]]], dtype=np.int64)
            evidence = surprise(rest, np.array([1 - share, share]))[0, 1] - len(chosen) * np.log(len(boxes))
            if chosen[1:] and own.shape[1] >= LARGE_PART * is_own.sum() and evidence > EVIDENCE:
                return list(dict.fromkeys(boxes[box].name for box in sorted(chosen)))
    return []
