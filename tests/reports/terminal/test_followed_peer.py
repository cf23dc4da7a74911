"""``run --verbose`` tells the round of one peer as its events show it, and only if the run has a seed."""

import dataclasses
import functools
import os
import re

import pytest
from support.rounds.launched_round import session_leader, with_simulated_clock, write_faults
from support.rounds.synthetic_round import make_round

from p2p_labeldp import events
from p2p_labeldp.cli import main
from p2p_labeldp.config import Conditions
from p2p_labeldp.engines import virtual
from p2p_labeldp.engines.placement import Placement
from p2p_labeldp.engines.processes import launcher
from p2p_labeldp.protocol.manifest import Masking
from p2p_labeldp.reports.terminal.followed_peer import steps

SIZE = 6
PLACEMENT = Placement(
    learner_pid=4700,
    peer_pids=tuple(range(4711, 4711 + SIZE)),
    addresses=tuple(f"127.1.0.{peer + 1}:7741" for peer in range(SIZE)),
)
RECEIPT = "It checked that the learner had signed a receipt for this report."
VOTES = "It checked that a majority of the members had signed its pool."


def small_round(**terms):
    return make_round(sizes=(SIZE,), **{"minimum_size": 3, "tolerated_loss": 0.25} | terms)


@functools.cache
def played(adversary):
    return virtual.play(small_round(adversary=adversary)).events


def selections(round_events):
    return {event.peer: event.mate for event in round_events if isinstance(event, events.Asked)}


def first_pair(round_events, *, selects_itself=False):
    """Returns a peer and the member that it has selected."""
    return min(pair for pair in selections(round_events).items() if (pair[0] == pair[1]) == selects_itself)


@pytest.mark.parametrize("adversary", ["curious", "malicious"])
def test_each_step_names_the_party_and_its_process(adversary):
    peer, selected = first_pair(played(adversary))
    start, gossip, *later_steps = steps(played(adversary), peer, PLACEMENT)
    against_malice = ["It sent a dummy call to 4 other members.", VOTES] if adversary == "malicious" else []
    assert start == f"It ran in process {4711 + peer}, and had the address 127.1.0.{peer + 1}:7741."
    assert re.fullmatch(r"It met peers .* by gossip\.", gossip)
    assert later_steps == [
        "It checked 5 signed records of other members.",
        "It accepted a roster of 6, signed by the learner (process 4700).",
        f"It asked peer {selected} (process {4711 + selected}) for its flipped label.",
        "It got that label sealed, and checked the signature of the reply.",
        *against_malice,
        "It sent the learner that label and its own features.",
        RECEIPT,
    ]


def test_only_answered_gossip_with_another_peer_counts_as_a_meeting():
    joined = [events.Joined(peer=peer, cluster=0, id=f"id{peer}") for peer in range(SIZE)]
    requests = [
        (0, "id1", "Digest", 9),
        (2, "id0", "Push", 9),
        (0, "id3", "Digest", 0),
        (0, "id4", "Call", 9),
        (4, "id5", "Digest", 9),
        (0, "the learner's id", "Push", 9),
        ("learner", "id0", "Digest", 9),
    ]
    exchanged = [
        events.Exchanged(peer=peer, to=to, about=kind, sent=9, received=received)
        for peer, to, kind, received in requests
    ]
    assert steps([*joined, *exchanged], 0, None)[1:] == ["It met peers 1 and 2 by gossip."]


def test_the_virtual_network_has_no_process_and_says_that_its_signatures_are_not_real():
    start, *later_steps = steps(played("curious"), 0, None)
    assert "only imitates signatures" in start
    assert "process" not in " ".join(later_steps)


def test_a_peer_that_selects_itself_asks_nobody():
    peer, _ = first_pair(played("curious"), selects_itself=True)
    told = steps(played("curious"), peer, PLACEMENT)
    assert told[4:6] == [
        "It selected itself, and sealed its own flipped label.",
        "It sent a dummy call to 3 other members.",
    ]


