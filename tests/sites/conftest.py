import pytest


@pytest.fixture(autouse=True)
def _site_surroundings(site_surroundings):
    """Applies ``site_surroundings`` to every test in this folder."""
