"""Messages and state machines for rounds of updates.

``contributor`` is what a peer does, and ``aggregator`` what the learner does. ``manifest`` has the signed settings,
with the sampling of peers and the gradient step. ``policy`` has a peer's limits, and ``masked_rounds`` the updates
under masks.
"""
