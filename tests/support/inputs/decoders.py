"""All decoders of untrusted bytes, each with valid input and with the error that it raises for invalid input."""

import hashlib
import typing
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

import msgspec

from p2p_labeldp import config, events
from p2p_labeldp.crypto.http_signatures import sign_request, sign_response, verify_request, verify_response
from p2p_labeldp.crypto.sealing import box_info
from p2p_labeldp.errors import ConfigurationError, LabelDPError, ProtocolError, TransportError
from p2p_labeldp.measuring import row
from p2p_labeldp.optional.sites import messages as site_messages
from p2p_labeldp.optional.sites.roll_call import Direct, Reach
from p2p_labeldp.optional.updates.engines.interface import TrainedModel
from p2p_labeldp.optional.updates.protocol import manifest as federation
from p2p_labeldp.protocol import admission, letters, manifest, pool, report, roster, timetable, wire
from p2p_labeldp.protocol import messages as m
from p2p_labeldp.protocol.gossip import directory
from p2p_labeldp.protocol.learner.rosters.roster_replies import RosterReplies
from p2p_labeldp.protocol.peer.rules.channel import Channel
from p2p_labeldp.protocol.report import AcceptedReport, answer_info
from p2p_labeldp.protocol.round_outcome import Collected, CollectedRoster, Evidence
from p2p_labeldp.protocol.summing import counts, lists
from p2p_labeldp.protocol.summing.adder import Adder, Step
from p2p_labeldp.results import result as results
from p2p_labeldp.results.statement import content, evidence_checks
from p2p_labeldp.runtime.processes import supervisor
from support.rounds.hand_driven_round import LEARNER, OPENED, ROUND, keys, open_roster
from support.rounds.hand_driven_round import manifest as manifest_of
from support.rounds.hand_driven_round import roster as signed_roster
from support.rounds.hand_driven_round import unsigned_record as record_of
from support.rounds.hand_driven_updates import MANIFEST as FEDERATION

ROUND_ID, ROSTER = OPENED.round_id, open_roster()
ME = keys(1)
BOX_INFO = answer_info(ROUND_ID, ROSTER.digest, ME.peer_id)
REPORT = report.make(
    (0.0, 1.0),
    ME.seal(ROUND.sealing_public, b"\1", info=BOX_INFO),
    roster=ROSTER,
    keys=ME,
    round_key=ROUND.sealing_public,
)
PLACE = m.Place("127.0.0.1", 7400)
POOL = pool.bitmap(pool.everyone(5), 5)
ENDORSEMENT = pool.endorse(ROSTER.digest, POOL, keys=ME)
CALLER, CALLED = (
    Channel(keys=keys(own), roster=ROSTER, other=keys(other).peer_id, public=keys(other).sealing_public)
    for own, other in ((1, 2), (2, 1))
)
CALL, CALL_REPLY = CALLER.call(wanted=True), CALLED.reply(bytes(60))
LETTERS = letters.pack({1: CALL.nonce + CALL.wanted, 3: CALL_REPLY.nonce + CALL_REPLY.sealed_label})

MESSAGES = [
    m.GetManifest("127.0.0.1", 7400),
    m.GetManifest("127.0.0.1", 7400, b"state id", True),
    m.GetManifest("127.0.0.1", 7400, b"state id", True, m.FlipLimits(0.3, 1.0, 2.5)),
    m.GetColumns(),
    m.Columns(("age", "dose")),
    m.GetReading(),
    m.Reading(b'[{"kind":"number","name":"age"}]'),
    m.CallBack("127.0.0.1", 7400),
    m.ManifestReply(b"envelope", 1.5),
    m.Digest(ROUND_ID[:8], m.TOPIC, 3, b"123456", (b"record",), 77, PLACE, b""),
    m.Digest(ROUND_ID[:8], m.TOPIC, 0, b"", (), 5, None, bytes(8)),
    m.Offer((b"one", b"two"), b"123", (m.Contact(bytes(32), 2, PLACE),), True, 2),
    m.Push(ROUND_ID[:8], m.TOPIC, (b"record",)),
    m.Done(),
    m.GetRoster(ROUND_ID, 1),
    m.RosterReply(b"envelope", timetable=b"envelope"),
    m.Begin(b"envelope"),
    CALL,
    CALL_REPLY,
    m.GetPool(ROSTER.digest, POOL, ENDORSEMENT),
    m.PoolReply(0.5, POOL, (ENDORSEMENT,)),
    m.CallAgain(0.5),
    m.ReadyAgain(ROSTER.digest, POOL, seconds=1.5),
    m.Post(ROSTER.digest, POOL, ENDORSEMENT, LETTERS, LETTERS),
    m.Mail(0.5, POOL, (ENDORSEMENT,), LETTERS, LETTERS, True),
    m.SiteCall(ROSTER.digest, bytes(16), bytes(19)),
    m.SiteCallReply(bytes(16), bytes(163)),
    m.SiteReports(ROSTER.digest, (b"sealed", b"")),
    m.SiteReceipts((b"receipt", b"")),
    REPORT,
    m.Receipt(b"receipt"),
    m.GetRound(ROUND_ID),
    m.RoundReply(b"opening", True),
    m.Contribute(ROUND_ID, b"sealed"),
    m.Refusal("not_ready", retry=True),
    m.GetDeal(ROSTER.digest),
    m.Deal(bytes(32), bytes(32), b"boxes", b"digests"),
    m.Dealers(b"envelope", b"boxes"),
    m.Summands(b"envelope"),
    m.Confirmations(bytes(32)),
    m.Shares(b"sealed"),
    m.NoSum(events.Reason.NOT_SUMMED),
]


