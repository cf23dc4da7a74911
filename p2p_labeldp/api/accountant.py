"""``Accountant``: adds up the privacy loss of all releases of the same labels."""

from __future__ import annotations

import os
import reprlib
import threading
from collections.abc import Callable, Hashable, Iterable, Sequence
from functools import partial
from numbers import Real
from typing import TYPE_CHECKING, Any, overload

import msgspec
import numpy as np
import numpy.typing as npt

from p2p_labeldp._version import __version__
from p2p_labeldp.accounting import library, planning, targets
from p2p_labeldp.accounting.ledger import dp_events, sum_of_releases
from p2p_labeldp.accounting.ledger.history import AnyRelease, History, Period
from p2p_labeldp.accounting.ledger.label_rounds import LabelRounds, Members
from p2p_labeldp.accounting.ledger.releases import (
    EVERYBODY,
    LEARNER,
    NoisySteps,
    PureRelease,
    UpdateRounds,
    colluders_of,
)
from p2p_labeldp.accounting.ranges import check_count, check_delta, check_target
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.accounting.rule_arguments import resolve_rule_and_loss
from p2p_labeldp.accounting.views import RESAMPLE
from p2p_labeldp.api.arguments import own_errors
from p2p_labeldp.api.common_arguments import one_value
from p2p_labeldp.config.tolerated_loss import warn_of_wasted_noise
from p2p_labeldp.errors import BudgetExhausted, ConfigurationError, LabelDPError, PrivacyError
from p2p_labeldp.events import Adversary
from p2p_labeldp.results.adversaries import rule_of, weakest
from p2p_labeldp.results.rounding import digits_up, places_up
from p2p_labeldp.user_io.plain_values import plain_arguments
from p2p_labeldp.user_io.tabular import frame_of
from p2p_labeldp.user_io.wording import counted

if TYPE_CHECKING:
    import pandas as pd
    from dp_accounting.pld.privacy_loss_distribution import PrivacyLossDistribution

type Floats = npt.NDArray[np.float64]
USUAL_DELTA = 1e-5
"""Delta at which epsilon is shown if no release has clusters, whose size would give the default 1/s^2."""
LARGEST_SHOWN = 10.0
"""Largest epsilon on the axis of a plot."""
ALL_ANSWER = "Rule: all members answer. Real peers can be missing, so a round among them needs more flips."
_PLANNED = "The flips are those of a real round against a {} learner. No member was missing, which can lower epsilon."


