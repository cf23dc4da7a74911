"""A restarted peer of private updates checks every option again, and keeps its place if one does not fit."""

import asyncio
import json
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest
from support import public_names
from support.inputs import limit_cases
from support.network.learner_keys import forget_question

from p2p_labeldp import open_round, take_part
from p2p_labeldp.cli import main
from p2p_labeldp.crypto.http_signatures import ClockSkew
from p2p_labeldp.events import Contributed
from p2p_labeldp.network import manifest_wait, options
from p2p_labeldp.network.store import Store

CLASSES, SETTINGS = ["no", "yes"], {"updates.rounds": 2, "updates.poll_seconds": 0.15, "updates.round_seconds": 300}
CONFLICTS = {
    "EXAMPLE": [{"EXAMPLE": "wide.json"}],
    "--classes": [{"--classes": "yes,no"}],
    "--enrolment": [{"--enrolment": None}, {"--enrolment": None, "--enrolment-key": "OFFICE"}],
    "--enrolment-key": [{"--enrolment-key": "ab" * 32}],
    "--label-id": [{"--label-id": "another"}],
    "--max-epsilon": [{"--max-epsilon": "5"}],
    "--max-local-epsilon": [{"--max-local-epsilon": "5"}],
    "--state": [{"--state": "other.state"}],
    "--updates": [{"--updates": None, "--listen": "127.0.0.1:1"}],
    # No start for private updates takes these.
    "--another-roster": [{"--another-roster": ""}],
    "--bind": [{"--bind": "127.0.0.1"}],
    "--colluders": [{"--colluders": "1", "--max-colluder-epsilon": "1"}],
    "--contact": [{"--contact": f"{'ab' * 32}@127.0.0.1:1"}],
    "--label-budget": [{"--label-budget": "1"}],
    "--leave": [{"--leave": ""}],
    "--listen": [{"--listen": "127.0.0.1:1"}],
    "--max-colluder-epsilon": [{"--max-colluder-epsilon": "1"}],
    "--mechanism": [{"--mechanism": "resampling"}],
    "--minimum-size": [{"--minimum-size": "4"}],
    "--once": [{"--once": ""}],
    "--trust-learner": [{"--trust-learner": ""}],
}
FURTHER_LIMITS = limit_cases.conflicting_options("updates", besides=CONFLICTS)
CONFLICTS |= {option: [changes] for option, changes in FURTHER_LIMITS.items()}
OF_ANOTHER_PEER = {"--key", "--new-state"}  # such a start does not open the state file with the run
FREE_TO_CHANGE = {
    "--keep",  # it only concerns how the example is read
    "--learner",  # the peer refuses another learner's run, and keeps its place in this one
    *limit_cases.needless_options("updates"),
    *("--operator", "--tls-authority", "--tls-certificate", "--tls-key"),
    *("--exit-status", "--no-exit-status", "--json", "--log-json", "--quiet"),
}


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("p2p_labeldp.runtime.sockets.stop_signals._SIGNALS", [])  # only the main thread may handle them
    for name in ("office", "0", "1"):
        main(["keygen", f"{name}.key"])
    for name in "01":
        main(["enrol", id_of(name), "--key", "office.key", "--out", f"{name}.enrolment"])
    for name, features in ("own", [0, 1]), ("wide", [0, 1, 2]):
        Path(f"{name}.json").write_text(json.dumps({"features": features, "label": "no"}))


def id_of(name):
    return options.keys_of(f"{name}.key")[1]


def learner(question=None):
    settings = SETTINGS | {"policy.enrolment_key": id_of("office")}
    settings |= {"exchange.question": question} if question else {}
    given = {"listen": "127.0.0.1:0", "settings": settings, "key": "learner.key" if question else None}
    forget_question(given["key"])  # so that the peer has to tell the questions apart
    return open_round([[0, 1], [2, 4]], classes=CLASSES, epsilon=2.0, peers=2, **given)


def peer(name, address, **more):
    own = {"key": f"{name}.key", "enrolment": f"{name}.enrolment", "max_local_epsilon": 100}
    return take_part([0, 1], "no", classes=CLASSES, learner=address, updates=True, **own, **more)


