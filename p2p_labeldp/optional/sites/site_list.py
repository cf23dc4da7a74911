"""Applications, which sites sign, and the site list, in which the coordinator (the *office*) admits them.

The list is complete, so the learner cannot choose a site's contacts. It is append-only: a later entry for a name
replaces or removes the earlier one. A party that passes the list on can withhold it, but not change it. Two lists of
which neither extends the other prove that the coordinator has equivocated.
"""

import hashlib
from dataclasses import dataclass
from functools import cached_property
from typing import Annotated

from msgspec import Meta

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.crypto.sealing import check_public
from p2p_labeldp.errors import MalformedMessage, PrivacyError
from p2p_labeldp.optional.sites import messages
from p2p_labeldp.optional.sites.invitation import Invitation
from p2p_labeldp.optional.sites.limits import MAX_ROWS, MAX_SITES
from p2p_labeldp.optional.sites.messages import Record, Small
from p2p_labeldp.optional.sites.study import Name
from p2p_labeldp.protocol.messages import Cluster, Hash, Place

MAX_ENTRIES = 4 * MAX_SITES


class ForkedList(PrivacyError):
    """The coordinator has equivocated: it has signed two conflicting site lists."""


class Application(Record, frozen=True):
    """A site's request to join a study.

    It has the site's public encryption key, its address if it has an open port, and the id and cluster of each row's
    peer.
    """

    study: Hash
    name: Name
    sealing_key: Hash
    place: Place | None
    peers: Annotated[tuple[tuple[Hash, Cluster], ...], Meta(min_length=1, max_length=MAX_ROWS)]


class Entries(Record, frozen=True):
    """Signed content of a site list: names with their signed applications. An empty application removes the site."""

    study: Hash
    entries: Annotated[tuple[tuple[Name, Small], ...], Meta(max_length=MAX_ENTRIES)]


def open_application(envelope: bytes, invitation: Invitation) -> tuple[bytes, Application]:
    """Returns the id of a site and its application. Raises ``RemoteProtocolError`` unless it fits the invitation."""
    signer, application = messages.verify(envelope, Application)
    study = invitation.study
    if application.study != invitation.digest or application.name not in study.sites:
        raise MalformedMessage("the application is for another study")
    if len(application.peers) > study.max_rows or any(
        cluster >= invitation.clustering.count for _, cluster in application.peers
    ):
        raise MalformedMessage("the application has more rows or clusters than the invitation allows")
    if signer == invitation.learner:
        raise MalformedMessage("the learner cannot be a site")
    check_public(application.sealing_key)
    return signer, application


@dataclass(frozen=True)
class SiteList:
    """Verified list of the admitted sites. Every party starts with an empty one."""

    invitation: Invitation
    envelope: bytes = b""
    entries: tuple[tuple[str, bytes], ...] = ()

    @property
    def number(self) -> int:
        """Version number of the site list, which is its number of entries."""
        return len(self.entries)

    @cached_property
    def digest(self) -> bytes:
        """Hash that identifies the study and this version of its site list."""
        return hashlib.sha256(messages.encode(Entries(self.invitation.digest, self.entries))).digest()

    @cached_property
    def applications(self) -> dict[str, bytes]:
        """Signed applications of the admitted sites, by name."""
        return {name: envelope for name, envelope in dict(self.entries).items() if envelope}

    @cached_property
    def sites(self) -> dict[bytes, Application]:
        """Admitted sites by id, in an order that is the same for all parties."""
        return dict(open_application(envelope, self.invitation) for envelope in self.applications.values())

    @cached_property
    def site_of(self) -> dict[bytes, bytes]:
        """Maps the id of each peer to the id of its site."""
        return {peer: site for site, application in self.sites.items() for peer, _ in application.peers}

    def names(self, ids: set[bytes] | frozenset[bytes]) -> str:
        """Returns the names of these sites as text."""
        return ", ".join(sorted(self.sites[site].name for site in ids))

    def version(self, number: int) -> SiteList:
        """Returns the site list with only its first ``number`` entries. A shortened list has no signature."""
        return self if number == self.number else SiteList(self.invitation, b"", self.entries[:number])

    def extended(self, name: str, application: bytes, office: Keys) -> SiteList:
        """Returns the site list with one more entry, signed by the coordinator."""
        return self.newest(messages.sign(Entries(self.invitation.digest, (*self.entries, (name, application))), office))

    def newest(self, envelope: bytes) -> SiteList:
        """Returns the list in ``envelope`` if it is newer, otherwise this list. ``envelope`` can be empty.

        Raises:
            RemoteProtocolError: The coordinator did not sign the list for this study, or its content is invalid.
            ForkedList: Neither list extends the other.
        """
        if envelope in (b"", self.envelope):
            return self
        signer, listed = messages.verify(envelope, Entries)
        if signer != self.invitation.office or listed.study != self.invitation.digest:
            raise MalformedMessage("the office did not sign this site list for this study")
        if any(ours != theirs for ours, theirs in zip(self.entries, listed.entries, strict=False)):
            raise ForkedList("the office has signed two site lists that contradict each other")
        if len(listed.entries) <= self.number:
            return self
        new = SiteList(self.invitation, envelope, listed.entries)
        sites = new.sites.values()
        if [site.name for site in sites] != list(new.applications):
            raise MalformedMessage("a site is listed twice, or under a wrong name")
        if len(new.site_of) != sum(len(site.peers) for site in sites):
            raise MalformedMessage("a peer is listed twice")
        return new