class Accountant:
    """Adds up the privacy loss of several releases of the same labels.

    Neighbouring data sets differ in one label. Each adversary has an account of its own, chosen by ``view``:
    ``learner`` (alone), ``learner+1`` (with one member; other numbers are possible), ``learner+all`` (with all members)
    and ``models`` (sees published models only). All releases count as releases of the same labels unless ``peers`` says
    whose labels they are. With ``peers``, each label is charged only for the releases that include it. An id is a
    whole number, a text or a tuple of these, and ids are compared by value, so 7, 7.0 and "007" are the same person.

    An accountant is shared, never copied: ``sklearn.base.clone`` and ``copy`` return the same object. Another process
    can only get a copy. The original would miss what that copy records, so recording there raises ``PrivacyError``.
    To go on with an account later, save it with ``to_json`` and load it with ``from_json``.

    The total is never too small, but for some combinations of releases it is only an upper bound:

    - One round with two classes is exact, except in very large clusters. So are several rounds that share their flipped
      labels, because they count as one round with more reports.
    - Rounds with new flips or with more than two classes, DP-SGD and the models of private updates are combined
      numerically by their privacy loss distributions, which gives an upper bound. Its grid of epsilons adds up to
      about 0.5 %. For private updates, the central epsilon is that of a changed row.
    - Repeated releases with delta = 0, such as the reports of private updates, are each replaced by randomized response
      with the same epsilon. That reveals at least as much, and so gives an upper bound too.
    - For releases about different people, the total is the largest of their costs. It is exact if each of them is.
    - If people were in many different sets of releases, only the costliest are added up in full. A coarser grid bounds
      the others, which adds at most 2 %.

    If there is no method for a total, the accountant raises ``UnsupportedComposition``. One such case is a round that
    reuses the flipped labels of an earlier round, but has different clusters.

    ``compose`` and ``to_event`` exchange releases with the library dp-accounting, as objects of its class ``DpEvent``.
    That library has no event for a round of labels, so export an account with such a round by ``to_pld``.

    Args:
        budget: Largest epsilon against the learner, and its delta. A release beyond it raises ``BudgetExhausted``.

    Raises:
        ConfigurationError: Here and in each method: a value is out of range, or an adversary is unknown.

    Example:
        >>> from p2p_labeldp import Accountant
        >>> spent = Accountant(budget=(3.0, 1e-5))
        >>> spent.labels(cluster_size=25, epsilon=0.5, adversary="malicious")
        >>> spent.labels(cluster_size=25, epsilon=0.5, adversary="malicious")
        >>> round(spent.epsilon(1e-5), 2)
        1.14
    """

    @plain_arguments
    def __init__(self, *, budget: tuple[float, float] | None = None) -> None:
        if budget is not None:
            if _numbers(budget, "budget").shape != (2,):
                raise ConfigurationError(
                    f"{budget} given; (epsilon, delta) is needed, (2.0, 1e-5) for example", field="budget"
                )
            budget = check_target(budget[0], "budget"), check_delta(budget[1], "budget")
        self._budget = budget
        self._history = History()
        self._seeded = False
        self._is_total_wanted = True
        self._process: int | None = os.getpid()  # the only process that can record; None in an unpickled copy
        self._lock = threading.RLock()

    @own_errors
    def labels(
        self,
        *,
        cluster_size: int | Sequence[int],
        epsilon: float | None = None,
        flip: float | None = None,
        flip_probability: float | None = None,
        num_classes: int = 2,
        tolerated_loss: float | None = None,
        rounds: int = 1,
        fresh: bool = True,
        peers: Iterable[Hashable] | None = None,
        adversary: Adversary | None = None,
        rule: Rule | str | None = None,
    ) -> None:
        """Records rounds in which peers exchange flipped labels.

        Args:
            cluster_size: Size of the cluster, or of each of several disjoint clusters.
            epsilon: Target against the learner at delta = 1/s^2 for cluster size s. It sets the flip probability.
            flip: The flip probability, in place of ``epsilon``.
            flip_probability: Another name of ``flip``.
            num_classes: Number of classes.
            tolerated_loss: Fraction of members that may fail to answer. Default: 0.25 (``malicious``) or 0.05.
            rounds: Number of rounds that report the same flipped labels.
            fresh: Whether new flips were drawn. False adds rounds to the last release of labels.
            peers: Ids of the labels' owners. Default: the same owners in all releases.
            adversary: ``malicious`` or ``curious`` for a real round, in place of the rule of that name.
            rule: The threat model, a ``Rule``. Without it and without ``adversary``, the rule is ``all_answer``, or
                ``curious`` if a tolerated loss is given. The numbers of ``all_answer`` do not hold for a real round.

        Raises:
            UnsupportedComposition: Flips are reused, but not those of the last release of labels.
        """
        flip_probability = one_value(flip=flip, flip_probability=flip_probability)
        if (epsilon is None) == (flip_probability is None):
            raise ConfigurationError("exactly one of the two is needed", field="epsilon, flip_probability")
        rule, tolerated_loss = resolve_rule_and_loss(rule, adversary, tolerated_loss)
        warn_of_wasted_noise(tolerated_loss, rule.adversary)
        if isinstance(cluster_size, str):
            raise ConfigurationError(f"{cluster_size[:80]!r} given; a number or a list is needed", field="cluster_size")
        clusters = []
        for stated_size in cluster_size if isinstance(cluster_size, Iterable) else [cluster_size]:
            size = check_count(stated_size, "cluster_size")
            holding = None if tolerated_loss is None else planning.holding_minimum(size, tolerated_loss)
            flip = flip_probability
            if epsilon is not None:
                flip = targets.plan(
                    targets.Targets(epsilon=epsilon),
                    cluster_size=size,
                    num_classes=num_classes,
                    tolerated_loss=tolerated_loss,
                    rule=rule,
                ).flip_probability
            assert flip is not None
            clusters.append(
                Members(size=size, flip_probability=flip, holding_minimum=holding, adversary=rule.adversary)
            )
        release = LabelRounds(clusters=tuple(clusters), num_classes=num_classes, rounds=rounds, target_epsilon=epsilon)
        if fresh:
            self.record(release, peers=peers)
        elif peers is not None:
            raise ConfigurationError(
                "given with fresh=False, which reuses the peers of the last release; leave this argument out",
                field="peers",
            )
        else:
            self._change(lambda history: history.with_same_flips(release))

    @own_errors
    def dp_sgd(
        self,
        *,
        noise_multiplier: float,
        sampling_probability: float,
        steps: int,
        peers: Iterable[Hashable] | None = None,
    ) -> None:
        """Records a model that a trusted trainer made from the true labels by DP-SGD.

        Args:
            noise_multiplier: Standard deviation of the noise, divided by the clipping norm.
            sampling_probability: Probability with which each example is in a batch.
            steps: Number of batches.
            peers: Ids of the labels' owners. Default: the same owners in all releases.
        """
        release = NoisySteps(noise_multiplier=noise_multiplier, sampling_probability=sampling_probability, steps=steps)
        self.record(release, peers=peers)

    @own_errors
    def updates(
        self,
        *,
        noise_multiplier: float,
        sampling_probability: float,
        rounds: int,
        report_epsilon: float,
        reports: int | None = None,
        peers: Iterable[Hashable] | None = None,
    ) -> None:
        """Records rounds of private model updates, as ``federate`` runs them.

        Args:
            noise_multiplier: Standard deviation of the noise on the sum of reports, divided by their largest norm.
            sampling_probability: Probability with which each peer takes part in a round.
            rounds: Number of rounds.
            report_epsilon: Local epsilon of one report, direction and magnitude together.
            reports: Largest number of reports of a peer. Default: one in each round.
            peers: Ids of the labels' owners. Default: the same owners in all releases.
        """
        models = NoisySteps(noise_multiplier=noise_multiplier, sampling_probability=sampling_probability, steps=rounds)
        reports = rounds if reports is None else reports
        self.record(UpdateRounds(models=models, report_epsilon=report_epsilon, reports=reports), peers=peers)

    @plain_arguments
    def compose(self, event: Any, count: int = 1) -> None:
        """Records a ``DpEvent`` of dp-accounting.

        Args:
            event: A Gaussian, Laplace or RandomizedResponse event, PoissonSampled of a Gaussian one, or a Composed or
                SelfComposed event of these. Noise multipliers have the same meaning as in dp-accounting. The
                neighbouring relation is its ``REPLACE_ONE``: one example is exchanged for another.
            count: Number of times that the event is composed.

        Raises:
            UnsupportedComposition: The event has another type.
        """
        self.record(*dp_events.releases_of(event, count))

    def record(self, *releases: AnyRelease, peers: Iterable[Hashable] | None = None, seeded: bool = False) -> None:
        """Records releases of the same labels, all of them or none.

        Args:
            releases: Descriptions of the releases, such as ``LabelRounds`` or ``NoisySteps``.
            peers: Ids of the labels' owners. Default: the same owners in all releases.
            seeded: Whether the random values come from a known seed.
        """
        self._change(lambda history: history.with_releases(releases, peers), seeded=seeded)

    @overload
    def epsilon(self, delta: float | None = None, *, view: str = LEARNER) -> float: ...
    @overload
    def epsilon(self, delta: Sequence[float] | Floats, *, view: str = LEARNER) -> Floats: ...
    @plain_arguments
    def epsilon(self, delta: float | Sequence[float] | Floats | None = None, *, view: str = LEARNER) -> float | Floats:
        """Returns the epsilon of all releases together, at one delta or at several.

        Args:
            delta: One delta or an array of deltas, at least 0 and below 1. Default: 1/s^2 of the smallest cluster;
                required if no labels were released in clusters.
            view: The adversary: ``learner``, ``learner+N`` (with N members), ``learner+all`` or ``models``.
        """
        at = self._history.default_delta if delta is None else delta
        if at is None:
            raise ConfigurationError("missing; a number above 0 and below 1 is needed, 1e-5 for example", field="delta")
        colluders_of(view)
        return _each(at, "delta", partial(self._history.epsilons, view))

    @overload
    def delta(self, epsilon: float, *, view: str = LEARNER) -> float: ...
    @overload
    def delta(self, epsilon: Sequence[float] | Floats, *, view: str = LEARNER) -> Floats: ...
    @plain_arguments
    def delta(self, epsilon: float | Sequence[float] | Floats, *, view: str = LEARNER) -> float | Floats:
        """Returns the delta of all releases together, at one epsilon or at several.

        Args:
            epsilon: One epsilon or an array of epsilons, at least 0.
            view: The adversary: ``learner``, ``learner+N`` (with N members), ``learner+all`` or ``models``.
        """
        colluders_of(view)
        return _each(epsilon, "epsilon", partial(self._history.deltas, view))

    @property
    def parts(self) -> tuple[AnyRelease, ...]:
        """All recorded releases, oldest first."""
        return self._history.releases

    @property
    def kind(self) -> str:
        """``exact`` if epsilon against the learner is exact, else ``bound``; ``claimed`` with a user's mechanism."""
        if _claims(self.parts):
            return "claimed"
        history = self._history
        is_exact = history.most_releases <= 1 and all(release.is_exact(LEARNER) for release in history.largest_counts)
        return "exact" if is_exact else "bound"

    def frame(self) -> pd.DataFrame:
        """Returns a data frame with a row for each release: what it was, and its own epsilon against the learner."""
        delta = self._shown_delta()
        return frame_of(
            {
                "release": release.describe(),
                "epsilon": release.epsilon(LEARNER, delta),
                "delta": delta,
                "local_epsilon": release.epsilon(EVERYBODY, 0.0),
                "kind": _kind_of_epsilon(release),
            }
            for release in self.parts
        )

    @plain_arguments
    def plot(self, *, views: Sequence[str] = (LEARNER, EVERYBODY), ax: Any = None) -> Any:
        """Plots delta against epsilon for each adversary, on Matplotlib's axes ``ax`` or new ones, and returns them."""
        from p2p_labeldp.reports import profile_plot

        largest = max(self.epsilon(USUAL_DELTA, view=view) for view in views)
        epsilons = np.linspace(0.0, min(max(1.0, largest), LARGEST_SHOWN), 50)
        deltas = {view: self.delta(epsilons, view=view).tolist() for view in views}
        return profile_plot.privacy_profiles(epsilons.tolist(), deltas, axes=ax)

    def to_pld(self, *, view: str = LEARNER) -> PrivacyLossDistribution:
        """Returns the privacy loss distribution of all releases, to compose with others in dp-accounting.

        Raises:
            UnsupportedComposition: Nothing was released.
        """
        return sum_of_releases.exported(self._history.largest_counts, view)

    def to_event(self) -> Any:
        """The releases as a ``ComposedDpEvent`` of dp-accounting, for neighbours that differ by ``REPLACE_ONE``.

        Raises:
            UnsupportedComposition: dp-accounting has no event for a release; use ``to_pld``.
        """
        return dp_events.event_of(self._history.largest_counts)

    def to_json(self) -> str:
        """Returns the releases and the budget, without any label or peer id."""
        history = self._history
        *earlier, last = history.periods or [((),)]
        saved = SavedAccount(
            version=__version__,
            releases=history.releases,
            together=last,
            seeded=self._seeded,
            budget=self._budget,
            earlier=tuple(earlier),
        )
        return saved.to_json()

    @classmethod
    def from_json(cls, text: str | bytes) -> Accountant:
        """Restores an account that ``to_json`` saved.

        Peer ids are not saved, because anybody with the text could then test who took part. So each later release is
        charged to the worst of the earlier labels, even if it is about other people.
        """
        saved = SavedAccount.from_json(text)
        accountant = cls(budget=saved.budget)
        accountant._history = History.restored(saved.releases, (*saved.earlier, saved.together))
        accountant._seeded = saved.seeded
        return accountant

    def __repr__(self) -> str:
        if not self.parts:
            return "Accountant: nothing was released"
        count = len(self.parts)
        most = self._history.most_releases
        text = f"Accountant: {counted(count, 'release')}"
        if most < count:
            text += f", each label in at most {most}"
        delta = self._shown_delta()
        text += f"; epsilon {places_up(self.epsilon(delta))} at delta {digits_up(delta)} against the learner"
        if any(isinstance(release, PureRelease) and release.curator for release in self.parts):
            text += "; no local epsilon: a trusted curator sees the true labels"
        else:
            text += f"; local epsilon {places_up(self.epsilon(0.0, view=EVERYBODY))}"
        text += conditions_of_rounds(self.parts)
        text += "".join(f"\nEpsilon is {claim}." for claim in _claims(self.parts))
        text += about_known_seed(self)
        if is_of_other_process(self):
            text += "\nThis copy from another process records nothing."
        return text

    def _shown_delta(self) -> float:
        """Returns the delta at which a summary states epsilon. It is 0 if all releases are pure."""
        if all(isinstance(release, PureRelease) for release in self.parts):
            return 0.0
        return self._history.default_delta or USUAL_DELTA

    def __sklearn_clone__(self) -> Accountant:
        return self

    def __copy__(self) -> Accountant:
        return self

    def __deepcopy__(self, _memo: dict[int, Any]) -> Accountant:
        return self

    def __reduce__(self) -> tuple[Callable[[str], Accountant], tuple[str]]:
        return _copied, (self.to_json(),)

    def _change(self, changed: Callable[[History], History], *, seeded: bool = False) -> None:
        """Applies ``changed`` to the history of releases. Raises instead if the result would exceed the budget."""
        if is_of_other_process(self):
            raise PrivacyError(
                "this accountant is a copy in another process, and the original would miss its releases; use n_jobs=1,"
                " joblib.parallel_config('threading'), or a new Accountant()"
            )
        with self._lock:
            history = changed(self._history)
            if self._is_total_wanted and not library.is_installed() and history.most_releases > 1:
                library.require()  # now, because its user would otherwise learn this only after the release
            if self._budget is not None:
                largest, delta = self._budget
                if claims := _claims(history.releases):
                    raise BudgetExhausted(f"epsilon is {claims[0]}, so it fits no budget; nothing was released")
                if (spent := history.epsilons(LEARNER, [delta])[0]) > largest:
                    raise BudgetExhausted(
                        f"epsilon would be {spent:.4g} at delta {delta:g}, above the budget of {largest:g}; nothing was"
                        " released"
                    )
            self._history = history
            self._seeded |= seeded


