"""Refusals say what was wrong, and a member that fails all calls is named, unless that would show a selection."""

import msgspec
import pytest
from support.rounds.one_cluster import DEADLINES, IDS, KEYS, NEXT, SELF, SIZE, Cluster, crash_after_roster
from support.rounds.round_setup import ROUND_KEYS

from p2p_labeldp.errors import MalformedMessage
from p2p_labeldp.events import MAX_ABOUT, Rejected
from p2p_labeldp.protocol import pool, report, wire
from p2p_labeldp.protocol.gossip import directory
from p2p_labeldp.protocol.messages import Call, CallReply, Done, GetPool, PoolReply, Push, Refusal, Report, Topic
from p2p_labeldp.reports import losses
from p2p_labeldp.results import turnout

FAULTY = 3
NAME = IDS[FAULTY].hex()[:16]
pack = msgspec.msgpack.encode


def abouts(cluster, party):
    return [event.about for event in cluster.events_of(party, Rejected)]


@pytest.mark.parametrize(
    ("message", "named"),
    [
        (["call", bytes(32), bytes(15), bytes(17)], "Call.nonce: Expected `bytes` of length"),
        (["manifest?", "a", "7401"], "GetManifest.port: Expected `int`, got `str`"),
        (["push", bytes(8), 0, [b"", "text"]], "Push.records[1]: Expected `bytes`, got `str`"),
        (["call", bytes(32)], "Call: Expected `array` of at least length 4"),
        (["cal", 1], "Invalid value 'cal'"),
    ],
)
def test_the_error_of_a_message_names_its_field(message, named):
    with pytest.raises(MalformedMessage) as caught:
        wire.decode(pack(message))
    assert named in str(caught.value)


@pytest.mark.parametrize("text", ["\x1b[2J\nforged line", "x" * 100_000], ids=["control characters", "long"])
def test_text_of_the_sender_is_short_and_printable_in_an_error(text):
    with pytest.raises(MalformedMessage, match="Roster: Object contains unknown field") as caught:
        wire.decode_payload(
            pack({text: 1}), msgspec.msgpack.Decoder(msgspec.defstruct("Roster", [], forbid_unknown_fields=True))
        )
    assert str(caught.value).isprintable()
    assert len(str(caught.value)) < MAX_ABOUT + 50


def test_each_fault_of_a_report_has_its_own_detail_and_the_refusal_of_earlier_versions():
    cluster = Cluster(None, crash=crash_after_roster(FAULTY)).play(until=DEADLINES.closing + 1)
    where = cluster.opened.round_id, cluster.learner.rosters[0].digest

    def sealed(content, info):
        return ROUND_KEYS.seal(ROUND_KEYS.sealing_public, content, info=info(*where, IDS[FAULTY]))

    def holding(features, label=b"\0", info=report.answer_info):
        return sealed(pack([features, sealed(label, info)]), report.report_info)

    faults = {
        "Report.sealed does not open": sealed(b"", report.answer_info),
        "ReportContent.features[0]: Expected `float`": holding(["1"]),
        "but there are 2": holding([1.0, 2.0]),
        "not a number": holding([float("nan")]),
        "ReportContent.box does not open": holding([1.0], info=report.report_info),
        "ReportContent.box holds 2 bytes": holding([1.0], b"\0\0"),
        "not in the label space": holding([1.0], b"\2"),
    }
    for detail, content in faults.items():
        reply = cluster.network.reached(cluster.opened.learner, Report(*where, content), IDS[FAULTY])
        assert wire.encode(reply) == pack(["no", "bad_box", False])
        assert detail in cluster.learner.refusal_detail
        assert abouts(cluster, None)[-1] == f"Report of {NAME} ({cluster.learner.refusal_detail}): bad_box"


