"""A planted fault: a peer remembers across a restart whom it has reached, but not their sealed labels."""

from p2p_labeldp.protocol.peer.rules.calls import MemberCalls


def store_the_reach(patch):
    begin = MemberCalls.begin

    def recall_only_the_reach(self, reach, _sealed_label):
        self.stored_reach = reach

    def begin_with_stored_reach(self, now):
        begin(self, now)
        self._unanswered &= ~getattr(self, "stored_reach", 0)

    patch.setattr(MemberCalls, "recall", recall_only_the_reach)
    patch.setattr(MemberCalls, "begin", begin_with_stored_reach)
