"""Ports for the processes of a test."""

import atexit
import socket
import sys

_RESERVED = []


@atexit.register  # for the scripts of the soaks; the tests call it before they look for open sockets
def release_ports():
    """Ends all reservations."""
    while _RESERVED:
        _RESERVED.pop().close()


def free_ports(count, host="127.0.0.1"):
    """Returns ``count`` free ports, which stay reserved until ``release_ports``, at the end of this process.

    Each port is bound to a socket that does not listen, so the kernel never assigns it to another socket by chance. A
    server can still bind it with SO_REUSEADDR, as the package's servers do. Other systems than Linux would refuse
    that, so there the ports are not reserved.
    """
    held = [socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET) for _ in range(count)]
    for one in held:
        one.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        one.bind((host, 0))
    ports = [one.getsockname()[1] for one in held]
    for one in held:
        if sys.platform == "linux":
            _RESERVED.append(one)
        else:
            one.close()
    return ports
