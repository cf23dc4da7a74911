"""The commands that are measured. Each of them, and each floor, is a new process."""

import json
import shlex
import shutil
import socket
import subprocess
import sys
from collections.abc import Callable, Iterator
from functools import cache
from pathlib import Path

from speed_parts import inputs
from speed_parts.timing import Case, Used, of_python

_OUT = "out"
_TABLE = f"{{table}} --label {inputs.LABEL}"
_SCRIPTS = str(Path(__file__).resolve().parents[1])
_DEFAULT_SIZES = [8 << doublings for doublings in range(8)]  # of `measure`
_DEFAULT_TRIALS = [min(10**6, 32 * 10**6 // size) for size in _DEFAULT_SIZES]
_DEFAULT_STEPS = 300_000


def cases(rows: tuple[int, int]) -> Iterator[Case]:
    def on_table(name: str, words: str, floor: Callable[[int], Used]) -> Case:
        return Case(name, rows, "rows", _command(words), floor)

    yield Case("`--help`", (0,), "", _command("--help"), _imports("click"))
    yield on_table("`look`", f"look {_TABLE}", _floor("look({table})"))
    run = _floor("runs({table}, seeded=False)")
    yield on_table("`run` on `population`", f"run {_TABLE} --engine population --out {_OUT}", run)
    virtual = f"run {inputs.table(rows[1])} --label {inputs.LABEL} --engine virtual --peers {{size}} --out {_OUT}"
    few_rows = _floor(f"runs(read({inputs.table(rows[1])!r}).head({{size}} * 5 // 4), seeded=False)")
    yield Case("`run` on `virtual`", (rows[0] // 5, rows[1] // 5), "peers", _command(virtual), few_rows)
    yield on_table("`predict`", "predict {run} {table}", _floor("predict({table})"))
    yield on_table("`report`", f"report {{run}} --out {_OUT}.html", _imports("numpy, click, jinja2"))
    yield on_table("`verify`", "verify {run}", _imports("numpy, click, nacl.signing"))
    yield on_table("`view`", "view {run} --as learner", _imports("click, json"))
    sweep = f"sweep {_TABLE} --vary epsilon=0.5,1,2 --trials 2 --out {_OUT}"
    yield on_table("`sweep`, 6 runs and a figure", sweep, _floor("runs({table}, trials=2, models=3)"))
    yield on_table("`compare`, 2 trials", f"compare {_TABLE} --trials 2", _floor("runs({table}, trials=2, models=7)"))
    federate = f"federate {_TABLE} --engine population --set data.test_share=0.2 --set updates.rounds=20"
    yield on_table("`federate`, 20 rounds", federate, _floor("federate({table}, 20)"))
    measure = _floor(f"measure({{table}}, {_DEFAULT_SIZES}, {_DEFAULT_TRIALS}, {_DEFAULT_STEPS})")
    yield on_table("`measure`, default sizes", f"measure {_TABLE} --out {_OUT}", measure)
    audit = _command("audit --cluster-size {size} --flip 0.1 --trials 100000")
    yield Case("`audit`", (20, 200), "members", audit, _floor(f"audit({{size}}, {100_000 + _DEFAULT_STEPS})"))
    plan = _command("plan --cluster-size {size} --epsilon 1 --adversary malicious")
    yield Case("`plan`", (50, 500), "members", plan, _imports("numpy, click"))
    account = _command("account --cluster-size {size} --flip 0.05 --adversary malicious")
    yield Case("`account`", (500, 5000), "members", account, _imports("numpy, click"))
    yield Case("`faults`", (1, 10), "scenarios", _command("faults --scenarios {size}"), None)
    yield on_table("`deploy compose`", f"deploy compose {_TABLE} --out {_OUT}", _floor("deploy({table})"))
    yield on_table("`examples`", f"examples {_TABLE} --out {_OUT}", _floor("examples({table})"))
    yield Case("`peer`, until it connects", (0,), "", _peer, _imports("aiohttp.web, nacl.signing, click"))


def _command(words: str) -> Callable[[int], Used]:
    """The words can contain the ``{size}``, the ``{table}`` with so many rows, and a saved ``{run}`` on that table."""

    def measured(size: int) -> Used:
        run = saved_run(size) if "{run}" in words else None
        shutil.rmtree(_OUT, ignore_errors=True)
        return of_python("-m", "p2p_labeldp", *shlex.split(words.format(size=size, table=inputs.table(size), run=run)))

    return measured


def _floor(call: str) -> Callable[[int], Used]:
    """The call of a function of ``floors`` can contain the ``{size}``, and the ``{table}`` with so many rows."""
    start = f"import sys; sys.path.insert(0, {_SCRIPTS!r}); from speed_parts.floors import *; "
    return lambda size: of_python("-c", start + call.format(size=size, table=f"read({inputs.table(size)!r})"))


def _imports(libraries: str) -> Callable[[int], Used]:
    return lambda _size: of_python("-c", f"import {libraries}")


@cache
def saved_run(rows: int) -> str:
    """Returns the folder of a run on the table with so many rows."""
    folder = f"run-{rows}"
    _command(f"run {_TABLE} --engine population --out {folder}")(rows)
    return folder


def _peer(_: int) -> Used:
    """Measures a peer until it calls its learner, which is only a socket of this process."""
    learner = _new_key("learner.key")
    _new_key("peer.key")
    Path("peer.json").write_text(json.dumps({"features": [1.0, 2.0], "label": "yes"}), encoding="utf-8")
    with socket.create_server(("127.0.0.1", 0)) as listening:
        listening.settimeout(60)
        with socket.create_server(("127.0.0.1", 0)) as free:
            own = f"127.0.0.1:{free.getsockname()[1]}"
        words = f"-m p2p_labeldp peer peer.json --key peer.key --classes no,yes --listen {own} --learner"
        address = f"{learner}@127.0.0.1:{listening.getsockname()[1]}"
        return of_python(*words.split(), address, until=listening.accept)


@cache
def _new_key(file: str) -> str:
    """Returns the id of the key."""
    printed = subprocess.check_output([sys.executable, "-m", "p2p_labeldp", "keygen", file, "--json"])
    return str(json.loads(printed)["id"])
