"""Chromium shows the page of a real run in light mode, dark mode and print, without errors."""

import re
import shutil
import subprocess

import numpy as np
import pytest

from p2p_labeldp.cli import main
from p2p_labeldp.reports.html.markup import STYLE

BROWSER = shutil.which("chromium") or shutil.which("chromium-browser") or shutil.which("google-chrome")
pytestmark = [pytest.mark.processes, pytest.mark.skipif(BROWSER is None, reason="no Chromium"), pytest.mark.slow]
WIDTH, HEIGHT = 900, 5000
SLOT = 600  # pixels of height for one figure
LEARNER = [re.search(r"--learner: #(\w{6})", block)[1] for block in re.findall(r":root \{(.*?)\}", STYLE, re.DOTALL)]


@pytest.fixture(scope="module")
def page(tmp_path_factory):
    run = tmp_path_factory.mktemp("runs") / "one"
    assert main(["run", "iris", "--engine", "virtual", "--quiet", "--out", str(run)]) == 0
    assert main(["report", str(run)]) == 0
    return run / "report.html"


@pytest.fixture
def opened(tmp_path):
    """Opens a page and returns the browser's messages."""

    def run(page, *arguments):
        command = [BROWSER, "--headless", "--no-sandbox", "--disable-gpu", "--hide-scrollbars"]
        command += [f"--user-data-dir={tmp_path / 'profile'}", "--enable-logging=stderr", *arguments, f"file://{page}"]
        done = subprocess.run(command, capture_output=True, text=True, timeout=600, check=False)
        assert done.returncode == 0, done.stderr
        return done.stdout, [line for line in done.stderr.splitlines() if ":CONSOLE" in line]

    return run


def pixels(path):
    image = pytest.importorskip("PIL.Image")
    return np.asarray(image.open(path).convert("RGB"))


def drawn(picture, colour):
    """Returns the number of pixels with a colour."""
    wanted = [int(colour[at : at + 2], 16) for at in (0, 2, 4)]
    return int((picture == wanted).all(axis=-1).sum())


@pytest.mark.parametrize(("preferred", "scheme"), [(1, 0), (0, 1)], ids=["light", "dark"])
def test_the_page_opens_without_console_errors(page, opened, tmp_path, preferred, scheme):
    _, complaints = opened(
        page,
        f"--blink-settings=preferredColorScheme={preferred}",
        f"--screenshot={tmp_path / 'shot.png'}",
        f"--window-size={WIDTH},{HEIGHT}",
    )
    assert complaints == []
    picture = pixels(tmp_path / "shot.png")
    assert drawn(picture, LEARNER[scheme]) > 5000  # at least the bars
    assert drawn(picture, LEARNER[1 - scheme]) < 50


def test_every_figure_is_visible(page, opened, tmp_path):
    text = page.read_text()
    figures = re.findall(r"<figure>.*?</figure>", text)
    assert len(figures) == 5
    empty = re.sub(r"<(rect|circle|polyline)[^>]*/>", "", figures[-1]).replace('line class="learner"', "g")
    slots = "".join(
        f'<div style="position: absolute; top: {SLOT * number}px; width: 800px">{figure}</div>'
        for number, figure in enumerate([*figures, empty])
    )
    apart = tmp_path / "apart.html"
    apart.write_text(text[: text.index("<h1>")] + slots + "</main></body></html>")
    opened(apart, f"--screenshot={tmp_path / 'shot.png'}", f"--window-size={WIDTH},{HEIGHT}")
    picture = pixels(tmp_path / "shot.png")
    visible = [drawn(picture[top : top + SLOT], LEARNER[0]) > 40 for top in range(0, 6 * SLOT, SLOT)]
    assert visible == [True] * 5 + [False]  # the empty figure is the control


def test_the_page_can_be_printed(page, opened, tmp_path):
    _, complaints = opened(page, f"--print-to-pdf={tmp_path / 'page.pdf'}")
    assert complaints == []
    assert (tmp_path / "page.pdf").read_bytes()[:5] == b"%PDF-"
    assert (tmp_path / "page.pdf").stat().st_size > 20_000


def test_a_console_error_is_detected(page, opened, tmp_path):
    broken = tmp_path / "broken.html"
    broken.write_text(page.read_text().replace("<h1>", '<script>alert("x")</script><h1>'))
    assert opened(broken, f"--screenshot={tmp_path / 'shot.png'}")[1]
