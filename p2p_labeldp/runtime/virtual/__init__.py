"""The simulated host: ``network`` runs state machines in memory, and injects the ``faults`` that it is given."""
