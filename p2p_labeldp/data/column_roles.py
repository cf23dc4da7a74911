"""Which columns of a user's table a round publishes, and the line that tells its owner.

Every column that is not left out becomes public, so a slip in the settings would publish one in silence. The line is
therefore made from the columns that the round really has, and not from its settings.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import TYPE_CHECKING

import msgspec

from p2p_labeldp.user_io.long_names import short_forms
from p2p_labeldp.user_io.wording import in_quotes

if TYPE_CHECKING:
    from p2p_labeldp.data.user_tables import TableReading

_PUBLIC_WIDTH = 240  # three rows of a terminal, which have room for about twenty names
_LEFT_OUT_WIDTH = 80


class ColumnRoles(msgspec.Struct, frozen=True, kw_only=True):
    """What a round has done with each column of a user's table."""

    label: str
    """Name of the column that the mechanism protects; empty if a learner was given none."""
    public: list[str]
    """The columns whose true values the learner gets, and which ``noisy.csv`` has. Of a column of groups, it has
    only the number of each row's cluster."""
    left_out: list[str]
    """The other columns, whether the user has left them out or the program."""
    trial_only: list[str] = []
    """Columns that the user had hidden, and that are public only because the run had a seed. A private repeat leaves
    them out."""

    @classmethod
    def of(cls, reading: TableReading, removed: Sequence[str] = (), *, groups: str | None = None) -> ColumnRoles:
        """Returns the roles in a table that was read in this way, after some columns of a frame were ``removed``.

        The column of the ``groups`` is public even if it is no feature. It comes first, so that a cut list has it.
        """
        public = dict.fromkeys([*filter(None, [groups]), *(column.name for column in reading.columns)])
        unused = [name for name in reading.frame_names if name not in public]
        return cls(label=reading.label, public=list(public), left_out=[*removed, *unused])


def line(roles: ColumnRoles, way_to_all: str | None, *, unless_cut: str = "") -> str:
    """Names the columns of each role. Long lists are cut, unless there is no other ``way_to_all`` of the names.

    ``unless_cut`` ends a line that has all names.
    """
    public = listed(roles.public)
    left_out = listed(roles.left_out)
    is_cut = way_to_all is not None and (len(public) > _PUBLIC_WIDTH or len(left_out) > _LEFT_OUT_WIDTH)
    if is_cut:
        public = _beginning(roles.public, _PUBLIC_WIDTH)
        left_out = _beginning(roles.left_out, _LEFT_OUT_WIDTH)
    parts = [f"public columns: {public}"]
    if roles.label:
        parts.append(f"label: {listed([roles.label])}")
    if left_out:
        parts.append(f"left out: {left_out}")
    if ending := way_to_all if is_cut else unless_cut:
        parts.append(ending)
    return "; ".join(parts)


def listed(names: Sequence[str]) -> str:
    """Joins names by commas. A name that is more than one word is quoted, so that it cannot pass for several."""
    return ", ".join(name if re.fullmatch(r"[\w.-]+", name) else in_quotes(name) for name in names)


def _beginning(names: Sequence[str], width: int) -> str:
    """Returns all names if they fit into ``width`` characters. Otherwise it returns the first ones and their count."""
    if len(listed(names)) <= width:
        return listed(names)
    room = width // 2
    first = short_forms(names, room)[:1]
    for name in names[1:]:
        if len(listed([*first, name])) > room:
            break
        first.append(name)
    return f"{listed(first)}, ... ({len(names):,} in all)" if names[len(first) :] else listed(first)
