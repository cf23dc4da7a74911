"""An audit on the virtual network finds calls and replies that show a selection or a label, and passes correct ones.

Correct peers fail by chance with probability 1e-11.
"""

import numpy as np
import pytest
from support.bugs import call_leaks

import p2p_labeldp
from p2p_labeldp.config import Conditions
from p2p_labeldp.engines.opened_answers import AnswerReader
from p2p_labeldp.engines.peer_source import NetworkSource


def one_cluster(adversary="malicious", **more):
    source = NetworkSource(
        engine="virtual", cluster_size=6, peers=6, flip_probability=0.25, seed=0, adversary=adversary, **more
    )
    return source.observe(np.array([[0, 1, 0, 1, 0, 1]]))


@pytest.mark.medium
@pytest.mark.parametrize("adversary", ["curious", "malicious"])
@pytest.mark.parametrize("more", [{}, {"pool": 5}, {"conditions": Conditions(message_loss=0.2, delay=0.2)}])
def test_correct_peers_pass_whatever_the_network_does(adversary, more):
    seen = one_cluster(adversary, **more)
    assert seen.has_reports
    assert seen.has_correct_dummy_calls


@pytest.mark.medium
@pytest.mark.parametrize("leak", call_leaks.IN_ONE_MESSAGE)
def test_one_cluster_shows_a_wrong_call_or_reply(monkeypatch, leak):
    call_leaks.IN_ONE_MESSAGE[leak](monkeypatch)
    seen = one_cluster()
    assert (seen.rounds.reports >= 0).all()
    assert not seen.has_correct_dummy_calls


@pytest.mark.slow
@pytest.mark.parametrize("leak", call_leaks.IN_MANY_MESSAGES)
def test_a_default_audit_finds_a_leak_that_no_single_message_shows(monkeypatch, leak):
    call_leaks.IN_MANY_MESSAGES[leak](monkeypatch)
    assert p2p_labeldp.audit(cluster_size=8, flip=0.25, engine="virtual", peers=48).failed == ("dummy_calls",)


def test_peers_whose_answers_bypass_the_audit_do_not_pass(monkeypatch):
    monkeypatch.setattr(AnswerReader, "_note_reply", lambda reader, peer, request, sender, reply: reply)
    assert not one_cluster().has_correct_dummy_calls
