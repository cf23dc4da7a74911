"""Prints what happens to a peer: a line for each step of its round, and its outcome."""

import json
from collections.abc import Callable, Mapping

import typer

from p2p_labeldp import events
from p2p_labeldp.network.peer_causes import objection_in
from p2p_labeldp.user_io.wording import clock_time


class Objections:
    """Passes on events, and remembers the ``last`` reason for which the round did not fit the peer."""

    def __init__(self, tell: Callable[[events.Event], None] | None) -> None:
        self._tell = tell
        self.last = ""

    def __call__(self, event: events.Event) -> None:
        self.last = objection_in(event) or self.last
        if self._tell is not None:
            self._tell(event)


def tell_outcome(outcome: events.Ended, *, as_json: bool, further: Mapping[str, object] | None = None) -> None:
    """Prints how the round ended for a peer, as a sentence or as JSON with any ``further`` keys."""
    fields = {"peer": outcome.peer, "outcome": outcome.outcome.value, "reason": outcome.reason, **(further or {})}
    sentence = str(outcome.outcome) + (f" ({outcome.reason})" if outcome.reason else "")
    print(json.dumps(fields) if as_json else sentence, flush=True)


def say_event(event: events.Event) -> None:
    """Prints a line to stderr, if the event is a step of the round or a refusal."""
    match event:
        case events.Joined():
            text = f"joined cluster {event.cluster}"
        case events.Patient():
            text = f"if parties are missing, this round waits for them at most until {clock_time(event.seconds)}"
        case events.RosterDue():
            text = f"this peer accepts a roster only until {clock_time(event.seconds)}, so that there is time to finish"
        case events.Gathered():
            text = f"{event.records} members known"
        case events.Committed():
            text = f"accepted the roster: {event.size} members"
        case events.Asked():
            text = "requested a member's flipped label"
        case events.Took():
            text = f"received the pool: {int.from_bytes(event.pool).bit_count()} members"
        case events.Reported():
            text = "reported"
        case events.Contributed():
            text = f"answered round {event.round + 1}"
        case events.Rejected():
            text = f"refused: {event.about}"
        case _:
            return
    typer.echo(f"{event.at:6.1f} s  {text}", err=True)