def test_a_peer_whose_selected_member_has_left_gets_no_label_and_no_receipt():
    peer, selected = first_pair(played("malicious"))
    local = dataclasses.replace(small_round(adversary="malicious"), leaving=frozenset({selected}))
    round_events = virtual.play(local).events
    *_, call, _dummies, votes, ending = steps(round_events, peer, None)
    assert call == f"It selected peer {selected}, but got no label from it."
    assert votes == VOTES
    assert ending == "Its outcome is 'abstained', because the peer or a member that it needed had dropped out."
    assert steps(round_events, selected, None)[-1] == "It left the round, as the simulated conditions had decided."


def test_without_a_certificate_no_votes_are_claimed():
    local = dataclasses.replace(small_round(adversary="malicious"), leaving=frozenset({1, 2, 3}))
    told = steps(virtual.play(local).events, 0, None)
    assert VOTES not in told
    assert told[-1] == "Its outcome is 'abstained', because too few members of the cluster stayed in contact."


def test_a_relayed_reply_is_not_called_signed():
    local = small_round(adversary="malicious", mail=10, patience=600)
    round_events = virtual.play(dataclasses.replace(local, conditions=Conditions(without_port=1.0))).events
    peer, _ = first_pair(round_events)
    told = " ".join(steps(round_events, peer, dataclasses.replace(PLACEMENT, addresses=(None,) * SIZE)))
    assert "and had no port." in told
    assert "in a reply that the learner relayed." in told
    assert told.endswith(RECEIPT)
    assert not re.search("gossip|signature of the reply|dummy", told)


def test_a_member_of_a_masked_sum_selects_nobody():
    local = small_round(target_epsilon=1.0, masking=Masking(colluding_share=0.0, one_group=False))
    assert steps(virtual.play(local).events, 0, None)[3:] == [
        "It accepted a roster of 6, signed by the learner.",
        "It sent the learner its masked counts.",
        RECEIPT,
    ]


@pytest.mark.parametrize("adversary", ["curious", "malicious"])
def test_no_step_depends_on_a_label(adversary):
    zeros, ones = (virtual.play(small_round(adversary=adversary, labels=[label] * SIZE)).events for label in (0, 1))
    assert [steps(zeros, peer, None) for peer in range(SIZE)] == [steps(ones, peer, None) for peer in range(SIZE)]


@pytest.mark.slow
@pytest.mark.parametrize("peers_per_process", [1, 4])
def test_the_processes_are_those_in_which_the_parties_ran(peers_per_process, tmp_path, monkeypatch):
    note_pid = f"__import__('pathlib').Path({str(tmp_path)!r}, str(event.peer)).write_text(str(os.getpid()))"
    write_faults(tmp_path, dict.fromkeys(range(SIZE), note_pid))
    monkeypatch.syspath_prepend(tmp_path)
    learners = []

    def find_learner(event):
        if isinstance(event, events.Opened):
            learners.append(session_leader(os.getpid(), "learner"))

    local = with_simulated_clock(small_round(quorum=SIZE), peers_per_process=peers_per_process)
    done = launcher.play(local, on_event=find_learner)
    pids = tuple(int((tmp_path / str(peer)).read_text()) for peer in range(SIZE))
    assert done.placement.peer_pids == pids
    assert [done.placement.learner_pid] == learners
    sharing = "" if peers_per_process == 1 else " with 3 other peers"
    assert steps(done.events, 0, done.placement)[0].startswith(f"It ran in process {pids[0]}{sharing}, and had the")


@pytest.mark.medium
@pytest.mark.parametrize(
    ("options", "is_followed"),
    [
        ("--engine virtual --seed 1 --verbose", True),
        ("--engine virtual --verbose", False),
        ("--engine virtual --seed 1", False),
        ("--engine population --seed 1 --verbose", False),
    ],
)
def test_only_the_verbose_answer_of_a_seeded_round_of_peers_follows_one(options, is_followed, tmp_path, capsys):
    table = tmp_path / "table.csv"
    table.write_text("age,ill\n" + "".join(f"{20 + row % 17},{'yes' if row % 3 else 'no'}\n" for row in range(30)))
    assert main(["run", str(table), "--label", "ill", "--clusters", "1", *options.split()]) == 0
    said = "".join(capsys.readouterr())
    assert "peers reported" in said
    assert [words in said for words in ("Peer 0", "It accepted a roster", RECEIPT)] == [is_followed] * 3
