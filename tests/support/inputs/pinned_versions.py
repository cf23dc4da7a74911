"""The Pythons that the package promises, and the versions that its lists pin for one of them."""

import re
from pathlib import Path

from packaging.requirements import Requirement

ROOT = Path(__file__).parents[3]
PYTHONS = re.findall(r"Python :: (3\.\d+)", (ROOT / "pyproject.toml").read_text(encoding="utf-8"))


def pinned_versions(file, **computer):
    """Returns the version of each package. ``computer`` has the values of markers that differ from this computer's."""
    lines = re.findall(r"^\w.*", (ROOT / file).read_text(encoding="utf-8"), re.M)
    applying = [pin for pin in map(Requirement, lines) if pin.marker is None or pin.marker.evaluate(computer)]
    return {pin.name: str(pin.specifier).removeprefix("==") for pin in applying}
