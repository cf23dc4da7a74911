"""``federate``: trains a model in rounds of private updates."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from p2p_labeldp import config as configs
from p2p_labeldp.accounting.ledger.releases import MaskedSums, NoisySteps, PureRelease, UpdateRounds
from p2p_labeldp.api.accountant import Accountant
from p2p_labeldp.api.arguments import overrides_of, own_errors
from p2p_labeldp.api.frames import Tabular
from p2p_labeldp.reports.rounding import digits_up, places_up
from p2p_labeldp.updates import experiment
from p2p_labeldp.updates.mechanisms.masked_average import GRID
from p2p_labeldp.updates.result import FederatedResult


@dataclass(frozen=True, slots=True, kw_only=True, repr=False)
class Federated(Tabular):
    """Result of rounds of private updates. ``frame()`` has a row for each adversary.

    Args:
        result: Accuracy and guarantees, as the command prints them.
        accountant: Privacy cost of the rounds, for data sets that differ in one label. The central guarantee in
            ``result`` is for data sets that differ by one peer.
        warnings: Warnings about settings that harm accuracy or privacy.
    """

    result: FederatedResult
    accountant: Accountant
    warnings: tuple[str, ...]

    def _rows(self) -> list[dict[str, Any]]:
        central, local = self.result.central, self.result.local
        models = {"epsilon": central.epsilon, "delta": central.delta, "method": central.method}
        learner = models if local is None else {"epsilon": local.epsilon, "delta": 0.0, "method": "sum of the reports"}
        return [{"view": "models", **models}, {"view": "learner", **learner}]

    def __repr__(self) -> str:
        central, local, accuracy = self.result.central, self.result.local or self.result.central, self.result.accuracy
        return (
            f"accuracy {accuracy.private:.3f} after {self.result.rounds} rounds, {accuracy.non_private:.3f} without"
            f" privacy\nepsilon {places_up(central.epsilon)} at delta {digits_up(central.delta)} against those who see"
            f" the models, {places_up(local.epsilon)} against the learner\nNo privacy: the random values come from seed"
            f" {self.result.seed}."
        )


@own_errors
def federate(
    *,
    data: str = "updates",
    engine: str = "population",
    seed: int = 0,
    settings: Mapping[str, Any] | None = None,
) -> Federated:
    """Trains a model in rounds of private updates, and states what they guarantee.

    Args:
        data: A configuration, by its name or path.
        engine: ``population`` (arrays), ``virtual`` (an in-memory network) or ``processes``.
        seed: Seed of all random choices.
        settings: Values of the configuration by their keys: ``{"updates.rounds": 10}``.

    Raises:
        ConfigurationError: A value is out of range, or a key is unknown.
    """
    prepared = experiment.prepare(configs.load(data, overrides_of(settings)), engine=engine, seed=seed)
    done = experiment.conclude(prepared, experiment.play(prepared))
    accountant = Accountant()
    if (masked := prepared.masked) is not None:
        sums = MaskedSums.of(
            masked.group,
            share_variance=masked.share_variance,
            norm=GRID,
            numbers=masked.dimension,
            sampling=prepared.planned.sampling_rate,
            rounds=done.rounds,
        )
        accountant.record(sums, seeded=True)
    elif (local := done.local) is not None and local.participations:
        noise, epsilon, reports = done.central.noise_multiplier, local.epsilon_report, local.participations
        if noise > 0:
            models = NoisySteps(
                noise_multiplier=noise, sampling_probability=prepared.planned.sampling_rate, steps=done.rounds
            )
            accountant.record(UpdateRounds(models=models, report_epsilon=epsilon, reports=reports), seeded=True)
        else:  # only the noise in the reports protects against readers of the models
            accountant.record(PureRelease(mechanism="updates", level=epsilon, times=reports), seeded=True)
    return Federated(result=done, accountant=accountant, warnings=tuple(prepared.warnings))
