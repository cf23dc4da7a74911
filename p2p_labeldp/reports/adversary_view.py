"""Lists what an adversary saw of a run, as a starting point for attacks.

An adversary is the learner, some members, an observer of the network, or several of them together. A coalition combines
what its parties saw: it knows the origin of a report if one of its members requested or gave that label. A view is a
selection of the run's events. The adversary also knows the protocol and the labels of its own members.

A view is a list of JSON objects in the order of time. ``at`` is seconds since the round opened, or 0 for the population
engine. Peers have the same names as in the events.

    saw       other keys                                    who sees it
    roster    cluster, size, flip_probability, delta,       the learner and the members of the cluster
              holding_minimum, members, (adversary)
    ask       asker, mate                                   both members of a label request
    box       asker, origin                                 both members: an encrypted answer, which they cannot read
    tally     mate, ready, holding                          a member: whose ready records it had, and who had an answer
    pool      peer, cluster, members                        the learner when it fixes a pool; a member when it takes it
    settled   cluster, present, finished, agreed            the learner at the end: who asked for the pool, and who
                                                            sent a report or said that it abstains
    reported  peer                                          the member that sent its report
    ended     peer, outcome, reason                         the member itself
    report    peer, cluster, features, label                the learner; a coalition also sees the origin if one of its
              (origin)                                      members requested or gave the label
    vector    peer, cluster, features                       the learner of masked counts, in place of a report
    sum       cluster, members, counts                      the learner of masked counts: the noisy count of each class
    refusal   about                                         the party that refused a message
    exchange  peer, to, about, sent, received               both parties of a request
    exchange  peer, to, sent, received                      an observer: every request on the network, without content

``sent`` and ``received`` are the sizes of the two bodies in bytes; ``received`` is 0 if there was no reply. All headers
have the same length, except for decimal digits. Messages of a peer to itself are not on the network. Requests for the
manifest are left out, because they come before the round.

Under the rule of the agreed pool, peers do not record the calls that they answer. A view then has every label request
that was addressed to one of its members, even if it was lost. Against a curious learner a peer calls only the member
that it selected, so an observer sees an ``ask`` too. The peers' reaches are not recorded.
"""

import csv
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from p2p_labeldp import events
from p2p_labeldp.config import saved_sweeps
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Event, Name, members_in
from p2p_labeldp.results.report_rows import agree_but_for_names

LEARNER: Name = "learner"
PARTIES = "learner, mates:NAME,NAME (members by number or id), observer, or several of them joined by +"

Line = dict[str, Any]


@dataclass(frozen=True, slots=True, kw_only=True)
class Adversary:
    """One party or a coalition: the learner, the members ``mates``, and an observer of the whole network."""

    learner: bool = False
    mates: frozenset[Name] = frozenset()
    observer: bool = False


def parse_adversary(text: str) -> Adversary:
    """Parses ``learner``, ``mates:3,17``, ``observer``, or several of them joined by ``+``.

    Members are given by number, or by id in hex.

    Raises:
        ConfigurationError: The text has another form.
    """
    learner = False
    observer = False
    members = set[Name]()
    for part in text.split("+"):
        kind, _, names = part.partition(":")
        if part == "learner":
            learner = True
        elif part == "observer":
            observer = True
        elif kind == "mates" and all(name.isascii() and name.isalnum() for name in names.split(",")):
            for name in names.split(","):
                members.add(int(name) if name.isdecimal() and len(name) < 2 * events.SHORT_ID else name.lower())
        else:
            raise ConfigurationError(f"{text!r} given; it must be {PARTIES}", field="--as")
    return Adversary(learner=learner, mates=frozenset(members), observer=observer)


def read_run(directory: str | Path) -> tuple[list[Event], dict[Name, tuple[float, ...]]]:
    """Reads the events of a saved run, and the features of each accepted report.

    The features are in ``noisy.csv``, with one row for each accepted report, in the order of the peers' names.

    Raises:
        ConfigurationError: A file is missing or invalid.
    """
    path = Path(directory)
    try:
        with (path / "facts.jsonl").open("rb") as lines:
            recorded: list[Event] = [events.decode(line) for line in lines]
        with (path / "noisy.csv").open(newline="", encoding="utf-8") as file:
            rows = list(csv.reader(file))[1:]
        accepted = sorted((one for one in recorded if isinstance(one, events.Accepted)), key=lambda one: one.peer)
        written = [(int(row[-2]), row[-1]) for row in rows]
        same = agree_but_for_names(written, [(event.cluster, event.label) for event in accepted])
        features = {event.peer: tuple(map(float, row[:-2])) for event, row in zip(accepted, rows, strict=same)}
    except OSError as exc:
        saved_sweeps.refuse(path, field="RUN")
        raise ConfigurationError(
            f"{str(path)!r} is not the directory of a saved run: {exc.strerror or exc}", field="RUN"
        ) from exc
    except (ValueError, IndexError, ConfigurationError) as exc:
        raise ConfigurationError(f"{str(path)!r} is not a complete run: {exc}", field="RUN") from exc
    if not same:
        raise ConfigurationError(f"facts.jsonl and noisy.csv in {str(path)!r} belong to different runs", field="RUN")
    return recorded, features


