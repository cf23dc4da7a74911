"""Live web page of a running round.

- ``board``: values shown on the page, computed from events, without I/O
- ``resources``: CPU time and memory of the processes
- ``page``: builds the page from its HTML, CSS and JavaScript files, and formats the final result
- ``panels.js``: shows the values in the browser
- ``server``: sends the page, and its changes as server-sent events
"""

from p2p_labeldp.reports.dashboard.board import RoundSecrecy
from p2p_labeldp.reports.dashboard.server import Dashboard, serving

__all__ = ["Dashboard", "RoundSecrecy", "serving"]
