"""Reports, which bring the learner its training examples, and the receipts with which it confirms them.

A report joins two things from different peers: the features of the reporting peer, and the flipped label of the member
that this peer selected. The reporting peer must not read that label, and the learner must not learn where it came from.
So a report has two layers of encryption (HPKE), both for the learner's key of this round. If peer A has selected C:

    C seals    its flipped label              for this round, this roster and A    (``answer_info``)
    A seals    its features and C's result    for this round, this roster and A    (``report_info``)

``make`` adds the outer layer, and ``open_report`` removes both. The right column is the *context* of a layer: the
learner can open the layer only if it names the same context. So B cannot report a label that was sealed for A, and
a report cannot be used in another round. C appears in neither context, so the learner does not find out who sealed
the label.

Peer A cannot check what C has sealed, and any peer can be malicious. So ``open_report`` checks that the label is one of
the round's classes, and that the features cannot break the training.

A *receipt* is the learner's signature on the round, the roster, the reporting peer and the hash of the report. With it,
a peer can prove that the learner accepted its report.

A *box* is a sealed label. A field or argument ``roster`` holds the digest of the roster, as in the messages; only
``make`` takes the roster itself.
"""

import hashlib
import math
from dataclasses import dataclass, field
from typing import Annotated

import msgspec
from msgspec import Meta

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.crypto.sealing import box_info
from p2p_labeldp.errors import AuthenticationFailed, MalformedMessage
from p2p_labeldp.events import Name
from p2p_labeldp.protocol.messages import MAX_RECORD_BYTES, Hash, Report
from p2p_labeldp.protocol.roster import OpenedRoster
from p2p_labeldp.protocol.wire import decode_payload

RECEIPT_KIND = "receipt"
MAX_FEATURES = 100_000  # in one report; a table (`user_tables.files.records`) and a study (`sites.limits`) allow fewer
LARGEST_FEATURE = 1e150  # as in clustering: squares stay finite, so that one report cannot break the training