async def answer_once_and_stop(address):
    answered = asyncio.Event()
    first = asyncio.create_task(
        peer("0", address, on_event=lambda event: isinstance(event, Contributed) and answered.set())
    )
    await answered.wait()
    first.cancel()
    await asyncio.wait([first])


def ledger():
    with closing(Store(Path("0.key.state"), peer_id=id_of("0"))) as store:
        return store.contributions()


def test_every_option_of_peer_is_considered():
    found = {line.split()[-1] for line in public_names.options() if line.startswith("p2p-labeldp peer ")}
    assert found | {"EXAMPLE"} == {*CONFLICTS, *OF_ANOTHER_PEER, *FREE_TO_CHANGE}


@pytest.mark.slow
async def test_a_peer_keeps_its_place_in_the_run_if_an_option_does_not_fit():
    async with learner() as run:
        await answer_once_and_stop(run.address)
        before = ledger()
        first = {"EXAMPLE": "own.json", "--key": "0.key", "--classes": "no,yes", "--learner": run.address}
        first |= {"--enrolment": "0.enrolment", "--updates": "", "--max-local-epsilon": "100"}
        for changes in (one for cases in CONFLICTS.values() for one in cases):
            given = {name: value for name, value in (first | changes).items() if value is not None}
            words = [given.pop("EXAMPLE"), *(word for pair in given.items() for word in pair if word)]
            words = [id_of("office") if word == "OFFICE" else word for word in words]
            assert await asyncio.to_thread(main, ["peer", *words]) == 2, changes
            assert ledger() == before, changes
        outcomes = await asyncio.gather(peer("0", run.address), peer("1", run.address))
    assert [one.outcome for one in outcomes] == ["reported"] * 2


@pytest.mark.slow
async def test_only_a_peer_in_a_run_waits_for_its_clock_to_be_set(monkeypatch):
    fetch, wrong = manifest_wait.fetch_manifest, []

    async def with_the_clock(*arguments, **more):
        if wrong:
            raise wrong.pop()
        return await fetch(*arguments, **more)

    monkeypatch.setattr(manifest_wait, "fetch_manifest", with_the_clock)
    monkeypatch.setattr(manifest_wait, "CLOCK_RETRY_SECONDS", 0.0)
    async with learner() as run:
        await answer_once_and_stop(run.address)
        wrong += [ClockSkew(theirs=300.0, ours=0.0, allowed_seconds=60.0)] * 3
        assert (await peer("1", run.address)).reason == "clock_skew"
        returned = asyncio.create_task(peer("0", run.address))
        while wrong and not returned.done():  # noqa: ASYNC110  a list sets no event
            await asyncio.sleep(0.01)
        assert not returned.done()
        outcomes = await asyncio.gather(returned, peer("1", run.address))
    assert [one.outcome for one in outcomes] == ["reported"] * 2


@pytest.mark.slow
@pytest.mark.parametrize("is_finished", [False, True])
async def test_an_example_enters_only_the_runs_that_repeat_its_question(is_finished):
    async with learner("mood") as run:
        both = asyncio.gather(peer("0", run.address), peer("1", run.address)) if is_finished else None
        await (both or answer_once_and_stop(run.address))
    before = ledger()
    for question in None, "pay":
        async with learner(question) as run:
            assert is_kept_out(await peer("0", run.address))
    assert ledger() == before
    async with learner("mood") as run:
        outcomes = await asyncio.gather(peer("0", run.address), peer("1", run.address))
    assert [one.outcome for one in outcomes] == ["reported"] * 2


@pytest.mark.slow
async def test_a_state_file_without_first_runs_refuses_by_its_unfinished_run():
    async with learner() as run:
        await answer_once_and_stop(run.address)
    with closing(sqlite3.connect("0.key.state", isolation_level=None)) as file:
        file.execute("DELETE FROM log WHERE kind = 'Offered'")
    async with learner() as run:
        assert is_kept_out(await peer("0", run.address))


def is_kept_out(ended):
    return ended.outcome == "refused" and "does not say that it asks the same question" in ended.cause
