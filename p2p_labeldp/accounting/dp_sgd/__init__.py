"""Privacy loss of training with Gaussian noise."""
