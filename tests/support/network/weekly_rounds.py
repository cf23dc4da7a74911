"""An organiser who asks three people again and again, over real sockets. Use it on the clock of ``own_clock``.

The files are in the working directory. The test plays the person with the key ``own.key``. The two others have new keys
in each round.
"""

import warnings
from contextlib import AsyncExitStack, closing
from pathlib import Path

from p2p_labeldp import open_round, take_part
from p2p_labeldp.network.options import keys_of
from p2p_labeldp.network.store import Store
from support.network.learner_keys import forget_question

ROWS = [[0.0], [1.0], [2.0]]
CLASSES = [1, 2, 3]
FREE_PORT = "127.0.0.1:0"
MONTH = 30 * 86_400  # longer than any of these rounds can last
RELAYED = {"exchange.mail": 3600}
MASKED = {"mechanism.kind": "masked_counts"}
IN_A_SUM = {"listen": FREE_PORT, "mechanism": "masked_counts"}  # the arguments of a peer in such a round


class Organiser(AsyncExitStack):
    """Has one round open at a time, and closes the last one at the end of its ``async with`` block.

    Like the learner of another implementation, it lets one key ask several questions, so the peer is on its own.

    Attributes:
        address: That of the learner of the last round.
        number: The number of that round, from 1.
    """

    address = ""
    number = 0

    async def open(self, *, key="learner.key", settings=RELAYED, classes=CLASSES, question=None, listen=FREE_PORT):
        await self.aclose()
        forget_question(key)
        self.number += 1
        settings = {"clusters.minimum_size": 3, **settings} | ({"exchange.question": question} if question else {})
        sizes = {"peers": len(ROWS), "clusters": 1}
        opening = open_round(ROWS, classes=classes, epsilon=1.0, listen=listen, key=key, settings=settings, **sizes)
        self.address = (await self.enter_async_context(opening)).address

    async def call(self, label_id, label=1, **changes):
        """Makes one visit of the person, unless ``changes`` say otherwise."""
        usual = {"classes": CLASSES, "learner": self.address, "key": "own.key", "once": "listen" not in changes}
        with warnings.catch_warnings(record=True):
            warnings.simplefilter("always")
            return await take_part(ROWS[0], label, label_id=label_id, **usual | changes)

    def other(self, place, **changes):
        key = f"{self.number}-{place}.key"
        return take_part(ROWS[place], 2, classes=CLASSES, learner=self.address, key=key, **changes)

    async def let_others_visit(self):
        for place in (1, 2):
            await self.other(place, once=True)

    async def until_spent(self, label_id):
        await self.call(label_id)
        await self.let_others_visit()
        assert (await self.call(label_id)).spent

    async def until_the_end(self, label_id, label=1):
        """Lets all three visit in turn, and returns the person's last outcome."""
        for _ in range(8):
            if (ended := await self.call(label_id, label)).outcome != "waiting":
                break
            await self.let_others_visit()
        return ended


def is_kept_out(ended):
    """Returns whether the person's peer has refused a round for its question, with the label free."""
    is_refused = (ended.outcome, ended.reason, ended.spent) == ("refused", "policy", False)
    return is_refused and "does not say that it asks the same question" in ended.cause


def own_state():
    """Opens the person's state file for a ``with`` block."""
    return closing(Store(Path("own.key.state"), peer_id=keys_of("own.key")[1]))
