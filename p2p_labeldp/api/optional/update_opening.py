"""``open_round`` with settings of private updates."""

from p2p_labeldp.api.learner_round import ArraySource, Lead, OpeningKind, ReadyLearner
from p2p_labeldp.api.optional.federated_model import FederatedModel
from p2p_labeldp.api.public_table import PublicTable
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.optional.updates import deployed_learner, public_run
from p2p_labeldp.optional.updates.public_rows import PublicRows
from p2p_labeldp.optional.updates.public_run import PublicRun
from p2p_labeldp.protocol.manifest import Manifest


class UpdateOpening(OpeningKind):
    """Opens a run of private updates. It has no clusters, so its plan is all that it needs."""

    def plan(self, resolved: Resolved, table: PublicTable, *, has_count: bool, signed: Clustering | None) -> PublicRun:
        public = PublicRows.of(table.reading, table.rows, (), "public rows")
        return public_run.of_public_rows(resolved, public)

    async def check(self, plan: PublicRun) -> None:
        """Does nothing, because ``plan`` has checked the settings."""

    def prepare(self, source: ArraySource, plan: PublicRun, signed: Manifest | None) -> PublicRun:
        return plan

    async def begin(self, prepared: PublicRun, ready: ReadyLearner) -> Lead:
        return _lead(prepared, ready)


async def _lead(run: PublicRun, ready: ReadyLearner) -> FederatedModel:
    setup = ready.setup
    ended = await deployed_learner.lead(run, setup, ready.stopped, say=lambda _line: None, out=ready.out)
    ready.erase_if_saved()
    classes, notes = ready.source.classes, [run.public.declaration]
    return FederatedModel.of(ended.done, classes=classes, notes=notes, keys=setup.keys, manifest=ended.manifest)
