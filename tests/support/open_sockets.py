"""A plugin of pytest that fails the run if a socket is still open after the last test of a process.

Python warns of such a socket only when it exits, where the warning no longer fails anything. A socket that is
collected earlier fails its test file through the filters in ``pyproject.toml``.
"""

import gc
import socket

import pytest

from support.network.free_ports import release_ports


@pytest.hookimpl(wrapper=True, trylast=True)
def pytest_runtest_teardown(nextitem):
    """Looks when all fixtures have ended. Unlike a hook of the session, a teardown can also fail a worker's run."""
    result = yield
    if nextitem is None:
        release_ports()
        gc.unfreeze()  # the collector lists no frozen object
        if left := [one for one in gc.get_objects() if issubclass(type(one), socket.socket) and one.fileno() != -1]:
            pytest.fail(f"the tests of this process have left sockets open: {left}", pytrace=False)
    return result
