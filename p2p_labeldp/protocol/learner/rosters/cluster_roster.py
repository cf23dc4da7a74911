"""A signed roster with the data from which the learner created it."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass

from p2p_labeldp.accounting.planning import RosterPlan
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.events import Adversary, Event, Listed, Name, Signed
from p2p_labeldp.protocol import roster
from p2p_labeldp.protocol.stored_events import SignedRoster


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterRoster:
    """A signed roster, its privacy parameters (``plan``) and its members."""

    cluster: int
    envelope: bytes
    digest: bytes
    plan: RosterPlan
    members: tuple[bytes, ...]
    proofs: tuple[bytes, ...]  # of equivocation: pairs of conflicting records
    adversary: Adversary | None
    is_retired: bool = False  # see ``Roster.is_retired``

    @classmethod
    def of(cls, signed: SignedRoster, *, keys: KeyRing) -> ClusterRoster:
        """Restores a roster that the learner stored."""
        opened = roster.reopen(signed.envelope, keys=keys)
        content = opened.roster
        plan = RosterPlan(
            size=len(opened.members),
            delta=content.delta,
            holding_minimum=content.holding_minimum,
            flip_probability=content.flip_probability,
            rule=Rule.of(content.adversary),
        )
        return cls(
            cluster=signed.cluster,
            envelope=opened.envelope,
            digest=opened.digest,
            plan=plan,
            members=opened.members,
            proofs=signed.proofs,
            adversary=content.adversary,
            is_retired=content.is_retired,
        )

    def events(self, *, by: Name, at: float, name_of: Callable[[bytes], Name]) -> Iterator[Event]:
        """Returns the events about this roster: one with its parameters, then one for each member."""
        plan = self.plan
        yield Signed(
            peer=by,
            at=at,
            cluster=self.cluster,
            size=plan.size,
            flip_probability=plan.flip_probability,
            delta=plan.delta,
            holding_minimum=plan.holding_minimum,
            adversary=self.adversary,
        )
        for member in self.members:
            yield Listed(peer=name_of(member), at=at, cluster=self.cluster)
