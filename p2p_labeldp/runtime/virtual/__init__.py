"""The host for deterministic simulation: ``network`` runs state machines in memory, and injects ``faults``."""
