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
from p2p_labeldp.protocol.learner.agreement.mailbox import Mailbox
from p2p_labeldp.protocol.messages import TOPIC, GetRoster, PoolReply, Post, Push, Report, RosterReply
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.protocol.peer.peer import Peer
from p2p_labeldp.protocol.peer.rules.channel import Channel
from p2p_labeldp.protocol.peer.settings import PeerSettings
from p2p_labeldp.protocol.stored_events import Posted
from p2p_labeldp.randomness import Secret
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.effects import Send

FILE = Path(__file__).parents[2] / "docs/reference/protocol-vectors.json"


def decode_hex(value):
    """Returns a JSON value in which all hexadecimal strings are bytes."""
    if isinstance(value, dict):
        return {name: decode_hex(item) for name, item in value.items()}
    if isinstance(value, list):
        return [decode_hex(item) for item in value]
    if isinstance(value, str) and re.fullmatch("([0-9a-f]{2})+", value):
        return bytes.fromhex(value)
    return value


VECTORS = decode_hex(json.loads(FILE.read_text(encoding="utf-8")))
KEYS = {name: Keys(vector["identity"]) for name, vector in VECTORS["keys"].items()}
LEARNER = KEYS["learner"]
OPENED = manifest.open_manifest(VECTORS["round"]["manifest"], keys=LEARNER, learner=LEARNER.peer_id)
ROSTER = roster.open_roster(VECTORS["round"]["roster"], keys=LEARNER, opened=OPENED, cluster=0)
RECORDS = tuple(vector["envelope"] for vector in VECTORS["envelopes"])
REPORT = Report(OPENED.round_id, ROSTER.digest, VECTORS["sealed"][1]["sealed"])


def opened_record(envelope):
    return directory.open_record(envelope, keys=LEARNER, round_id=OPENED.round_id, expires_by=130.0, now=0.0)


def test_each_part_is_explained():
    assert list(VECTORS["about"]) == ["file", *list(VECTORS)[1:]]


@pytest.mark.parametrize("name", KEYS)
def test_all_keys_derive_from_the_key_file(name, tmp_path):
    vector = VECTORS["keys"][name]
    keys = KEYS[name]
    (tmp_path / "key").write_text(vector["key_file"].hex())
    _, printed_id = keys_of(str(tmp_path / "key"))
    assert printed_id == vector["id"].hex()
    assert Secret(vector["key_file"]).identity() == vector["identity"]
    assert derive_seed(vector["identity"], "ed25519") == vector["signing_private"]
    assert derive_seed(vector["identity"], "x25519") == vector["sealing_private"]
    assert keys.public == vector["signing_public"]
    assert keys.sealing_public == vector["sealing_public"]


def test_manifest_and_roster_have_their_digests():
    section = VECTORS["round"]
    assert OPENED.round_id == section["round_id"]
    assert ROSTER.digest == section["roster_digest"]
    assert ROSTER.members == tuple(KEYS[name].peer_id for name in section["members"])


def test_records_open_and_are_signed_to_the_same_bytes():
    for vector in VECTORS["envelopes"]:
        keys = KEYS[vector["signer"]]
        entry = opened_record(vector["envelope"])
        assert entry.signer == keys.peer_id
        assert entry.content == directory.PeerRecord(*vector["fields"])
        assert keys.sign(directory.KIND, msgspec.msgpack.encode(vector["fields"])) == vector["envelope"]


def test_the_sealed_label_and_the_report_open():
    for vector, info_of in zip(VECTORS["sealed"], (report.answer_info, report.report_info), strict=True):
        assert info_of(OPENED.round_id, ROSTER.digest, KEYS[vector["peer"]].peer_id) == vector["info"]
        assert KEYS["round"].open(vector["sealed"], info=vector["info"]) == vector["content"]
        assert vector["sealed"].startswith(SealingKey(vector["ephemeral_private"]).public)
    accepted = report.open_report(REPORT, KEYS["alice"].peer_id, keys=KEYS["round"], dimension=2, num_classes=2)
    assert accepted.features == (0.5, -2.0)
    assert accepted.label == 1


@pytest.mark.parametrize("vector", VECTORS["calls"], ids=lambda vector: vector["recipient"])
def test_calls_and_replies_are_encrypted_to_the_same_bytes(vector, monkeypatch):
    other = KEYS[vector["recipient"]]
    channel = Channel(keys=KEYS[vector["sender"]], roster=ROSTER, other=other.peer_id, public=other.sealing_public)
    with monkeypatch.context() as patch:
        patch.setattr(os, "urandom", lambda _length: vector["nonce"])
        if vector["purpose"] == "call":
            sent = channel.call(wanted=vector["content"] == b"\1")
        else:
            sent = channel.reply(vector["content"])
    assert wire.encode(sent) == vector["message"]
    assert vector["message"].endswith(ChaCha20Poly1305(vector["key"]).encrypt(bytes(12), vector["content"], None))


