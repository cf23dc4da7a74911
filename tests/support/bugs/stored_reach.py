"""A planted fault: a peer remembers across a restart whom it has reached, but not their sealed labels."""

from p2p_labeldp.protocol.peer.rules.calls import Calls


def store_the_reach(patch):
    reaches, begin, take = {}, Calls.begin, Calls.take_answer

    def begin_with_stored_reach(self, now):
        begin(self, now)
        self._unanswered &= ~reaches.get((self._me, self._roster.digest), 0)

    def take_and_store(self, *answer):
        valid = take(self, *answer)
        reaches[self._me, self._roster.digest] = self.reach
        return valid

    patch.setattr(Calls, "begin", begin_with_stored_reach)
    patch.setattr(Calls, "take_answer", take_and_store)