@dataclass(frozen=True)
class Case:
    """One decoder with its valid input, its errors and the types that it reads."""

    decode: typing.Callable[[bytes], object]
    valid: bytes
    refusal: type[LabelDPError] = ProtocolError
    covers: tuple[type, ...] = ()
    form: str = "msgpack"


def open_peer_record(envelope):
    return directory.open_record(envelope, keys=LEARNER, round_id=ROUND_ID, expires_by=40.0, now=0.0)


def open_manifest(envelope):
    return manifest.open_manifest(envelope, keys=LEARNER, learner=ME.peer_id)


def open_any_roster(envelope):
    return roster.open_roster(envelope, keys=LEARNER, opened=replace(OPENED, learner=ME.peer_id), cluster=0)


def open_timetable(envelope):
    return timetable.open_timetable(envelope, keys=LEARNER, opened=replace(OPENED, learner=ME.peer_id))


RUN = federation.OpenedFederation(
    run_id=ROUND_ID, learner=ME.peer_id, manifest=FEDERATION, mechanism=FEDERATION.mechanism
)
CONTRIBUTION = federation.Contribution(0, True, bytes(24))


def open_federation(envelope):
    return federation.open_federation(envelope, keys=LEARNER, learner=ME.peer_id)


def open_federated_round(envelope):
    return federation.open_round(envelope, of=RUN, keys=LEARNER)


def open_contribution(plaintext):
    sealed = ME.seal(ROUND.sealing_public, plaintext, info=box_info(federation._CONTRIBUTION, ROUND_ID, ME.peer_id))
    return federation.open_contribution(sealed, peer_id=ME.peer_id, dimension=3, round_id=ROUND_ID, keys=ROUND)


def check_receipt(envelope):
    return report.check_receipt(envelope, REPORT, keys=ME, learner=ME.peer_id)


MASKED = msgspec.structs.replace(
    manifest_of(),
    target_epsilon=1.0,
    flip_probability=None,
    masking=manifest.Masking(colluding_share=0.05, one_group=True),
)
SUM = counts.parameters_of(replace(OPENED, manifest=MASKED), roster=ROSTER.digest, members=ROSTER.members)


def open_vector(plaintext):
    adder = Adder(SUM, keys=LEARNER, round_keys=ROUND, dimension=2)
    adder._phase.state = Step.MASKING
    sealed = ME.seal(ROUND.sealing_public, plaintext, info=SUM.info("vector", SUM.members[0]))
    return adder.take(0, m.Report(ROUND_ID, ROSTER.digest, sealed))


ENVELOPES = {
    lists.DEALERS: (
        partial(lists.open_list, lists.DEALERS, part_of=ROSTER.digest, keys=LEARNER, learner=ME.peer_id),
        lists.MemberList(ROSTER.digest, (0, 1), (bytes(32), bytes(32))),
        (lists.MemberList,),
    ),
    directory.KIND: (open_peer_record, record_of(1), (directory.PeerRecord,)),
    manifest.KIND: (open_manifest, manifest_of(), (manifest.Manifest, manifest.Deadlines)),
    roster.KIND: (open_any_roster, None, (roster.Roster,)),
    timetable.KIND: (
        open_timetable,
        timetable.Timetable(
            round_id=ROUND_ID, ends=manifest.Deadlines(join=1.0, exchange=2.0, closing=3.0, report=4.0)
        ),
        (timetable.Timetable,),
    ),
    admission.KIND: (
        lambda envelope: admission.signer_of(envelope, LEARNER),
        admission.Enrolment(bytes(32)),
        (admission.Enrolment,),
    ),
    pool.KIND: (
        partial(pool.verify_endorsement, roster=ROSTER.digest, pool=POOL, verify=LEARNER.verify),
        pool.Endorsement(ROSTER.digest, hashlib.sha256(POOL).digest()),
        (pool.Endorsement,),
    ),
    "sites Reach": (
        lambda reach: site_messages.verify(
            site_messages.decode(site_messages.encode(site_messages.Hello(0.0, "", reach))).reach, Reach
        ),
        Reach(b"call", 1, ROUND_ID, 0.0, ((True, Direct.ANSWERED),)),
        (),
    ),
    federation.KIND: (open_federation, FEDERATION, (federation.FederationManifest,)),
    federation.OPENING_KIND: (
        open_federated_round,
        federation.RoundOpening(ROUND_ID, 2, bytes(24)),
        (federation.RoundOpening,),
    ),
    report.RECEIPT_KIND: (
        check_receipt,
        report.ReceiptContent(ROUND_ID, ROSTER.digest, ME.peer_id, report.digest(REPORT)),
        (report.ReceiptContent,),
    ),
}


