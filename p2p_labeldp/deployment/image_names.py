"""Checks the name of a container image, by the grammar that Docker and Kubernetes share."""

import re

from p2p_labeldp.errors import ConfigurationError, warn_caller

_PART_OF_HOST = r"[A-Za-z0-9](?:[A-Za-z0-9-]*[A-Za-z0-9])?"
_REGISTRY = rf"(?:{_PART_OF_HOST}(?:\.{_PART_OF_HOST})*|\[[0-9A-Fa-f:]+\])(?::[0-9]+)?"
_PART_OF_PATH = r"[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*"
_TAG = r"[A-Za-z0-9_][A-Za-z0-9_.-]{0,127}"
_DIGEST = r"sha256:[0-9a-f]{64}|sha384:[0-9a-f]{96}|sha512:[0-9a-f]{128}"
_IMAGE = re.compile(rf"((?:{_REGISTRY}/)?{_PART_OF_PATH}(?:/{_PART_OF_PATH})*)(?::{_TAG})?(?:@(?:{_DIGEST}))?")
_VARIABLE = re.compile(r"\$[{(]?[A-Za-z_]|\{\{")
_SCHEME = re.compile(r"(https?|docker)://", re.IGNORECASE)
_LONGEST_NAME = 255  # without tag and digest


def check(image: str | None, *, field: str) -> None:
    """Refuses an empty text and a URL, and warns of any other text that cannot name an image.

    That can be a placeholder, which a later step replaces. An evident one, such as ``${IMAGE}``, gets no warning. None
    means that the option is not given.
    """
    if image is None or _VARIABLE.search(image[:1000]):
        return
    parts = _IMAGE.fullmatch(image[:1000])
    if parts and len(parts[1]) <= _LONGEST_NAME:
        return
    remedy = "an image such as registry.example:5000/team/p2p-labeldp:1 is needed, with a name in lower case"
    if scheme := _SCHEME.match(image):
        remedy = f"the name of an image has no {scheme[0]}, so leave that out"
    if scheme or not image.strip():
        raise ConfigurationError(f"{image[:200]!r} given; {remedy}", field=field)
    warn_caller([f"{field}: {image[:200]!r} is written as it is; unless you replace it later, {remedy}"], UserWarning)


def is_taggable(image: str) -> bool:
    """Returns whether ``docker tag`` can give an image this name. It refuses a digest and a placeholder."""
    return "@" not in image and _IMAGE.fullmatch(image[:1000]) is not None
