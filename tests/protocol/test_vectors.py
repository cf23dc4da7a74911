"""The package gives the results in ``docs/reference/protocol-vectors.json``. Other implementations rely on it."""

import json
import os
import re
from pathlib import Path

import msgspec
import pytest
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305
from support.exact.page_divergence import divergence

from p2p_labeldp.accounting import planning
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.crypto.identity import derive_seed
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.crypto.sealing import SealingKey
from p2p_labeldp.data.labels import Example
from p2p_labeldp.errors import MalformedMessage
from p2p_labeldp.network.options import keys_of
from p2p_labeldp.protocol import letters, manifest, pool, report, roster, wire
from p2p_labeldp.protocol.gossip import directory
from p2p_labeldp.protocol.gossip.record_set import GossipSet
from p2p_labeldp.protocol.learner.mailbox import Mailbox
from p2p_labeldp.protocol.messages import GetRoster, PoolReply, Post, Push, Report, RosterReply, Topic
from p2p_labeldp.protocol.peer.channel import Channel
from p2p_labeldp.protocol.peer.peer import Peer
from p2p_labeldp.protocol.peer.policy import Policy
from p2p_labeldp.protocol.stored_events import Posted
from p2p_labeldp.randomness import Secret
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.effects import Send

FILE = Path(__file__).parents[2] / "docs/reference/protocol-vectors.json"


def in_bytes(value):
    if isinstance(value, dict):
        return {name: in_bytes(one) for name, one in value.items()}
    if isinstance(value, list):
        return list(map(in_bytes, value))
    return bytes.fromhex(value) if isinstance(value, str) and re.fullmatch("([0-9a-f]{2})+", value) else value


VECTORS = in_bytes(json.loads(FILE.read_text(encoding="utf-8")))
KEYS = {name: Keys(one["identity"]) for name, one in VECTORS["keys"].items()}
LEARNER = KEYS["learner"]
OPENED = manifest.open_manifest(VECTORS["round"]["manifest"], keys=LEARNER, learner=LEARNER.peer_id)
ROSTER = roster.open_roster(VECTORS["round"]["roster"], keys=LEARNER, opened=OPENED, cluster=0)
RECORDS = tuple(one["envelope"] for one in VECTORS["envelopes"])
REPORT = Report(OPENED.round_id, ROSTER.digest, VECTORS["sealed"][1]["sealed"])


def opened_record(envelope):
    return directory.open_record(envelope, keys=LEARNER, round_id=OPENED.round_id, expires_by=130.0, now=0.0)


def test_each_part_is_explained():
    assert list(VECTORS["about"]) == ["file", *list(VECTORS)[1:]]


@pytest.mark.parametrize("name", KEYS)
def test_keys(name, tmp_path):
    one, keys = VECTORS["keys"][name], KEYS[name]
    (tmp_path / "key").write_text(one["key_file"].hex())
    assert keys_of(str(tmp_path / "key"))[1] == one["id"].hex()
    assert Secret(one["key_file"]).identity() == one["identity"]
    assert derive_seed(one["identity"], "ed25519") == one["signing_private"]
    assert derive_seed(one["identity"], "x25519") == one["sealing_private"]
    assert (keys.public, keys.sealing_public) == (one["signing_public"], one["sealing_public"])


def test_round():
    given = VECTORS["round"]
    assert (OPENED.round_id, ROSTER.digest) == (given["round_id"], given["roster_digest"])
    assert ROSTER.members == tuple(KEYS[name].peer_id for name in given["members"])


def test_envelopes():
    for one in VECTORS["envelopes"]:
        keys, entry = KEYS[one["signer"]], opened_record(one["envelope"])
        assert (entry.signer, entry.content) == (keys.peer_id, directory.PeerRecord(*one["fields"]))
        assert keys.sign(directory.KIND, msgspec.msgpack.encode(one["fields"])) == one["envelope"]


def test_sealed():
    for one, info_of in zip(VECTORS["sealed"], (report.answer_info, report.report_info), strict=True):
        assert info_of(OPENED.round_id, ROSTER.digest, KEYS[one["peer"]].peer_id) == one["info"]
        assert KEYS["round"].open(one["sealed"], info=one["info"]) == one["content"]
        assert one["sealed"].startswith(SealingKey(one["ephemeral_private"]).public)
    accepted = report.open_report(REPORT, KEYS["alice"].peer_id, keys=KEYS["round"], dimension=2, num_classes=2)
    assert (accepted.features, accepted.label) == ((0.5, -2.0), 1)


