"""Chooses the L2 penalty of logistic regression from the shape of the table and the noise of its labels.

With many classes, most reports can be wrong, and a model with a weight for each class and feature can memorise them.
The scores of d standardised features have a variance that grows with d, so the prior variance of one weight, which is
scikit-learn's C, must shrink with 1/d. With 384 features and ten classes, this alone raises the accuracy at epsilon 1
from 0.52 to 0.80. Labels with little noise need no such penalty, and it would make their model miss rare classes. So C
also depends on the noise, which is measured relative to that of resampling.
"""

import math

import numpy as np
import numpy.typing as npt

LOGISTIC_C = 0.1
"""Inverse strength of the weakest penalty: a tenth of scikit-learn's default. Two classes and true labels get it.

With the default configuration and seeds 100 to 179, the accuracy is 0.946 on private and 0.975 on true labels, compared
with 0.941 and 0.978 at C = 1.
"""
_C_TIMES_FEATURES = 0.5  # for the noise of resampling
_ROUNDING = 1e-9

RESAMPLED = 1.0
"""Noise of resampled labels. It remains at any epsilon, because a report has the label of another member."""
SUMMED = 0.1
"""Noise of labels that are derived from masked sums, in which the noise of a whole cluster is added only once."""


def inverse_strength(*, classes: int, features: float, noise: float) -> float:
    """Returns scikit-learn's C for standardised features: 0.5 / (``features`` * ``noise``), and at most 0.1.

    For features that are not standardised, ``features`` is the sum of their variances.
    """
    if classes == 2 or noise == 0:
        return LOGISTIC_C
    return min(LOGISTIC_C, _C_TIMES_FEATURES / (features * noise))


def noise_at(epsilon: float, classes: int) -> float:
    """Returns the noise of labels that are randomized one by one: the share that randomized response would redraw."""
    odds = math.exp(-epsilon)
    return classes * odds / (1 + (classes - 1) * odds)


def noise_of_targets(targets: npt.NDArray[np.float64]) -> float:
    """Returns the noise of the soft targets of a corrected loss or of masked counts, shape (n, K). It can exceed 1.

    A correction removes the bias of redrawn labels by magnifying them. A true label has the squared length 1, so the
    rest of a target's squared length is its variance. The factor 1/4 was chosen on five tables. Targets that are
    shorter than a label are the shares of the classes in a cluster, which masked counts give.
    """
    variance = float(np.square(targets).sum(axis=1).mean()) - 1
    return SUMMED if variance < -_ROUNDING else max(variance, 0.0) / 4
