"""Logistic regression from public features and the noisy sum S of the features of each class. It reads no label.

The loss is (sum_i logsumexp(W x_i) - <W, S>)/n + (l2/2) |W|^2. It equals the loss of soft targets T with T'X = S.
Noise can make it unbounded below without the penalty, as separable data do.

The penalty is chosen without labels. With Z drawn like the noise, S + Z and S - Z have independent noise. So a model is
fitted to one of them and validated on the other.
"""

import math

import numpy as np
import numpy.typing as npt

from p2p_labeldp.learning import convergence
from p2p_labeldp.learning.corrected_loss import SoftLoss, minimise

PENALTIES = (0.03, 0.01, 0.003, 0.001, 3e-4, 1e-4, 3e-5)
TOLERANCE = 1e-4

Reals = npt.NDArray[np.float64]


def fit(features: Reals, sums: Reals, *, deviation: float, rng: np.random.Generator) -> Reals:
    """Fits a logistic regression to the noisy feature sums of each class. Returns the weights, shape (K, d).

    Args:
        features: Rows of about norm 1 with a constant column, shape (n, d).
        sums: Noisy sum of the rows of each class, shape (K, d). With two classes, the sum of class 1 is enough,
            shape (1, d).
        deviation: Standard deviation of the noise of each sum.
        rng: Draws the extra noise that is used to choose the L2 penalty. This noise need not be secret.
    """
    inverse = np.linalg.pinv(features.T @ features, hermitian=True)
    rows = features.astype(np.float32)

    def loss(noisy: Reals, l2: float) -> SoftLoss:
        targets = features @ (inverse @ noisy.T)
        if len(noisy) == 1:
            targets = np.column_stack([1 - targets, targets])
        targets += (1 - targets.sum(axis=1, keepdims=True)) / targets.shape[1]  # the sum over all classes is public
        return SoftLoss(features=rows, targets=targets, l2=l2, intercept=False)

    def fitted(noisy: Reals, l2: float) -> Reals:
        return minimise(loss(noisy, l2), tolerance=TOLERANCE).weights

    extra_noise = deviation * rng.standard_normal(sums.shape)
    best_risk = math.inf
    best_l2 = PENALTIES[0]
    for l2 in PENALTIES:
        risk = sum(loss(sums - z, 0.0)(fitted(sums + z, l2).ravel())[0] for z in (extra_noise, -extra_noise))
        if risk > best_risk:
            break
        best_risk = risk
        best_l2 = l2
    final = minimise(loss(sums, best_l2), tolerance=TOLERANCE)
    if not final.converged:  # the earlier fits only chose the penalty
        convergence.report()
    return final.weights
