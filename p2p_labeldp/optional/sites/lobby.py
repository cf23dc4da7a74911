"""The learner's lobby: tracks waiting sites, has them test their connections, and decides when a round starts.

That test is a *roll call* (``roll_call``). The module is sans-I/O, and its times are Unix seconds.
"""

import math
import os
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass

from p2p_labeldp._version import __version__
from p2p_labeldp.crypto.http_signatures import ALLOWED_SKEW_SECONDS
from p2p_labeldp.errors import RemoteProtocolError
from p2p_labeldp.optional.sites import roll_call
from p2p_labeldp.optional.sites.messages import Hello, HelloFlips
from p2p_labeldp.optional.sites.roll_call import LineUp
from p2p_labeldp.optional.sites.services import ANSWER_SECONDS
from p2p_labeldp.optional.sites.site_list import SiteList
from p2p_labeldp.optional.sites.study import Study
from p2p_labeldp.user_io.wording import in_utc

CALL_PULSES = 4  # time between two roll calls, in units of ``Study.pulse``


def call_seconds(study: Study) -> float:
    """Returns the timeout in seconds for a direct call from one site to another."""
    return min(max(study.phase_seconds / 2, 2.0), ANSWER_SECONDS)


def absent_after(study: Study) -> float:
    """Returns for how many seconds after its last message a site still counts as present."""
    return 3 * study.pulse + call_seconds(study)


def wrong_clock(ahead: float) -> str:
    """Returns a description of a site's clock skew against the learner, or "" if the skew is allowed."""
    if abs(ahead) <= ALLOWED_SKEW_SECONDS:
        return ""
    side = "ahead of" if ahead > 0 else "behind"
    return f"{abs(ahead):.0f} s {side} the learner's ({ALLOWED_SKEW_SECONDS:g} s are allowed)"


def moment(at: float) -> str:
    """Formats Unix seconds in UTC, because sites can be in different time zones."""
    return f"{in_utc(at):%Y-%m-%d %H:%M} UTC"


@dataclass(frozen=True, slots=True)
class Visit:
    """Last message of a site: its time, the site's clock skew in seconds, the site's version, and the smallest flip
    probability that it accepts, if it has named one."""

    at: float
    ahead: float
    version: str
    least_flip: float | None = None


class Lobby:
    """Decides when a round starts, and with which sites."""

    def __init__(self, sites: SiteList) -> None:
        self.sites = sites
        self.visits: dict[bytes, Visit] = {}
        self.call = b""  # nonce of the running roll call; empty if there is none
        self.reaches: dict[bytes, bytes] = {}  # signed answers to it
        self.last: LineUp | None = None  # result of the last roll call
        self._repeat_from = math.inf  # after an aborted round, ``least`` sites are enough from this time on
        self._study = sites.invitation.study
        self._called_at = self._next_call = 0.0
        # Sites that were present when the roll call began. A later one would fail with those that called it too early.
        self._asked: set[bytes] = set()

    def take_list(self, sites: SiteList, now: float) -> None:
        """Adopts a newer site list and cancels the roll call. The next call waits so that sites can fetch the list."""
        self.sites = sites
        self.call = b""
        self._next_call = now + CALL_PULSES * self._study.pulse

    def repeat(self, now: float) -> None:
        """Reopens the lobby after the sites voted to repeat a round. Missing sites get one phase length to return."""
        self._next_call = now + CALL_PULSES * self._study.pulse
        self._repeat_from = now + self._study.phase_seconds

    def hear(self, site: bytes, hello: Hello, now: float) -> None:
        """Records that an admitted site is present, with its clock, version and answer to the roll call."""
        ahead = hello.clock - now
        before = self.visits.get(site)
        if before is not None and abs(before.ahead - ahead) < 2:  # such a small change is network delay
            ahead = max(ahead, before.ahead)
        least_flip = hello.least_flip if isinstance(hello, HelloFlips) else None
        self.visits[site] = Visit(now, ahead, hello.version, least_flip)
        if self.call and site in self._asked:
            with suppress(RemoteProtocolError):  # usually the answer to the call before
                if site in roll_call.open_reaches([hello.reach], self.sites, self.call):
                    self.reaches[site] = hello.reach

    def seen(self, now: float) -> set[bytes]:
        """Returns the admitted sites whose last message arrived no earlier than ``now - absent_after(study)``."""
        since = now - absent_after(self._study)
        return {site for site, visit in self.visits.items() if visit.at >= since and site in self.sites.sites}

    def present(self, now: float) -> set[bytes]:
        """Returns the admitted sites that sent a message recently and whose clock agrees with the learner's."""
        return {site for site in self.seen(now) if not wrong_clock(self.visits[site].ahead)}

    def tick(self, now: float) -> LineUp | None:
        """Begins or ends a roll call when due. Returns the roll call's result if a round can start, otherwise None."""
        study = self._study
        present = self.present(now)
        longest = CALL_PULSES * study.pulse + (3 + len(study.relays)) * ANSWER_SECONDS
        if not self.call:
            if now >= self._next_call and len(present) > 1:
                self.call = os.urandom(16)
                self.reaches = {}
                self._called_at = now
                self._asked = present
            return None
        unanswered = (present & self._asked) - self.reaches.keys()
        if unanswered and now < self._called_at + longest:
            return None
        reaches = roll_call.open_reaches(self.reaches.values(), self.sites, self.call)
        self.last = roll_call.line_up(self.sites, reaches)
        self.call = b""
        self._next_call = now + CALL_PULSES * study.pulse
        window = max(study.phase_seconds, 2 * longest)  # at least one whole roll call
        due = now >= self._repeat_from or any(0 <= now - at.timestamp() <= window for at in study.start.latest)
        enough = len(self.last.members) >= (study.start.least if due else study.start.enough)
        whole = self.last.members <= present and not self.last.unexplained and now < self._called_at + 2 * longest
        return self.last if enough and whole and now <= study.last_start else None

    def headline(self, now: float) -> str:
        """Returns a status line: how many sites are present, and how many a round needs to start."""
        start = self._study.start
        line = f"{len(self.present(now))} of {len(self._study.sites)} sites present; start with {start.enough}"
        at = min([self._repeat_from, *(at.timestamp() for at in start.latest if at.timestamp() > now)])
        return line if at > self._study.last_start else f"{line}, or at {moment(at)} with {start.least} or more"

    def problems(self, now: float, *, apart_from: frozenset[bytes] = frozenset()) -> Iterator[str]:
        """Returns lines that name the sites that cannot take part, and say why."""
        sites = self.sites.sites
        seen_sites = self.seen(now)
        if waiting := [name for name in self._study.sites if name not in self.sites.applications]:
            yield f"not admitted   {', '.join(waiting)}"
        for site in sorted(sites.keys() - apart_from, key=lambda site: sites[site].name):
            name = sites[site].name
            visit = self.visits.get(site)
            last = self.last
            if visit is None or site not in seen_sites:
                yield f"missing        {name} ({'not seen' if visit is None else f'last seen {moment(visit.at)}'})"
            elif clock := wrong_clock(visit.ahead):
                yield f"clock          {name}: {clock}"
            elif last is not None and site in last.left_out:
                yield f"left out       {name}: {last.left_out[site]}"
            elif last is not None and site in last.relayed:
                yield f"by relay       {name}: {last.relayed[site]}"
            if last is not None and site in last.unexplained:
                yield f"awaited        {name}: other sites reach it, but it has not answered the roll call"
            if visit is not None and visit.version != __version__:
                yield f"version        {name}: {visit.version}; the learner has {__version__}"
