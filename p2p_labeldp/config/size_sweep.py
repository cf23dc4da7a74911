"""The sizes and the length of a measurement, and the quick one that shows epsilon falling with the cluster size.

The usual defaults give narrow intervals, and take longer. The bundled configuration ``QUICK_CONFIGURATION`` is a first
look, so it has defaults of its own. They are not keys of its file, because saved rows are recognised by the hash of the
configuration, which must stay the same when the user adds a size.
"""

from dataclasses import dataclass

QUICK_CONFIGURATION = "cluster-sizes"
FIXED_FLIP = "mechanism.flip_probability=0.1"
"""The setting with which any other configuration or table gives a figure of the same kind."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SweepDefaults:
    """The sizes, the trials and the steps of ``measure`` if they are not given."""

    sizes: tuple[int, ...]
    trials: int | None
    """None leaves the number to the engine and the mechanism."""
    steps: int


USUAL = SweepDefaults(sizes=(8, 16, 32, 64, 128, 256, 512, 1024), trials=None, steps=300_000)
QUICK = SweepDefaults(sizes=(8, 32, 128, 512), trials=20_000, steps=60_000)


def defaults_for(configuration: str | None) -> SweepDefaults:
    """Returns the defaults for the configuration that the user named."""
    return QUICK if configuration == QUICK_CONFIGURATION else USUAL