def payload_of(kind):
    _, value, _ = ENVELOPES[kind]
    return signed_roster(signer=ME)[97:] if value is None else msgspec.msgpack.encode(value)


def signed_by_somebody(kind):
    """Decodes a payload with a valid signature. An adversary can sign too, so the payload is untrusted."""
    opener, _, covers = ENVELOPES[kind]
    return Case(lambda payload: opener(ME.sign(kind, payload)), payload_of(kind), covers=covers)


def open_content(plaintext):
    sealed = ME.seal(ROUND.sealing_public, plaintext, info=report.report_info(ROUND_ID, ROSTER.digest, ME.peer_id))
    return open_report(sealed)


def open_report(sealed):
    message = m.Report(ROUND_ID, ROSTER.digest, sealed)
    return report.open_report(message, ME.peer_id, keys=ROUND, dimension=2, num_classes=2)


ASKED = {"method": "POST", "authority": "127.0.0.1:1", "path": "/p2p/v1", "body": b"question"}
REQUEST = sign_request(
    ME.signing_key, content_type="x/y", recipient=LEARNER.peer_id, now=1_700_000_000, nonce=bytes(16), **ASKED
)
RESPONSE = sign_response(
    LEARNER.signing_key,
    status=200,
    content_type="x/y",
    body=b"answer",
    recipient=ME.peer_id,
    request_signature=REQUEST["signature"],
    now=1_700_000_000,
)


def fields_of(data):
    return dict(line.split(": ", 1) for line in data.decode("latin-1").split("\n") if ": " in line)


def text_of(fields):
    return "\n".join(f"{name}: {value}" for name, value in fields.items()).encode()


def read_request(data):
    return verify_request(fields_of(data), recipient=LEARNER.peer_id, now=1_700_000_000, **ASKED)


def read_response(data):
    return verify_response(
        fields_of(data),
        status=200,
        body=b"answer",
        sender=LEARNER.peer_id,
        recipient=ME.peer_id,
        request_signature=REQUEST["signature"],
    )


def read_config(data):
    """Decodes from a file. A test sets the file's directory as an attribute of this function."""
    path = Path(read_config.directory) / "configuration.toml"
    path.write_bytes(data)
    return config.load(str(path))


ROW = row.Row(
    **{
        name: {int: 3, int | None: 3, str: "pass", str | None: "text", bool | None: True}.get(kind, 0.5)
        for name, kind in typing.get_type_hints(row.Row, include_extras=False).items()
    }
    | {"accuracy_runs": (0.5, 0.75), "auc_runs": (0.5, 0.75), "split_sizes": (8, 4)}
)
FACT = events.Ended(peer=3, at=1.5, outcome=events.Outcome.ABSTAINED, reason=events.Reason.MATE_TIMEOUT)
POOL_FACTS = (
    events.Took(peer=3, at=1.5, pool=POOL),
    events.Pooled(peer="learner", at=1.5, cluster=0, pool=POOL),
    events.Settled(peer="learner", at=1.5, cluster=0, present=POOL, finished=POOL, agreed=True, best_pool=5),
)
COLLECTED = Collected(
    rosters=(CollectedRoster(0, 5, 0.1, 0.04, 5),),
    reports=(AcceptedReport(1, 1, 0, (0.5,), 1),),
    replies=RosterReplies(withdrawn=frozenset({2})),
)
EVIDENCE = Evidence(manifest=b"manifest", rosters=((0, b"roster"),), receipts=((3, b"one"), ("ab", b"another")))
STATED = {
    "learner": ME.peer_id.hex(),
    "unsigned_because": None,
    "engine": content.Engine.DEPLOYMENT,
    "round": ROUND_ID.hex(),
    "complete": True,
    "seed": None,
    "num_classes": 2,
    "exchange": "resample",
    "mechanism": config.Mechanism(target_epsilon=1.0),
    "policy": config.Policy(),
    "config_hash": "ab" * 32,
    "versions": {"python": "3.11.0"},
    "peers": 5,
    "outcomes": {"reported": 5},
    "reports": 5,
    "clusters": [
        content.StatedCluster(
            id=0,
            size=5,
            flip_probability=0.1,
            holding_minimum=5,
            delta=0.04,
            epsilon=1.0,
            local_epsilon=2.2,
            reports=5,
            roster=ROSTER.digest.hex(),
        )
    ],
    "views": [results.ViewResult(view="learner", epsilon=float("inf"), delta=0.04, method="exact")],
    "facts": "cd" * 32,
    "receipts": ["ef" * 32],
}
SIGNED = content.to_file(content.Statement(format=1, **STATED), ME)
UNSIGNED = content.to_file(content.Statement(format=1, **{**STATED, "learner": None}), None)

