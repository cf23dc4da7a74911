"""A path of the first versions, for type checkers. At run time, ``legacy.import_hook`` provides it."""

from p2p_labeldp.optional.updates.mechanisms.separated import *  # noqa: F403
