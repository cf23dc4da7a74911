"""Warns a site whose application to a study was sent by version 0.1.0.

That version listed the site's rows in the order of its table. If the table is sorted by the label, the order shows the
labels. An update cannot undo this, so the site is told.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from p2p_labeldp.sites.site_state import Progress


def warnings(before: Progress) -> tuple[str, ...]:
    """Returns the warning for a site with this stored progress, if version 0.1.0 made the state files of its rows."""
    if before.salt or len(before.ledgers) < 2:
        return ()
    shown = "version 0.1.0 showed the learner the order of this site's rows"
    if not before.bound:
        return (f"{shown}. They now have new ids and the site has a new code: ask the office to admit it again",)
    remedy = "" if before.ending else ". Then stop this command before it reports"
    return (f"{shown}. If that order depends on the labels, as in a sorted table, the reports reveal them{remedy}",)
