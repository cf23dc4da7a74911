"""Checks the name of a container image, by the grammar that Docker and Kubernetes share."""

import re

from p2p_labeldp.errors import ConfigurationError

_PART_OF_HOST = r"[A-Za-z0-9](?:[A-Za-z0-9-]*[A-Za-z0-9])?"
_REGISTRY = rf"(?:{_PART_OF_HOST}(?:\.{_PART_OF_HOST})*|\[[0-9A-Fa-f:]+\])(?::[0-9]+)?"
_PART_OF_PATH = r"[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*"
_TAG = r"[A-Za-z0-9_][A-Za-z0-9_.-]{0,127}"
_DIGEST = r"sha256:[0-9a-f]{64}|sha384:[0-9a-f]{96}|sha512:[0-9a-f]{128}"
_IMAGE = re.compile(rf"((?:{_REGISTRY}/)?{_PART_OF_PATH}(?:/{_PART_OF_PATH})*)(?::{_TAG})?(?:@(?:{_DIGEST}))?")
_VARIABLE = re.compile(r"\$\{?[A-Za-z_]")
_LONGEST_NAME = 255  # without tag and digest


def check(image: str | None, *, field: str) -> None:
    """Refuses a text that cannot name an image. None means that the option is not given.

    A text with a variable, such as ``${IMAGE}``, is not checked, because Compose or a script replaces it later.
    """
    if image is not None and _VARIABLE.search(image[:1000]):
        return
    if image is None or ((found := _IMAGE.fullmatch(image[:1000])) and len(found[1]) <= _LONGEST_NAME):
        return
    remedy = "an image such as registry.example:5000/team/p2p-labeldp:1 is needed, with a name in lower case"
    if "://" in image:
        remedy = f"the name of an image has no {image.partition('://')[0][:20]}://, so leave that out"
    raise ConfigurationError(f"{image[:200]!r} given; {remedy}", field=field)
