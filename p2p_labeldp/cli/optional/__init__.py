"""The commands of the optional parts, and their branches of shared commands such as ``learner`` and ``account``."""