TRAINED = TrainedModel(parameters=(0.5, 1.0), cohorts=(2, 0), participations={"1": 2}, complete=True)

DECODERS = {
    **{
        f"message {i} {type(one).__name__}": Case(wire.decode, wire.encode(one), covers=(type(one),))
        for i, one in enumerate(MESSAGES)
    },
    **{
        f"envelope of a {kind}": Case(ENVELOPES[kind][0], ME.sign(kind, payload_of(kind)), form="bytes")
        for kind in ENVELOPES
    },
    **{f"payload of a {kind}": signed_by_somebody(kind) for kind in ENVELOPES},
    "sealed report": Case(open_report, REPORT.sealed, form="bytes"),
    "content of a report": Case(
        open_content,
        ROUND.open(REPORT.sealed, info=report.report_info(ROUND_ID, ROSTER.digest, ME.peer_id)),
        covers=(report.ReportContent,),
    ),
    "content of a contribution": Case(
        open_contribution, msgspec.msgpack.encode(CONTRIBUTION), covers=(federation.Contribution,)
    ),
    "manifest of masked counts": replace(
        signed_by_somebody(manifest.KIND), valid=msgspec.msgpack.encode(MASKED), covers=(manifest.Masking,)
    ),
    "roster against a malicious learner": replace(
        signed_by_somebody(roster.KIND), valid=signed_roster(signer=ME, adversary="malicious", states=bytes(40))[97:]
    ),
    "bitmap": Case(partial(pool.decode_bitmap, size=5), POOL, form="bytes"),
    "letters": Case(partial(letters.unpack, size=5), LETTERS, form="bytes"),
    "encrypted byte of a call": Case(
        lambda wanted: CALLED.open_call(msgspec.structs.replace(CALL, wanted=wanted)), CALL.wanted, form="bytes"
    ),
    "encrypted box of a call's reply": Case(
        lambda sealed_label: CALLER.open_reply(m.CallReply(CALL_REPLY.nonce, sealed_label)),
        CALL_REPLY.sealed_label,
        form="bytes",
    ),
    "masked vector": Case(
        open_vector, msgspec.msgpack.encode(lists.MaskedVector((0.0, 1.0), bytes(4))), covers=(lists.MaskedVector,)
    ),
    "box": Case(
        lambda sealed_label: ROUND.open(sealed_label, info=BOX_INFO),
        ME.seal(ROUND.sealing_public, b"\1", info=BOX_INFO),
        form="bytes",
    ),
    "fields of a signed request": Case(read_request, text_of(REQUEST), form="bytes"),
    "fields of a signed response": Case(read_response, text_of(RESPONSE), form="bytes"),
    "configuration": Case(
        read_config, b'[data]\nname = "digits"\n[clusters]\ncount = 5\n', ConfigurationError, form="bytes"
    ),
    "line of facts.jsonl": Case(events.decode, events.encode(FACT), ConfigurationError, form="json"),
    **{
        f"line of facts.jsonl with {type(one).__name__}": Case(
            events.decode, events.encode(one), ConfigurationError, form="json"
        )
        for one in POOL_FACTS
    },
    "line of measure.jsonl": Case(row.from_line, row.to_line(ROW).encode(), ConfigurationError, form="json"),
    "guarantee.json": Case(content.from_file, SIGNED.encode(), ConfigurationError, form="json"),
    "unsigned guarantee.json": Case(content.from_file, UNSIGNED.encode(), ConfigurationError, form="json"),
    "evidence.json": Case(
        evidence_checks.from_file,
        evidence_checks.to_file(EVIDENCE).encode(),
        ConfigurationError,
        covers=(Evidence,),
        form="json",
    ),
    "what a learner process hands over": Case(
        partial(supervisor.handed_over, kind=Collected),
        msgspec.msgpack.encode(COLLECTED),
        TransportError,
        covers=(Collected, CollectedRoster, RosterReplies),
    ),
    "what a learner of updates hands over": Case(
        partial(supervisor.handed_over, kind=TrainedModel), msgspec.msgpack.encode(TRAINED), TransportError
    ),
}
