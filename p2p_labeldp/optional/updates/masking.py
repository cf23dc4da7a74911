"""Plans the noise of updates with secure aggregation, and states their guarantees."""

import math

import msgspec

from p2p_labeldp.accounting import gaussian_shares
from p2p_labeldp.accounting.dp_sgd.subsampled_gaussian import LEAST_DELTA
from p2p_labeldp.config import Config, Updates
from p2p_labeldp.engines import table
from p2p_labeldp.errors import ConfigurationError, renaming_field
from p2p_labeldp.mechanisms.masked_counts import MAX_GROUP, Group
from p2p_labeldp.optional.updates.accounting.epsilon import PlannedRounds
from p2p_labeldp.optional.updates.mechanisms.masked_average import GRID, MaskedAverage
from p2p_labeldp.optional.updates.result import Central, Masks
from p2p_labeldp.user_io.remedies import with_options

MAX_DIMENSION = 1 << 16  # then a typical coordinate is four steps of the grid; smaller ones would be truncated to 0


def refuse_masks(config: Config) -> None:
    """Raises ``ConfigurationError`` for ``updates.masked``, which is a simulation with a seed and saves no model."""
    if config.updates.masked:
        raise ConfigurationError(
            "is only simulated on built-in data sets, and saves no model; leave it out", field="updates.masked"
        )


def checked(chosen: Updates, *, engine: str, peers: int, dimension: int) -> Updates:
    """Checks the settings for masked updates, and returns a copy that is adjusted for planning the noise.

    The clipping norm ``projection`` becomes ``max_radius``. Epsilon and delta are reduced by a small margin, because
    the peers add discrete noise and the accountant assumes continuous noise.
    """
    if table.named(engine).has_processes or (table.named(engine).has_peers and peers > MAX_GROUP):
        engines = with_options("use {}, or {}", "--engine population", "--engine virtual")
        raise ConfigurationError(
            "not supported with this engine and number of peers; " + engines + f" for up to {MAX_GROUP} peers",
            field="updates.masked",
        )
    if dimension > MAX_DIMENSION:
        raise ConfigurationError(
            f"{chosen.model} has {dimension} parameters; updates.masked allows at most {MAX_DIMENSION}",
            field="updates.model",
        )
    slack = _discrete_noise_slack(chosen, dimension)
    if (delta := chosen.delta * math.exp(-slack)) < LEAST_DELTA:
        raise ConfigurationError(f"{chosen.delta:g} given; updates.masked needs a larger delta", field="updates.delta")
    epsilon = chosen.central_epsilon - 2 * slack
    return msgspec.structs.replace(chosen, projection=chosen.max_radius, delta=delta, central_epsilon=epsilon)


def average_of(config: Config, planned: PlannedRounds, *, dimension: int, sigma: float) -> MaskedAverage:
    """Returns a masked average in which the honest peers' noise protects as well as Gaussian noise of ``sigma``."""
    keys = {key: f"mechanism.{key}" for key in ("tolerated_loss", "colluding_share")}
    with renaming_field(keys | {"epsilon": "updates.central_epsilon", "members": "data.peers"}):
        group = Group(planned.population, config.mechanism.tolerated_loss, config.mechanism.colluding_share)
        needed = GRID * sigma * planned.expected_cohort / planned.projection
        return MaskedAverage(
            dimension=dimension,
            radius=planned.projection,
            expected_cohort=planned.expected_cohort,
            group=group.for_peers() if group.size <= MAX_GROUP else group,
            share_variance=gaussian_shares.variance_for(needed, honest=group.honest),
        )


def guarantees(central: Central, average: MaskedAverage, chosen: Updates) -> tuple[Central, Masks]:
    """Returns the central guarantee and the guarantees against colluding peers. The central epsilon is raised by a
    small margin, because the peers' noise is discrete."""
    epsilon_with_all = gaussian_shares.epsilon(
        chosen.delta,
        squared_norm=chosen.rounds * GRID**2,
        honest=1,
        share_variance=average.share_variance,
        numbers=chosen.rounds * average.dimension,
    )
    group = average.group
    epsilon = central.epsilon + 2 * _discrete_noise_slack(chosen, average.dimension)
    masks = Masks(
        colluders=group.colluders,
        minimum=group.minimum,
        share_variance=average.share_variance,
        epsilon_with_all=epsilon_with_all,
    )
    return msgspec.structs.replace(central, epsilon=epsilon, epsilon_changed_row=None), masks


def _discrete_noise_slack(chosen: Updates, dimension: int) -> float:
    return chosen.rounds * dimension * gaussian_shares.SLACK
