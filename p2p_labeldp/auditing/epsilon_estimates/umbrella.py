"""Measures epsilon of binary resampling with a confidence interval, by umbrella sampling over its random draws.

At delta = 1/s^2 the best attack uses an event that plain rounds hardly ever show. Here Markov chains over the draws
prefer such events by a known factor, and each state is weighted by the inverse (Torrie and Valleau, 1977).

1. Replays with other labels show the flip rates, and whether one member has more influence than the others.
2. A pilot learns the factors and fixes one attack: the best on correct resampling, unless the data contradict it.
3. New steps measure the attack's probabilities P and Q on two neighbouring data sets: epsilon = ln((P - delta) / Q).

The mechanism is a black box. Formulas only choose where to look; P and Q come from its outputs. The interval is
Student's, over independent groups of chains. It is asymptotic and assumes that the chains mix. Its lower end bounds the
true epsilon. Its upper end bounds only this attack, which is the best one if the mechanism is correct.

If only a part of the roster is in the pool, the mechanism gets the labels of the pool, and some members abstain. The
score of ``pools`` then takes the place of the number of reports with one label.
"""

import math
from collections.abc import Callable
from dataclasses import dataclass
from itertools import batched
from typing import Any

import numpy as np
import scipy  # loads its slow parts at their first use

from p2p_labeldp.auditing.conformance import SIGNIFICANCE
from p2p_labeldp.auditing.distinguisher import Direction, TailEvent, expected_attack, ones_distribution
from p2p_labeldp.auditing.epsilon_estimates.estimate import UMBRELLA_SAMPLING, EpsilonEstimate, NoInterval, NoUpperEnd
from p2p_labeldp.auditing.epsilon_estimates.tape import Tape
from p2p_labeldp.auditing.mechanism import AuditedMechanism
from p2p_labeldp.auditing.observations import UNSEEN, Array, Reals
from p2p_labeldp.auditing.pools import PoolAttack, expected_pool_attack
from p2p_labeldp.errors import ConfigurationError, check_integer

STEPS = 300_000
"""Default number of steps of all chains together in the final run. The pilot adds a quarter."""
_LEAST_STEPS = 20_000  # a shorter pilot does not reach the tails
_LARGEST_SIZE = 20_000  # members; the default steps then take minutes
_GROUPS = 32  # independent groups of chains; their spread gives the standard error
_BURN_IN = 800  # steps of each chain before the final run; 100 made epsilon 2 % too small
_PILOT = (200, 100, 50, 25, 6)  # each stage has this fraction of the steps, and reaches further into both tails
_CLEARLY = 5  # standard errors
_BATCH = 64  # steps of each chain whose states are added up together


def check_steps(steps: int) -> int:
    """Returns ``steps`` if it is 0, which turns umbrella sampling off, or large enough for an interval."""
    if 0 < check_integer(steps, "steps", least=0, most=10**9) < _LEAST_STEPS:
        raise ConfigurationError(f"{steps} given; it must be at least {_LEAST_STEPS}, or 0 for none", field="steps")
    return steps


def by_umbrella_sampling(
    mechanism: AuditedMechanism,
    *,
    cluster_size: int,
    delta: float,
    confidence: float,
    steps: int,
    rng: np.random.Generator,
    progress: Callable[[str], None] = lambda text: None,
    pool: int | None = None,
) -> EpsilonEstimate:
    """Returns epsilon of the best attack found on a mechanism with two classes.

    Args:
        mechanism: The code to measure. All its randomness must come from the generator that it gets.
        steps: Length of the final run. Four times as many halve the interval.
        progress: Gets the state of the work as text, very often.
        pool: Number of members in the pool, if not all are. The mechanism's output for an abstention is ``UNSEEN``.

    Raises:
        NoInterval: An assumption does not hold, or the steps were too few.
    """
    if not check_steps(steps):
        raise NoInterval("umbrella sampling is turned off by 0 steps")
    if cluster_size > _LARGEST_SIZE or delta == 0:
        raise NoInterval(f"umbrella sampling needs a delta above 0 and at most {_LARGEST_SIZE:,} members")
    members = pool or cluster_size
    rates, suspect = _find_weak_spots(mechanism, members, rng, reporting=members / cluster_size)
    attacks = []
    for common, rate in rates.items():
        expected, distributions, scored = _expected_attack_on_resampling(cluster_size, pool, rate, delta)
        chains = _Chains(mechanism, members, common, expected.ones, suspect, steps, rng, progress, scored)
        attacks.append(
            _choose_attack(chains, expected, _ramp_width(distributions, expected, delta, steps), delta, steps)
        )
    attack = max(attacks, key=lambda candidate: candidate.pilot_epsilon)
    attack.chains.walk(attack.boost, _BURN_IN * len(attack.chains.rows), "preparing")
    probabilities = attack.chains.walk(attack.boost, steps, "attacking")
    epsilon, error = (float(values[attack.event]) for values in _losses(probabilities, delta, attack.ramp))
    if error == math.inf:
        raise NoInterval("too few chains reached the event on both data sets; more steps can help")
    margin, wide_margin = (
        -float(scipy.special.stdtrit(_GROUPS - 1, p)) * error for p in ((1 - confidence) / 2, SIGNIFICANCE)
    )
    return EpsilonEstimate(
        epsilon_measured=max(0.0, epsilon),
        epsilon_measured_low=max(0.0, epsilon - margin),
        epsilon_measured_high=max(0.0, epsilon + margin),
        method=UMBRELLA_SAMPLING,
        attack=str(attack),
        certain=max(0.0, epsilon - wide_margin),
    )


