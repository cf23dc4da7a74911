"""The list of classes, and one peer's labelled example."""

import hashlib
import re
from dataclasses import dataclass

from p2p_labeldp.errors import ConfigurationError

MAX_CLASSES = 256  # a label is sent as one byte, so all sealed labels have the same length
RATINGS_RECIPE = "docs/guide/tables.md#ratings-and-other-numbers"
"""How to use a label that is a number. Refusals of such a label and poor verdicts point there."""
_ABSENCE = re.compile(
    r"(?:no|not|non|nein|nicht|kein|keine)(?:[ _,-].*)?"
    r"|n|false|falsch|0|0\.0|-1|neg|negative?|none|never|absent|healthy"
)


def is_absence(class_name: str) -> bool:
    """Whether a class is named as the absence of an event, such as "no" or "not ill". Nobody speaks of its risk."""
    return _ABSENCE.fullmatch(class_name.strip().casefold()) is not None


@dataclass(frozen=True, slots=True, kw_only=True)
class LabelSpace:
    """The public list of 2 to 256 different classes. A label is an index into it.

    The list should be fixed in advance: reading it from the labels reveals rare classes.
    """

    classes: tuple[str, ...]

    def __post_init__(self) -> None:
        if not 2 <= len(self.classes) <= MAX_CLASSES:
            raise ConfigurationError(
                f"{len(self.classes)} classes given; there must be 2 to {MAX_CLASSES}", field="label space"
            )
        if len(set(self.classes)) != len(self.classes):
            raise ConfigurationError("a class is named twice; give each name once", field="label space")

    def __len__(self) -> int:
        return len(self.classes)

    @property
    def digest(self) -> str:
        """SHA-256 (hex) of the class names in their order, each preceded by its length."""
        sha256 = hashlib.sha256()
        for name in self.classes:
            data = name.encode("utf-8", "surrogatepass")
            sha256.update(len(data).to_bytes(4, "big") + data)
        return sha256.hexdigest()


NO_LABEL = -1  # stands for a label that its owner no longer keeps, because its peer has stored the flip


@dataclass(frozen=True, slots=True, kw_only=True)
class Example:
    """The example that one peer holds.

    Args:
        features: Public feature vector, shape (d,), as Python floats.
        label: Private label, an index into the label space, or ``NO_LABEL``.
        label_id: Name of this example in its peer's configuration. The peer's random choices and its record of released
            labels depend on it, so it must never be derived from the label.
    """

    features: tuple[float, ...]
    label: int
    label_id: str = "label"
