"""JSON format of a saved ``Accountant``."""

from __future__ import annotations

import msgspec

from p2p_labeldp.accounting.ledger.history import AnyRelease, Subset
from p2p_labeldp.errors import ConfigurationError, LabelDPError


class SavedAccount(msgspec.Struct, frozen=True, kw_only=True):
    """The state of an ``Accountant`` as it is saved in JSON. It contains no labels and no peer ids."""

    version: str
    """Version of the package that wrote it."""
    releases: tuple[AnyRelease, ...]
    """All releases, oldest first."""
    together: tuple[Subset, ...]
    """Sets of releases that contain the same label, as indices into ``releases``."""
    seeded: bool
    """Whether random values of a release came from a known seed."""
    budget: tuple[float, float] | None = None
    """Largest epsilon, and its delta."""

    def to_json(self) -> str:
        """Returns the account as JSON text."""
        return msgspec.json.encode(self, enc_hook=lambda numpy_number: numpy_number.item()).decode()

    @classmethod
    def from_json(cls, text: str | bytes) -> SavedAccount:
        """Parses a saved account. Raises ``ConfigurationError`` if it is malformed or inconsistent."""
        try:
            saved = msgspec.json.decode(text, type=cls)
        except (msgspec.MsgspecError, LabelDPError) as exc:
            raise ConfigurationError(f"not the JSON of an Accountant: {exc}", field="text") from exc
        counted = {index for subset in saved.together for index in subset}
        if not saved.together or counted != set(range(len(saved.releases))):
            raise ConfigurationError(
                "not the JSON of an Accountant: its list of releases does not match its field 'together'", field="text"
            )
        return saved
