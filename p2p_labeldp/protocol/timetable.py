"""The timetable: earlier deadlines for the rest of a round, which the learner signs once if all peers join early.

The manifest's deadlines are the latest possible ends. In a round with a ``quorum``, the learner can sign its rosters as
soon as all peers are there. When their members have accepted them, it signs a timetable. At that time no peer has
selected a member, so the timetable cannot depend on a selection. A peer without a timetable follows the manifest.

Peers whose roster is for a malicious learner take no timetable, because they call at once.
"""

import msgspec

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.errors import AuthenticationFailed, ConfigurationError, MalformedMessage
from p2p_labeldp.protocol.manifest import Deadlines, OpenedManifest
from p2p_labeldp.protocol.messages import MAX_RECORD_BYTES, Hash
from p2p_labeldp.protocol.wire import decode_payload

KIND = "timetable"
# Length of the exchange phase, in multiples of the time in which all rosters were delivered. For its roster a peer
# verifies the records of all members; in the exchange phase it sends one call, or six under the rule of 0.2.0.
EXCHANGE_TIMES = 3.0
LEAST_EXCHANGE_SECONDS = 6.0  # room for several tries of a call, and for a peer's writes to its disk
# Peers of a local run share one computer, and wait for its cores instead of the network. The factors below multiply the
# time in which the rosters were accepted. The exchange needs about half of that time with one peer in each process, and
# all of it with many peers per process. The rest is a margin for other programs.
LOCAL_EXCHANGE_TIMES = 1.5
SHORT_EXCHANGE_TIMES, SHORT_EXCHANGE_SECONDS = 3.0, 14.0  # up to this length, a larger margin costs little time
LEAST_LOCAL_EXCHANGE_SECONDS = LEAST_EXCHANGE_SECONDS
# Between loopback addresses no call is lost, so a deployment needs no room for further tries. Its peers share one disk,
# and write over four times as often in the exchange as for their rosters. Slow rosters thus restore the usual minimum.
LOOPBACK_TIMES, LEAST_LOOPBACK_SECONDS = 6.0, 2.0
_IDLE_ROSTER_SECONDS = 0.4  # part of the rosters' time that is no work: most peers take only a repeated one
EXCHANGE_SECONDS_A_MEMBER = 0.01  # CPU time of up to six calls; the learner sends each member the timetable too
REPORT_TIMES, LEAST_REPORT_SECONDS = 0.4, 0.5


class Timetable(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """Signed content of a timetable: the ends of the phases. ``ends.join`` is the time of signing."""

    round_id: Hash
    ends: Deadlines


_decoder = msgspec.msgpack.Decoder(Timetable)


def make(
    opened: OpenedManifest,
    *,
    now: float,
    delivery: float,
    keys: KeyRing,
    members: int = 0,
    acceptance: float = 0.0,
    loopback: bool = False,
) -> tuple[bytes, Deadlines] | None:
    """Signs a timetable. Returns None if it would not end every phase before the manifest does.

    Args:
        now: Seconds since the round opened.
        delivery: Seconds until every member had received its roster once.
        members: Number of members of all clusters.
        acceptance: Seconds until most members had accepted their rosters.
        loopback: Whether all members have loopback addresses.
    """
    latest = opened.manifest.deadlines
    took = max(delivery, acceptance)
    needed = max(min(SHORT_EXCHANGE_TIMES * took, SHORT_EXCHANGE_SECONDS), LOCAL_EXCHANGE_TIMES * took)
    if opened.manifest.study:
        needed = max(needed, LEAST_LOCAL_EXCHANGE_SECONDS)
    else:  # over a network never shorter than in a local run, which would otherwise predict too many reports
        least = LEAST_EXCHANGE_SECONDS
        if loopback:
            least = max(LEAST_LOOPBACK_SECONDS, min(least, LOOPBACK_TIMES * (took - _IDLE_ROSTER_SECONDS)))
        needed = max(needed, least, EXCHANGE_TIMES * delivery)
    for_all = min(EXCHANGE_SECONDS_A_MEMBER * members, latest.exchange - latest.join)
    exchange = now + max(needed, for_all)
    closing = exchange + latest.closing - latest.exchange
    report = closing + max(LEAST_REPORT_SECONDS, REPORT_TIMES * delivery)
    ends = Deadlines(join=now, exchange=exchange, closing=closing, report=report)
    if exchange >= latest.exchange or report > latest.report:
        return None
    return keys.sign(KIND, msgspec.msgpack.encode(Timetable(round_id=opened.round_id, ends=ends))), ends


def open_timetable(envelope: bytes, *, keys: KeyRing, opened: OpenedManifest) -> Deadlines:
    """Verifies a timetable of this round, signed by its learner.

    Raises:
        AuthenticationFailed: The learner did not sign it.
        MalformedMessage: It is for another round, has impossible times, or is later than the manifest.
    """
    signed = keys.verify(KIND, envelope, max_bytes=MAX_RECORD_BYTES)
    if signed.peer_id != opened.learner:
        raise AuthenticationFailed("the timetable is not signed by the learner")
    try:
        found = decode_payload(signed.payload, _decoder)
    except ConfigurationError as exc:
        raise MalformedMessage(f"the timetable has invalid deadlines: {exc}") from exc
    if found.round_id != opened.round_id:
        raise MalformedMessage("the timetable is for another round")
    ends, latest = found.ends, opened.manifest.deadlines
    if ends.exchange > latest.exchange or ends.closing > latest.closing or ends.report > latest.report:
        raise MalformedMessage("the timetable ends a phase later than the manifest does")
    return ends
