"""The dialogue of `peer` with a scripted person, and with a round on the in-memory network in place of sockets."""

import re
from dataclasses import replace

from p2p_labeldp.cli.dialogue import conversation, participation, preview
from p2p_labeldp.cli.dialogue.terminal import Terminal
from p2p_labeldp.data.user_tables import column_description
from p2p_labeldp.data.user_tables.columns.column_readings import NumberColumn
from p2p_labeldp.events import Ended, Outcome, exported
from p2p_labeldp.protocol.peer import public_events
from p2p_labeldp.runtime.address import Address
from support.rounds.mail_round import MailRound
from support.rounds.round_setup import LEARNER_ADDRESS

AGE = NumberColumn(name="age", median=30.0, unit="", range=(20.0, 40.0))
USUAL_ANSWERS = {
    "The organiser's address": f"{LEARNER_ADDRESS.peer_id.hex()}@127.0.0.1:1",
    "public ": "27",
    "Your own name": "exam",
    "Type 'yes'": "yes",
    "Number of your private answer": "2",
}
_PERSON = 0


class ScriptedTerminal(Terminal):
    """Answers each prompt by its beginning. An answer is a text, an exception, a function or a list of these."""

    columns = 79

    def __init__(self, answers):
        super().__init__()
        self._answers = {start: list(given) if isinstance(given, list) else given for start, given in answers.items()}
        self.lines = []
        self.prompts = []

    @property
    def screen(self):
        return re.sub(r"\s+", " ", " ".join(self.lines))

    def has_asked(self, start):
        return any(prompt.startswith(start) for prompt in self.prompts)

    def show(self, line=""):
        self.lines += line.split("\n")

    def ask(self, prompt):
        text = self.ask_hidden(prompt)
        self.lines[-1] += text
        return text

    def ask_for_paste(self, prompt):
        return self.ask(prompt)

    def ask_hidden(self, prompt):
        self.prompts.append(prompt)
        self.show(prompt)
        assert len(self.prompts) < 100, self.screen
        answer = next((given for start, given in self._answers.items() if prompt.startswith(start)), "")
        answer = answer.pop(0) if isinstance(answer, list) else answer
        if isinstance(answer, BaseException):
            raise answer
        return answer() if callable(answer) else answer


def question(number=0, **terms):
    """Returns a round of eight that the dialogue accepts. Rounds of different numbers differ only in their id."""
    usual = {"target_epsilon": 1.0, "flip_probability": None, "minimum_size": 8}
    return MailRound(8, join=3600.0 + number, **usual | terms)


class Account:
    """A person's account. Its peer takes the first place in the ``round`` that is open when it joins.

    Attributes:
        stop_after: Seconds after which the peer is killed; None lets it finish.
        others_come: Whether the other seven members join.
        setups: Each peer that the dialogue has started.
    """

    def __init__(self, monkeypatch, state_directory):
        self.folder = state_directory / "answers"
        self.round = question()
        self.columns = (AGE,)
        self.is_late = False
        self.stop_after = None
        self.others_come = True
        self.setups = []
        monkeypatch.setattr(preview, "fetch", self._fetch)
        monkeypatch.setattr(participation, "take_part", self._take_part)

    def talk(self, answers=None):
        """Holds a dialogue, and returns its exit status and its terminal."""
        terminal = ScriptedTerminal(USUAL_ANSWERS | (answers or {}))
        return conversation.run_dialogue(terminal, address=None, tls_authority=None), terminal

    async def _fetch(self, _learner, _tls, *, waiting):
        description = column_description.encode(self.columns)
        return preview.Preview(opened=self.round.opened, description=description, is_late=self.is_late)

    def _take_part(self, parties, *, tell, ended, **_options):
        [setup] = parties
        self.setups.append(setup)
        if setup.leave:
            return
        played = self.round
        own_id = setup.keys.peer_id
        peer = replace(setup, learner=LEARNER_ADDRESS).peer(played.opened)
        played.peers[_PERSON] = peer
        played.ids[_PERSON] = own_id
        played.numbers[own_id] = _PERSON
        played.events[_PERSON].clear()
        played.network.reached(LEARNER_ADDRESS.peer_id, setup.manifest_request(), own_id)
        played.network.begin(peer, Address(own_id, setup.host, setup.port), store=setup.store)
        absent = [other for other in range(1, 8) if other not in played.peers and self.others_come]
        played.play(self.stop_after or 300.0, peers=absent)
        if played.network.alive(own_id):
            played.network.kill(own_id)
        shown = (exported(event) for event in played.events[_PERSON])
        for event in filter(None, map(public_events.redact_selection, filter(None, shown))):
            tell(event)
        ended(peer.outcome or Ended(peer=setup.name, outcome=Outcome.WAITING))
