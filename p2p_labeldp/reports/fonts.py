"""Finds fonts for the letters that Matplotlib's own font lacks, such as Chinese ones in the name of a table.

Such a font is only a fallback for these letters, so a figure without them looks the same on every computer. Call these
functions only after ``plots`` has imported Matplotlib.
"""

import os
import unicodedata
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Any

from p2p_labeldp.errors import warn_caller
from p2p_labeldp.user_io.wording import without_invisible

_PLACEHOLDER_FONTS = ("lastresort", "adobeblank", "adobenotdef")  # they have a box or nothing for every letter
_REGULAR_WEIGHT = 400
_MOST_NAMED_LETTERS = 10


def configured_families(settings: Mapping[str, Any]) -> list[str]:
    """Returns the font families that these settings of Matplotlib name, the preferred ones first."""
    families = [*settings["font.family"], "sans-serif"]
    return [name for family in families for name in settings.get(f"font.{family}", [family])]


def add_fallbacks(drawing: Any, preferred: Sequence[str]) -> None:
    """Gives each text of a figure or of axes the fonts for its letters. It warns of letters that no font has."""
    from matplotlib.text import Text

    lacking = {text: letters for text in drawing.findobj(Text) if (letters := _lacking_letters(text))}
    if not lacking:
        return
    letters = "".join(dict.fromkeys("".join(lacking.values())))
    families, boxes = _choose_families(letters, preferred)
    if boxes and _add_new_system_fonts():
        families, boxes = _choose_families(letters, preferred)
    for text in lacking:
        text.set_fontfamily([*text.get_fontfamily(), *families])
    if boxes:
        warn_caller([_about_boxes(boxes)], UserWarning)


def _about_boxes(letters: str) -> str:
    more = " and others" if letters[_MOST_NAMED_LETTERS:] else ""
    return (
        f"no installed font has the letters {letters[:_MOST_NAMED_LETTERS]!r}{more}, so the figure shows boxes for"
        " them; install a font that has them, such as Noto Sans CJK for Chinese, Japanese and Korean"
    )


def _lacking_letters(text: Any) -> str:
    """Returns the letters of one of Matplotlib's texts that its fonts do not have."""
    from matplotlib import font_manager

    if text.get_text().isascii() or text.get_usetex():
        return ""
    visible = without_invisible(text.get_text())
    letters = "".join(one for one in visible if not one.isascii() and unicodedata.category(one) not in ("Cc", "Cs"))
    properties = text.get_fontproperties().copy()
    for family in text.get_fontfamily():
        properties.set_family([family])
        font = font_manager.get_font(font_manager.findfont(properties))
        letters = "".join(letter for letter in letters if not font.get_char_index(ord(letter)))
    return letters


def _choose_families(letters: str, preferred: Sequence[str]) -> tuple[list[str], str]:
    """Returns installed families that have the letters, and the letters that none has.

    After the ``preferred`` families, those with the most letters come first, so that a word seldom mixes two fonts.
    """
    letters_of = {name: _letters_in(entry, letters) for name, entry in _installed_fonts().items()}
    by_lower_case = {name.lower(): name for name in letters_of}
    candidates = [by_lower_case[name.lower()] for name in preferred if name.lower() in by_lower_case]
    candidates += sorted(letters_of, key=lambda name: (-len(letters_of[name]), "Sans" not in name, len(name), name))
    families = []
    for name in candidates:
        if letters_of[name].intersection(letters):
            families.append(name)
            letters = "".join(letter for letter in letters if letter not in letters_of[name])
    return families, letters


def _installed_fonts() -> dict[str, Any]:
    """Returns Matplotlib's entry of the plainest font of each family."""
    from matplotlib import font_manager

    def unusualness(entry: Any) -> tuple[bool, bool, int]:
        weight = font_manager.weight_dict.get(entry.weight, entry.weight)
        return entry.style != "normal", entry.stretch != "normal", abs(weight - _REGULAR_WEIGHT)

    entries = sorted(font_manager.fontManager.ttflist, key=unusualness, reverse=True)
    return {entry.name: entry for entry in entries if not _is_placeholder(entry.name)}


def _is_placeholder(family: str) -> bool:
    return family.lower().replace(" ", "").lstrip(".").startswith(_PLACEHOLDER_FONTS)


def _letters_in(entry: Any, letters: Iterable[str]) -> set[str]:
    from matplotlib.ft2font import FT2Font

    try:
        font = FT2Font(entry.fname, face_index=entry.index)
    except OSError, RuntimeError:  # it was removed or damaged after Matplotlib had listed it
        return set()
    return {letter for letter in letters if font.get_char_index(ord(letter))}


def _add_new_system_fonts() -> bool:
    """Returns whether Matplotlib has got further fonts. It lists those of the system only once, at its first use."""
    from matplotlib import font_manager

    manager = font_manager.fontManager
    count = len(manager.ttflist)
    known = {os.path.realpath(entry.fname) for entry in manager.ttflist}
    for file in sorted(set(map(os.path.realpath, font_manager.findSystemFonts())) - known):
        with suppress(Exception):  # as in Matplotlib's own search; it cannot use fonts of bitmaps, for example
            manager.addfont(file)
    return len(manager.ttflist) > count
