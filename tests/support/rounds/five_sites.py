"""A study of five sites in one process, with real sockets and files, on a clock that moves only when all wait."""

import asyncio
import functools
import gc
import json
import sqlite3
import tomllib
from contextlib import closing
from pathlib import Path

import msgspec

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data.labels import Example
from p2p_labeldp.legacy.sites import votes
from p2p_labeldp.network.store import Store
from p2p_labeldp.protocol.messages import Place
from p2p_labeldp.randomness import Secret
from p2p_labeldp.runtime.address import bracketed
from p2p_labeldp.sites import invitation, messages, office, site_state
from p2p_labeldp.sites.learner import Learner
from p2p_labeldp.sites.relay import Relay
from p2p_labeldp.sites.roll_call import Direct, Reach
from p2p_labeldp.sites.services import ServiceClient
from p2p_labeldp.sites.site import take_part
from p2p_labeldp.sites.site_list import Application, SiteList
from support.network import own_clock
from support.network.free_ports import free_ports
from support.network.own_clock import NOON

NAMES = ("Graz", "Turin", "Lyon", "Oslo", "Porto")
SECRETS = {name: name.encode().ljust(32) for name in (*NAMES, "office", "learner", "relay", "outsider")}
KEYS = {name: Keys(Secret(secret).identity()) for name, secret in SECRETS.items()}
THREE, OF_THREE = NAMES[:3], "{ enough = 3, least = 3 }"
HOST, PHASE = "127.0.0.1", 60
STEP_SECONDS = 0.5


def on_own_clock(test):
    """Runs an asynchronous test from noon of the study's last day."""

    @functools.wraps(test)
    def run(*arguments, **options):
        own_clock.run(test(*arguments, **options), step=STEP_SECONDS, limit=30 * PHASE)

    return run


def described(*, scheme="http", **changes):
    """Writes the description of a study, and the keys."""
    host = bracketed(HOST)
    learner, relay = (
        f'{{ address = "{scheme}://{host}:{port}", id = "{KEYS[role].peer_id.hex()}", run_by = "its owner" }}'
        for role, port in zip(("learner", "relay"), free_ports(2, HOST), strict=True)
    )
    values = {
        "title": '"Heart"',
        "sites": json.dumps(NAMES),
        "label": '"diagnosis"',
        "classes": '["no", "yes"]',
        "features": '{ age = { range = [0, 120], unit = "years" } }',
        "last_day": "2100-01-01",
        "start": "{ enough = 5, least = 3 }",
        "learner": learner,
        "relays": f"[{relay}]",
        "networks": f'["{HOST}"]',
        "phase_seconds": PHASE,
    }
    for name, secret in SECRETS.items():
        Path(f"{name}.key").write_text(secret.hex())
    Path("heart.toml").write_text("".join(f"{key} = {value}\n" for key, value in (values | changes).items()))
    return Path("heart.toml")


def invited(signer="office", *, released=False, **changes):
    """Writes and reads an invitation. With ``released``, it is the one that version 0.2.0 would write."""
    text = office.invite(description := described(**changes), KEYS[signer])
    if released:
        added = msgspec.convert(tomllib.loads(text.rpartition("signature =")[0])["added"], invitation.Added)
        flip = votes.flip_probability(invitation.opened(text).study)
        added = msgspec.structs.replace(added, protocol=2, adversary=None, flip_probability=flip)
        text = invitation.sign(description.read_text(), added, KEYS[signer])
    Path("heart.invite").write_text(text)
    return invitation.read("heart.invite")


def application(study, name, *, signer=None, place=None, peers=None):
    keys = KEYS[signer or name]
    peers = peers or ((keys.sealing_public, 0),)
    return messages.sign(Application(study.digest, name, keys.sealing_public, place, peers), keys)


def listed(study, names=NAMES, **options):
    sites = SiteList(study)
    for name in names:
        sites = sites.extended(name, application(study, name, **options), KEYS["office"])
    return sites


