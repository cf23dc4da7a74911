"""Allowed values of a configuration field. Each rule can describe the values and check one."""

import functools
import reprlib
import typing
from collections.abc import Iterator
from dataclasses import dataclass
from enum import IntEnum
from typing import Any, ClassVar, Protocol

import msgspec

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.migrations.pickled_names import add_former_names
from p2p_labeldp.user_io.plain_values import plain


class AllowedValues(Protocol):
    """Allowed values of a field."""

    def text(self) -> str:
        """Allowed values in words, to be followed by "is allowed"."""

    def admits(self, value: Any) -> bool:
        """Returns whether ``value`` is allowed. Booleans, NaN and infinities do not count as numbers."""


class ConfigDefault(IntEnum):
    """A default that can be distinguished from the same number given by the user.

    It is saved and hashed as that number.
    """

    ONE = 1

    __repr__ = int.__repr__


@dataclass(frozen=True, slots=True, kw_only=True)
class Whole:
    """A whole number from ``at_least`` to ``at_most``. Errors name the ``unit``, if there is one."""

    at_least: int
    at_most: int = 10**9
    unit: str = ""

    def text(self) -> str:
        return f"a whole number from {self.at_least} to {self.at_most}"

    def admits(self, value: Any) -> bool:
        return type(value) in (int, ConfigDefault) and self.at_least <= value <= self.at_most


@dataclass(frozen=True, slots=True, kw_only=True)
class Real:
    """A finite number within bounds; ``above`` and ``below`` are exclusive, ``at_least`` and ``at_most`` inclusive.

    Errors name the ``unit``, if there is one.
    """

    at_least: float | None = None
    above: float | None = None
    at_most: float | None = None
    below: float | None = None
    unit: str = ""

    def text(self) -> str:
        named = (("at least", self.at_least), ("above", self.above), ("at most", self.at_most), ("below", self.below))
        return "a number " + " and ".join(f"{words} {bound:g}" for words, bound in named if bound is not None)

    def admits(self, value: Any) -> bool:
        # NaN compares false. An integer too large for a float would raise an error later.
        if type(value) not in (int, float) or not abs(value) < 1e300:
            return False
        return not (
            (self.at_least is not None and value < self.at_least)
            or (self.above is not None and value <= self.above)
            or (self.at_most is not None and value > self.at_most)
            or (self.below is not None and value >= self.below)
        )


@dataclass(frozen=True, slots=True)
class OneOf:
    """Rule that allows only the strings in ``words``."""

    words: tuple[str, ...]

    def text(self) -> str:
        return "one of " + ", ".join(self.words)

    def admits(self, value: Any) -> bool:
        return isinstance(value, str) and value in self.words


class MechanismKey:
    """Rule that allows the keys of the table of mechanisms, and ``own`` as runs of a user's mechanism save it."""

    def text(self) -> str:
        return "one of " + ", ".join(kinds.table())

    def admits(self, value: Any) -> bool:
        # The default does not wait for the table, which imports NumPy.
        return isinstance(value, str) and (value in (kinds.RESAMPLING, kinds.OWN) or value in kinds.table())


@dataclass(frozen=True, slots=True)
class Text:
    """Rule that allows any non-empty string."""

    def text(self) -> str:
        return "text that is not empty"

    def admits(self, value: Any) -> bool:
        return isinstance(value, str) and value != ""


@dataclass(frozen=True, slots=True)
class Id:
    """Id of a key: a SHA-256 in lower-case hexadecimal digits."""

    def text(self) -> str:
        return "an id of 64 lower case hexadecimal digits"

    def admits(self, value: Any) -> bool:
        return isinstance(value, str) and len(value) == 64 and set(value) <= set("0123456789abcdef")


@dataclass(frozen=True, slots=True)
class Texts:
    """Rule that allows a list of non-empty strings."""

    def text(self) -> str:
        return "a list of texts that are not empty"

    def admits(self, value: Any) -> bool:
        return isinstance(value, list | tuple) and all(isinstance(item, str) and item != "" for item in value)


@dataclass(frozen=True, slots=True)
class Truth:
    """Rule that allows only true or false."""

    def text(self) -> str:
        return "true or false"

    def admits(self, value: Any) -> bool:
        return isinstance(value, bool)


def dotted(path: str, name: str) -> str:
    """Returns ``path.name``, or only ``name`` if ``path`` is empty."""
    return f"{path}.{name}" if path else name


@dataclass(frozen=True, slots=True, kw_only=True)
class Field:
    """Describes a configuration field: either a value that must satisfy ``rule``, or a nested ``section``."""

    rule: AllowedValues | None
    section: type[Section] | None
    optional: bool

    def with_unit(self, text: str) -> str:
        """Returns ``text``, followed by the field's unit in brackets if it has one."""
        return f"{text} ({self.rule.unit})" if isinstance(self.rule, Real | Whole) and self.rule.unit else text

    def check(self, name: str, value: Any) -> None:
        """Raises a one-line error about the field ``name`` if ``value`` is not allowed."""
        assert self.rule is not None
        if not (value is None and self.optional) and not self.rule.admits(value):
            allowed = self.with_unit(self.rule.text())
            raise ConfigurationError(f"{reprlib.repr(value)} given; it must be {allowed}", field=name)


@functools.cache
def fields(section: type[Section]) -> dict[str, Field]:
    """Returns the rule or section of each field, read from the annotations ``Annotated[type, rule]``."""
    hints = typing.get_type_hints(section, include_extras=True)
    by_name = {}
    for name in section.__struct_fields__:
        hint = hints[name]
        if isinstance(hint, type) and issubclass(hint, Section):
            by_name[name] = Field(rule=None, section=hint, optional=False)
        else:
            base, rule = typing.get_args(hint)
            by_name[name] = Field(rule=rule, section=None, optional=type(None) in typing.get_args(base))
    return by_name


def walk(section: type[Section], path: str = "") -> Iterator[tuple[str, Field]]:
    """Yields each field of a section, and of the sections in it, with its dotted name."""
    for name, field in fields(section).items():
        yield dotted(path, name), field
        if field.section is not None:
            yield from walk(field.section, dotted(path, name))


class Section(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """Base class of configuration sections. ``PATH`` is the section's dotted name in the TOML file."""

    PATH: ClassVar[str] = ""

    def __post_init__(self) -> None:
        for name, field in fields(type(self)).items():
            if field.section is None:
                value = plain(getattr(self, name))  # a program can create a section directly
                field.check(dotted(self.PATH, name), value)
                msgspec.structs.force_setattr(self, name, value)


add_former_names(__name__)  # migration: pickles name definitions that were here
