"""Limits that a peer sets on a run of updates."""

from dataclasses import dataclass, replace

from p2p_labeldp.optional.updates.protocol.manifest import OpenedFederation
from p2p_labeldp.protocol import admission
from p2p_labeldp.protocol.peer.checks.update_ledger import UpdateLedger, check_limit
from p2p_labeldp.user_io.objections import needed, unfit

MOST_LOCAL_STEPS = 100
"""Largest ``local_steps`` that a deployed peer accepts. Each step adds to any difference in time between two rows."""


def exceeds(epsilon: float, limit: float | None) -> bool:
    """Whether epsilon is above a limit, if there is one. As in the ledger, 1.1 + 2.2 does not exceed 3.3."""
    return not UpdateLedger(budget=limit).affords("", epsilon)


@dataclass(frozen=True, slots=True, kw_only=True)
class UpdatePolicy:
    """Conditions under which a peer joins a run. A field that is None sets no condition.

    Args:
        epsilon: Largest epsilon of one report, for direction and length together.
        classes: Expected label space, in order.
        features: Expected number of features.
        learner: Id of the expected learner, 32 bytes.
        budget: Largest total epsilon of all reports. The peer refuses a run in which one report costs more.
        enrolment_key: Id of the enrolment key with which the run must admit peers. Here None means that the run must
            be open to all, as for labels.
    """

    epsilon: float | None = None
    classes: tuple[str, ...] | None = None
    features: int | None = None
    learner: bytes | None = None
    budget: float | None = None
    enrolment_key: bytes | None = None

    def __post_init__(self) -> None:
        check_limit(self.epsilon, "epsilon")
        check_limit(self.budget, "budget")

    def pinned(self, *, classes: tuple[str, ...], features: int, learner: bytes) -> UpdatePolicy:
        """Returns a copy of the policy with the arguments as defaults for the fields that are None."""
        return replace(
            self,
            classes=classes if self.classes is None else self.classes,
            features=features if self.features is None else self.features,
            learner=learner if self.learner is None else self.learner,
        )

    def against(self, opened: OpenedFederation, *, study: bool) -> str | None:
        """Returns why the peer refuses a run, or None if it accepts.

        The decision does not depend on the peer's data. Nor does it depend on what the peer has spent, because a
        refusal would then show how often it was sampled. Epsilon is that of the mechanism that the peer itself built
        from the manifest.
        """
        is_local = study
        manifest = opened.manifest
        epsilon = opened.mechanism.epsilon
        expected_admission = admission.describe_admission(self.enrolment_key)
        if manifest.study != is_local:
            kinds = {True: "a local run", False: "a deployment"}
            return unfit(f"the run is {kinds[manifest.study]}, this peer belongs to {kinds[is_local]}")
        if self.learner is not None and opened.learner != self.learner:
            return unfit(f"learner {opened.learner.hex()} instead of {self.learner.hex()}")
        if self.classes is not None and manifest.classes != self.classes:
            return unfit("the classes of the run differ from those of this peer")
        if self.features is not None and len(manifest.shift) != self.features:
            return unfit(f"{len(manifest.shift)} features instead of {self.features}")
        if objection := self._against_report(epsilon):
            return objection
        if manifest.enrolment_key != self.enrolment_key:
            return unfit(f"{admission.describe_admission(manifest.enrolment_key)} instead of {expected_admission}")
        if not is_local and manifest.local_steps > MOST_LOCAL_STEPS:
            return unfit(f"{manifest.local_steps} local steps; at most {MOST_LOCAL_STEPS} are accepted")
        return None

    def _against_report(self, epsilon: float) -> str | None:
        limits = {"--max-epsilon": self.epsilon, "--max-local-epsilon": self.budget}
        least = float(f"{epsilon:.13g}")  # without the rounding error that ``exceeds`` tolerates
        needs = {option: least for option, limit in limits.items() if exceeds(epsilon, limit)}
        if not needs:
            return None
        limit = f"{self.epsilon:g}" if "--max-epsilon" in needs else f"the limit of {self.budget:g} for all reports"
        return unfit(f"epsilon {epsilon:g} of a report above {limit}", *needed(needs))
