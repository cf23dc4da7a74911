"""A path of versions up to 0.14.0, for type checkers. At run time, ``legacy.import_hook`` provides it."""

from p2p_labeldp.measuring import *  # noqa: F403
