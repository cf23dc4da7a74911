"""Why a round does not fit a peer, in parts that are worded last.

The owner of a peer sets its limits with options of ``peer``, with arguments of ``take_part``, or with keys in the file
of a shard. The check that refuses a round does not know which. So it returns an ``ObjectionText``, whose parts
are plain words and ``OwnerOption``. They travel in the event ``Rejected``, and each route spells the options in its own
way:

    >>> refusal = unfit("epsilon 3 above 2", *needed({"--max-epsilon": 3.0}))
    >>> print(refusal, spelt(refusal.parts, as_argument), sep="\\n")
    policy: epsilon 3 above 2; this round needs at least --max-epsilon 3
    epsilon 3 above 2; this round needs at least max_epsilon=3
"""

import math
from collections.abc import Callable, Iterable, Mapping

import msgspec

from p2p_labeldp.user_io.wording import rounded_up


class OwnerOption(msgspec.Struct, frozen=True):
    """An option of ``peer``. It has a ``value`` if it is a limit that the round needs."""

    name: str
    value: str = ""

    @property
    def argument(self) -> str:
        """Its name in Python and in the file of a shard."""
        return self.name.removeprefix("--").replace("-", "_")


type Phrase = str | OwnerOption
type Spelling = Callable[[OwnerOption], str]


class ObjectionText(str):
    """The text of an objection for a log, with its ``parts``. Any operation on it keeps only the text."""

    __slots__ = ("parts",)
    parts: tuple[Phrase, ...]


def unfit(*parts: Phrase, topic: str = "policy: ") -> ObjectionText:
    """Returns an objection. Its ``topic`` begins the text for a log, but is not shown to the owner."""
    text = ObjectionText(topic + spelt(parts))
    text.parts = parts
    return text


def parts_of(text: str) -> tuple[Phrase, ...]:
    """Returns the parts of an objection. Any other text is a single part."""
    return text.parts if isinstance(text, ObjectionText) else (text,)


def needed(limits: Mapping[str, float | str]) -> list[Phrase]:
    """Returns the end of an objection, with the least ``limits`` that the round meets. Numbers are rounded up."""
    parts: list[Phrase] = ["; this round needs "]
    if math.inf in limits.values():
        because = " and no other limit on an epsilon, because the true label would be released"
        return [*parts, OwnerOption("--max-epsilon", "inf"), because]
    numbers = {option: rounded_up(value) for option, value in limits.items() if not isinstance(value, str)}
    for option, value in limits.items():
        if isinstance(value, str):
            parts += [OwnerOption(option, value), " and "]
    if numbers:
        parts.append("at least ")
    for option, value in numbers.items():
        parts += [OwnerOption(option, value), " and "]
    return parts[:-1]


def needed_options(parts: Iterable[Phrase]) -> set[str]:
    """Returns the names of the limits that an objection asks for."""
    return {part.name for part in parts if isinstance(part, OwnerOption) and part.value}


def as_option(option: OwnerOption) -> str:
    """Spells an option for ``peer``."""
    return f"{option.name} {option.value}" if option.value else option.name


def as_argument(option: OwnerOption) -> str:
    """Spells an option for ``take_part``."""
    value = "math.inf" if option.value == "inf" else repr(option.value) if option.value.isidentifier() else option.value
    return f"{option.argument}={value}" if value else option.argument


def as_key(option: OwnerOption) -> str:
    """Spells an option for ``shard``."""
    if option.value:
        value = f'"{option.value}"' if option.value.isidentifier() else option.value
        return f"FILE's limits.{option.argument} {value}"
    return "label_id in FILE" if option.name == "--label-id" else option.name


def spelt(parts: Iterable[Phrase], spelling: Spelling = as_option) -> str:
    """Joins the parts of an objection."""
    return "".join(part if isinstance(part, str) else spelling(part) for part in parts)
