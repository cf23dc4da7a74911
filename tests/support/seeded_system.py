"""Gives each test and each fixture seeded bytes in place of the operating system's randomness.

A private run has no seed, so its test would see other flips every time, and could fail by chance. The product must have
no switch for this, so ``os.urandom`` is replaced, with the copy that ``random.SystemRandom``, ``secrets`` and NumPy's
unseeded generators use. Two private runs in one test still differ. A process that a test starts is not affected.
"""

import contextlib
import os
import random
import sys
from pathlib import Path

import numpy as np
import pytest

_FROM_THE_SYSTEM = os.urandom
_PASSING_ON = ("random", "secrets", "numpy", "contextlib")  # NumPy's seeding runs under a decorator of contextlib
_LIBRARIES = tuple({str(Path(os.__file__).parent), str(Path(pytest.__file__).parents[1])})


@contextlib.contextmanager
def seeded_system(seed):
    """Seeds the system's randomness with a text, inside the block.

    Each calling function has a stream of its own. Otherwise the nonce of a request that a busy computer has to repeat
    would shift all later flips. Libraries keep the real randomness, because they name files and sockets with it.
    """
    streams = {}

    def urandom(count):
        caller = sys._getframe(1)
        while _package_of(caller) in _PASSING_ON:
            caller = caller.f_back
        if caller.f_code.co_filename.startswith(_LIBRARIES) and _package_of(caller) != "p2p_labeldp":
            return _FROM_THE_SYSTEM(count)
        name = f"{seed} {_lasting_module_name(caller)} {caller.f_code.co_qualname}"
        stream = streams.get(name) or streams.setdefault(name, random.Random(name))
        return stream.randbytes(count)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(os, "urandom", urandom)
        patch.setattr(random, "_urandom", urandom)
        yield


def seed_global_generators(seed):
    """Seeds the generators that a library uses if it gets none, as scikit-learn does without ``random_state``."""
    random.seed(seed)
    np.random.seed(random.getrandbits(32))


def _lasting_module_name(frame):
    """A user's mechanism is loaded into a package that is named after its path, which differs in every test run."""
    name = str(frame.f_globals.get("__name__"))
    return name.partition(".")[2] if name.startswith("_own_mechanism_") else name


def _package_of(frame):
    return frame.f_globals.get("__name__", "").partition(".")[0]