def reach(sites, name, *, missed=(), call=b"call"):
    """Returns a site's signed answer to a roll call."""
    results = [(False, Direct.SILENT) if one in missed else (True, Direct.ANSWERED) for one in sites.applications]
    return messages.sign(Reach(call, sites.number, sites.digest, NOON, tuple(results)), KEYS[name])


class Small:
    """Runs the parties as tasks. Oslo and Porto have no open port."""

    tls = None  # of the learner and the relay

    def __init__(self, ages=(50.0,), **changes):
        self.invitation, self.tasks = invited(**changes), {}
        self.examples = [Example(features=(age,), label=1) for age in ages]
        self.places = {name: Place(HOST, port) for name, port in zip(NAMES, free_ports(3, HOST), strict=False)}
        self.lines = {name: [] for name in SECRETS}
        self.stopped, self.states = asyncio.Event(), {}
        self.seen_by = {}  # the invitation as a party sees it, if that differs

    def start(self, *parties):
        for party in parties:
            run = {"learner": self._learner, "relay": self._relay}.get(party, functools.partial(self._site, party))
            self.tasks[party] = asyncio.create_task(run())

    async def crash(self, party):
        self.tasks[party].cancel()
        await asyncio.wait([self.tasks[party]])
        # A real crash closes all sockets. asyncio leaves those that it was just accepting to the garbage collector.
        asyncio.get_running_loop().call_later(0.1, gc.collect)

    def _seen(self, party):
        return self.seen_by.get(party, self.invitation)

    async def _serve(self, server, service, work):
        await server.start(*service.place(), tls=self.tls)
        try:
            return await work()
        finally:
            await server.close()

    async def _learner(self):
        with closing(Store(Path("learner.key.state"), peer_id=KEYS["learner"].peer_id.hex())) as store:
            self.learner = Learner(self._seen("learner"), KEYS["learner"], store, self.lines["learner"].append)
            last = await self._serve(self.learner.server, self.invitation.study.learner, self.learner.run)
            return last and len(last.collector.reports)

    async def _relay(self):
        await self._serve(Relay(self.invitation, KEYS["relay"]).server, *self.invitation.study.relays, asyncio.Future)

    async def _site(self, party):
        with site_state.opened(Path(party), self._seen(party), self.examples) as self.states[party]:
            name, place, say = party if party in NAMES else "Graz", self.places.get(party), self.lines[party].append
            return await take_part(self.states[party], name=name, place=place, say=say, stopped=self.stopped)

    async def line(self, party, text):
        """Returns the party's first line with this text, as soon as there is one."""
        while not (found := [line for line in self.lines[party] if text in line]):
            assert not self.tasks[party].done(), self.tasks[party].result()
            await asyncio.sleep(STEP_SECONDS)
        return found[0]

    def client(self, party):
        return ServiceClient(self.invitation.study.learner, self.invitation.learner, KEYS[party])

    async def admit(self, party, *, remove=False):
        code = (await self.line(party, "Site code")).split()[-2].rstrip(".")
        async with self.client("office") as learner:
            signed, found = await office.application_with(code, self.invitation, learner)
            own = {"sites": SiteList(self.invitation), "key_file": Path("office.key"), "keys": KEYS["office"]}
            await office.enter(found.name, b"" if remove else signed, learner=learner, **own)

    async def assemble(self, names=NAMES):
        self.start("learner", "relay", *names)
        for name in names:
            await self.admit(name)

    async def run_to(self, phases, names=NAMES):
        """Starts all parties, and returns so many phases after the opening."""
        await self.assemble(names)
        await self.line("learner", "a round of")
        await asyncio.sleep(phases * PHASE)

    async def statuses(self, names=NAMES):
        return [(await self.tasks[name]).status for name in names]


def releases(site):
    """Returns the flipped label of a site's first row, by round."""
    with closing(sqlite3.connect(f"{site}/row-1.state")) as state:
        return dict(state.execute("SELECT round_id, flipped_label FROM releases"))


def full(*_arguments, **_options):
    raise OSError("No space left on device")
