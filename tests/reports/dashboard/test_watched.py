"""Chromium shows real rounds. Skipped if there is no Chromium.

No test expects the page to catch a phase that passes by itself, because a busy computer could miss it.
"""

import asyncio
import re
from contextlib import ExitStack
from dataclasses import replace

import aiohttp
import msgspec
import pytest
from support.commands import unhurried
from support.commands.forked import Command
from support.network.free_ports import free_ports
from support.results.browser import CHROMIUM, browser
from support.results.example_runs import changed

from p2p_labeldp import config, experiment
from p2p_labeldp.cli.app import main
from p2p_labeldp.engines.phase_lengths import phases
from p2p_labeldp.events import Accepted, Left, Opened, Pooled, Signed
from p2p_labeldp.reports.dashboard import RoundSecrecy, serving
from p2p_labeldp.reports.dashboard.board import BINS
from p2p_labeldp.results.class_shares import ClassShare

pytestmark = [
    pytest.mark.processes,
    pytest.mark.slow,
    pytest.mark.skipif(CHROMIUM is None, reason="no Chromium is installed"),
]

PHASES = ["Start", "Join", "Exchange", "Closing", "Report", "Training", "The round is over"]


RECORD = """
    window.spoken = [];
    const note = () => spoken.push(document.getElementById("announce").textContent);
    new MutationObserver(note).observe(document.getElementById("announce"), { childList: true });
    note();
"""


async def said(command, pattern):
    return (await asyncio.to_thread(command.says, pattern))[1]


def free_places(count):
    return [f"127.0.0.1:{port}" for port in free_ports(count)]


async def all_cells(url):
    """Returns all cells that a viewer gets until the end, and the bytes of the stream."""
    cells, stream = {}, b""
    async with aiohttp.ClientSession(read_bufsize=1 << 20) as session, session.get(url + "events") as response:
        while line := await response.content.readline():
            stream += line
            if line.startswith(b"data: {"):
                cells |= msgspec.json.decode(line.removeprefix(b"data: "))["cells"]
    return cells, stream


async def opened(tab, url):
    """Opens the page, and begins to record what it announces to screen readers."""
    await tab.open(url)
    await tab.until("document.getElementById('steps').children.length")
    await tab.run(RECORD)


async def announced(tab):
    """Returns the phases that the page has announced, once the server has ended."""
    await tab.until("document.getElementById('link').dataset.state === 'ended' && !drawing")
    return [text.partition(":")[0].partition(".")[0] for text in await tab.run("spoken") if text]


async def fits(tab, width, scheme):
    await tab.look_like(width=width, scheme=scheme)
    await tab.run("new Promise((done) => setTimeout(done, 0))")
    return await tab.run("document.documentElement.scrollWidth <= innerWidth")


async def focused_by_tab(tab, presses):
    """Returns ids or names of the elements that the tab key reaches."""
    found = []
    for _ in range(presses):
        await tab.press("Tab", 9)
        found.append(
            await tab.run(
                "document.activeElement.id || document.activeElement.className || document.activeElement.tagName"
            )
        )
    return found


async def test_each_phase_is_announced_and_gets_its_bar_when_it_begins(tmp_path):
    begins = {
        "Join": Opened(peer="learner", id="aa"),
        "Exchange": Signed(peer="learner", cluster=0, size=3, flip_probability=0.1, delta=0.1, holding_minimum=3),
        "Closing": Pooled(peer="learner", cluster=0, pool=b"\7"),
        "Report": Accepted(peer=0, cluster=0, label=0),
    }
    async with browser(tmp_path) as new_tab:
        tab = await new_tab()
        with serving(("127.0.0.1", 0), title="tiny", kind=RoundSecrecy.STUDY, say=print) as page:
            pace = replace(phases(peers=3, engine="processes"), clock="simulated")
            page.playing(peers=3, clusters=1, engine="processes", pace=pace)
            await opened(tab, page.url)
            for count, (name, event) in enumerate(begins.items(), start=1):
                page.happened(event)
                await tab.until(f"spoken.at(-1).startsWith('{name}')")
                assert await tab.run("document.querySelectorAll('#time .span').length") == count
        assert (await announced(tab))[:5] == PHASES[:5]
        assert tab.complaints == []


DONE = "[...document.querySelectorAll('#phases .done b')].map((title) => title.textContent)"
ROSTER = Signed(peer="learner", cluster=0, size=3, flip_probability=0.1, delta=0.1, holding_minimum=3, at=1.0)


