"""Engine ``processes``: runs each peer as an operating-system process. The entry point is ``launcher.play``.

``supervisor`` starts and stops the processes, and ``forking`` explains how the peers are forked. ``local_round_clock``
is their simulated clock. ``capacity`` computes how many processes a computer can run.
"""

import sys

from p2p_labeldp.engines import table
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.remedies import with_options

_REFUSAL = with_options(
    "'processes' does not run on Windows; use {}, which gives the same result, or WSL", "--engine virtual"
)
NOT_ON_WINDOWS = f"{_REFUSAL}"
"""The refusal as a plain text, for commands."""


def check_system() -> None:
    """Refuses Windows, which cannot fork."""
    if sys.platform == "win32":
        raise ConfigurationError(_REFUSAL, field="engine")


def check_engine(engine: str) -> str:
    """Returns ``engine`` if there is one of that name, and this system can run it."""
    if table.named(engine).has_processes:
        check_system()
    return engine
