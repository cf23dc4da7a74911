"""Messages that only the studies of earlier invitations send. ``sites.messages`` has the others, and decodes all.

request     reply           between
GetPeers    Peers           site -> site
Carry       Data            site -> site or learner, with a message of one of its peers
Cast        Decision        site -> site or learner
"""

from typing import Annotated

from msgspec import Meta

from p2p_labeldp.protocol.messages import Cluster, Hash, RecordBytes
from p2p_labeldp.sites.limits import MAX_ROWS, MAX_SITES
from p2p_labeldp.sites.record import Record


class Cast(Record, frozen=True):
    """A site's signed vote on whether to send the reports of a round."""

    vote: RecordBytes


class Decision(Record, frozen=True):
    """The signed votes of a round so far."""

    votes: Annotated[tuple[RecordBytes, ...], Meta(max_length=MAX_SITES)]


class Carry(Record, frozen=True):
    """Wraps a peer's message to another peer or the learner, with the ids of sender and recipient."""

    sender: Hash
    recipient: Hash
    body: bytes


class GetPeers(Record, frozen=True):
    """Requests the records of a site's peers in a round."""

    round_id: Hash


class Peers(Record, frozen=True):
    """Reply to ``GetPeers``: the cluster and the signed record of each peer of the site."""

    records: Annotated[tuple[tuple[Cluster, RecordBytes], ...], Meta(max_length=MAX_ROWS)]
