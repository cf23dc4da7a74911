"""Keys of a simulated study, and the manifest and rosters of its rounds, as ``sites.opening`` signs them."""

from collections.abc import Mapping
from functools import cache
from typing import cast

import msgspec
import numpy as np

from p2p_labeldp.accounting import planning
from p2p_labeldp.crypto.keys import MemberKeys
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.engines.virtual import transparent_keys
from p2p_labeldp.optional.fault_search.checks.site_invariants import Row
from p2p_labeldp.optional.fault_search.studies.scenario import LEAST_SITES, PHASE_SECONDS, STUDY_SECONDS, StudyScenario
from p2p_labeldp.optional.sites.protocol.rosters import SiteRosters
from p2p_labeldp.protocol import manifest as manifests
from p2p_labeldp.protocol import roster as rosters
from p2p_labeldp.protocol.manifest import Deadlines, Manifest
from p2p_labeldp.protocol.roster import Roster
from p2p_labeldp.runtime.virtual.faults import LEARNER

FLIP_PROBABILITY = 0.25


@cache
def id_of(party: int | Row) -> bytes:
    """Returns the id of a site, a row, or another party of ``runtime.virtual.faults``."""
    return keys_of(party).peer_id


def keys_of(party: int | Row | str) -> MemberKeys:
    """Returns the keys of a site, a row, another party, or a round."""
    return cast(MemberKeys, transparent_keys(repr(party).encode()))


class SimulatedRound:
    """A round that opens at ``now``. ``states`` has the state id of each site that waits for it.

    Attributes:
        members: The rows of each cluster that has enough of them.
        sites: The sites that have a row in such a cluster.
    """

    def __init__(self, study: StudyScenario, number: int, states: Mapping[int, bytes], now: float) -> None:
        self.number = number
        self.opened_at = now
        self.keys = keys_of(f"round {number}")
        self.learner_keys = keys_of(LEARNER)
        rows = [(site, row) for site in states for row in range(len(study.clusters[site]))]
        by_cluster = {
            cluster: sorted((row for row in rows if study.clusters[row[0]][row[1]] == cluster), key=id_of)
            for cluster in (0, 1)
        }
        self.members = {cluster: members for cluster, members in by_cluster.items() if len(members) >= LEAST_SITES}
        self.sites = sorted({site for members in self.members.values() for site, _ in members})
        self.envelope = manifests.sign(self._manifest(study, now), self.learner_keys)
        self.opened = manifests.open_manifest(self.envelope, keys=self.keys, learner=self.learner_keys.peer_id)
        self.rosters = [
            Roster(
                round_id=self.opened.round_id,
                cluster=cluster,
                members=b"".join(map(id_of, members)),
                delta=planning.roster_delta(len(members)),
                holding_minimum=planning.holding_minimum(len(members), study.tolerated_loss),
                flip_probability=FLIP_PROBABILITY,
                adversary="malicious",
                states=b"".join(states[site] for site, _ in members),
            )
            for cluster, members in self.members.items()
        ]
        self._encodings: dict[int, SiteRosters] = {}

    def _manifest(self, study: StudyScenario, now: float) -> Manifest:
        centroids = np.array([[0.0], [1.0]])
        clustering = Clustering(
            mean=np.zeros(1), scale=np.ones(1), centroids=centroids, cluster_of_centroid=np.arange(2)
        )
        return Manifest(
            classes=("no", "yes"),
            clustering=clustering.to_payload(),
            target_epsilon=None,
            flip_probability=FLIP_PROBABILITY,
            tolerated_loss=study.tolerated_loss,
            minimum_size=LEAST_SITES,
            deadlines=Deadlines(
                join=PHASE_SECONDS, exchange=2 * PHASE_SECONDS, closing=3 * PHASE_SECONDS, report=STUDY_SECONDS - now
            ),
            gossip_period=1.0,
            round_key=self.keys.sealing_public,
            study=False,
            opened=now,
            nonce=study.seed.to_bytes(16, "big"),
        )

    def signed(self, encoding: int = 0) -> SiteRosters:
        """Returns the round with signed rosters. Another ``encoding`` gives the last roster other bytes."""
        if encoding not in self._encodings:
            by_cluster = {}
            for roster in self.rosters:
                fields = list(msgspec.to_builtins(roster, builtin_types=(bytes,)).items())
                turn = encoding % len(fields) if roster is self.rosters[-1] else 0
                envelope = self.learner_keys.sign(
                    rosters.KIND, msgspec.msgpack.encode(dict(fields[turn:] + fields[:turn]))
                )
                by_cluster[roster.cluster] = rosters.reopen(envelope, keys=self.keys)
            self._encodings[encoding] = SiteRosters(
                self.opened,
                by_cluster,
                site_of={id_of(row): id_of(row[0]) for members in self.members.values() for row in members},
                sealing_keys={id_of(site): keys_of(site).sealing_public for site in self.sites},
            )
        return self._encodings[encoding]
