"""Lets a program replace ``Exchange.flip`` with a faulty function, to see whether an audit finds the fault.

A peer calls ``flip`` only once, and then seals the same byte for every member. That would hide the fault of a function
which flips anew each time, as in ``examples/faulty_peers/forgetful.py``. So such a function is asked for every answer.
The check is made here, once for each roster, so that the code which answers a call has no branch for it.
"""

from functools import partial

from p2p_labeldp.protocol.peer import resampling
from p2p_labeldp.protocol.peer.resampling import Exchange


def follow_replaced_flip(exchange: Exchange) -> None:
    """Makes ``exchange`` call ``flip`` for every answer, if that method was not defined in ``resampling``."""
    defined_in = getattr(type(exchange).flip, "__globals__", None)
    if defined_in is not vars(resampling):
        vars(exchange)["seal"] = partial(_seal_after_new_flip, exchange)


def _seal_after_new_flip(exchange: Exchange, asker: bytes, *, wanted: bool | bytes) -> bytes:
    exchange._flipped_byte = None
    return type(exchange).seal(exchange, asker, wanted=wanted)