class ReportContent(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """Sealed content of a report. ``box`` is the sealed label of the selected member, as the peer received it."""

    features: Annotated[tuple[float, ...], Meta(max_length=MAX_FEATURES)]
    box: Annotated[bytes, Meta(max_length=256)]


class ReceiptContent(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """Signed content of a receipt: the learner has accepted the report with this digest."""

    round_id: Hash
    roster: Hash  # its digest
    reporter: Hash
    report: Hash  # its digest


_content_decoder = msgspec.msgpack.Decoder(ReportContent)
_receipt_decoder = msgspec.msgpack.Decoder(ReceiptContent)


@dataclass(frozen=True, slots=True)
class AcceptedReport:
    """One example for the training. ``open_report`` gives features and label, and the learner adds the other fields.

    Args:
        peer: Name of the reporting peer in events.
        ordinal: Its index in a local run; 0 in a deployment.
        label: Flipped label of an unknown member.
        reporter: Id of the reporting peer. Comparisons ignore it, because each engine has its own kind of keys.
    """

    peer: Name = ""
    ordinal: int = 0
    cluster: int = 0
    features: tuple[float, ...] = ()
    label: int = 0
    reporter: bytes = field(default=b"", compare=False)


def answer_info(round_id: bytes, roster: bytes, asker: bytes) -> bytes:
    """Returns the HPKE context (``info``) for encrypting a flipped label: purpose, round, roster and requesting peer.

    ``roster`` is the roster's digest. The context omits the answering peer, to hide from the learner whose label it
    opens.
    """
    return box_info("answer", round_id, roster, asker)


def report_info(round_id: bytes, roster: bytes, reporter: bytes) -> bytes:
    """Returns the HPKE context (``info``) that binds an encrypted report to its round, roster digest and sender."""
    return box_info("report", round_id, roster, reporter)


def make(features: tuple[float, ...], box: bytes, *, roster: OpenedRoster, keys: KeyRing, round_key: bytes) -> Report:
    """Encrypts a peer's features and the sealed label that it received (``box``) for the learner."""
    round_id = roster.round_id
    plaintext = msgspec.msgpack.encode(ReportContent(features, box))
    info = report_info(round_id, roster.digest, keys.peer_id)
    sealed = keys.seal(round_key, plaintext, info=info)
    return Report(round_id, roster.digest, sealed)


def open_report(report: Report, reporter: bytes, *, keys: KeyRing, dimension: int, num_classes: int) -> AcceptedReport:
    """Decrypts a report and the label in it with the learner's key for this round.

    Raises:
        AuthenticationFailed: The report cannot be decrypted, or was sealed for another reporter, round or roster.
        MalformedMessage: The content does not fit the features or classes of this round.
    """
    outer_info = report_info(report.round_id, report.roster, reporter)
    plaintext = _open_field("Report.sealed", report.sealed, outer_info, keys)
    content = decode_payload(plaintext, _content_decoder)
    check_features(content.features, dimension)

    inner_info = answer_info(report.round_id, report.roster, reporter)
    label = _open_field("ReportContent.box", content.box, inner_info, keys)
    if len(label) != 1:
        raise MalformedMessage(f"ReportContent.box holds {len(label)} bytes; a label has one")
    if label[0] >= num_classes:
        raise MalformedMessage("the sealed label is not in the label space")
    return AcceptedReport(features=content.features, label=label[0])


def _open_field(name: str, sealed: bytes, info: bytes, keys: KeyRing) -> bytes:
    try:
        return keys.open(sealed, info=info)
    except AuthenticationFailed as exc:
        raise AuthenticationFailed(f"{name} does not open with the round's key and the info of this sender") from exc


def check_features(features: tuple[float, ...], dimension: int) -> None:
    """Raises ``MalformedMessage`` unless there are ``dimension`` features, each within ``LARGEST_FEATURE`` of 0."""
    requirement = f"{dimension} finite features below {LARGEST_FEATURE} are needed"
    if len(features) != dimension:
        raise MalformedMessage(f"{requirement}, but there are {len(features)}")
    if not all(math.isfinite(feature) and abs(feature) < LARGEST_FEATURE for feature in features):
        raise MalformedMessage(f"{requirement}, but one is larger or not a number")


def digest(report: Report) -> bytes:
    """Returns the digest that identifies a report in its receipt."""
    return hashlib.sha256(report.sealed).digest()


def sign_receipt(report: Report, reporter: bytes, *, keys: KeyRing) -> bytes:
    """Signs the receipt for a report."""
    content = ReceiptContent(report.round_id, report.roster, reporter, digest(report))
    return keys.sign(RECEIPT_KIND, msgspec.msgpack.encode(content))


def check_receipt(receipt: bytes, report: Report, *, keys: KeyRing, learner: bytes) -> None:
    """Checks that the learner has signed ``receipt`` for this report of this peer.

    Raises:
        AuthenticationFailed: The receipt has another signer, or is for another report.
    """
    signer, content = open_receipt(receipt, keys=keys)
    expected = ReceiptContent(report.round_id, report.roster, keys.peer_id, digest(report))
    if signer != learner or content != expected:
        raise AuthenticationFailed("the receipt is for another report or from another learner")


def open_receipt(receipt: bytes, *, keys: KeyRing) -> tuple[bytes, ReceiptContent]:
    """Returns the id of a receipt's signer, and its content.

    Raises:
        AuthenticationFailed: The signature is invalid.
        MalformedMessage: The data is not a receipt.
    """
    signed = keys.verify(RECEIPT_KIND, receipt, max_bytes=MAX_RECORD_BYTES)
    return signed.peer_id, decode_payload(signed.payload, _receipt_decoder)


def receipted(receipt: bytes, *, keys: KeyRing) -> bytes:
    """Returns the digest of the report that a receipt confirms.

    Unlike ``check_receipt``, it accepts any signer. It raises the errors of ``open_receipt``.
    """
    _, content = open_receipt(receipt, keys=keys)
    return content.report
