"""A path of versions up to 0.8.0, for type checkers. At run time, ``legacy.import_hook`` provides it."""

from p2p_labeldp.optional.updates import *  # noqa: F403
