"""Tells the owner of a peer how well its label is protected, and against whom."""

import threading
from collections.abc import Callable, Iterator

import msgspec

from p2p_labeldp.events import Event, Guaranteed
from p2p_labeldp.network.deployed_peers import epsilon_of
from p2p_labeldp.results.epsilon_scale import delta_warning
from p2p_labeldp.results.peer_guarantee import about_letters, of_event, proof_of_sum
from p2p_labeldp.user_io.objections import Spelling, as_option
from p2p_labeldp.user_io.wording import rounded_up


class Announcer:
    """Hears the events of the peers in a process, and says each distinct guarantee once.

    Args:
        say: Gets each line.
        forward: Gets every event, unless it is None.
        spelling: How the owner sets a limit.
    """

    def __init__(
        self, say: Callable[[str], None], forward: Callable[[Event], None] | None, *, spelling: Spelling = as_option
    ) -> None:
        self._say = say
        self._spelling = spelling
        self._forward = forward
        self._said: set[Guaranteed] = set()

    def __call__(self, event: Event) -> None:
        if self._forward is not None:
            self._forward(event)
        if not isinstance(event, Guaranteed):
            return
        guarantee = msgspec.structs.replace(event, peer="", at=0.0)
        if guarantee in self._said:
            return
        self._said.add(guarantee)
        if guarantee.epsilon is None:  # the search takes seconds in a large cluster, while members wait for replies
            threading.Thread(target=self._announce, args=(guarantee,)).start()
        else:
            self._announce(guarantee)

    def _announce(self, guarantee: Guaranteed) -> None:
        for line in _lines(guarantee, self._spelling):
            self._say(line)


def _lines(guarantee: Guaranteed, spelling: Spelling) -> Iterator[str]:
    protection = of_event(guarantee, epsilon_of(guarantee))
    size = guarantee.size
    colluders = guarantee.colluders
    stated = f"epsilon {protection.epsilon:.6g} at delta {rounded_up(protection.delta)}"
    local = f"local epsilon {protection.local_epsilon:.6g} at delta 0"
    if colluders:
        yield f"{stated} against the learner and up to {colluders} of the {size} members, colluding or malicious"
        yield f"{local} against the learner and more such members, or all"
    else:
        yield f"{stated} against the {protection.learner}, with 0 of the {size} members colluding"
        yield f"{local} against the learner and one or more malicious members"
    if protection.exchange:
        yield str(protection.rule)
    else:
        yield proof_of_sum(colluders)
    yield protection.admission
    yield from about_letters(guarantee)
    if warning := delta_warning(protection.delta, spelling):
        yield f"warning: {warning}"
    if guarantee.releases > 1:
        yield (
            f"all {guarantee.releases} releases of this label together, at delta 0: epsilon"
            f" {guarantee.total_epsilon:.6g} against the learners alone, local epsilon"
            f" {guarantee.total_local_epsilon:.6g} against everyone"
        )
