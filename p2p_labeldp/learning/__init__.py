"""Trains models on reported labels, and baseline models for which a trusted curator sees the true labels.

- ``erm``: any scikit-learn classifier on reported labels; ``penalty`` chooses the penalty of logistic regression
- ``scaling``: the standard scaling before these classifiers, by a ``bounded_scaler``
- ``cluster_means``: the same classifiers, fitted to the mean row of each report's cluster
- ``risk_model``: a model whose scores are probabilities of the true class (importing it imports scikit-learn); it uses
  ``terms`` of the features; for two classes, ``label_sums`` to fit to a mechanism's output and ``calibration`` for
  risks and their threshold; and for more classes, ``class_calibration``
- ``held_out_calibration``: applies these two calibrations to any classifier, also to one that overfits
- ``convergence``: tells the user, once for a run, that a fit did not converge
- ``corrected_loss``: loss of the method ``corrected``, which corrects for redrawn labels, and its minimiser
- ``corrected_logistic``: the same as a scikit-learn classifier (importing it imports scikit-learn)
- ``from_sums``: logistic regression from noisy sums of features, without labels
- ``dp_sgd``: private training by a curator, with clipped gradients of random batches
"""
