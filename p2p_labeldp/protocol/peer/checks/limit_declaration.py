"""What each entry of ``limits`` declares: the option of a limit, and how every kind of round treats it.

There are four kinds of round, and ``LimitDeclaration`` has no default for any of them. So nobody can add a limit
without deciding what happens to it in each kind.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.user_io.objections import OwnerOption, unfit

if TYPE_CHECKING:
    from p2p_labeldp.protocol.manifest import OpenedManifest
    from p2p_labeldp.protocol.peer.checks.offers import OfferedRoster, OfferedStudy, OfferedSum

type OwnLimits = Any
"""The ``PeerLimits`` of one peer. That class is built from this module, so it cannot be imported here."""


@dataclass(frozen=True, slots=True)
class Checked[Offer]:
    """The limit is checked by functions that return why the peer refuses, or None if it does not.

    They are called even if the limit is not set. Each gets all limits of the peer, because some depend on each other.

    Args:
        offer: Checks what the peer is offered: its roster, its masked sum, or its site's study. See ``offers``.
        manifest: Checks the manifest, before the peer joins. A study has none.
    """

    offer: Callable[[OwnLimits, Offer], str | None] | None = None
    manifest: Callable[[OwnLimits, OpenedManifest], str | None] | None = None


@dataclass(frozen=True, slots=True)
class PassedOn:
    """Private updates have a policy of their own, ``UpdatePolicy``, which checks the limit as its field ``name``."""

    name: str


@dataclass(frozen=True, slots=True)
class RoundRefused:
    """This kind of round cannot check the limit, so a peer that sets it takes no part in such a round.

    The learner chooses between resampling and a masked sum, so there the peer refuses the manifest. The owner chooses
    private updates and studies, so there the option is an error.
    """


@dataclass(frozen=True, slots=True)
class NotNeeded:
    """No round of this kind can violate the limit, for the given ``reason``. So a peer that sets it takes part."""

    reason: str


@dataclass(frozen=True, slots=True)
class CheckedElsewhere:
    """The limit has no check of its own, because it is applied at the given ``place``."""

    place: str


@dataclass(frozen=True, slots=True, kw_only=True)
class LimitDeclaration:
    """One limit that the owner of a peer can set.

    Args:
        resampling: How a round of resampling treats it.
        masked_sums: How a round of masked counts treats it.
        updates: How a run of private updates treats it.
        studies: How a site of a study treats it. The command ``join`` has the option only if it is ``Checked``.
        default: Its value if the owner does not set it.
        allowed: Returns what is wrong with a value that the owner has set, or None.
        option: Its name on the command line. Without the dashes, this is also its argument of ``take_part`` and its key
            in the file of a shard.
        metavar: The placeholder of its value in the help.
        help: The help of the option. Only a limit with a help gets its option and its key from this declaration.
        strictest: Chooses the strictest of several values. With it, an owner can append a stricter value to the
            command that the learner has printed, and gets no warning that the option is repeated.
        name: Its field of ``Policy``. ``limits`` fills it in.
    """

    resampling: Checked[OfferedRoster] | RoundRefused | NotNeeded | CheckedElsewhere
    masked_sums: Checked[OfferedSum] | RoundRefused | NotNeeded | CheckedElsewhere
    updates: PassedOn | RoundRefused | NotNeeded
    studies: Checked[OfferedStudy] | RoundRefused | NotNeeded
    default: Any = None
    allowed: Callable[[Any], str | None] | None = None
    option: str = ""
    metavar: str | None = None
    help: str = ""
    strictest: Callable[[list[float]], float] | None = None
    name: str = ""

    @property
    def argument(self) -> str:
        """Its name as an argument of ``take_part``, and as a key in the file of a shard."""
        return self.option.removeprefix("--").replace("-", "_")

    def as_field(self) -> Any:
        """Returns a field of a dataclass that has the limit's default, and carries this declaration."""
        return field(default=self.default, metadata={"limit": self})

    def is_set_in(self, own: OwnLimits) -> bool:
        """Whether a peer has another value than the default."""
        return getattr(own, self.name) not in (None, self.default)

    def check_value(self, own: OwnLimits) -> None:
        """Raises ``ConfigurationError`` if a peer has a value that is not allowed."""
        value = getattr(own, self.name)
        if value is None and self.default is None:
            return
        if self.allowed is not None and (problem := self.allowed(value)):
            raise ConfigurationError(problem, field=self.name)

    def against_manifest(self, own: OwnLimits, opened: OpenedManifest) -> str | None:
        """Returns why this limit keeps a peer from joining a round of labels, or None if it does not."""
        is_masked_sum = opened.manifest.masking is not None
        treatment = self.masked_sums if is_masked_sum else self.resampling
        if isinstance(treatment, RoundRefused) and self.is_set_in(own):
            kind = "a masked sum" if is_masked_sum else "resampling"
            return unfit(OwnerOption(self.option or self.name), f" is set, but it cannot be checked in {kind}")
        if isinstance(treatment, Checked) and treatment.manifest is not None:
            return treatment.manifest(own, opened)
        return None


def against_offer[Offer](
    treatment: Checked[Offer] | RoundRefused | NotNeeded | CheckedElsewhere, own: OwnLimits, offer: Offer
) -> str | None:
    """Returns why a limit with this treatment makes a peer refuse an offer, or None if it does not."""
    if isinstance(treatment, Checked) and treatment.offer is not None:
        return treatment.offer(own, offer)
    return None
