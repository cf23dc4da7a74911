"""Chromium shows the page of a real run in light mode, dark mode and print, on a phone, and by keyboard."""

import re
import shutil
import subprocess
from contextlib import asynccontextmanager
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from support.results.browser import CHROMIUM, browser

from p2p_labeldp.cli import main
from p2p_labeldp.reports.html.markup import STYLE

pytestmark = [pytest.mark.processes, pytest.mark.skipif(CHROMIUM is None, reason="no Chromium"), pytest.mark.slow]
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
        command = [CHROMIUM, "--headless", "--no-sandbox", "--disable-gpu", "--hide-scrollbars"]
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
    figures = re.findall(r"<figure>.*?</figure>", text, re.DOTALL)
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


CLASS = "result_of_the_screening_for_diabetes_" * 2 + 'it\'s_"{}"'
QUESTIONS = [
    "How satisfied are you with your current job, all in all?",
    "W" * 70,
    "过去一年中您是否吸烟" * 3,
]
A4_WIDTH, A4_HEIGHT = 673, 1002  # pixels within the margins

OUT_OF_VIEW = """(selector) => [...document.querySelectorAll(selector)].filter((element) => {
    const range = document.createRange();
    range.selectNodeContents(element);
    const box = range.getBoundingClientRect();
    return box.width > 0 && (box.left < 0 || box.right > innerWidth);
}).map((element) => element.textContent)"""
SCROLLING = "[...document.querySelectorAll('main *')].filter((one) => one.scrollWidth > one.clientWidth + 1"
SCROLLING += " && getComputedStyle(one).overflowX === 'auto')"


@pytest.fixture(scope="module")
def pages(tmp_path_factory):
    """The pages of a survey with long names, of two such runs, and of a measurement."""
    folder = tmp_path_factory.mktemp("long")
    rng = np.random.default_rng(2)
    answers = ["Neither satisfied nor dissatisfied", "Somewhat satisfied", "Somewhat dissatisfied"]
    table = pd.DataFrame({"age": rng.normal(50, 10, 6000).round()})
    for question, choices in zip(QUESTIONS, (answers, ["y" * 30, "n" * 30], ["是", "否"]), strict=True):
        table[question] = rng.choice(choices, len(table))
    risk = 1 / (1 + np.exp(0.07 * (50 - table["age"]) + 3 * (table[QUESTIONS[2]] == "是") - 1))
    table["outcome"] = np.where(rng.random(len(table)) < risk, CLASS.format("positive"), CLASS.format("negative"))
    table.to_csv(folder / "survey.csv", index=False)
    run = folder / ("a_run_with_a_long_name" * 3)
    options = ["--label", "outcome", "--engine", "population", "--seed", "1", "--quiet", "--out", str(run)]
    assert main(["run", str(folder / "survey.csv"), *options]) == 0
    sizes = shutil.copytree(Path(__file__).parents[1] / "compatibility/stored-0.17.0/measure", folder / "sizes")
    made = {"run": [run], "runs": [run, run, run], "measurement": [sizes]}
    for name, directories in made.items():
        assert main(["report", *map(str, directories), "--out", str(folder / f"{name}.html")]) == 0
    return {name: folder / f"{name}.html" for name in made}


@asynccontextmanager
async def shown(file, profile):
    async with browser(profile) as new_tab:
        tab = await new_tab()
        await tab.open(file.as_uri())
        await tab.until("document.querySelector('footer')")
        yield tab
        assert tab.complaints == []


@pytest.mark.parametrize("name", ["run", "runs", "measurement"])
async def test_no_page_is_wider_than_its_window_and_every_chart_is_in_view(pages, name, tmp_path):
    async with shown(pages[name], tmp_path) as tab:
        await tab.run("document.querySelectorAll('details').forEach((one) => one.open = true)")
        for width in (390, 1280):
            await tab.look_like(width=width)
            assert await tab.run("document.documentElement.scrollWidth") <= width
            assert await tab.run(f"({OUT_OF_VIEW})('figure :is(th, td, li, text, figcaption)')") == []
            assert await tab.run(f"{SCROLLING}.filter((one) => one.tabIndex < 0).length") == 0


async def test_each_effect_has_its_whole_name_its_interval_and_its_number_in_view(pages, tmp_path):
    boxes = """[...document.querySelectorAll('#r1-effects tbody tr')].map((row) =>
        ['th', '.number', 'line.learner'].map((part) => row.querySelector(part).getBoundingClientRect().toJSON()))"""
    async with shown(pages["run"], tmp_path) as tab:
        text = await tab.run("document.getElementById('r1-effects').innerText")
        assert all(question in text for question in QUESTIONS)
        assert len(re.findall(r"[\d.]+ \([\d.]+ to [\d.]+\)", text)) == 5
        assert "\\" not in await tab.run("document.body.innerText")
        for width in (390, 1280):
            await tab.look_like(width=width)
            rows = await tab.run(boxes)
            assert len(rows) == 5
            for name, number, interval in rows:
                assert 0 < name["left"] < name["right"] <= number["left"] < number["right"] <= width
                assert 0 < interval["left"] < interval["right"] < width


async def test_the_keyboard_follows_the_link_and_scrolls_a_wide_table(pages, tmp_path):
    async with shown(pages["run"], tmp_path) as tab:
        await tab.look_like(width=390, motion="reduce")
        await tab.press("Tab", 9)
        await tab.press("Enter", 13)
        await tab.until("document.querySelector(':target')")
        assert await tab.run("document.querySelector(':target').textContent") == "Effect of each feature"
        await tab.run(f"window.wide = {SCROLLING}.at(-1)")
        for _ in range(await tab.run("document.querySelectorAll('[tabindex]').length")):
            if not await tab.run("document.activeElement === wide"):
                await tab.press("Tab", 9)
        assert await tab.run("document.activeElement === wide")
        await tab.press("ArrowRight", 39)
        await tab.until("wide.scrollLeft > 0")


@pytest.mark.parametrize("name", ["run", "runs", "measurement"])
async def test_on_a4_nothing_is_cut_off_and_whatever_stays_together_fits_a_page(pages, name, tmp_path):
    together = """[...document.querySelectorAll('main *')]
        .filter((one) => getComputedStyle(one).breakInside === 'avoid').map((one) => one.offsetHeight)"""
    async with shown(pages[name], tmp_path) as tab:
        await tab.look_like(width=A4_WIDTH)
        await tab.call("Emulation.setEmulatedMedia", media="print")
        assert await tab.run(f"({OUT_OF_VIEW})('th, td, p, li, text')") == []
        assert max(await tab.run(together)) < A4_HEIGHT - 100  # with room for its heading
        assert not await tab.run("[...document.querySelectorAll('summary')].some((one) => one.checkVisibility())")
        figures = "[...document.querySelectorAll('figure')].map((one) => getComputedStyle(one).breakInside)"
        assert set(await tab.run(figures)) <= {"avoid"}
