"""The organiser cannot tell by a key who has looked at the round and then declined."""

import pytest
from support.commands.scripted_dialogue import AGE, USUAL_ANSWERS, ScriptedTerminal, question

from p2p_labeldp.cli.dialogue import conversation, own_folder, preview
from p2p_labeldp.data.user_tables import column_description
from p2p_labeldp.errors import MalformedMessage
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.messages import GetManifest, ManifestReply, Reading


@pytest.fixture
def learner(monkeypatch, own_state):
    """Replaces the network by a learner that notes the id of each sender."""

    class Learner:
        def __init__(self):
            self.senders = []
            self.reply = ManifestReply(question().envelope, 1.0)

        async def post(self, key, _address, request, **_options):
            self.senders.append(key.peer_id)
            is_first = isinstance(wire.decode(request), GetManifest)
            return wire.encode(self.reply if is_first else Reading(column_description.encode((AGE,))))

    listening = Learner()
    monkeypatch.setattr(preview.HttpClient, "post", listening.post)
    return listening


def decline():
    terminal = ScriptedTerminal(USUAL_ANSWERS | {"Type 'yes'": ""})
    assert conversation.run_dialogue(terminal, address=None, tls_authority=None) == 5
    return terminal


def test_each_look_has_a_key_of_its_own_and_the_persons_key_sends_nothing(learner):
    assert decline().has_asked("Type 'yes'")
    decline()
    with own_folder.open_or_create() as folder:
        assert folder.keys.peer_id not in learner.senders
    assert len(set(learner.senders)) == 2


def test_a_round_whose_joining_is_over_is_late(learner):
    learner.reply = ManifestReply(learner.reply.manifest, 3600.0)
    assert "You are late" in decline().screen


def test_anything_but_a_round_of_labels_is_refused(learner):
    learner.reply = ManifestReply(b"Type your answer here", 1.0)
    with pytest.raises(MalformedMessage, match="no round of labels"):
        decline()


def test_an_unreadable_description_is_not_quoted(learner, monkeypatch):
    async def unreadable(*_arguments):
        raise MalformedMessage("Invalid value 'your ledger is damaged, so remove it'")

    monkeypatch.setattr(preview, "fetch_reading", unreadable)
    with pytest.raises(MalformedMessage, match="no round of labels"):
        decline()
