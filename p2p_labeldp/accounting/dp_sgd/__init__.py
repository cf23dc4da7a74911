"""Privacy loss of training with Gaussian noise.

- ``gaussian``: the exact privacy of one Gaussian mechanism
- ``subsampled_gaussian``: DP-SGD on Poisson batches; ``renyi`` has its Renyi divergences
- ``step_losses``: the privacy loss distribution of one of its steps
- ``loss_grid``: composes such distributions on a grid that gets coarser as the losses grow
- ``iteration``: one pass of noisy gradient descent, of which only the last weights are seen
"""
