"""``doctor INVITATION``: tests the connections that a site needs, without applying to the study."""

from __future__ import annotations

import os
import time

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.sites import codes
from p2p_labeldp.sites.invitation import Invitation
from p2p_labeldp.sites.lobby import wrong_clock
from p2p_labeldp.sites.messages import Hello, Listed, Status
from p2p_labeldp.sites.services import FAILURES, ServiceClient
from p2p_labeldp.sites.site_list import SiteList


async def checks(invited: Invitation) -> list[tuple[str, bool, str]]:
    """Tests the clock and the connections to the learner and the relays, using a temporary key.

    Returns (name, passed, explanation) for each check.
    """
    study, keys, found = invited.study, Keys(os.urandom(32)), []
    for service, peer_id in zip((study.learner, *study.relays), (invited.learner, *invited.relays), strict=True):
        role, began = "learner" if peer_id == invited.learner else "relay", time.monotonic()
        async with ServiceClient(service, peer_id, keys) as client:
            try:
                if role == "learner":
                    ahead = (await client.ask(Hello(time.time(), ""), Status)).ahead
                else:
                    await client.ask(Listed(), Listed)
            except FAILURES as exc:
                found.append((role, False, str(exc)))
                continue
        found.append((role, True, f"{client.route}: reached in {1000 * (time.monotonic() - began):.0f} ms"))
        if role == "learner":
            clock = wrong_clock(ahead)
            found.append(("clock", not clock, clock or f"{abs(ahead):.1f} s from the learner's"))
    return found


def admitted(sites: SiteList) -> list[tuple[str, bool, str]]:
    """Lists the admitted sites with their codes, so that the user can confirm each code with that site by telephone."""
    return [("admitted", True, f"{codes.code_of(signed)}  {name}") for name, signed in sites.applications.items()]
