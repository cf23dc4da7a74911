"""Private model updates: federated learning with differential privacy. The label protocol does not import this package.

- ``experiment``: runs everything from configuration to result
- ``mechanisms``: privatise a peer's update; average the reports of a round
- ``models``: models that are trained, and a peer's update
- ``accounting``, ``guarantees``: upper bounds, and the guarantees of a run
- ``masking``: noise and guarantees of updates under masks
- ``reconstruction_attack``: adversaries that reconstruct updates
- ``protocol``: messages and state machines of learner and peers
- ``engines``: three ways to run the rounds
- ``result``: accuracy and guarantees of a run

Every class and function raises ``ConfigurationError`` for a number outside its range.
"""