def unrequested_accountant() -> Accountant:
    """Returns an account that the user has not asked for. It goes on recording even if it cannot compute a total."""
    accountant = Accountant()
    accountant._is_total_wanted = False
    return accountant


def is_of_other_process(accountant: Accountant) -> bool:
    """Returns whether it is a copy of another process's account, and so records nothing."""
    return accountant._process != os.getpid()


def about_known_seed(accountant: Accountant) -> str:
    """Returns a line, with a line break before it, if a release was not private because of its seed, or ``""``."""
    line = "\nNot private: a release used a known seed. Epsilon is that of the same release without a seed."
    return line if accountant._seeded else ""


def distinct_clusters(clusters: Iterable[Members]) -> tuple[Members, ...]:
    """Returns the clusters of a release, smallest first. Equal clusters have equal guarantees, so one of them stays."""
    return tuple(sorted(set(clusters), key=lambda members: members.size))


def _claims(releases: Iterable[AnyRelease]) -> list[str]:
    return sorted({release.claim for release in releases if isinstance(release, PureRelease) and release.claim})


def _kind_of_epsilon(release: AnyRelease) -> str:
    """Returns how a release's epsilon against the learner is known: ``claimed``, ``exact`` or ``bound``."""
    if _claims([release]):
        return "claimed"
    return "exact" if release.is_exact(LEARNER) else "bound"


