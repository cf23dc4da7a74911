"""A figure has a font for its letters, or a warning. The tests make their own fonts, for letters that no other has."""

import warnings

import matplotlib
import pytest
from fontTools.fontBuilder import FontBuilder
from fontTools.pens.ttGlyphPen import TTGlyphPen
from matplotlib import font_manager, pyplot
from matplotlib.figure import Figure

from p2p_labeldp.reports import fonts, plots

LETTERS = "\U0010fff0\U0010fff1"  # for private use


def write_font(folder, family, letters):
    """Writes a font that has one weight, and a triangle for each of the letters."""
    pen = TTGlyphPen(None)
    pen.moveTo((0, 0))
    pen.lineTo((400, 800))
    pen.lineTo((800, 0))
    pen.closePath()
    glyphs = dict.fromkeys((".notdef", "triangle"), pen.glyph())
    builder = FontBuilder(1000)
    builder.setupGlyphOrder(list(glyphs))
    builder.setupCharacterMap(dict.fromkeys(map(ord, letters), "triangle"))
    builder.setupGlyf(glyphs)
    builder.setupHorizontalMetrics(dict.fromkeys(glyphs, (1000, 0)))
    builder.setupHorizontalHeader(ascent=800, descent=-200)
    builder.setupNameTable({"familyName": family, "styleName": "Medium", "psName": family})
    builder.setupOS2(usWeightClass=500)
    builder.setupPost()
    builder.save(folder / f"{family}.ttf")


@pytest.fixture
def system_fonts(tmp_path, monkeypatch):
    """A folder of fonts that were installed after Matplotlib had made its list."""
    monkeypatch.setattr(font_manager.fontManager, "ttflist", list(font_manager.fontManager.ttflist))
    monkeypatch.setattr(font_manager, "findSystemFonts", lambda: list(map(str, tmp_path.glob("*.ttf"))))
    return tmp_path


def title_of_new_figure(text):
    with plots.new_figure((2, 1), plots.STYLE) as figure:
        return figure.subplots().set_title(text)


def title_of_pyplot_figure(text):
    with plots.given_or_new(None) as axes:
        pyplot.close(axes.figure)
        return axes.set_title(text)


def title_of_given_axes(text):
    with plots.given_or_new(Figure().subplots()) as axes:
        return axes.set_title(text)


@pytest.mark.parametrize("title_of", [title_of_new_figure, title_of_pyplot_figure, title_of_given_axes])
def test_letters_get_a_font_once_it_is_installed_and_one_warning_before(system_fonts, title_of):
    with pytest.warns(UserWarning, match="no installed font has the letters") as caught:
        title_of(f"ε of {LETTERS}")
    assert len(caught) == 1
    assert repr(LETTERS) in str(caught[0].message)
    write_font(system_fonts, "Half", LETTERS[0])
    write_font(system_fonts, "Whole", LETTERS)
    assert title_of(f"ε of {LETTERS}").get_fontfamily() == ["sans-serif", "Whole"]


@pytest.mark.parametrize("key", ["font.family", "font.sans-serif"])
def test_a_configured_font_comes_first_but_only_for_lacking_letters(system_fonts, key):
    write_font(system_fonts, "Own", f"a{LETTERS[0]}")
    write_font(system_fonts, "Whole", LETTERS)
    with matplotlib.rc_context({key: ["Own"]}):
        assert title_of_new_figure(LETTERS).get_fontfamily() == ["sans-serif", "Own", "Whole"]
        assert title_of_new_figure("a").get_fontfamily() == ["sans-serif"]


def test_no_font_is_searched_for_letters_of_the_default_one_or_for_invisible_ones(monkeypatch):
    monkeypatch.delattr(fonts, "_installed_fonts")
    assert title_of_new_figure("Größe, ε ≤ 1\nвес\u2066\ufe0f").get_fontfamily() == ["sans-serif"]


@pytest.mark.slow
def test_all_formats_are_drawn_with_the_font_and_without_remarks(system_fonts, caplog):
    write_font(system_fonts, "Whole", LETTERS)
    figure = title_of_new_figure(LETTERS).figure
    _, svg, pdf = plots.save(figure, system_fonts / "figure")
    assert b"Whole" in svg.read_bytes()
    assert b"Whole" in pdf.read_bytes()
    assert "findfont" not in caplog.text
    with warnings.catch_warnings(action="error"):
        Figure.savefig(figure, system_fonts / "plain.png")  # this would warn of a box
