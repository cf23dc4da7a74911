"""Sentences that name an option, for readers who have that option and for readers who do not.

The same note or error can reach the user of a command, the caller of a Python function, and the reader of a report
page, who will never run either. Only the first can follow a remedy such as "use --engine virtual". So the code that
makes a sentence marks its options and remedies, and joins the parts with ``+``:

    >>> text = "too many rows" + remedy("; use --engine population", python="; use engine='population'")
    >>> print(text, for_python(text), plainly(text), sep="\\n")
    too many rows; use --engine population
    too many rows; use engine='population'
    too many rows

Any other operation, an f-string for example, keeps only the words for a command.

A ``Wording`` never reaches a user's program, because msgspec and PyYAML refuse a subclass of ``str``. A public record
holds the plain text, and beside it what ``wordings_of`` returns, from which ``worded`` makes the ``Wording`` again. A
public function takes a ``Reader``, and returns the words for that reader.
"""

from collections.abc import Callable, Iterable, Mapping

type Reader = Callable[[str], str]
"""Chooses the words of a text: ``str`` for a command, ``for_python`` or ``plainly``."""
type Wordings = Mapping[str, tuple[str, str]]
"""The words for Python and the plain words of some texts, by their words for a command."""


class Wording(str):
    """A text for a command, with its words for a ``python`` caller and ``plain`` words, where those differ."""

    __slots__ = ("plain", "python")
    python: str
    plain: str

    def __new__(cls, text: str, *, python: str | None = None, plain: str | None = None) -> Wording:
        self = super().__new__(cls, text)
        self.python, self.plain = (str(text if words is None else words) for words in (python, plain))
        return self

    def __add__(self, other: str) -> Wording:
        return joined("", (self, other))

    def __radd__(self, other: str) -> Wording:
        return joined("", (other, self))


def with_options(template: str, *options: str) -> Wording:
    """Fills the braces of a constant text with options that are also arguments in Python, such as ``--new-state``."""
    arguments = []
    for option in options:
        name, _, value = option.removeprefix("--").replace("-", "_").partition(" ")
        arguments.append(f"{name}={value!r}" if value else name)
    return Wording(template.format(*options), python=template.format(*arguments))


def remedy(text: str, *, python: str = "") -> Wording:
    """Marks the end of a sentence that says which option to give. A caller gets it only if it has words for Python."""
    return Wording(text, python=text.python if isinstance(text, Wording) else python, plain="")


def joined(separator: str, texts: Iterable[str]) -> Wording:
    """Like ``separator.join(texts)``, for every reader."""
    parts = list(texts)
    python, plain = (separator.join(map(words, parts)) for words in (for_python, plainly))
    return Wording(separator.join(parts), python=python, plain=plain)


def for_python(text: str) -> str:
    """Returns a text with arguments in place of options."""
    return text.python if isinstance(text, Wording) else text


def plainly(text: str) -> str:
    """Returns a text with settings in words, and without remedies that need an option."""
    return text.plain if isinstance(text, Wording) else text


def wordings_of(texts: Iterable[str]) -> Wordings:
    """Returns the other words of those texts that have any."""
    return {str(text): (text.python, text.plain) for text in texts if isinstance(text, Wording)}


def worded(text: str, wordings: Wordings) -> str:
    """Returns a text with its other words, if ``wordings`` has them."""
    if isinstance(text, Wording) or text not in wordings:
        return text
    python, plain = wordings[text]
    return Wording(text, python=python, plain=plain)


def plain_words(texts: Iterable[str]) -> dict[str, str]:
    """Returns the plain words of those texts that have any, by the text. Files keep them beside the texts."""
    return {str(text): plainly(text) for text in texts if plainly(text) != text}
