"""Opens state files in the temporary folder of a test."""

import pytest
from support.inputs.stored_events import ME

from p2p_labeldp.network.store import Store


@pytest.fixture
def open_store(tmp_path):
    """Opens state files and closes them after the test."""
    opened = []

    def open_one(name="state", **options):
        opened.append(Store(tmp_path / name, **{"peer_id": ME, **options}))
        return opened[-1]

    yield open_one
    for one in opened:
        one.close()