@pytest.mark.parametrize("one", VECTORS["calls"], ids=lambda one: one["recipient"])
def test_calls(one, monkeypatch):
    other = KEYS[one["recipient"]]
    channel = Channel(keys=KEYS[one["sender"]], roster=ROSTER, other=other.peer_id, public=other.sealing_public)
    with monkeypatch.context() as patch:
        patch.setattr(os, "urandom", lambda _length: one["nonce"])
        sent = (
            channel.call(wanted=one["content"] == b"\1") if one["purpose"] == "call" else channel.reply(one["content"])
        )
    assert wire.encode(sent) == one["message"]
    assert one["message"].endswith(ChaCha20Poly1305(one["key"]).encrypt(bytes(12), one["content"], None))


def test_letters_pass_through_the_mailbox():
    given, size = VECTORS["letters"], len(ROSTER.members)
    alice, bob, carol = (ROSTER.places[KEYS[name].peer_id] for name in ("alice", "bob", "carol"))
    to_bob, to_carol, from_bob = (wire.decode(one["message"]) for one in VECTORS["calls"])
    assert letters.pack({bob: to_bob.nonce + to_bob.wanted, carol: to_carol.nonce + to_carol.wanted}) == given["calls"]
    assert letters.pack({alice: from_bob.nonce + from_bob.sealed_label}) == given["answers"]
    assert wire.decode(given["post"]) == Post(ROSTER.digest, pool.bitmap(1 << alice, size), calls=given["calls"])
    mailbox = Mailbox(size)
    mailbox.keep(Posted(peer="learner", cluster=0, place=alice, calls=given["calls"]))
    mailbox.keep(Posted(peer="learner", cluster=0, place=bob, answers=given["answers"]))
    mail = mailbox.deliver(PoolReply(0.0), alice, has_answers=1 << alice)
    assert (mail.answers, wire.encode(mail)) == (given["delivered"], given["mail"])


@pytest.mark.parametrize("case", VECTORS["letters"]["malformed"], ids=lambda case: case["about"])
def test_malformed_letters(case):
    with pytest.raises(MalformedMessage):
        letters.unpack(case["calls"], len(ROSTER.members), longest=letters.CALL_BYTES)


def test_endorsements():
    given = VECTORS["endorsements"]
    bits, envelopes = given["pool"], given["envelopes"]
    assert pool.bitmap(sum(1 << place for place in given["places"]), len(ROSTER.members)) == bits
    assert {name: pool.endorse(ROSTER.digest, bits, keys=KEYS[name]) for name in envelopes} == envelopes
    for one in given["certificates"]:
        assert (
            pool.is_certificate([envelopes[name] for name in one["signers"]], ROSTER, bits, keys=LEARNER)
            == one["valid"]
        )


def test_gossip():
    records = GossipSet()
    for envelope in RECORDS:
        records.add(opened_record(envelope))
    assert [entry.name for entry in records] == VECTORS["gossip"]["names"]
    for one in VECTORS["gossip"]["exchanges"]:
        salt = int.from_bytes(one["salt"], "big")
        assert (records.have(salt), records.root(salt)) == (one["have"], one["root"])


def test_receipt():
    given = VECTORS["receipt"]
    assert report.sign_receipt(REPORT, KEYS[given["reporter"]].peer_id, keys=LEARNER) == given["envelope"]


def test_numbers_of_the_roster_check():
    for one in VECTORS["smallest_pools"]:
        assert planning.holding_minimum(one["s"], one["tolerated_loss"]) == one["h"]
    for one in VECTORS["deltas"]:
        assert divergence(*(one[name] for name in ("s", "n", "x", "y", "f", "epsilon"))) == pytest.approx(
            one["d"], rel=1e-9
        )
    for one in VECTORS["guarantees"]:
        assert roster.fits(one["s"], one["h"], one["f"], one["epsilon"], 2, Rule.MALICIOUS) == one["passes"]


@pytest.mark.parametrize("case", VECTORS["rosters"]["cases"], ids=lambda case: case["about"])
def test_rosters(case):
    given = VECTORS["rosters"]
    keys = KEYS[given["peer"]]
    peer = Peer(
        opened=OPENED,
        example=Example(features=(0.5, -2.0), label=0),
        label_space=OPENED.label_space,
        keys=keys,
        randomness=Secret(bytes(32)),
        address=Address(keys.peer_id, "alice.example", 7401),
        learner=Address(LEARNER.peer_id, "learner.example", 7400),
        contacts=(),
        policy=Policy(epsilon=given["max_epsilon"]),
        state_id=given["state"],
    )
    peer.start(0.0)
    peer.receive(Push(OPENED.round_id, Topic.DIRECTORY, RECORDS[1:]), KEYS["bob"].peer_id, 0.0)
    peer.wake(60.0)
    peer.wake(75.0)
    [request] = [one for one in peer.effects() if isinstance(one, Send) and isinstance(one.message, GetRoster)]
    peer.answered(request.send_id, RosterReply(case["envelope"]), 75.0)
    assert (peer.part is not None, peer.over) == (case["breaks_rule"] is None, case["breaks_rule"] is not None)
