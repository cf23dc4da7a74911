"""A planted fault: a peer remembers across a restart whom it has reached, but not their sealed labels."""

from p2p_labeldp.protocol.peer.rules.calls import MemberCalls


def store_the_reach(patch):
    reaches, begin, take = {}, MemberCalls.begin, MemberCalls.take_answer

    def begin_with_stored_reach(self, now):
        begin(self, now)
        self._unanswered &= ~reaches.get((self._me, self._roster.digest), 0)

    def take_and_store(self, *answer):
        valid = take(self, *answer)
        reaches[self._me, self._roster.digest] = self.reach
        return valid

    patch.setattr(MemberCalls, "begin", begin_with_stored_reach)
    patch.setattr(MemberCalls, "take_answer", take_and_store)
