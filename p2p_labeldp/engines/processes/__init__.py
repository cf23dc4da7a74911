"""Engine ``processes``: runs each peer as an operating-system process. The entry point is ``launcher.play``."""

from __future__ import annotations
