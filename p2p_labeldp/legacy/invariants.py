"""Invariants of the rule of 0.2.0: peers answer in time, and report only if enough members were ready.

Under this rule each peer counts the ready members alone. Its guarantee assumes that all count the same ones, but only
if the learner follows the protocol and the members reach each other. So lost messages that lead to different counts
violate no invariant. Different counts are reported only in rounds whose learner tries to cause them, which shows the
fault of this rule.
"""

from collections import defaultdict
from collections.abc import Iterable

from p2p_labeldp.events import Asked, Held, Name, Ready, Reported, Tallied
from p2p_labeldp.optional.fault_search.checks import pool_invariants
from p2p_labeldp.optional.fault_search.checks.witnessed import Witnessed, holding_minimum


def violations(seen: Witnessed) -> Iterable[str]:
    """Yields one line for each violated rule and party."""
    yield from _check_answers(seen)
    yield from _check_tallies(seen)
    yield from _check_readiness(seen)
    if seen.splitting_learner:
        reporters = {peer for peer, _ in seen.sent_reports}
        counted = {event.peer: event.ready for event in seen.honest(Tallied) if event.peer in reporters}
        yield from pool_invariants.different_pools(seen, counted)


def _check_answers(seen: Witnessed) -> Iterable[str]:
    given: dict[tuple[Name, Name], set[tuple[bytes, bytes]]] = defaultdict(set)
    labels: dict[Name, set[int | None]] = defaultdict(set)
    for answer in seen.answers:
        if answer.peer in seen.liars:
            continue
        given[answer.peer, answer.asker].add((answer.ask, answer.box))
        labels[answer.peer].add(answer.label)
        roster = seen.commitments.get(answer.peer)
        if roster is None or answer.asker not in roster.members:
            yield f"{answer.peer} answered {answer.asker}, who is not in its roster"
        if not answer.in_place:
            yield f"{answer.peer} answered a request for another round or roster"
        if answer.at > exchange_of(seen, answer.peer)[1] + 1e-9:
            yield f"{answer.peer} answered after the exchange deadline"
    for (peer, asker), answers in given.items():
        if len(answers) > 1:
            yield f"{peer} gave {asker} two different answers"
    for peer, different in labels.items():
        if len(different) > 1:
            yield f"{peer} gave different labels"
    for event in seen.honest(Held):
        if event.at > exchange_of(seen, event.peer)[1] + 1e-9:
            yield f"{event.peer} accepted an answer after the exchange deadline"


def _check_tallies(seen: Witnessed) -> Iterable[str]:
    ready = {event.peer: event for event in seen.facts if isinstance(event, Ready)}
    tallies = {event.peer: event for event in seen.facts if isinstance(event, Tallied)}
    selected = {event.peer: event.mate for event in seen.facts if isinstance(event, Asked)}
    reported = {event.peer for event in seen.honest(Reported)} | {peer for peer, _ in seen.sent_reports}
    for peer in reported - seen.liars:
        roster, tally = seen.commitments.get(peer), tallies.get(peer)
        if roster is None or tally is None:
            yield f"{peer} reported without a roster or a tally"
            continue
        counted, holding = roster.named(tally.ready), roster.named(tally.holding)
        if peer not in ready or not ready[peer].holding or peer not in counted:
            yield f"{peer} reported without being ready"
        if selected.get(peer) not in counted:
            yield f"{peer} reported although its selected member was not ready"
        if len(holding) < holding_minimum(len(roster.members), seen.rules.tolerated_loss):
            yield f"{peer} reported although too few members held an answer"
        for other in counted - seen.liars:
            if other not in ready or ready[other].holding != (other in holding):
                yield f"{peer} counted a ready record of {other} that {other} never sent"


def _check_readiness(seen: Witnessed) -> Iterable[str]:
    """Yields a message for each honest peer that declared itself ready although it was stopped and missed requests."""
    for event in seen.honest(Ready):
        all_asked, exchange = exchange_of(seen, event.peer)
        for since, until in seen.held_up.get(event.peer, ()):
            if since < all_asked - 1e-9 and until > exchange + 1e-9:
                yield f"{event.peer} was stopped while others sent requests, but says that it could answer"


def exchange_of(self: Witnessed, peer: Name) -> tuple[float, float]:
    """Returns when all members had sent their first requests to ``peer``, and when its exchange phase ended.

    By the manifest, first requests are sent in the first three quarters of the phase. Later ones are repetitions.
    """
    join, exchange = self.rules.join, self.rules.exchange
    return self.timed.get(peer, (exchange - (exchange - join) / 4, exchange))
