"""Engine ``processes``: runs each peer as an operating-system process. The entry point is ``launcher.play``."""

import sys

from p2p_labeldp.engines import table
from p2p_labeldp.errors import ConfigurationError

NOT_ON_WINDOWS = "'processes' does not run on Windows; use --engine virtual, which gives the same result, or WSL"


def check_system() -> None:
    """Refuses Windows, which cannot fork."""
    if sys.platform == "win32":
        raise ConfigurationError(NOT_ON_WINDOWS, field="engine")


def check_engine(engine: str) -> str:
    """Returns ``engine`` if there is one of that name, and this system can run it."""
    if table.named(engine).has_processes:
        check_system()
    return engine
