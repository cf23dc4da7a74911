"""Tests that every driver of state machines must pass.

To test an implementation of the ``Driver`` protocol, subclass ``DriverContract`` and give it a ``driver`` fixture. The
tests use scripted state machines. These and the driver's store and sink write to one journal, which shows the order of
all steps.
"""

from collections.abc import Callable, Mapping
from typing import Protocol

import pytest

from p2p_labeldp.events import Answered, Asked, Event, Held, Joined, Ready
from p2p_labeldp.protocol.messages import Done, GetRoster, Refusal
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.effects import Observed, Persist, Send

ASK, REPLY = GetRoster(bytes(32), 7), Refusal("any reply")

Journal = list[tuple]


class StoreFailed(OSError):
    """The disk is full."""


class Driver(Protocol):
    """A driver under test.

    ``unit`` is a time in seconds, much longer than the driver needs to deliver a message.
    """

    unit: float

    def play(
        self,
        machines: Mapping[str, Callable[[Journal], Scripted]],
        *,
        until: float,
        absent: tuple[str, ...] = (),
        silent: tuple[str, ...] = (),
        broken_store: bool = False,
    ) -> Journal:
        """Runs state machines for ``until`` seconds and returns the journal.

        Before a state machine starts, its ``addresses`` map all names to addresses, including ``absent`` and ``silent``
        ones. An absent address has no listener. A silent one accepts messages and never replies. The driver adds
        ``("persisted" | "observed", name, event)`` when an event reaches its store or sink. A broken store raises
        ``StoreFailed`` instead.
        """
        ...


class Scripted:
    """A state machine that follows a script.

    Args:
        journal: List to which it appends each input: (kind, name, detail, now).
        name: Its name.
        alarms: Times of its timers.
        on: Effects for each kind of input (``start``, ``wake``, ``receive``, ``answered``, ``failed``). Each list
            is used once.
        hasten: Time of a timer that the first message sets.
        send_id: Id of its only request.
    """

    def __init__(self, journal, name, *, alarms=(), on=None, hasten=None):
        self.addresses: dict[str, Address] = {}
        self._journal, self._name = journal, name
        self._alarms, self._on, self._hasten = sorted(alarms), dict(on or {}), hasten
        self._out = []

    def _note(self, what, detail, now):
        undrained = len(self._out)
        self._journal.append((what, self._name, detail, now))
        if undrained:
            self._journal.append(("undrained", self._name, undrained, now))
        for effect in self._on.pop(what, ()):
            self._out.append(effect(self) if callable(effect) else effect)

    def _who(self, peer_id):
        return next((name for name, address in self.addresses.items() if address.peer_id == peer_id), "a stranger")

    @property
    def over(self):
        return False

    def start(self, now):
        self._note("start", None, now)

    def receive(self, message, sender, now):
        if self._hasten is not None:
            self._alarms, self._hasten = sorted([*self._alarms, self._hasten]), None
        self._note("receive", (message, self._who(sender)), now)
        return REPLY

    def answered(self, send_id, reply, now):
        self._note("answered", (send_id, reply), now)

    def failed(self, send_id, reason, now):
        self._note("failed", (send_id, reason), now)

    def wake(self, now):
        rung = [at for at in self._alarms if at <= now]
        self._alarms = [at for at in self._alarms if at > now]
        self._note("wake", rung, now)

    def wake_at(self):
        return self._alarms[0] if self._alarms else None

    def close(self, now):
        self._note("close", None, now)

    def effects(self):
        out, self._out = self._out, []
        return out


def to(name, *, send_id=0, message=ASK, timeout=60.0):
    """A request whose address is looked up when the state machine runs."""
    return lambda machine: Send(send_id, machine.addresses[name], message, timeout)


def fact(kind, **fields) -> Event:
    return kind(peer="ada", **fields)


def steps(journal, *names):
    """Returns (kind, name) of the journal's entries of these kinds."""
    return [entry[:2] for entry in journal if not names or entry[0] in names]