@dataclass(slots=True)
class _RunIndex:
    """Lookup tables built from a run's events: peer names, cluster members, and who requested whose label."""

    names: dict[str, Name] = field(default_factory=dict)
    peers: set[Name] = field(default_factory=set)
    members: dict[int, dict[Name, None]] = field(default_factory=lambda: defaultdict(dict))
    cluster: dict[Name, int] = field(default_factory=dict)
    requests: dict[Name, events.Asked] = field(default_factory=dict)
    held: dict[Name, float] = field(default_factory=dict)
    answers: list[events.Answered] = field(default_factory=list)
    exchanges: list[events.Exchanged] = field(default_factory=list)
    masked: bool = False
    adversary: dict[int, str | None] = field(default_factory=dict)

    def take(self, event: Event) -> None:
        match event:
            case events.Counted():
                self.masked = True
            case events.Opened():
                self.names[event.id] = LEARNER
            case events.Joined():
                self.names[event.id] = event.peer
                self.peers.add(event.peer)
            case events.Signed():
                self.adversary[event.cluster] = event.adversary
            case events.Listed():
                self.members[event.cluster][event.peer] = None  # a restarted learner can record it again
            case events.Committed():
                self.cluster[event.peer] = event.cluster
            case events.Asked():
                self.requests[event.peer] = event
            case events.Held() | events.Accepted():  # the population engine has no Held events
                self.held.setdefault(event.peer, event.at)
            case events.Answered():
                self.answers.append(event)
            case events.Exchanged():
                self.exchanges.append(event)
            case events.Ended():
                self.peers.add(event.peer)

    def adversary_of(self, peer: Name) -> str | None:
        """Returns the ``adversary`` of the roster that a peer accepted, if it has one."""
        return self.adversary.get(self.cluster[peer]) if peer in self.cluster else None

    def all_answers(self) -> list[events.Answered]:
        """Returns the recorded answers, and one for each other request that the agreed pool leaves unrecorded."""
        recorded = {answer.asker for answer in self.answers}
        return self.answers + [
            events.Answered(peer=request.mate, at=request.at, asker=asker)
            for asker, request in self.requests.items()
            if asker not in recorded and self.adversary_of(request.mate) is not None
        ]

    def name_of(self, short_id: str) -> Name:
        """Returns the name that the events use for this peer, or ``short_id`` itself if the peer did not join."""
        return self.names.get(short_id, short_id)


def view(facts: Sequence[Event], party: Adversary, *, features: dict[Name, tuple[float, ...]]) -> list[Line]:
    """Returns what an adversary saw of a run, as JSON objects in the order of time, from what ``read_run`` returns.

    Raises:
        ConfigurationError: The run has no events of a member, or no messages for an observer, or does not say who
            requested a label from whom.
    """
    events = facts
    run = _RunIndex()
    for event in events:
        run.take(event)
    unknown = sorted(map(str, party.mates - run.peers))
    if unknown and not run.peers:
        raise ConfigurationError(
            "this run has no events of members, only those of a deployed learner; use --as learner", field="--as"
        )
    if unknown:
        raise ConfigurationError(f"the run has no peers {', '.join(unknown)}", field="--as")
    if party.observer and not run.exchanges:
        raise ConfigurationError("this run had no network; use the engine virtual or processes", field="--as")
    if (party.mates or party.observer) and run.held and not run.requests and not run.masked:
        raise ConfigurationError(
            "a run without a seed does not save who requested a label from whom; use --as learner", field="--as"
        )
    lines = [*_exchanges(run, party), *_rosters(events, run, party), *_requests_and_answers(run, party)]
    lines += _observation_lines(events, run, party, features)
    return sorted(lines, key=lambda line: (line["at"], line["saw"]))


