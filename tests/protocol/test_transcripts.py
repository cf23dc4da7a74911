"""Eight small rounds go as their transcripts say, so that every change of the protocol shows in a diff."""

import pytest
from support.rounds.transcribed_rounds import FOLDER, ROUNDS, curious_learner, path_of, transcribe

from p2p_labeldp.protocol.peer.rules.calls import MemberCalls


def recorded(play):
    return path_of(play).read_text(encoding="utf-8")


@pytest.mark.medium
@pytest.mark.parametrize("play", ROUNDS)
def test_a_round_goes_as_its_transcript_says(play):
    assert transcribe(play) == recorded(play), "if you meant to change the protocol, run `make generated`"


def test_every_transcript_belongs_to_a_round():
    assert sorted(FOLDER.iterdir()) == sorted(map(path_of, ROUNDS))


def test_a_transcript_shows_a_changed_protocol(monkeypatch):
    monkeypatch.setattr(
        MemberCalls, "_whom_to_call", lambda self: [one for one in self._roster.members if one != self._me]
    )
    assert transcribe(curious_learner) != recorded(curious_learner)
