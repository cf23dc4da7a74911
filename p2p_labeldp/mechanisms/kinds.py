"""The table of label mechanisms. Each module of this package describes its mechanisms by a ``Kind``.

Only a key of the table has a proved guarantee, so nothing else can be added to it. A user's mechanism has the key
``OWN``, and its guarantee is shown as a claim.
"""

import importlib
import pkgutil
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import cache
from types import MappingProxyType
from typing import Any, Literal

from p2p_labeldp import mechanisms
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.user_io.added_fields import fills_added_fields
from p2p_labeldp.user_io.remedies import with_options

RESAMPLING = "resampling"
OWN = "own"
CLAIMED = "claimed by {}, not proved"
UNSTATED = "neither stated by {} nor proved"
NOISY = "noisy labels"
ONE_LABEL = "differ in one label"
MethodCode = Literal["exact", "bound", "local", "own_noise", "encryption", "trusted", "unchanged", "claimed"]
"""What an epsilon rests on. Programs decide by this code, because the words of a method are for readers."""


@fills_added_fields
@dataclass(frozen=True, slots=True, kw_only=True)
class Kind:
    """Describes one mechanism for all commands and functions.

    Args:
        key: Value of ``mechanism.kind`` and ``--mechanism``.
        name: Name to display.
        trusted: Party that sees the true labels, or ``nobody``.
        against: Adversary that its epsilon holds against.
        releases: Description of what the mechanism publishes.
        neighbours: How two neighbouring tables differ.
        create: Returns the ``LabelMechanism`` for the keywords ``num_classes``, ``epsilon`` and the ``settings``. None
            if an accountant has to plan the noise.
        settings: Keys of the section ``[mechanism]`` that ``create`` takes.
        method: How the guarantee is calculated. It is saved with a run, and ``verify`` compares it.
        method_code: The code of that method.
        explanation: Plain words about the mechanism, for the report page.
        fits: The trust under which it is the best choice, as a condition; empty if it is never advised.
        by_peers: Whether peers can run it. Otherwise it needs the population engine.
        masked: Whether peers add up noise shares under masks. Colluding members may then be malicious.
        uses_epsilon: Whether the target epsilon decides its noise. A user's variant can have a noise of its own.
        uses_clusters: Whether the clusters affect what it releases, or its guarantee.
        order: Position in a comparison. Mechanisms without a trusted party come first.
    """

    key: str
    name: str
    trusted: str
    against: str
    releases: str = NOISY
    neighbours: str = ONE_LABEL
    create: Callable[..., Any] | None = None
    settings: tuple[str, ...] = ()
    method: str = "bound: pure differential privacy"
    method_code: MethodCode = "bound"
    explanation: str = ""
    fits: str = ""
    by_peers: bool = False
    masked: bool = False
    order: int = 65
    uses_epsilon: bool = True
    uses_clusters: bool = True

    @property
    def claim(self) -> str | None:
        """``CLAIMED`` for a user's mechanism; None for a proved one."""
        return CLAIMED.format(self.name) if self.key == OWN else None


@cache
def table() -> Mapping[str, Kind]:
    """Returns each ``Kind`` in the modules of this package by its key, in the order of a comparison."""
    found: dict[str, Kind] = {}
    for module in pkgutil.iter_modules(mechanisms.__path__, f"{mechanisms.__name__}."):
        for kind in vars(importlib.import_module(module.name)).values():
            if isinstance(kind, Kind) and (kind.key == OWN or found.setdefault(kind.key, kind) is not kind):
                raise ConfigurationError(f"the key {kind.key!r} is in use; choose another one", field=module.name)
    return MappingProxyType(dict(sorted(found.items(), key=lambda item: item[1].order)))


def is_masked(key: str) -> bool:
    """Returns whether ``key`` is that of a masked sum in the table."""
    return key in table() and table()[key].masked


def named(key: str) -> Kind:
    """Returns the ``Kind`` of a key. Raises ``ConfigurationError`` if the table does not have it."""
    if key not in table():
        own = with_options("for a mechanism of your own, give the argument {}", "--mechanism FILE.py:NAME")
        problem = f"{key!r} given; it must be one of {', '.join(table())}; "
        raise ConfigurationError(problem + own, field="mechanism.kind")
    return table()[key]