def _exchanges(run: _RunIndex, party: Adversary) -> Iterator[Line]:
    own = party.mates | ({LEARNER} if party.learner else set())
    for event in run.exchanges:
        ends = {event.peer, run.name_of(event.to)}
        line = {"saw": "exchange", "at": event.at, "peer": event.peer, "to": run.name_of(event.to)}
        sizes = {"sent": event.sent, "received": event.received}
        if own & ends:
            yield {**line, "about": event.about, **sizes}
        elif party.observer and len(ends) == 2:
            yield {**line, **sizes}
    if party.observer:
        for asker, request in run.requests.items():
            seen_anyway = party.mates & {asker, request.mate}
            if run.adversary_of(asker) == "curious" and asker != request.mate and not seen_anyway:
                yield {"saw": "ask", "at": request.at, "asker": asker, "mate": request.mate}


def _rosters(recorded: Iterable[Event], run: _RunIndex, party: Adversary) -> Iterator[Line]:
    """Yields the rosters that the adversary saw: all if it includes the learner, otherwise those of its members."""
    own_clusters = {run.cluster[member] for member in party.mates if member in run.cluster}
    for event in {event.cluster: event for event in recorded if isinstance(event, events.Signed)}.values():
        if party.learner or event.cluster in own_clusters:
            yield {
                "saw": "roster",
                "at": event.at,
                "cluster": event.cluster,
                "size": event.size,
                "flip_probability": event.flip_probability if event.delta else None,  # a masked sum has none
                "delta": event.delta,
                "holding_minimum": event.holding_minimum,
                "members": list(run.members[event.cluster]),
                **({} if event.adversary is None else {"adversary": event.adversary}),
            }


def _requests_and_answers(run: _RunIndex, party: Adversary) -> Iterator[Line]:
    """Yields each label request and answer once, even if both members belong to the adversary."""
    for member in sorted(party.mates, key=str):
        if member in run.requests:
            request = run.requests[member]
            yield {"saw": "ask", "at": request.at, "asker": member, "mate": request.mate}
            if member in run.held and request.mate not in party.mates:
                yield {"saw": "box", "at": run.held[member], "asker": member, "origin": request.mate}
    for answer in run.all_answers():
        if answer.peer in party.mates:
            if answer.asker not in party.mates:
                yield {"saw": "ask", "at": answer.at, "asker": answer.asker, "mate": answer.peer}
            yield {"saw": "box", "at": answer.at, "asker": answer.asker, "origin": answer.peer}


def _observation_lines(
    recorded: Iterable[Event], run: _RunIndex, party: Adversary, features: dict[Name, tuple[float, ...]]
) -> Iterator[Line]:
    origins = {line["asker"]: line["origin"] for line in _requests_and_answers(run, party) if line["saw"] == "box"}
    for event in recorded:
        is_own = event.peer in party.mates
        match event:
            case events.Counted() if party.learner:
                yield _line("sum", event, "cluster", "members", "counts")
            case events.Accepted() if party.learner and run.masked:
                yield _line("vector", event, "peer", "cluster", features=features[event.peer])
            case events.Accepted() if party.learner:
                line = _line("report", event, "peer", "cluster", features=features[event.peer], label=event.label)
                if event.peer in origins:
                    line["origin"] = origins[event.peer]
                yield line
            case events.Tallied() if is_own:
                members = run.members[run.cluster[event.peer]]
                ready, holding = (members_in(bits, members) for bits in (event.ready, event.holding))
                yield _line("tally", event, mate=event.peer, ready=ready, holding=holding)
            case events.Pooled() if party.learner:
                yield _line(
                    "pool", event, "peer", "cluster", members=members_in(event.pool, run.members[event.cluster])
                )
            case events.Took() if is_own:
                cluster = run.cluster[event.peer]
                yield _line(
                    "pool", event, "peer", cluster=cluster, members=members_in(event.pool, run.members[cluster])
                )
            case events.Settled() if party.learner:
                members = run.members[event.cluster]
                present, finished = (members_in(bits, members) for bits in (event.present, event.finished))
                yield _line("settled", event, "cluster", "agreed", present=present, finished=finished)
            case events.Reported() if is_own:
                yield _line("reported", event, "peer")
            case events.Ended() if is_own:
                reason = None if event.reason is None else event.reason.value
                yield _line("ended", event, "peer", outcome=event.outcome.value, reason=reason)
            case events.Rejected() if is_own or (party.learner and event.peer == LEARNER):
                yield _line("refusal", event, "peer", "about")


def _line(saw: str, event: Event, *fields: str, **extra: Any) -> Line:
    """Builds one JSON object of an adversary's view from an event's time and ``fields``, plus ``extra`` values."""
    return {"saw": saw, "at": event.at, **{name: getattr(event, name) for name in fields}, **extra}
