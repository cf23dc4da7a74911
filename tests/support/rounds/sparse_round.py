"""A round with mail to which fewer peers come than its learner expects."""

from p2p_labeldp.data.labels import Example
from p2p_labeldp.runtime.address import MERGEABLE, Address
from support.rounds.mail_round import MailRound


class SparseRound(MailRound):
    """Peer i is in the cluster ``homes[i]``, a digit. The ``old`` peers have the address that version 0.6.0 gives."""

    def __init__(self, homes, *, old=(), **terms):
        self.homes = homes
        self.old = old
        super().__init__(len(homes), **{"clusters": 5, "quorum": 100, "minimum_size": 4} | terms)

    def address(self, peer):
        if peer in self.old or peer >= self.without_port:
            return super().address(peer)
        return Address(self.ids[peer], *MERGEABLE)

    def setup(self, peer, **changes):
        example = Example(features=(float(self.homes[peer]),), label=self.labels[peer])
        return super().setup(peer, example=example, **changes)

    def restart_learner(self):
        self.network.kill(self.ids[None])
        self.start(None)
        return self

    @property
    def roster_homes(self):
        """The clusters of the members of each roster that is large enough, such as ``["0011", "2233"]``."""
        rosters = (roster.members for roster in self.learner.rosters.values())
        usable = (members for members in rosters if len(members) >= self.terms.minimum_size)
        return sorted("".join(sorted(self.homes[self.numbers[member]] for member in members)) for members in usable)
