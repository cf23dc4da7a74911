"""Programs that run many rounds with faults. Each starts with ``PYTHONPATH=tests python -m support.soak.NAME``."""