@pytest.mark.parametrize("party", [None, 0], ids=["learner", "peer"])
@pytest.mark.parametrize(
    ("change", "detail"),
    [({"expires": 1e6}, "valid for longer than the round"), ({"cluster": 5}, "cluster"), ({"ordinal": 2**63}, None)],
)
def test_a_push_with_an_invalid_record_is_refused_and_any_ordinal_is_valid(party, change, detail):
    cluster = Cluster().play(until=0.15)
    fields = {"round_id": cluster.opened.round_id, "cluster": 0, "host": "a", "port": 1, "sealing_key": bytes(32)}
    record = directory.PeerRecord(**{**fields, "sequence": 0, "expires": DEADLINES.report, "ordinal": 0, **change})
    push = Push(cluster.opened.round_id, Topic.DIRECTORY, (directory.sign_record(record, KEYS[FAULTY]),))
    machine = cluster.learner if party is None else cluster.peers[party]
    assert machine.receive(push, IDS[FAULTY], 0.15) == (Done() if detail is None else Refusal("bad_record"))
    assert detail in machine.refusal_detail if detail else not machine.refusal_detail


def without_certificate():
    """Returns a cluster whose learner has fixed the pool, but whose members have not got it."""
    cluster = Cluster().change_replies(None, lambda _, __, reply: PoolReply(0.0) if type(reply) is PoolReply else reply)
    return cluster.play(until=DEADLINES.exchange)


def test_a_refused_poll_names_its_field():
    learner = without_certificate().learner
    digest = learner.rosters[0].digest
    polls = {
        "GetPool.reach: a bitmap of 2 bytes": GetPool(digest, bytes(2)),
        "GetPool.endorsement: its signer is not the sender": GetPool(
            digest, b"\0", pool.endorse(digest, b"\xff", keys=KEYS[0])
        ),
    }
    for detail, poll in polls.items():
        assert learner.receive(poll, IDS[FAULTY], DEADLINES.exchange) == Refusal("malformed")
        assert learner.refusal_detail.startswith(detail)


def test_a_peer_says_once_that_a_certificate_is_invalid():
    def forged(_request, _sender, reply):
        return msgspec.structs.replace(reply, endorsements=(b"x",)) if type(reply) is PoolReply else reply

    cluster = Cluster().change_replies(None, forged).play()
    assert abouts(cluster, 0) == ["PoolReply.endorsements: they are no certificate of this peer's pool"]


FAULTS = {
    "malformed": Refusal("malformed"),
    "it is a Done": Done(),
    "the ciphertext was changed, or encrypted with another key": CallReply(bytes(16), bytes(65)),
}


def with_faulty_member(adversary, fault, selections=NEXT):
    cluster = Cluster(adversary, selections=selections)
    return cluster.change_replies(FAULTY, lambda call, _, reply: fault if type(call) is Call else reply).play()


@pytest.mark.parametrize("cause", FAULTS)
@pytest.mark.parametrize("selections", [NEXT, SELF], ids=["next", "self"])
def test_every_peer_and_the_learner_name_a_member_that_fails_all_calls(cause, selections):
    cluster = with_faulty_member("malicious", FAULTS[cause], selections)
    for party in set(range(SIZE)) - {FAULTY}:
        assert abouts(cluster, party) == [f"the reply of member {NAME} to a call: {cause}"]
    found = turnout.of_events(cluster.events[None])
    assert (found.unreached, found.silent) == ([IDS[FAULTY].hex()], [])
    assert f"members that answered no call of another member: 1 ({NAME});" in "".join(losses._real_loss_lines(found))


def test_nobody_is_named_in_a_round_without_faults():
    assert turnout.of_events(Cluster().play().events[None]).unreached == []


@pytest.mark.parametrize("cause", FAULTS)
def test_against_a_curious_learner_nobody_is_named_because_a_failed_call_shows_the_selection(cause):
    cluster = with_faulty_member("curious", FAULTS[cause])
    assert FAULTY - 1 not in cluster.reports
    assert not any(abouts(cluster, party) for party in (None, *range(SIZE)))
    assert turnout.of_events(cluster.events[None]).unreached == []