def _copied(text: str) -> Accountant:
    """Restores a pickled or copied accountant. Stored pickles refer to this function, so its name must stay."""
    accountant = Accountant.from_json(text)
    accountant._process = None
    return accountant


def _numbers(values: object, name: str) -> Floats:
    array = np.asarray(values, dtype=object)
    if not all(isinstance(value, Real) and not isinstance(value, bool) for value in array.flat):
        raise ConfigurationError(f"{reprlib.repr(values)} given; all values must be numbers", field=name)
    return array.astype(np.float64)


def _each(values: object, name: str, of: Callable[[list[float]], Floats]) -> float | Floats:
    """Applies ``of`` to a number, or to all elements of an array at once."""
    numbers = _numbers(values, name)
    results = of(numbers.ravel().tolist())
    return results.reshape(numbers.shape) if numbers.ndim else float(results[0])


class SavedAccount(msgspec.Struct, frozen=True, kw_only=True):
    """The state of an ``Accountant`` as it is saved in JSON. It contains no labels and no peer ids."""

    version: str
    """Version of the package that wrote it."""
    releases: tuple[AnyRelease, ...]
    """All releases, oldest first."""
    together: Period
    """Sets of releases that contain the same label, as indices into ``releases``."""
    seeded: bool
    """Whether random values of a release came from a known seed."""
    budget: tuple[float, float] | None = None
    """Largest epsilon, and its delta."""
    earlier: tuple[Period, ...] = ()
    """Like ``together``, for each earlier period. A label can be in one set of each."""

    def to_json(self) -> str:
        return msgspec.json.encode(self, enc_hook=lambda numpy_number: numpy_number.item()).decode()

    @classmethod
    def from_json(cls, text: str | bytes) -> SavedAccount:
        """Parses a saved account. Raises ``ConfigurationError`` if it is malformed or inconsistent."""
        try:
            saved = msgspec.json.decode(text, type=cls)
        except (msgspec.MsgspecError, LabelDPError) as exc:
            raise ConfigurationError(f"not the JSON of an Accountant: {exc}", field="text") from exc
        periods = (*saved.earlier, saved.together)
        counted = {index for period in periods for subset in period for index in subset}
        if not all(periods) or counted != set(range(len(saved.releases))):
            raise ConfigurationError(
                "not the JSON of an Accountant: its list of releases does not match its field 'together'", field="text"
            )
        return saved


def conditions_of_rounds(releases: Iterable[AnyRelease]) -> str:
    """Returns a line, with a line break before it, that has the weakest rule of all rounds of resampling, or ``""``."""
    rounds = [release for release in releases if isinstance(release, LabelRounds) and release.exchange == RESAMPLE]
    clusters = [members for release in rounds for members in release.clusters]
    if all(members.holding_minimum is None for members in clusters):
        if clusters and all(members.pool for members in clusters):
            return f"\n{_PLANNED.format(weakest(*(members.adversary for members in clusters)))}"
        return f"\n{ALL_ANSWER}" if clusters else ""
    # A cluster in which all members answer has a proof too, but not against a learner that breaks the protocol.
    return f"\n{rule_of(*('curious' if one.holding_minimum is None else one.adversary for one in clusters))}"
