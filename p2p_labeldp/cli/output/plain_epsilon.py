"""Says what an epsilon means to a person who is asked to accept it, and who may never have heard of one."""

import math

_HOPELESS_ABOVE = 6.9  # the percentage would be rounded up to 100


def meaning_of(epsilon: float) -> str:
    """Returns a sentence about an observer who had even odds on two answers. Epsilon bounds how far they can move."""
    observer = "Somebody who thought two answers equally likely"
    if epsilon > _HOPELESS_ABOVE:
        return f"{observer} may become practically certain of yours."
    percent = math.ceil(1000 / (1 + math.exp(-epsilon))) / 10
    return f"{observer} may become up to {percent:g} % sure of yours."