async def test_phases_that_only_the_clock_has_passed_are_not_drawn_as_done(tmp_path):
    async with browser(tmp_path) as new_tab:
        tab = await new_tab()
        with serving(("127.0.0.1", 0), title="tiny", kind=RoundSecrecy.STUDY, say=print) as page:
            pace = replace(phases(peers=3, engine="processes"), clock="simulated")
            page.playing(peers=3, clusters=1, engine="processes", pace=pace)
            for event in (Opened(peer="learner", id="aa"), ROSTER, Left(peer=0, at=3000.0)):
                page.happened(event)
            await opened(tab, page.url)
            await tab.until("spoken.at(-1).startsWith('Report')")
            assert await tab.run(DONE) == ["Start", "Join", "Exchange"]
            assert "ends by" not in await tab.run("document.getElementById('clock').textContent")
            page.learning()
            page.finished(changed(outcomes={"left": 3}))
            await tab.until("spoken.at(-1).startsWith('The round is over')")
            assert await tab.run(DONE) == ["Start", "Join", "Exchange", "Done"]
            assert (await tab.run("document.getElementById('phases').textContent")).count("did not happen") == 3
        assert tab.complaints == []


CUT_TEXTS = """[...document.querySelectorAll('#time text')].filter((text) => {
    const [own, all] = [text, text.ownerSVGElement].map((one) => one.getBoundingClientRect());
    return own.left < all.left - 2 || own.right > all.right + 2;
}).map((text) => text.textContent)"""


async def test_long_names_and_the_time_axis_fit_a_phone(tmp_path):
    name = "result_of_the_screening_for_diabetes_" * 3
    shares = [ClassShare(label=name + end, share=0.5, interval=(0.4, 0.6)) for end in "ab"]
    async with browser(tmp_path) as new_tab:
        tab = await new_tab()
        with serving(("127.0.0.1", 0), title=name, kind=RoundSecrecy.STUDY, say=print) as page:
            page.playing(peers=3, clusters=1, engine="processes", pace=phases(peers=3, engine="processes"))
            for event in (Opened(peer="learner", id="aa"), ROSTER, Accepted(peer=0, cluster=0, label=0, at=1500.0)):
                page.happened(event)
            page.finished(changed(shares=shares))
            await opened(tab, page.url)
            await tab.run("document.querySelectorAll('details').forEach((one) => one.open = true)")
            for width in (1280, 390):
                await tab.look_like(width=width)
                await tab.until("document.querySelector('#time svg').width.baseVal.value === byId('time').clientWidth")
                assert await fits(tab, width, "light")
                assert await tab.run(CUT_TEXTS) == []
        assert tab.complaints == []


TOO_EARLY = """
    setInterval = (step) => {  // the last statement of the page's script calls this
        events.addEventListener("state", step);
        dispatchEvent(new Event("resize"));
        render();
    };
"""
"""Resizes the window before the first state arrives, and lets the clock tick before that state is drawn."""


async def test_the_page_waits_for_its_first_state_before_it_draws(tmp_path):
    async with browser(tmp_path) as new_tab:
        tab = await new_tab()
        await tab.call("Page.addScriptToEvaluateOnNewDocument", source=TOO_EARLY)
        with serving(("127.0.0.1", 0), title="tiny", kind=RoundSecrecy.STUDY, say=print) as page:
            page.playing(peers=3, clusters=1, engine="processes", pace=phases(peers=3, engine="processes"))
            page.happened(Opened(peer="learner", id="aa"))
            await opened(tab, page.url)
            await tab.until("document.getElementById('clock').textContent.includes('The round opened')")
        assert tab.complaints == []


@pytest.fixture
def finished_run():
    """The page of a round with the default clock and deadlines, which stays after the round."""
    small = config.load("breast-cancer", ["data.peers=12", "clusters.count=1", "clusters.minimum_size=3"])
    with serving(("127.0.0.1", 0), title="tiny", kind=RoundSecrecy.STUDY, say=print) as page:
        page.finished(experiment.run(small, engine="processes", seed=0, progress=page).result)
        yield page