def index(journal, what, name):
    """Returns the position of an entry, which must occur exactly once."""
    (at,) = (i for i, entry in enumerate(journal) if entry[:2] == (what, name))
    return at


class DriverContract:
    """Base class with the tests."""

    @pytest.fixture
    def driver(self) -> Driver:
        raise NotImplementedError("a subclass names its driver")

    def test_a_request_gets_its_reply_and_both_ends_know_each_other(self, driver):
        journal = driver.play(
            {
                "ada": lambda j: Scripted(j, "ada", alarms=[driver.unit], on={"wake": [to("ben", send_id=41)]}),
                "ben": lambda j: Scripted(j, "ben"),
            },
            until=4 * driver.unit,
        )
        assert journal[index(journal, "receive", "ben")][2] == (ASK, "ada")
        assert journal[index(journal, "answered", "ada")][2] == (41, REPLY)
        assert steps(journal, "receive", "answered", "failed") == [("receive", "ben"), ("answered", "ada")]

    def test_a_state_machine_can_send_a_request_to_itself(self, driver):
        journal = driver.play(
            {"ada": lambda j: Scripted(j, "ada", alarms=[driver.unit], on={"wake": [to("ada")]})},
            until=4 * driver.unit,
        )
        assert journal[index(journal, "receive", "ada")][2] == (ASK, "ada")
        assert journal[index(journal, "answered", "ada")][2] == (0, REPLY)

    def test_effects_are_carried_out_in_order(self, driver):
        events = [fact(Joined, cluster=1), fact(Asked, mate="ben"), fact(Held), fact(Ready, holding=True)]
        journal = driver.play(
            {
                "ada": lambda j: Scripted(
                    j,
                    "ada",
                    on={"start": [Observed(events[0]), Persist(events[1]), Observed(events[2]), Persist(events[3])]},
                )
            },
            until=driver.unit,
        )
        told = [entry for entry in journal if entry[0] in ("persisted", "observed")]
        assert [entry[2] for entry in told] == events

    def test_an_event_is_stored_before_the_following_request_is_sent(self, driver):
        journal = driver.play(
            {
                "ada": lambda j: Scripted(
                    j, "ada", alarms=[driver.unit], on={"wake": [Persist(fact(Asked, mate="ben")), to("ben")]}
                ),
                "ben": lambda j: Scripted(j, "ben"),
            },
            until=4 * driver.unit,
        )
        assert index(journal, "persisted", "ada") < index(journal, "receive", "ben")

    def test_an_event_is_stored_before_the_reply_is_sent(self, driver):
        journal = driver.play(
            {
                "ada": lambda j: Scripted(j, "ada", alarms=[driver.unit], on={"wake": [to("ben")]}),
                "ben": lambda j: Scripted(j, "ben", on={"receive": [Persist(fact(Answered, asker="ada"))]}),
            },
            until=4 * driver.unit,
        )
        assert index(journal, "persisted", "ben") < index(journal, "answered", "ada")

    @pytest.mark.parametrize("broken", [True, False])
    def test_nothing_is_sent_after_an_event_that_cannot_be_stored(self, driver, broken):
        journal = driver.play(
            {
                "ada": lambda j: Scripted(
                    j, "ada", alarms=[driver.unit], on={"wake": [Persist(fact(Asked, mate="ben")), to("ben")]}
                ),
                "ben": lambda j: Scripted(j, "ben"),
            },
            until=4 * driver.unit,
            broken_store=broken,
        )
        assert steps(journal, "receive") == ([] if broken else [("receive", "ben")])

    @pytest.mark.parametrize("broken", [True, False])
    def test_no_reply_is_sent_if_its_event_cannot_be_stored(self, driver, broken):
        journal = driver.play(
            {
                "ada": lambda j: Scripted(j, "ada", alarms=[driver.unit], on={"wake": [to("ben")]}),
                "ben": lambda j: Scripted(j, "ben", on={"receive": [Persist(fact(Answered, asker="ada"))]}),
            },
            until=4 * driver.unit,
            broken_store=broken,
        )
        assert steps(journal, "receive") == [("receive", "ben")]
        assert steps(journal, "answered") == ([] if broken else [("answered", "ada")])

    def test_timers_fire_when_due_and_in_order(self, driver):
        due = [driver.unit, 2 * driver.unit, 3 * driver.unit]
        journal = driver.play({"ada": lambda j: Scripted(j, "ada", alarms=due)}, until=5 * driver.unit)
        wakes = [entry for entry in journal if entry[0] == "wake"]
        assert [at for entry in wakes for at in entry[2]] == due
        assert all(entry[3] >= max(entry[2]) for entry in wakes if entry[2])

    def test_a_timer_in_the_past_fires_at_once(self, driver):
        journal = driver.play({"ada": lambda j: Scripted(j, "ada", alarms=[-1.0])}, until=2 * driver.unit)
        assert [entry[2] for entry in journal if entry[0] == "wake"] == [[-1.0]]

    def test_a_timer_that_a_message_brings_forward_fires_sooner(self, driver):
        sooner = 3 * driver.unit
        journal = driver.play(
            {
                "ada": lambda j: Scripted(j, "ada", alarms=[driver.unit], on={"wake": [to("ben")]}),
                "ben": lambda j: Scripted(j, "ben", alarms=[1000 * driver.unit], hasten=sooner),
            },
            until=5 * driver.unit,
        )
        assert [entry[2] for entry in journal if entry[:2] == ("wake", "ben")] == [[sooner]]

    def test_a_state_machine_without_a_timer_is_not_woken(self, driver):
        journal = driver.play({"ada": lambda j: Scripted(j, "ada")}, until=3 * driver.unit)
        assert steps(journal) == [("start", "ada")]

    def test_an_absent_peer_is_unreachable(self, driver):
        journal = driver.play(
            {"ada": lambda j: Scripted(j, "ada", alarms=[driver.unit], on={"wake": [to("ben")]})},
            until=4 * driver.unit,
            absent=("ben",),
        )
        assert journal[index(journal, "failed", "ada")][2] == (0, "unreachable")

    def test_a_silent_peer_times_out(self, driver):
        journal = driver.play(
            {
                "ada": lambda j: Scripted(
                    j, "ada", alarms=[driver.unit], on={"wake": [to("ben", timeout=2 * driver.unit)]}
                )
            },
            until=6 * driver.unit,
            silent=("ben",),
        )
        failed = journal[index(journal, "failed", "ada")]
        assert failed[2] == (0, "timeout")
        assert failed[3] >= 3 * driver.unit

    def test_effects_are_drained_after_every_event(self, driver):
        noise = [Observed(fact(Held))]
        journal = driver.play(
            {
                "ada": lambda j: Scripted(
                    j,
                    "ada",
                    alarms=[driver.unit, 2 * driver.unit],
                    on={
                        "start": noise,
                        "wake": [*noise, to("ben", send_id=1), to("cyd", send_id=2)],
                        "answered": noise,
                        "failed": noise,
                        "receive": noise,
                    },
                ),
                "ben": lambda j: Scripted(
                    j, "ben", on={"receive": [*noise, to("ada", message=Done())], "answered": noise}
                ),
            },
            until=6 * driver.unit,
            absent=("cyd",),
        )
        assert steps(journal, "undrained") == []
        assert {what for what, name in steps(journal) if name == "ada"} == {
            "start", "wake", "answered", "failed", "receive", "observed",
        }  # fmt: skip
        assert len(steps(journal, "observed")) == 7

    def test_time_never_runs_backwards(self, driver):
        journal = driver.play(
            {
                "ada": lambda j: Scripted(j, "ada", alarms=[driver.unit, 2 * driver.unit], on={"wake": [to("ben")]}),
                "ben": lambda j: Scripted(j, "ben", alarms=[2 * driver.unit]),
            },
            until=4 * driver.unit,
        )
        for name in ("ada", "ben"):
            times = [entry[3] for entry in journal if entry[1] == name and len(entry) == 4]
            assert times == sorted(times)
            assert len(times) >= 2
