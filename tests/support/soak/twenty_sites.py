"""A study of twenty sites, each in a network namespace of its own, run with the real commands. Needs root.

Five sites have only outgoing connections. The rest depends on ``--kind``:

    troubled    one site cannot be reached, one has a clock 412 s ahead, and one is killed in the round and restarted
    frozen      all sites enter the round, and one is suspended as soon as it has the rosters, until the others are done
    plain       nothing goes wrong

With ``--faults``, parties are also killed, paused or disconnected at random. Each study prints one JSON line; ``judge``
says what must hold. Commands run in forks of this process, which saves their imports. With ``--sites``, only the first
so many sites are invited.

    PYTHONPATH=tests python -m support.soak.twenty_sites --show
    PYTHONPATH=tests python -m support.soak.twenty_sites --kind frozen --rows 5
    PYTHONPATH=tests python -m support.soak.twenty_sites --studies 100 --faults 2 --least 15
"""

import argparse
import collections
import contextlib
import ctypes
import gc
import importlib
import io
import json
import os
import random
import re
import shutil
import signal
import sqlite3
import subprocess
import sys
import tempfile
import time
import traceback
from pathlib import Path

from support.network.hosts import SUBNET, Hosts, ip

AHEAD = 0.0  # seconds by which the clock of this process is wrong
NAMES = ("Graz", "Turin", "Lyon", "Oslo", "Porto", "Ghent", "Brno", "Basel", "Cork", "Split", "Tartu", "Lund", "Leeds",
         "Kiel", "Bari", "Nice", "Vigo", "Pécs", "Łódź", "Oulu")  # fmt: skip
UNREACHABLE, WRONG_CLOCK, RESTARTED, OUTGOING = "Graz", "Turin", "Lyon", NAMES[3:8]
FROZEN = "Nice"
RESTART_PHASES = 0.5  # after the opening; the round stays open meanwhile, so that further faults can hit it
PARTIES = (*NAMES, "learner", "relay")
PRELOADED = ("cli.optional.study_learner", "optional.sites.site", "optional.sites.office", "cli.app")
PATIENCE_SECONDS = 600
STUDY = """title = "Heart failure within a year"
sites = {names}
label = "diagnosis"
classes = ["no", "yes"]
last_day = 2999-01-01
phase_seconds = {phase}
max_rows = {rows}
networks = ["{subnet}.0/24"]
features.age = {{ range = [0, 120], unit = "years" }}
start = {{ enough = {enough}, least = {least} }}
learner = {{ address = "http://{subnet}.21:7800", id = "learner.id", run_by = "the institute" }}
relays = [{{ address = "http://{subnet}.22:7800", id = "relay.id", run_by = "the office" }}]
"""


class Consortium:
    """The processes of one study, in the working directory."""

    def __init__(self, hosts, kind, sites):
        self.sites = sites
        self.troubled = kind == "troubled"
        self.signals = {"troubled": {RESTARTED: signal.SIGKILL}, "frozen": {FROZEN: signal.SIGSTOP}}.get(kind, {})
        self.hosts, self.commands, self.pids, self.statuses = hosts, {}, {}, {}

    def namespace(self, party):
        return self.hosts.name(PARTIES.index("relay" if party == "office" else party))

    def start(self, party, *arguments):
        """Starts a command; without arguments, the party's last one again."""
        self.commands[party] = arguments or self.commands[party]
        Path(f"{party}.log").touch()
        on_entering = self.signals.pop(party, None)
        self.pids[party] = os.fork()
        if self.pids[party]:
            return
        status = 70
        try:
            global AHEAD
            AHEAD = 412.0 * (self.troubled and party == WRONG_CLOCK)
            if on_entering is not None:
                signal_on_entering(on_entering)
            libc = ctypes.CDLL(None)
            libc.prctl(1, signal.SIGKILL)  # ends with its parent
            assert libc.setns(os.open(f"/run/netns/{self.namespace(party)}", os.O_RDONLY), 0) == 0
            for number in (1, 2):
                os.dup2(os.open(f"{party}.log", os.O_WRONLY | os.O_APPEND), number)
            status = sys.modules["p2p_labeldp.cli"].main(self.commands[party])
        except BaseException:
            traceback.print_exc()
        finally:
            os._exit(status)

    def office(self, *arguments):
        """Runs a command to its end, and returns the last word that it printed."""
        self.start("office", *arguments)
        assert os.waitpid(self.pids.pop("office"), 0)[1] == 0, log("office")
        return log("office").split()[-1]

    def running(self, party):
        if party in self.pids and (ended := os.waitpid(self.pids[party], os.WNOHANG))[0]:
            del self.pids[party]
            self.statuses[party] = os.waitstatus_to_exitcode(ended[1])
        return party in self.pids

    def kill(self, party):
        if self.running(party):
            os.kill(self.pids[party], signal.SIGKILL)
            os.waitpid(self.pids.pop(party), 0)

    def fault(self, party, kind, begins):
        """Begins or ends a fault."""
        if kind == "disconnected":
            port = f"port{PARTIES.index(party)}"
            ip("-n", self.hosts.name("wire"), "link", "set", port, *(["nomaster"] if begins else ["master", "bridge0"]))
        elif kind == "paused":
            if self.running(party):
                os.kill(self.pids[party], signal.SIGSTOP if begins else signal.SIGCONT)
        elif begins:
            self.kill(party)
        elif kind == "restarted" and party not in self.statuses:
            self.start(party)