def _expected_attack_on_resampling(
    size: int, pool: int | None, rate: float, delta: float
) -> tuple[TailEvent, Reals, PoolAttack | None]:
    """Returns the best event on correct resampling, its count's distribution on both data sets, and a pool's score."""
    if pool is not None:
        attack = expected_pool_attack(cluster_size=size, pool=pool, flip_probability=rate, delta=delta)
        return attack.event, attack.distributions, attack
    event = expected_attack(cluster_size=size, flip_probability=rate, delta=delta)
    pair = [ones_distribution(cluster_size=size, ones=event.ones + more, flip_probability=rate) for more in range(2)]
    return event, np.array(pair), None


def _find_weak_spots(
    mechanism: AuditedMechanism, size: int, rng: np.random.Generator, *, reporting: float
) -> tuple[dict[int, float], int | None]:
    """Returns each label's flip rate, only that of 0 if both are alike, and a member of outstanding influence, if any.

    Runs with the same draws, and the bits of the members' numbers as labels, show whose label each report holds.
    ``reporting`` is the share of members that do not abstain.
    """
    rows = max(512, min(2**16, 2**20 // size))
    tape = Tape(mechanism, rows, rng)
    members = np.arange(size)

    def run(labels: Array, output: int = 1) -> Any:
        return (tape.run(np.tile(labels.astype(np.uint8), (1, rows, 1)))[0] == output).astype(np.int16)

    zeros = run(members * 0)
    ones = run(members * 0 + 1)
    if not np.array_equal(zeros, run(members * 0)):
        raise NoInterval("the mechanism has another source of randomness than rng")
    origin = sum(((run(members >> bit & 1) ^ zeros) << bit for bit in range((size - 1).bit_length())), 0 * zeros)
    influence = np.bincount(origin.ravel(), (ones - zeros).ravel(), size)[:size] / rows
    stands_out = influence.max() - np.median(influence) > _CLEARLY * math.sqrt(2 / rows)
    abstained = run(members * 0 + 1, UNSEEN) if reporting < 1 else 0
    flips = np.array([zeros.mean(1), 1 - (ones + abstained).mean(1)]) / reporting
    if not flips.any(1).all():
        raise NoUpperEnd(f"a label never flipped in {rows * size:,} reports; epsilon can be infinite")
    differ = abs((flips[0] - flips[1]).mean()) > _CLEARLY * (flips[0] - flips[1]).std() / math.sqrt(rows) + 1e-12
    rates = {label: min(float(flips[label].mean()), 0.5) for label in range(1 + differ)}
    return rates, int(influence.argmax()) if stands_out else None


class _Chains:
    """Metropolis chains over the mechanism's draws and the victim. Each state runs on both neighbouring data sets.

    The victim has the common label in the first data set and the rare one in the second. A count is the number of
    reports with the rare label. A state with the counts (T, T') is visited boost[T] + boost[T'] times as often as by
    chance, and is weighted by the inverse. So every positive ``boost`` gives the same limit, with another variance.
    """

    def __init__(
        self,
        mechanism: AuditedMechanism,
        size: int,
        common: int,
        others: int,
        suspect: int | None,
        steps: int,
        rng: np.random.Generator,
        progress: Callable[[str], None],
        scored: PoolAttack | None,
    ) -> None:
        self.scored = scored
        self.size = size
        self.rare = 1 - common
        self.others = others
        self.suspect = suspect

        # Small clusters get more chains, which share the cost of a call. Each needs steps enough to repay its burn-in.
        self.rows = np.arange(_GROUPS * max(1, min(4, 512 // size, 4 * steps // STEPS)))
        members = np.roll(np.arange(size), -(suspect or 0))
        self._victims = members[: size - others if suspect is None else 1]
        self._labels = np.full((2, len(self.rows), size), common, dtype=np.uint8)
        self._labels[:, :, members[size - others :]] = self.rare

        self._tape = Tape(mechanism, len(self.rows), rng)
        self._rng = rng
        self._progress = progress
        self._state = self._observe(rng.choice(self._victims, len(self.rows)))

    def walk(self, boost: Reals, steps: int, stage: str) -> Reals:
        """Returns probabilities, shape (group, data set, whether the victim reports the rare label, count)."""
        weights = np.zeros((_GROUPS, 2, 2, self.size + 1))
        rows = len(self.rows)
        # Where each chain's part of the weights begins, for both data sets. Flat indices are several times faster.
        first_cells = np.ravel_multi_index((self.rows % _GROUPS, np.arange(2)[:, None], 0, 0), weights.shape)
        for batch in batched(range(-(-steps // rows)), _BATCH, strict=False):
            states = np.empty((len(batch), 2, *self._state.shape), dtype=np.int64)
            boosts = np.empty((len(batch), rows))
            for place, step in enumerate(batch):
                self._progress(f"{stage}, {100 * step * rows // steps} %")
                states[place, 0] = self._state  # it counts beside the proposal, whichever is kept (waste recycling)
                states[place, 1], boosts[place] = self._step(boost, keeps_victims=step % 4 == 0)
            cells = first_cells + states[:, :, 2:4] * (self.size + 1) + states[:, :, :2]
            np.add.at(weights.ravel(), cells.ravel(), np.tile(1 / boosts, 4).ravel())
        return np.asarray(weights / weights[:, 0].sum() * _GROUPS)

    def _step(self, boost: Reals, *, keeps_victims: bool) -> tuple[Array, Reals]:
        """Moves each chain once. Returns the proposed states, and their boosts added to those of the earlier ones."""
        rows = len(self.rows)
        self._tape.redraw(0.5 / math.log(max(self.size, 2)))
        victims = self._victims[self._rng.integers(len(self._victims), size=rows)]
        proposed = self._observe(self._state[4] if keeps_victims else victims)
        old_boost = boost[self._state[0]] + boost[self._state[1]]
        new_boost = boost[proposed[0]] + boost[proposed[1]]
        rejected = self._rng.random(rows) * old_boost > new_boost
        self._tape.undo(rejected)
        self._state = np.where(rejected, self._state, proposed)
        return proposed, old_boost + new_boost

    def _observe(self, victims: Array) -> Array:
        """Returns five rows: the count on each data set, the victim's own report on each, and the victim."""
        labels = self._labels.copy()
        labels[1, self.rows, victims] = self.rare
        outputs = self._tape.run(labels)
        rare = outputs == self.rare
        counts = rare.view(np.uint8).sum(2, dtype=np.uint16)  # several times faster than with 64 bits
        if self.scored is not None:
            counts = self.scored.scores(counts, (outputs != UNSEEN).view(np.uint8).sum(2, dtype=np.uint16))
        return np.concatenate([counts, rare[:, self.rows, victims], victims[None]])


@dataclass(frozen=True, slots=True, kw_only=True)
class _Attack:
    """An event, as an index into ``_losses``; the factors that make it common; and its epsilon in the pilot."""

    chains: _Chains
    event: tuple[int, ...]
    ramp: int
    boost: Reals
    pilot_epsilon: float

    def __str__(self) -> str:
        upper, condition, threshold = self.event
        rare = self.chains.rare
        suspect = self.chains.suspect
        victim = "a random member" if suspect is None else f"member {suspect}"
        others = f"{self.chains.others or 'none'} of the others with label {rare}"
        own = ("", f", and its own is {1 - rare}", f", and its own is {rare}")[condition]
        shifted = "" if self.chains.scored is None else " (adjusted to the number of reports)"
        return (
            f"the label of {victim} changes, {others};"
            f" event: at {'least' if upper else 'most'} {threshold}{shifted} of the reports are {rare}{own}"
        )


def _choose_attack(chains: _Chains, expected: TailEvent, ramp: int, delta: float, steps: int) -> _Attack:
    """Chooses the attack. Its steps are not used again, because the best of many noisy values is too large."""
    boost = np.ones(chains.size + 1)
    for fraction in _PILOT:
        probabilities = chains.walk(boost, steps // fraction, "finding an attack")
        tails = _tails(probabilities.sum((0, 1, 2)) / (2 * _GROUPS))
        rarity = np.minimum(*tails)
        boost = 1 / np.maximum(rarity, max(rarity[rarity > 0].min(), 4 * delta))
    event: tuple[int, ...] = (int(expected.direction is Direction.REMOVE), 0, expected.threshold)
    epsilon, error = _losses(probabilities, delta, ramp)
    pilot_epsilon = expected.expected_epsilon_lower
    if not (epsilon - _CLEARLY * error).max() <= pilot_epsilon <= epsilon[event] + _CLEARLY * error[event]:
        event = tuple(map(int, np.unravel_index(np.argmax(epsilon - 3 * error), epsilon.shape)))
        pilot_epsilon = epsilon[event]
    tail = tails[event[0]]
    edge = max(tail[event[2]], delta)
    boost = edge / np.maximum(tail, edge)
    boost *= 1 + 5 * np.minimum(1, 1.5 * boost) ** 2  # about half of the steps are spent at the threshold or beyond
    return _Attack(chains=chains, event=event, ramp=ramp, boost=boost, pilot_epsilon=pilot_epsilon)


def _ramp_width(distributions: Reals, expected: TailEvent, delta: float, steps: int) -> int:
    """Returns over how many counts the threshold is spread. This lowers the variance, but also epsilon.

    On correct resampling the loss is at most 0.3 % at the default steps, which is a fifth of a standard error.
    """
    upper = expected.direction is Direction.REMOVE
    size = distributions.shape[1] - 1
    tails = _tails(distributions[::-1] if upper else distributions)[upper]
    minimum_epsilon = expected.expected_epsilon_lower * (1 - 0.003 * math.sqrt(STEPS / steps))
    threshold = expected.threshold
    for half in range(1, min(threshold, size - threshold) + 1):
        p, q = tails[:, threshold - half : threshold + half + 1].mean(1)
        if p - delta < math.exp(minimum_epsilon) * q:
            return 2 * half - 1
    return 1


def _tails(histogram: Reals) -> tuple[Reals, Reals]:
    """Returns the lower and the upper tail sums along the last axis."""
    return np.cumsum(histogram, -1), np.cumsum(histogram[..., ::-1], -1)[..., ::-1]


def _losses(seen: Reals, delta: float, ramp: int) -> tuple[Reals, Reals]:
    """Returns epsilon and its standard error for each event, shape (lower or upper tail, condition, threshold).

    The condition on the victim's own report is: none, the common label, the rare label. The threshold is random, and
    uniform over ``ramp`` counts. The error is infinite if few groups saw the event.
    """
    low, high = _tails(np.concatenate([seen.sum(2, keepdims=True), seen], 2))
    p, q = (np.stack([low[:, side], high[:, 1 - side]], 1) for side in (0, 1))
    p, q = (scipy.ndimage.convolve1d(tail, np.ones(ramp) / ramp, mode="nearest") for tail in (p, q))
    excess = p - delta * seen[:, 0].sum((1, 2))[:, None, None, None]
    if ((q.sum(0) == 0) & (excess.mean(0) > excess.std(0))).any():
        raise NoUpperEnd("an event that is more likely than delta occurs on one data set only; epsilon can be infinite")
    with np.errstate(all="ignore"):
        epsilon = np.log(excess.mean(0) / q.mean(0))
        error = (excess / excess.mean(0) - q / q.mean(0)).std(0, ddof=1) / math.sqrt(_GROUPS)  # the delta method
        usable = np.isfinite(epsilon) & (q.sum(0) ** 2 / (q**2).sum(0) >= _GROUPS / 4)
    return np.where(usable, epsilon, 0), np.where(usable, error, np.inf)
