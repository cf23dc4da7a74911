"""Models that are trained by updates.

``regression`` has the models, and ``local_update`` a peer's own training.
"""