def signal_on_entering(number):
    """Makes this site signal itself when it has stored its rosters and spent its labels, before it answers a call."""
    host = importlib.import_module("p2p_labeldp.runtime.sockets.host").Host
    start = host.start

    def signalled(*arguments, **options):
        start(*arguments, **options)
        os.kill(os.getpid(), number)

    host.start = signalled


def log(party):
    return Path(f"{party}.log").read_text()


def until(condition):
    end = time.monotonic() + PATIENCE_SECONDS
    while not (found := condition()):
        assert time.monotonic() < end, log("learner")
        time.sleep(0.05)
    return found


def wire(study):
    """Sets the firewalls. Neighbours are fixed, because all namespaces share the kernel's 1,024 learned ones."""
    for index, party in enumerate(PARTIES):
        lines = [f"link set eth0 address 02:00:00:00:00:{index:02x}"]
        for other, name in enumerate(PARTIES):
            dropped = study.troubled and UNREACHABLE in (party, name) and "learner" not in (party, name)
            dropped |= name in OUTGOING[:2] and party in NAMES  # these two reach only learner and relay
            mac = f"02:00:00:00:{dropped:02x}:{other:02x}"
            lines.append(f"neigh replace {Hosts.address(other)} lladdr {mac} dev eth0 nud permanent")
        subprocess.run(["ip", "-n", study.namespace(party), "-batch", "-"], input="\n".join(lines).encode(), check=True)


def assemble(study, options):
    """Runs every command up to the opening of the round."""
    for party in ("office", "learner", "relay"):
        Path(f"{party}.id").write_text(study.office("keygen", f"{party}.key"))
    enough = len(study.sites) - (2 if study.troubled else 0)
    Path("heart.toml").write_text(
        STUDY.format(names=json.dumps(study.sites), subnet=SUBNET, enough=enough, **vars(options))
    )
    code = study.office("invite", "heart.toml", "--key", "office.key", "--out", "heart.invite")
    study.start("learner", "learner", "heart.invite", "--key", "learner.key", "--out", "heart")
    study.start("relay", "relay", "heart.invite", "--key", "relay.key")
    for index, name in enumerate(study.sites):
        Path(f"{name}.csv").write_text("age,diagnosis\n" + f"{40 + index},{('no', 'yes')[index % 2]}\n" * options.rows)
        port = () if name in OUTGOING else ("--listen", f"{Hosts.address(index)}:7801")
        limit = ["--max-epsilon", "1"]  # by default, a site refuses clusters of fewer than 20 rows
        study.start(name, "join", "heart.invite", f"{name}.csv", "--site", name, "--code", code, *limit, *port)
    for name in study.sites:
        code = until(lambda name=name: re.search(r"Site code.*: (\S+)\. Waiting", log(name)))[1]
        study.office("admit", code, "heart.invite", "--key", "office.key")
    until(lambda: "a round of" in log("learner"))


def play(study, rng, options):
    """Runs the study to its end, and returns its faults: party, kind, beginning and length in phases."""
    faults = []
    weights = dict.fromkeys(study.sites[3:], 1) | {"learner": 4, "relay": 4}
    for _ in range(options.faults):
        [party] = rng.choices(list(weights), list(weights.values()))
        del weights[party]
        kind = rng.choice(["restarted", "paused", "disconnected"] + ["gone"] * (party in NAMES))
        faults.append((party, kind, round(rng.uniform(0, RESTART_PHASES + 0.2), 2), round(rng.uniform(0, 4), 2)))
    steps = [(at + ends * length, ends, party, kind) for party, kind, at, length in faults for ends in (0, 1)]
    began = time.monotonic()

    def revived():
        """Restarts the site that has killed itself, when that is due. Returns the phases since the opening."""
        phases = (time.monotonic() - began) / options.phase
        if phases >= RESTART_PHASES and not study.running(RESTARTED) and study.statuses[RESTARTED] == -signal.SIGKILL:
            del study.statuses[RESTARTED]
            study.start(RESTARTED)
        return phases

    for at, ends, party, kind in sorted(steps):
        until(lambda at=at: revived() >= at)
        study.fault(party, kind, not ends)
    if options.kind == "frozen":
        until(lambda: not [name for name in NAMES if name != FROZEN and study.running(name)])
        os.kill(study.pids[FROZEN], signal.SIGCONT)

    def ended():
        revived()
        assert "the most that the study allows" not in log(RESTARTED), "all attempts were void"
        running = [party for party in (*NAMES, "learner") if study.running(party)]
        return not running and study.statuses[RESTARTED] != -signal.SIGKILL

    until(ended)
    return faults


