"""Searches the events of a round for actions that happened twice, for example because a party crashed and restarted.

The events are those of all parties, including those before a restart and each peer's saved ``Flipped``. An event can be
recorded twice with the same content, because a restarted peer repeats what it recorded. This counts as one event.
"""

from collections.abc import Iterable, Mapping
from typing import Any

from p2p_labeldp.events import Accepted, Answered, Asked, Ended, Event, Flipped, Name, Outcome


def violations(
    facts: Iterable[Event], *, reports: Mapping[Name, int], liars: frozenset[Name] = frozenset()
) -> list[str]:
    """Returns one line for each fault. The list is empty after a correct round.

    Args:
        facts: Events of one round.
        reports: The label in each peer's report that the learner has at the end.
        liars: Malicious peers. The learner accepts at most one report of each, with any content.
    """
    selections, flips, rosters, outcomes, labels = (_DistinctValues() for _ in range(5))
    answered: set[Name] = set()
    for event in facts:
        if event.peer in liars and not isinstance(event, Accepted):
            continue
        match event:
            case Asked():
                selections.add(event.peer, event.mate)
            case Answered():
                answered.add(event.peer)
            case Flipped():
                flips.add(event.peer, (event.label_id, event.flip_probability, event.flipped_label))
                rosters.add(event.peer, (event.label_id, event.round_id, event.roster))
            case Ended():
                outcomes.add(event.peer, (event.outcome, event.reason))
            case Accepted():
                labels.add(event.peer, event.label)

    faults = [
        *selections.twice("selected a second member"),
        *flips.twice("flipped its label a second time"),
        *rosters.twice("released its label in a second roster"),
        *outcomes.twice("ended the round twice"),
        *labels.twice("had two reports accepted"),
        *(f"{peer} answered although no flipped label of it is recorded as spent" for peer in answered - flips.keys()),
        *(f"the accepted report of {peer} is lost" for peer in labels.keys() - reports.keys()),
        *(f"the learner has a report of {peer} that it did not accept" for peer in reports.keys() - labels.keys()),
        *(
            f"{peer} has a receipt, but the learner has no report of it"
            for peer, ((outcome, _), *_) in outcomes.items()
            if outcome is Outcome.REPORTED and peer not in reports
        ),
    ]
    for peer, label in reports.items():
        selected = selections[peer][0] if peer in selections else None
        if peer in liars or selected in liars:
            continue
        if selected is None:
            faults.append(f"{peer} reported without having sent a request")
        elif selected not in flips or flips[selected][0][2] != label:
            faults.append(f"{peer} reported another label than {selected}, its selected member, released")
    return sorted(faults)


class _DistinctValues(dict[Name, list[Any]]):
    """The distinct values that each peer recorded for one kind of event, in their order."""

    def add(self, peer: Name, value: object) -> None:
        if value not in self.setdefault(peer, []):
            self[peer].append(value)

    def twice(self, what: str) -> list[str]:
        return [f"{peer} {what}: {', '.join(map(str, values))}" for peer, values in self.items() if len(values) > 1]