def test_letters_pass_through_the_mailbox():
    section = VECTORS["letters"]
    size = len(ROSTER.members)
    alice, bob, carol = (ROSTER.places[KEYS[name].peer_id] for name in ("alice", "bob", "carol"))
    to_bob, to_carol, from_bob = (wire.decode(vector["message"]) for vector in VECTORS["calls"])
    assert (
        letters.pack({bob: to_bob.nonce + to_bob.wanted, carol: to_carol.nonce + to_carol.wanted}) == section["calls"]
    )
    assert letters.pack({alice: from_bob.nonce + from_bob.sealed_label}) == section["answers"]
    assert wire.decode(section["post"]) == Post(ROSTER.digest, pool.bitmap(1 << alice, size), calls=section["calls"])
    mailbox = Mailbox(size)
    mailbox.keep(Posted(peer="learner", cluster=0, place=alice, calls=section["calls"]))
    mailbox.keep(Posted(peer="learner", cluster=0, place=bob, answers=section["answers"]))
    mail = mailbox.deliver(PoolReply(0.0), alice, has_answers=1 << alice)
    assert mail.answers == section["delivered"]
    assert wire.encode(mail) == section["mail"]


@pytest.mark.parametrize("case", VECTORS["letters"]["malformed"], ids=lambda case: case["about"])
def test_malformed_letters_are_refused(case):
    with pytest.raises(MalformedMessage):
        letters.unpack(case["calls"], len(ROSTER.members), longest=letters.CALL_BYTES)


def test_endorsements_have_the_same_bytes_and_only_valid_certificates_pass():
    section = VECTORS["endorsements"]
    bits = section["pool"]
    envelopes = section["envelopes"]
    assert pool.bitmap(sum(1 << place for place in section["places"]), len(ROSTER.members)) == bits
    assert {name: pool.endorse(ROSTER.digest, bits, keys=KEYS[name]) for name in envelopes} == envelopes
    for vector in section["certificates"]:
        certificate = [envelopes[name] for name in vector["signers"]]
        assert pool.is_certificate(certificate, ROSTER, bits, keys=LEARNER) == vector["valid"]


def test_the_digests_of_gossip_have_the_same_bytes():
    records = GossipSet()
    for envelope in RECORDS:
        records.add(opened_record(envelope))
    assert [entry.name for entry in records] == VECTORS["gossip"]["names"]
    for vector in VECTORS["gossip"]["exchanges"]:
        salt = int.from_bytes(vector["salt"], "big")
        assert records.have(salt) == vector["have"]
        assert records.root(salt) == vector["root"]


def test_the_receipt_has_the_same_bytes():
    section = VECTORS["receipt"]
    assert report.sign_receipt(REPORT, KEYS[section["reporter"]].peer_id, keys=LEARNER) == section["envelope"]


def test_numbers_of_the_roster_check():
    for vector in VECTORS["smallest_pools"]:
        assert planning.holding_minimum(vector["s"], vector["tolerated_loss"]) == vector["h"]
    for vector in VECTORS["deltas"]:
        arguments = [vector[name] for name in ("s", "n", "x", "y", "f", "epsilon")]
        assert divergence(*arguments) == pytest.approx(vector["d"], rel=1e-9)
    for vector in VECTORS["guarantees"]:
        assert (
            roster.fits(vector["s"], vector["h"], vector["f"], vector["epsilon"], 2, Rule.MALICIOUS) == vector["passes"]
        )


@pytest.mark.parametrize("case", VECTORS["rosters"]["cases"], ids=lambda case: case["about"])
def test_a_peer_accepts_only_the_rosters_that_break_no_rule(case):
    section = VECTORS["rosters"]
    keys = KEYS[section["peer"]]
    settings = PeerSettings(
        example=Example(features=(0.5, -2.0), label=0),
        label_space=OPENED.label_space,
        keys=keys,
        coins=Secret(bytes(32)),
        host="alice.example",
        port=7401,
        learner=Address(LEARNER.peer_id, "learner.example", 7400),
        contacts=(),
        policy=Policy(epsilon=section["max_epsilon"]),
    )
    peer = Peer(settings, OPENED, state_id=section["state"])
    peer.start(0.0)
    peer.receive(Push(OPENED.round_id, TOPIC, RECORDS[1:]), KEYS["bob"].peer_id, 0.0)
    peer.wake(60.0)
    peer.wake(75.0)
    sends = [effect for effect in peer.effects() if isinstance(effect, Send)]
    [request] = [send for send in sends if isinstance(send.message, GetRoster)]
    peer.answered(request.send_id, RosterReply(case["envelope"]), 75.0)
    if case["breaks_rule"] is None:
        assert peer.rule is not None
        assert not peer.over
    else:
        assert peer.rule is None
        assert peer.over
