"""Fills the templates of the HTML pages, and formats their numbers."""

import math
import re
from importlib import resources

import jinja2

from p2p_labeldp.reports import explanations
from p2p_labeldp.reports.html.svg_charts import HEIGHT, Drawing, RowDrawings
from p2p_labeldp.results import epsilon_scale
from p2p_labeldp.results.rounding import digits_up, places_up
from p2p_labeldp.user_io.remedies import plainly
from p2p_labeldp.user_io.wording import in_quotes, with_joiners

STYLE = resources.files(__package__).joinpath("templates", "page.css").read_text("utf-8")
HYPHEN = "\N{NON-BREAKING HYPHEN}"
"""A hyphen at which no line ends."""
_LONG_WORD = re.compile(r"\S{20}")  # only a cell with such a word may break anywhere, so that no number does


def epsilon(value: float) -> str:
    """Formats an epsilon with three decimals, rounded up. Infinity becomes "unlimited"."""
    return "unlimited" if math.isinf(value) else places_up(value)


def delta(value: float) -> str:
    """Formats a delta, rounded up, followed by "(1 in N)". The exponent gets a non-breaking hyphen."""
    if value == 0:
        return "0"
    return f"{digits_up(value).replace('-', HYPHEN)} ({explanations.one_in(value)})"


def _stored_plainly(texts: list[str], plain: dict[str, str] | None) -> list[str]:
    """Returns the sentences of a result in its ``plain`` words, for readers who will never run a command."""
    if plain is None:
        from p2p_labeldp.migrations.stored_sentences import (
            for_lay_readers,  # migration: an old result has no plain words
        )

        return [for_lay_readers(text) for text in texts]
    return [plain.get(text, text) for text in texts]


_TEMPLATES = jinja2.Environment(
    loader=jinja2.PackageLoader(__package__),
    autoescape=True,
    finalize=lambda value: with_joiners(value) if type(value) is str else value,  # markup is left as it is
    undefined=jinja2.StrictUndefined,
    trim_blocks=True,
    lstrip_blocks=True,
    keep_trailing_newline=True,
)
_TEMPLATES.filters.update(epsilon=epsilon, delta=delta, digits_up=digits_up, thousands="{:,}".format)
_TEMPLATES.filters.update(plainly=plainly, stored=_stored_plainly, in_quotes=in_quotes)
_TEMPLATES.tests.update(with_long_word=lambda cell: _LONG_WORD.search(str(cell)))
_TEMPLATES.globals.update(scale=epsilon_scale.DESCRIPTION, plainly=plainly)


def filled(template: str, **values: object) -> str:
    """Returns the HTML of a file in ``templates/``. Every value is escaped, unless the template marks it as safe."""
    return _TEMPLATES.get_template(template).render({"style": STYLE} | values)


def part(macro: str, *arguments: object) -> str:
    """Returns the HTML of a macro in ``templates/parts.html``."""
    return str(getattr(_TEMPLATES.get_template("parts.html").module, macro)(*arguments))


def figure(drawn: Drawing, *, key: str, title: str, said: str, caption: str | None = None) -> str:
    """Returns a chart with the id ``key``. Its title and description ``said``, the default caption, are read aloud."""
    return part("figure", drawn, HEIGHT, key, title, said, said if caption is None else caption)


def figure_of_rows(drawn: RowDrawings, *, key: str, title: str, heads: tuple[str, str, str], caption: str) -> str:
    """Returns a table with the id ``key``. Its ``heads`` are those of the names, the chart and the numbers."""
    return part("figure_of_rows", drawn, key, title, heads, caption)
