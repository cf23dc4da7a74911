"""The learner's store-and-forward buffer for messages between the members of a cluster (``protocol.letters``).

Each ordered pair of members has one slot for a call and one for its answer, and each slot is written once. That is
enough, because a selection never changes: all calls of one member to another have the same content, and so have all
answers. It also limits the storage. In a roster of s members, nobody can store more than 151 (s - 1) bytes of relayed
messages.

There are no acknowledgements. A call is delivered until it has an answer, and an answer whenever the reachable set of
its recipient lacks the sender. So a member that restarts gets all answers again that it has not stored.

No guarantee depends on this module, because the proof treats the mailbox as a part of a malicious learner.
"""

from collections import defaultdict

from p2p_labeldp.protocol import letters
from p2p_labeldp.protocol.messages import Mail, PoolReply, Post
from p2p_labeldp.protocol.stored_events import Posted

_Slots = defaultdict[int, dict[int, bytes]]  # messages by the roster indices of recipient and sender


class Mailbox:
    """The relayed messages of ``size`` members, which are given by their roster indices. The caller stores events."""

    def __init__(self, size: int) -> None:
        self._size = size
        self._calls: _Slots = defaultdict(dict)  # only those without an answer
        self._answers: _Slots = defaultdict(dict)
        self._answerers: defaultdict[int, int] = defaultdict(int)
        self._callers: set[int] = set()

    def extract_new_letters(self, post: Post, sender: int) -> tuple[bytes, bytes]:
        """Returns the calls and the answers of a poll whose slots are empty. An answer needs a call.

        Raises:
            MalformedMessage: The relayed messages cannot be decoded.
        """
        calls = letters.unpack(post.calls, self._size, longest=letters.CALL_BYTES)
        answers = letters.unpack(post.answers, self._size)
        calls.pop(sender, None)
        has_called = sender in self._callers  # a member posts all its calls together
        new_calls = b"" if has_called else letters.pack(calls)
        open_calls = self._calls[sender]
        new_answers = letters.pack({caller: answer for caller, answer in answers.items() if caller in open_calls})
        return new_calls, new_answers

    def keep(self, event: Posted) -> None:
        """Applies a stored event, now or after a restart."""
        sender = event.place
        for called, call in letters.unpack(event.calls, self._size).items():
            self._calls[called][sender] = call
            self._callers.add(sender)
        for caller, answer in letters.unpack(event.answers, self._size).items():
            del self._calls[sender][caller]
            self._answers[caller][sender] = answer
            self._answerers[caller] |= 1 << sender

    def answerers(self, caller: int) -> int:
        """Returns the set of members whose answers to ``caller`` are stored."""
        return self._answerers[caller]

    def deliver(self, reply: PoolReply, recipient: int, *, has_answers: int) -> Mail:
        """Adds a member's undelivered messages to the reply to its poll. ``has_answers`` is a set of members."""
        answers = {}
        lacks_answers = self._answerers[recipient] & ~has_answers
        if lacks_answers:
            stored_answers = self._answers[recipient]
            answers = {sender: answer for sender, answer in stored_answers.items() if not has_answers >> sender & 1}
        packed_calls = letters.pack(self._calls[recipient])
        packed_answers = letters.pack(answers)
        has_called = recipient in self._callers
        return Mail(reply.pause, reply.pool, reply.endorsements, packed_calls, packed_answers, has_called)
