"""Gives ``LabelDPClassifier`` honest scores for its own training rows, if its estimator has memorised their noise.

The calibration is made for new rows. A forest scores a training row mostly by that row's noisy label, and the
calibration would magnify this, so that a rare class could seem several times as common. Such a row therefore gets the
score of the copy that was trained without it. This uses only public features and released labels.
"""

from dataclasses import dataclass

import numpy as np
import numpy.typing as npt

from p2p_labeldp.data.user_tables.disclosure.public_column import row_hashes
from p2p_labeldp.learning.class_calibration import ClassCalibration
from p2p_labeldp.learning.terms import Floats

_TOLERANCE = 0.1  # relative error in a class's share on the training rows


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class MemorisedRows:
    """The training rows whose features no other one has. The noise of equal rows averages out.

    Args:
        hashes: Their hashes in ascending order, shape (m,).
        held_out: Their scores from the copies that were trained without them, shape (m, K).
    """

    hashes: npt.NDArray[np.uint64]
    held_out: Floats

    @classmethod
    def of(
        cls, features: npt.ArrayLike, scores: Floats, held_out: Floats, calibration: ClassCalibration
    ) -> MemorisedRows | None:
        """Returns None if the estimator's own ``scores`` of the training rows give about the right shares."""
        own, right = (calibration.probabilities(one).mean(axis=0) for one in (scores, held_out))
        if np.allclose(own, right, rtol=_TOLERANCE, atol=0):
            return None
        hashes, first, counts = np.unique(_hashes(features), return_index=True, return_counts=True)
        is_single = counts == 1
        return cls(hashes=hashes[is_single], held_out=held_out[first[is_single]]) if is_single.any() else None

    def corrected(self, features: npt.ArrayLike, scores: Floats) -> Floats:
        """Returns the ``scores`` of any rows, with those of training rows replaced."""
        hashes = _hashes(features)
        places = np.minimum(np.searchsorted(self.hashes, hashes), len(self.hashes) - 1)
        return np.where((self.hashes[places] == hashes)[:, None], self.held_out[places], scores)


def _hashes(features: npt.ArrayLike) -> npt.NDArray[np.uint64]:
    return row_hashes(np.asarray(features, dtype=np.float64).T)
