"""Bugs by which a peer shows whom it has selected before it is cleared. Each function plants one with ``patch``."""

from p2p_labeldp.protocol.messages import Call
from p2p_labeldp.protocol.peer import public_events
from p2p_labeldp.protocol.peer.joining import roster_watch
from p2p_labeldp.protocol.peer.peer import Peer
from p2p_labeldp.protocol.peer.resampling import Exchange
from p2p_labeldp.protocol.peer.rules.calls import MemberCalls
from p2p_labeldp.protocol.peer.rules.malicious_learner_rule import MaliciousLearnerRule
from p2p_labeldp.protocol.peer.rules.pool_rule import PoolRule
from p2p_labeldp.protocol.peer.state import Participant


def log_the_answer(patch):
    """A real peer records its calls, as the peers of a seeded run do."""
    patch.setattr(Participant, "seeded", True)


def publish_the_selection(patch):
    patch.setattr(public_events, "redact_selection", lambda event: event)


def store_no_padding(patch):
    """The length of a write shows whether the selected member has answered."""

    def sealed_label_or_nothing(calls):
        return calls._sealed_labels.get(calls._exchange.selected, b"")

    patch.setattr(MemberCalls, "sealed_label", property(sealed_label_or_nothing))


def call_the_selected_member_first(patch):
    whom_to_call = MemberCalls._whom_to_call

    def selected_first(calls):
        return sorted(whom_to_call(calls), key=lambda member: member != calls._exchange.selected)

    patch.setattr(MemberCalls, "_whom_to_call", selected_first)


def send_no_dummy_calls(patch):
    whom_to_call = MemberCalls._whom_to_call

    def selected_only(calls):
        return [member for member in whom_to_call(calls) if member == calls._exchange.selected]

    patch.setattr(MemberCalls, "_whom_to_call", selected_only)


def seal_nothing_for_dummy_calls(patch):
    seal = Exchange.seal

    def seal_if_wanted(exchange, caller, *, wanted):
        if wanted == b"\0":
            return b""
        return seal(exchange, caller, wanted=True)

    patch.setattr(Exchange, "seal", seal_if_wanted)


def endorse_only_a_pool_with_the_selected_member(patch):
    adopt_pool = MaliciousLearnerRule._adopt_pool

    def adopt_and_withhold_endorsement(rule, accepted):
        adopt_pool(rule, accepted)
        pool_bits = int.from_bytes(accepted.pool, "little")
        selected_bit = 1 << rule.roster.places[rule.exchange.selected]
        if not pool_bits & selected_bit:
            rule._endorsement = b""

    patch.setattr(MaliciousLearnerRule, "_adopt_pool", adopt_and_withhold_endorsement)


def poll_when_called(patch):
    """A peer polls sooner once a member has called it."""
    reply = PoolRule.reply

    def reply_and_poll(rule, message, sender, now):
        rule._polls.poll_soon(now)
        return reply(rule, message, sender, now)

    patch.setattr(PoolRule, "reply", reply_and_poll)


def ask_for_the_roster_when_called(patch):
    """A call shows a peer that it has missed its roster."""
    dispatch = Peer._dispatch

    def dispatch_and_ask(peer, message, sender, now):
        if isinstance(message, Call) and peer.rule is None:
            peer.hasten_alarm(roster_watch.ALARM, now)
        return dispatch(peer, message, sender, now)

    patch.setattr(Peer, "_dispatch", dispatch_and_ask)
