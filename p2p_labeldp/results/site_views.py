"""Adversaries of a study among sites.

A site can have many rows and take part in several attempts, so the bound for one colluding member does not apply. A
relay sees who exchanges messages with whom. Against the learner with either of them, the local epsilon holds.
"""

from __future__ import annotations

from collections.abc import Iterable

import msgspec

from p2p_labeldp.results.result import ViewResult

SITE, RELAY = "learner+site", "learner+relay"


def among_sites(views: Iterable[ViewResult], *, relay: bool) -> list[ViewResult]:
    """Adapts a round's guarantees to a study among sites: a colluding site or relay replaces the colluding member."""
    found = []
    for view in views:
        if view.view == "learner+all":
            found += [msgspec.structs.replace(view, view=name, method="bound") for name in (SITE, RELAY)[: 1 + relay]]
        if view.view != "learner+1":
            found.append(view)
    return found
