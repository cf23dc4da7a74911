"""A request from the moment when a state machine makes it until it has its result.

A request does not always leave at once. Hundreds of peers can share one process, whose requests then queue for its
connections. If a peer mistook that wait for packet loss, it would retransmit the request, the copy would join the same
queue, and in the end the process would only be making copies: a retry storm. So a real host applies *backpressure*. It
tells the state machine where each request is, and how many it may have in the queue:

    QUEUED ──────────────────► SENT
       └─────► SET_ASIDE ───────┘

A state machine never retries a request that is still queued, and starts the retry timeout only when it is sent. With a
simulated network or clock, waiting takes no time, so every request counts as sent from the start.
"""

from collections.abc import Callable
from dataclasses import dataclass
from enum import Enum, auto
from typing import Any

from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.codec import Message

type Continuation = Callable[[Any, str, float], None]
"""Called with the reply, an empty reason and ``now``; or with None, the reason ``timeout`` or ``unreachable``, and
``now``."""


class Transit(Enum):
    """Where a request is."""

    QUEUED = auto()
    """It waits for its turn, however long that takes."""
    SET_ASIDE = auto()
    """It is deferred behind requests to an unresponsive server. Others overtake it, and it can time out."""
    SENT = auto()
    """It has a connection."""


@dataclass(slots=True, eq=False)
class Outgoing:
    """A request without a result yet.

    Args:
        then: Gets the result.
        hold: Seconds for which the recipient may keep it open.
        on_move: Called with each new value of ``transit``, and ``now``.
    """

    to: Address
    message: Message
    then: Continuation
    made_at: float
    transit: Transit
    hold: int = 0
    on_move: Callable[[Transit, float], None] | None = None
