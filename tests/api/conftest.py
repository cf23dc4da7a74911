import pytest


@pytest.fixture
def one_accuracy_run(monkeypatch):
    """Lets ``measure`` train one model for each size instead of five, in tests that do not need the mean."""
    monkeypatch.setattr("p2p_labeldp.api.measuring.one_size.ACCURACY_ROUNDS", 1)
