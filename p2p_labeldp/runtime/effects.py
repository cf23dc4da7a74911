"""Effects that a state machine asks its host to carry out, in order.

The order gives write-ahead logging: an event to persist is on disk before any later message is sent, including the
reply to the current request.
"""

import msgspec

from p2p_labeldp.events import Event
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.codec import Message


class Persist(msgspec.Struct, frozen=True):
    """Write this event to disk before the next effect. Its public form is also published, if it has one."""

    event: Event


class Observed(msgspec.Struct, frozen=True):
    """Publish this event. A restart does not need it."""

    event: Event


class Send(msgspec.Struct, frozen=True):
    """Asks the host to send ``message``.

    Within ``timeout`` seconds, the host must call the state machine's ``answered`` or ``failed`` with ``send_id``.
    Unless it is ``counted``, the request and its reply must not appear in any count of traffic. If it is ``queued``,
    the host must call ``moved`` when the request leaves the queue, and its timeout begins only then (``outgoing``).
    The recipient may keep the request open for ``hold`` seconds, until it has news (``Notify``).
    """

    send_id: int
    to: Address
    message: Message
    timeout: float
    counted: bool = True
    queued: bool = False
    hold: int = 0


class Notify(msgspec.Struct, frozen=True):
    """If the host holds a request of the party ``to``, it must answer that now, with ``reply``.

    A host holds a request if its sender allows that, and if the machine's reply has no news (``Message._awaits_news``).
    The sender gets that first reply if its time runs out.
    """

    to: bytes
    reply: Message


Effect = Persist | Observed | Send | Notify
