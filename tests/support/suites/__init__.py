"""Base classes with tests that several implementations must pass."""