def judge(study, faults):
    """Compares the sites' ledgers and exit statuses with the learner's evidence.

    A label may be spent without a report only in the round in which other sites reported, and only if its site says so
    or never came back. All other rounds in a ledger must be void, and have the same flipped label.
    """
    assert study.statuses["learner"] == 0, log("learner")
    study.office("verify", "heart")
    final = json.loads(Path("heart/guarantee.json").read_text())["statement"]["round"]
    reporters = {peer for peer, _ in json.loads(Path("heart/evidence.json").read_text())["receipts"]}
    void = json.loads(next(Path().glob("learner.key.state.*.json")).read_text())["void"]
    gone = {party for party, kind, *_ in faults if kind == "gone"} - study.statuses.keys()
    ends = {"reported": [], "free": [], "spent": []}
    for name in study.sites:
        with contextlib.closing(sqlite3.connect(f"{name}.csv.site/row-1.state")) as state:
            rounds = dict(state.execute("SELECT round_id, flipped_label FROM releases"))
        assert rounds.keys() <= {final, *void}, name
        assert len(set(rounds.values())) <= 1, name
        peers = set()
        for file in Path(f"{name}.csv.site").glob("row-*.state"):
            with contextlib.closing(sqlite3.connect(file)) as state:
                peers.update(state.execute("SELECT peer_id FROM owner").fetchone())
        end = "reported" if peers & reporters else "spent" if final in rounds else "free"
        ends[end].append(name)
        if name not in gone:
            assert study.statuses[name] == {"reported": 0, "free": 3, "spent": 4}[end], log(name)
            assert end != "spent" or "the other sites reported" in log(name), log(name)
    assert not [party for party in (*study.sites, "learner", "relay") if "Traceback" in log(party)]
    last = {party: log(party).splitlines()[-1] for party in (*ends["free"], *ends["spent"], "learner")}
    return ends | {
        "reported": len(ends["reported"]),
        "reports": len(reporters),
        "void": len(void),
        "faults": faults,
        "last": last,
    }


def one_study(seed, options):
    """Runs and judges a study. Its files stay if it fails."""
    folder = tempfile.mkdtemp(prefix=f"twenty-{seed}-")
    os.environ["XDG_STATE_HOME"] = folder
    with contextlib.chdir(folder), Hosts(len(PARTIES)) as hosts:
        study = Consortium(hosts, options.kind, NAMES[: options.sites])
        try:
            wire(study)
            assemble(study, options)
            opened, before = time.monotonic(), sum(os.times()[2:4])
            faults = play(study, random.Random(seed), options)
            study.kill("relay")
            times = {"round seconds": time.monotonic() - opened, "CPU seconds": sum(os.times()[2:4]) - before}
            found = judge(study, faults) | {name: round(seconds, 1) for name, seconds in times.items()}
        except AssertionError:
            return {"seed": seed, "failed": traceback.format_exc()[-3000:], "files": folder}
        finally:
            for party in list(study.pids):
                study.kill(party)
        for party in ("learner", RESTARTED) if options.show else ():
            print(f"--- {party}\n{log(party)}", file=sys.stderr, flush=True)
    shutil.rmtree(folder)
    return {"seed": seed, **found}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    for name, default in {"studies": 1, "seed": 0, "faults": 0, "least": 18, "rows": 1, "phase": 10}.items():
        parser.add_argument(f"--{name}", type=int, default=default)
    parser.add_argument("--sites", type=int, default=len(NAMES))
    parser.add_argument("--kind", choices=("troubled", "frozen", "plain"), default="troubled")
    parser.add_argument("--show", action="store_true")
    options, clock = parser.parse_args(), time.time
    if options.kind == "frozen" and FROZEN not in NAMES[: options.sites]:
        parser.error(f"--kind frozen needs --sites {NAMES.index(FROZEN) + 1} or more")
    time.time = lambda: clock() + AHEAD  # before the imports, which keep the function
    os.environ["no_proxy"] = "*"
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # removes the namespaces
    for module in (*(f"p2p_labeldp.{name}" for name in PRELOADED), "sklearn.linear_model", "sklearn.pipeline"):
        importlib.import_module(module)
    sys.modules["p2p_labeldp.optional.sites.codes"].COST = 2  # sixty codes would cost more than the round
    with tempfile.TemporaryDirectory() as folder, contextlib.redirect_stdout(io.StringIO()):
        sys.modules["p2p_labeldp.cli"].main(["keygen", f"{folder}/key"])  # the first command imports more
    gc.freeze()
    total = collections.Counter()
    for seed in range(options.seed, options.seed + options.studies):
        found = one_study(seed, options)
        print(json.dumps(found), flush=True)
        total.update({key: found.get(key, 0) for key in ("reported", "void")})
        total.update(failed=int("failed" in found), spent=len(found.get("spent", ())))
    print(dict(total), file=sys.stderr)
    return bool(total["failed"])


if __name__ == "__main__":
    sys.exit(main())
