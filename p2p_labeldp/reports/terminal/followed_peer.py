"""The round of one peer, step by step, which shows that separate processes check each other's signatures.

Each sentence rests on a public event. A peer records a step only after the checks that belong to it, so the event also
shows these: for example, its outcome is ``reported`` only if the learner has signed a receipt for its report.

The sentences name the member that the peer has selected, which together with the report reveals that member's flipped
label. So they are told only of a seeded run, whose seed shows all selections anyway.
"""

from collections.abc import Iterable, Iterator

from p2p_labeldp import events
from p2p_labeldp.engines import table as engine_table
from p2p_labeldp.engines.placement import Placement
from p2p_labeldp.events import Event, Exchanged, Name, Outcome, Reason
from p2p_labeldp.experiment import Run
from p2p_labeldp.reports.losses import WHY_MISSING
from p2p_labeldp.reports.terminal.layout import Bullets, TextSection
from p2p_labeldp.user_io.wording import counted

FOLLOWED = 0
"""Always the same peer, so that the choice depends neither on a label nor on how well its round went."""
MOST_NAMED = 4  # partners in gossip, so that they fit on one line
_GOSSIP = "Digest", "Push"


def sections(done: Run) -> list[TextSection]:
    """Returns the section about the followed peer, or none if the run has no seed or its engine has no peers."""
    if done.result.seed is None or not engine_table.named(done.basis.engine).has_peers:
        return []
    return [TextSection(f"Peer {FOLLOWED}", [Bullets(steps(done.facts, FOLLOWED, done.placement))])]


def steps(all_events: Iterable[Event], peer: int, placement: Placement | None) -> list[str]:
    """Returns a sentence for each step that ``peer`` has reached. The engine ``virtual`` has no ``placement``."""
    story = _Story(list(all_events), peer, placement)
    return [story.start(), *story.gossip(), *story.roster(), *story.calls(), *story.votes(), *story.ending()]


class _Story:
    """Finds one peer's steps in the events of a round. Each public method words one of them."""

    def __init__(self, all_events: list[Event], peer: int, placement: Placement | None) -> None:
        self._events = all_events
        self._peer = peer
        self._placement = placement
        self._own_events = [event for event in all_events if event.peer == peer]
        self._peer_with_id = {event.id: event.peer for event in all_events if isinstance(event, events.Joined)}

    def start(self) -> str:
        if self._placement is None:
            return "It ran on the virtual network, which has no processes and no ports, and only imitates signatures."
        pid = self._placement.peer_pids[self._peer]
        others = self._placement.peer_pids.count(pid) - 1
        sharing = f" with {counted(others, 'other peer', separators=True)}" if others else ""
        address = self._placement.addresses[self._peer]
        port = "had no port" if address is None else f"had the address {address}"
        return f"It ran in process {pid}{sharing}, and {port}."

    def gossip(self) -> Iterator[str]:
        if partners := self._gossip_partners():
            yield f"It met {_list_peers(partners)} by gossip."
        if met := self._latest(events.Met):
            yield f"It checked {counted(met.records - 1, 'signed record', separators=True)} of other members."

    def roster(self) -> Iterator[str]:
        if committed := self._latest(events.Committed):
            process = "" if self._placement is None else f" (process {self._placement.learner_pid})"
            yield f"It accepted a roster of {committed.size:,}, signed by the learner{process}."

    def calls(self) -> Iterator[str]:
        asked = self._latest(events.Asked)
        if asked is None:
            return
        selected = asked.mate
        called = self._called_peers()
        uses_relay = bool(self._requests("Post"))
        if selected == self._peer:
            yield "It selected itself, and sealed its own flipped label."
        elif self._latest(events.Held) is None:
            yield f"It selected {self._describe(selected)}, but got no label from it."
        elif selected in called:
            yield f"It asked {self._describe(selected)} for its flipped label."
            yield "It got that label sealed, and checked the signature of the reply."
        else:
            yield f"It asked {self._describe(selected)} for its flipped label."
            yield "It got that label sealed, in a reply that the learner relayed."
        dummies = len(called - {selected})
        if dummies and not uses_relay:  # the events do not show to whom the learner relays calls
            yield f"It sent a dummy call to {counted(dummies, 'other member', separators=True)}."

    def votes(self) -> Iterator[str]:
        roster = self._signed_roster()
        ended = self._latest(events.Ended)
        is_outside_pool = ended is not None and ended.reason is Reason.NOT_IN_POOL
        was_cleared = self._latest(events.Reported) is not None or is_outside_pool
        if roster is not None and roster.adversary == "malicious" and was_cleared:
            yield "It checked that a majority of the members had signed its pool."

    def ending(self) -> Iterator[str]:
        roster = self._signed_roster()
        if roster is not None and self._latest(events.Reported) is not None:
            is_for_sum = roster.delta == 0
            yield f"It sent the learner {'its masked counts' if is_for_sum else 'that label and its own features'}."
        ended = self._latest(events.Ended)
        if ended is None:
            return
        if ended.outcome is Outcome.REPORTED:
            yield "It checked that the learner had signed a receipt for this report."
        elif self._latest(events.Left) is not None:
            yield "It left the round, as the simulated conditions had decided."
        elif why := WHY_MISSING.get(ended.reason or ended.outcome):
            yield f"Its outcome is '{ended.outcome}', because {why}."
        else:
            yield f"Its outcome is '{ended.outcome}'."

    def _latest[E: Event](self, kind: type[E]) -> E | None:
        return next((event for event in reversed(self._own_events) if isinstance(event, kind)), None)

    def _signed_roster(self) -> events.Signed | None:
        """Returns the learner's event about the roster that the peer has accepted."""
        committed = self._latest(events.Committed)
        if committed is None:
            return None
        rosters = (event for event in self._events if isinstance(event, events.Signed))
        return next((roster for roster in rosters if roster.cluster == committed.cluster), None)

    def _requests(self, kind: str) -> list[Exchanged]:
        return [event for event in self._own_events if isinstance(event, Exchanged) and event.about == kind]

    def _called_peers(self) -> set[Name]:
        """Returns the members that it has called directly."""
        return {self._peer_with_id[call.to] for call in self._requests("Call") if call.to in self._peer_with_id}

    def _gossip_partners(self) -> list[int]:
        """Returns the peers that have answered its gossip, and those whose gossip it has answered."""
        partners: set[Name | None] = set()
        for event in self._events:
            if isinstance(event, Exchanged) and event.about in _GOSSIP and event.received:
                pair = {event.peer, self._peer_with_id.get(event.to)}
                if self._peer in pair:
                    partners |= pair - {self._peer}
        return sorted(partner for partner in partners if isinstance(partner, int))  # the learner has no number

    def _describe(self, peer: Name) -> str:
        if self._placement is None:
            return f"peer {peer}"
        return f"peer {peer} (process {self._placement.peer_pids[int(peer)]})"


def _list_peers(peers: list[int]) -> str:
    if len(peers) == 1:
        return f"peer {peers[0]}"
    names = [str(peer) for peer in peers[:MOST_NAMED]]
    if len(peers) > MOST_NAMED:
        names.append(f"{len(peers) - MOST_NAMED:,} more")
    return f"peers {', '.join(names[:-1])} and {names[-1]}"