async def test_a_seeded_run_is_shown_with_its_phases_gossip_and_label_requests(tmp_path, finished_run):
    async with browser(tmp_path) as new_tab:
        tab = await new_tab()
        await opened(tab, finished_run.url)
        await asyncio.to_thread(finished_run.close)
        assert await announced(tab) == ["The round is over"]
        begins = await tab.run("[...document.querySelectorAll('#time .span')].map((bar) => bar.x.baseVal.value)")
        assert len(begins) == 4
        assert begins == sorted(begins)
        reports = await tab.run("[...document.querySelectorAll('#time .reports')].map((bar) => bar.x.baseVal.value)")
        assert min(reports) > begins[-1] - 1200 / BINS  # in the column in which their phase begins, or later
        assert len(await tab.run(DONE)) == 7
        assert "until" not in await tab.run("document.getElementById('phases').textContent")
        assert "12 of 12 know" in await tab.run("document.querySelector('#frames figure:last-child').textContent")
        assert await tab.run("[...document.querySelectorAll('#frames .inside')].some((one) => one.getAttribute('d'))")
        assert await tab.run("document.querySelectorAll('#graph .node').length") == 12
        assert await tab.run("document.querySelectorAll('#graph path.ask').length") == 12
        answer = await tab.run("document.getElementById('answer').textContent")
        assert answer.startswith("Round12 of 12 peers reported")
        assert answer.count("seed (0)") == 1
        duration = re.search(r"reported in (.*? seconds)", answer)[1]
        assert f"after {duration}." in await tab.run("document.getElementById('clock').textContent")
        processes = re.search(r"with (\d+ processes)", answer)[1]
        assert f"1 cluster, in {processes} on" in await tab.run("document.getElementById('about').textContent")
        cards = await tab.run("[...document.querySelectorAll('section h2')].map((title) => title.textContent)")
        assert cards[:3] == ["Phases", "Result", "Label requests"]
        assert await tab.run("document.querySelectorAll('#answer tbody tr').length") == 2
        assert "members without the learner" in await tab.run("document.getElementById('details').textContent")
        assert await tab.run("document.getElementById('link').textContent") == "finished"
        assert await tab.run("document.querySelectorAll('#clusters tbody tr').length") == 1
        for width, scheme in ((1200, "dark"), (390, "light")):
            assert await fits(tab, width, scheme)
            await tab.picture(tmp_path / f"{width}-{scheme}.png")
        reached = await focused_by_tab(tab, 7)
        assert reached[0] == "skip"
        assert {"choice", "SUMMARY"} <= set(reached)
        assert tab.complaints == []


async def test_a_console_error_of_the_page_is_detected(tmp_path):
    """The control for tests that expect no errors."""
    async with browser(tmp_path) as new_tab:
        tab = await new_tab()
        page = "<meta http-equiv=Content-Security-Policy content=\"script-src 'none'\"><script>1</script>"
        await tab.open(f"data:text/html,{page}")
        await tab.until("document.readyState === 'complete'")
        await tab.run("setTimeout(() => missing(), 0); new Promise((done) => setTimeout(done, 1))")
        assert any("Content Security Policy" in one for one in tab.complaints)
        assert any("missing is not defined" in one for one in tab.complaints)


async def test_the_dashboard_of_a_deployed_learner_names_no_peer(tmp_path, capsys):
    assert main(["examples", "breast-cancer", "--count", "3", "--out", str(tmp_path / "people")]) == 0
    keys = [str(tmp_path / f"{number}.key") for number in range(3)]
    capsys.readouterr()
    for key in keys:
        assert main(["keygen", key]) == 0
    ids = capsys.readouterr().out.split()
    at, page, *places = free_places(5)
    async with browser(tmp_path / "browser") as new_tab:
        tab = await new_tab()
        with ExitStack() as running:
            arguments = ("learner", "by-hand", "--json", "--listen", at, "--dashboard", page, *unhurried.SETTINGS)
            learner = running.enter_context(
                Command(*arguments, "--out", str(tmp_path / "out"), logs=tmp_path / "learner")
            )
            url = await said(learner, r"dashboard: (\S+)\s")
            watching = asyncio.ensure_future(all_cells(url))
            await opened(tab, url)  # the round waits for its three peers
            address = await said(learner, r"([0-9a-f]{64}@\S+);")
            contact, peers = (), []
            for number, place in enumerate(places):
                peer = Command(
                    "peer", str(tmp_path / "people" / f"{number}.json"), "--key", keys[number], "--listen", place,
                    "--classes", "malignant,benign", "--learner", address, *contact, logs=tmp_path / f"peer-{number}",
                )  # fmt: skip
                peers.append(running.enter_context(peer))
                contact = ("--contact", f"{ids[0]}@{places[0]}")
            result, *_ = [await asyncio.to_thread(party.output) for party in (learner, *peers)]
            spoken = await announced(tab)
        assert learner.process.exitcode == 0, learner.said()
        reported = msgspec.json.decode(result)["outcomes"].get("reported", 0)  # three on an idle computer
        assert [phase for phase in PHASES if phase in spoken] == spoken
        assert spoken[-1] == "The round is over"
        cells, stream = await watching
        assert cells["steps"]["accepted"] == reported
        assert not any(name.startswith("peer/") for name in cells)
        named = [one for one in (*ids, address) if one[:16].encode() in stream]  # by the short ids in events
        assert named == []
        assert await tab.run("document.getElementById('asks').hidden && document.getElementById('spread').hidden")
        assert not await tab.run("document.getElementById('unshown').hidden")
        assert await tab.run("document.querySelectorAll('#graph .node').length") == 0
        assert tab.complaints == []
