"""Whatever a key has been through, no label is released twice or enters another question, and the key can go on.

Each history is drawn from a seed, and played with ``take_part`` and ``open_round`` on real sockets and state files.
"""

import random
import re
from collections import defaultdict, namedtuple
from contextlib import suppress
from unittest import mock

import pytest
from support import depth
from support.network import own_clock
from support.network.free_ports import free_ports
from support.network.weekly_rounds import FREE_PORT, MONTH, Organiser, is_kept_out, own_state

from p2p_labeldp import ConfigurationError
from p2p_labeldp.events import Committed, Flipped, Joined
from p2p_labeldp.network.store import Store

STEPS = 24
Entry = namedtuple("Entry", "label_id round_id flipped_label")


class History:
    """What the organiser and the person have done, as they know it themselves. A question's name is its label id."""

    def __init__(self, organiser, seed):
        self.organiser = organiser
        self.random = random.Random(seed)
        self.question = "question-0"
        self.learner_key = "learner-0.key"
        self.addresses = {}  # of the learners, by their ids
        self.first_rounds = {}  # of each answer: the learner's key, and the question's name or the round's number
        self.answers = {}  # the address of the last round that each answer has joined
        self.spent = set()  # the answers that the person has deleted
        self.rosters = defaultdict(set)  # the rounds in which each answer has accepted a roster
        self.is_named = False  # whether the open round names its question
        self.last_joined = None  # the round, its learner's key and its answer; None once it must be over
        self.ledger = []
        self.place = (
            f"127.0.0.1:{free_ports(1)[0]}" if seed % 2 else FREE_PORT
        )  # of all learners, or a new one for each

    async def play(self):
        steps = {
            self.answer: 7,
            self.repeat_an_old_call: 4,
            self.crash: 3,
            self.organiser.let_others_visit: 6,
            self.ask_again: 2,
            self.ask_the_next_question: 3,
            self.leave: 1,
            self.stay_away: 1,
        }
        await self.ask_again()
        for step in self.random.choices(list(steps), list(steps.values()), k=STEPS):
            await step()
        await self.ask_the_next_question()
        assert await self._call(self.question, follows_advice=True) == "waiting", "the key is stuck"
        assert (await self.organiser.until_the_end(self.question)).outcome == "reported"
        self._check_ledger()
        assert self.rosters.keys() <= {entry.label_id for entry in self.ledger}, "a spent label is free again"

    async def ask_again(self):
        if self.random.random() < 0.3:
            self.learner_key = f"learner-{self.organiser.number + 1}.key"
        self.is_named = self.random.random() < 0.7
        name = self.question if self.is_named else None
        await self.organiser.open(key=self.learner_key, question=name, listen=self.place)
        self.addresses[self.organiser.address[:64]] = self.organiser.address
        if self.random.random() < 0.6:
            await self.organiser.let_others_visit()

    async def ask_the_next_question(self):
        self.question = f"question-{self.organiser.number + 1}"
        await self.ask_again()

    async def stay_away(self):
        await self.organiser.aclose()
        own_clock.skip(MONTH)
        self.last_joined = None
        await self.random.choice([self.ask_again, self.ask_the_next_question])()

    async def answer(self):
        await self._call(self.question, follows_advice=self.random.random() < 0.7)

    async def repeat_an_old_call(self):
        if self.answers:
            await self._call(self.random.choice(sorted(self.answers)), follows_advice=self.random.random() < 0.7)

    async def leave(self):
        if self.answers:
            label_id, address = self.random.choice(sorted(self.answers.items()))
            with suppress(ConfigurationError):  # its round may not be the key's last one
                await self.organiser.call(label_id, None, learner=address, leave=True)
            self._check_ledger()

    async def crash(self):
        """The disk fails at the flip or after a few events, and stores nothing more in this call."""
        events_left = self.random.choice([1, 2, 3, 100, 100])
        store_event = Store.__call__

        def store_until_failure(store, event):
            nonlocal events_left
            if store.path.name == "own.key.state":
                if events_left == 0 or isinstance(event, Flipped):
                    events_left = 0
                    raise OSError("the disk has failed")
                events_left -= 1
            store_event(store, event)

        with mock.patch.object(Store, "__call__", store_until_failure):
            await self._call(self.question, follows_advice=False)

    async def _call(self, label_id, *, follows_advice):
        organiser = self.organiser
        heard = []
        try:
            ended = await organiser.call(label_id, None if label_id in self.spent else 1, on_event=heard.append)
        except ConfigurationError as error:
            return await self._handle(error, label_id, follows_advice=follows_advice)

        if ended.spent:
            self.spent.add(label_id)
        this = self.learner_key, self.question if self.is_named else organiser.number
        first = self.first_rounds.setdefault(label_id, this)
        assert not is_kept_out(ended) or first != this, "an answer was kept out of its own question"
        if any(isinstance(event, Joined) for event in heard):
            self.answers[label_id] = organiser.address
            self.last_joined = organiser.number, self.learner_key, label_id
            assert (label_id, first) == (self.question, this), "an answer has entered another question"
        if any(isinstance(event, Committed) for event in heard):
            self.rosters[label_id].add(organiser.number)
            assert len(self.rosters[label_id]) == 1, "a label is in the rosters of two rounds"
        self._check_ledger()
        return ended.outcome

    async def _handle(self, error, label_id, *, follows_advice):
        assert self.last_joined is not None, f"a round that has expired blocks the key: {error}"
        number, learner_key, joined_id = self.last_joined
        may_run = number == self.organiser.number or learner_key != self.learner_key
        assert may_run, f"a round that was replaced blocks the key: {error}"
        if "has reported" in str(error):
            return None
        assert (error.code, "leave" in str(error)) == ("unfinished round", True)
        if not follows_advice:
            return None
        named_id = re.search(r"label_id='(.*?)'", str(error))
        named_learner = re.search(r"[0-9a-f]{64}", str(error))
        assert (named_id[1] if named_id else label_id) == joined_id
        address = self.addresses[named_learner[0]] if named_learner else self.organiser.address
        await self.organiser.call(joined_id, None, learner=address, leave=True)
        self.last_joined = None
        return await self._call(label_id, follows_advice=False)

    def _check_ledger(self):
        with own_state() as store:
            rows = store._db.execute("SELECT label_id, round_id, flipped_label FROM releases").fetchall()
        entries = [Entry(*row) for row in rows]
        assert set(self.ledger) <= set(entries), "the ledger has lost an entry"
        assert len({entry.label_id for entry in entries}) == len(entries), "a label was released twice"
        self.ledger = entries


# Seed 10 meets an expired round of another learner, and 22 repeats a call after the key has joined a later round.
@pytest.mark.slow
@pytest.mark.parametrize("seed", depth.cases(range(60), usual=[0, 1, 2, 3, 4, 10, 22]))
def test_no_history_releases_twice_moves_an_answer_or_leaves_the_key_stuck(seed, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    async def play():
        async with Organiser() as organiser:
            await History(organiser, seed).play()

    own_clock.run(play(), step=0.25, limit=STEPS * MONTH)
