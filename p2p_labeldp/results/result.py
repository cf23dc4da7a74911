"""The result of a run.

It has the settings (configuration hash, seed, versions), the peers' outcomes, the guarantees, the model's accuracy and
the costs. Scripts rely on the names of its fields. In JSON, infinity is the string ``"inf"``, and NaN is refused.

A run's directory holds

- ``result.json``: the result, written last, so that it shows that the run is complete
- ``facts.jsonl``: the events, one per line (``events.decode`` reads one)
- ``noisy.csv``: the mechanism's output, one row per report, as ``noisy_table`` writes it. Training on it, however
  often, costs no further privacy
- ``README.txt``: explains these files to someone without this package
- ``config.json``: the configuration, every default written out; its SHA-256 is the result's ``config_hash``
- what ``statement`` adds: ``guarantee.json``, and ``evidence.json`` where there is any
"""

import json
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import msgspec
import numpy as np
import numpy.typing as npt

from p2p_labeldp.config import Conditions
from p2p_labeldp.data.column_roles import ColumnRoles
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Adversary, Ended, Event, Name, Outcome
from p2p_labeldp.mechanisms.kinds import RESAMPLING, MethodCode
from p2p_labeldp.results import json_text
from p2p_labeldp.results.class_shares import ClassShare, ValueShares
from p2p_labeldp.results.effects import Effects
from p2p_labeldp.results.gossip_spread import GossipResult
from p2p_labeldp.results.turnout import Turnout
from p2p_labeldp.results.verdict import Verdict
from p2p_labeldp.user_io.brief_repr import brief_repr


class ClusterResult(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """Guarantee for the members of one cluster.

    Example:
        >>> from p2p_labeldp import load, run
        >>> result = run(load("breast-cancer"), engine="population", seed=0).result
        >>> largest = max(result.clusters, key=lambda cluster: cluster.size)
        >>> largest.flip_probability == min(cluster.flip_probability for cluster in result.clusters)
        True
    """

    id: int
    """Number of the cluster."""
    size: int
    """Number of members in the cluster's roster, s."""
    flip_probability: float | None
    """Probability that a member's label was flipped; null if the mechanism has no single such number."""
    epsilon: float
    """Upper bound against the learner alone at ``delta``; infinite without privacy. In resampling,
    ``results.adversaries`` says when it holds."""
    delta: float
    """1/s^2 if members exchange labels, the configured value for masked feature sums, otherwise 0."""
    local_epsilon: float
    """Upper bound against the learner with all other members; ln((1 - f)(K - 1)/f) for flipped labels. It holds at
    delta = 0, except for masked feature sums. Infinite if a curator sees the labels."""
    adversary: Adversary | None = None
    """The learner against which the rule of the cluster's roster protects. Left out if the cluster agrees on no pool,
    as with mechanisms other than resampling."""


class ViewResult(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """Guarantee against one adversary, in the worst cluster.

    Example:
        >>> from p2p_labeldp import load, run
        >>> result = run(load("breast-cancer"), engine="population", seed=0).result
        >>> result.views[0].view, round(result.views[0].epsilon, 2)
        ('learner', 1.0)
    """

    view: str
    """``learner`` (alone), ``learner+T`` (with T colluding members), ``learner+all`` (with all others), ``mates``
    (members without the learner) or ``curator``."""
    epsilon: float
    """Upper bound at ``delta``; infinite without privacy."""
    delta: float
    """Delta of the guarantee. In resampling, it includes the probability that a colluder selects the protected peer.
    """
    method: str
    """Method of calculation, in words. With ``bound``, the exact epsilon may be smaller."""
    method_code: MethodCode | None = None
    """The method for programs: ``exact``, ``bound``, ``local`` (the peer's own flip), ``own_noise`` (its share of a
    sum's noise), ``encryption``, ``trusted``, ``unchanged`` (no privacy) or ``claimed`` (by a user's mechanism). Left
    out in signed statements."""
    epsilon_at_learner_delta: float | None = None
    """Upper bound at the delta of ``learner``. Compare adversaries by this number, as the printed tables do. Left out
    in signed statements, and in results that were saved without it."""


class Accuracy(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True, repr_omit_defaults=True):
    """Share of held-out rows whose label a model predicts, with its baselines.

    Example:
        >>> from p2p_labeldp import load, run
        >>> accuracy = run(load("breast-cancer"), engine="population", seed=0).result.accuracy
        >>> accuracy.held_out, accuracy.private > accuracy.majority
        (114, True)
    """

    private: float | None
    """Accuracy of the model trained on the reports; null without reports or held-out rows, or if ``untested``. With
    ``epsilon``, it is an estimate from noisy counts."""
    non_private: float | None
    """Accuracy of the same model trained on true labels; null without a seed or held-out rows."""
    majority: float | None
    """Accuracy of always predicting the most frequent class of the held-out rows; null if ``non_private`` is."""
    held_out: int | None = None
    """Number of held-out rows."""
    auc: float | None = None
    """AUC of the model trained on the reports, not rounded. Only a seeded run that is judged by its AUC has it."""
    auc_non_private: float | None = None
    """AUC of the same model trained on true labels, in such a run."""
    epsilon: float | None = None
    """Guarantee of each held-out label, at delta = 0, for ``private`` and the whole verdict together. It equals the
    epsilon against the learner. Left out if the figures are exact, as with a seed or without privacy."""
    interval: tuple[float, float] | None = None
    """95 % confidence interval of ``private``, which allows for the noise; left out like ``epsilon``."""
    untested: str = ""
    """Why the held-out rows have not tested a model that was trained; otherwise left out."""


class LearnerResult(msgspec.Struct, frozen=True, kw_only=True):
    """How the model of a run was trained.

    Example:
        >>> from p2p_labeldp import load, run
        >>> learner = run(load("breast-cancer"), engine="population", seed=0).result.learner
        >>> learner.method, learner.model, learner.converged
        ('plain', 'logistic_regression', True)
    """

    method: str
    """The ``learner.method`` that was used, also if none was given: ``plain``, ``means``, ``risk`` or ``corrected``."""
    model: str
    """The classifier, as in ``learner.model``."""
    fitted_to: str
    """What the classifier was fitted to, in words. This depends on the method, the classifier and the mechanism."""
    converged: bool
    """False if a solver stopped early. The fit reads only the mechanism's output, so this reveals nothing more."""
    baseline_converged: bool | None = None
    """The same for the model behind ``accuracy.non_private``, and null whenever that is null: it reads true labels."""


class ReportedLabel(msgspec.Struct, frozen=True, kw_only=True):
    """One report: its sender, and the flipped label of a random member."""

    peer: int | str
    cluster: int
    label: int


# Keys of ``ConditionsResult.remedy``
MAIL = "exchange.mail"
PATIENCE = "exchange.patience"
TOLERATED_LOSS = "mechanism.tolerated_loss"


class ConditionsResult(msgspec.Struct, frozen=True, kw_only=True):
    """The settings of ``[conditions]``, and their effects. No number depends on a label."""

    message_loss: float
    delay: float
    leaving: float
    outage_share: float = 0.0
    outage_seconds: float = Conditions().outage_seconds
    regions: int = 1
    region_delay: float = 0.0
    without_port: float = 0.0
    left: int
    """Number of peers that left."""
    reports: int
    """Number of reports that the learner has."""
    missing: dict[str, int] | None = None
    """Number of peers that stayed although the learner has no report of them, by reason; null if not recorded."""
    spent_without_report: dict[str, int]
    """Number of peers that spent their label although the learner has no report of them, by reason."""
    lost_clusters: list[int]
    """Ids of the clusters without any report."""
    tolerated_loss_needed: float | None
    """Smallest tolerated loss, in hundredths, that would have saved all lost clusters; null if there is none. If
    messages are lost or late, it only describes the pools of this round, and a round with that value can get others."""
    outside_proof: bool = False
    """Whether these conditions can make calls between members fail in a round against a curious learner. The proof of
    its epsilon assumes that they succeed, so only the local epsilon is proved for such a round."""
    tolerated_loss: float | None = None
    """The round's ``mechanism.tolerated_loss``; null if not recorded."""
    remedy: dict[str, int | float | str] = {}
    """Settings, by their keys, that together would probably save reports if messages are lost or late; empty if none is
    known to help."""

    @property
    def settings(self) -> Conditions:
        """The settings without their effects."""
        return Conditions(**{name: getattr(self, name) for name in Conditions.__struct_fields__})


class Result(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """Summary of one run, as saved in ``result.json``.

    Example:
        >>> from p2p_labeldp import load, run
        >>> result = run(load("breast-cancer"), engine="population", seed=0).result
        >>> result.peers, result.complete, result.seed
        (455, True, 0)
    """

    peers: int
    """Number of peers."""
    outcomes: dict[str, int]
    """Number of peers with each outcome that occurred. A real learner knows only those of ``Turnout``. If no cluster
    has the rule of an agreed pool, as in masked sums, it counts every member without a report as ``unreachable``."""
    clusters: list[ClusterResult]
    """Clusters with a roster, ordered by id."""
    views: list[ViewResult]
    """Weakest guarantee against each adversary; empty if there was no roster."""
    accuracy: Accuracy
    """Accuracy of the private model and the baselines."""
    seconds: dict[str, float]
    """How long each phase took, and ``total``, which is always real time. A phase ends when the last cluster has
    finished it: ``join`` with the rosters, ``exchange`` with the pools, ``closing`` when the reports are sent, and
    ``report`` when all peers are done. On the virtual engine, these four are in simulated seconds. A real learner gives
    only ``total``."""
    messages: int | None
    """Requests and replies that the peers sent; null where there are none. A real learner counts only its own, and
    gives null after a restart, which loses the count."""
    bytes: int | None
    """Size of these messages; null without a real network, or if ``messages`` is."""
    config_hash: str
    """SHA-256 of the configuration. A key that a later version adds changes it only if the key is not at its
    default."""
    seed: int | None
    """Seed of all random choices, or null. Anyone who knows it can compute every flip."""
    versions: dict[str, str]
    """Versions of this package, Python and the libraries."""
    complete: bool = True
    """False if the round was stopped early. The result then covers the reports that had arrived."""
    unverified: bool = False
    """Whether the data differ from the published data set; left out if false."""
    reports: list[ReportedLabel] | None = None
    """All reports, ordered by peer; only with ``output.reports``."""
    notes: list[str] = []
    """How a user's table was read, with warnings. No note depends on which row has which label."""
    verdict: Verdict | None = None
    """Whether the private model is of any use; left out if none was trained."""
    groups: list[ClusterResult] = []
    """Rosters of peers that added up masked counts; otherwise left out. ``clusters`` then has the summed members."""
    sums: list[list[int]] = []
    """Noisy count of each class, in the order of ``clusters``; only with masked counts."""
    clock: str | None = None
    """``simulated`` or ``real`` for a local run on the engine ``processes``; otherwise left out. Events have the times
    of this clock, but ``seconds`` is real time."""
    conditions: ConditionsResult | None = None
    """The conditions of the network and their effects, if any is set or the engine is virtual; otherwise left out. In
    Python, ``result.conditions.settings.affect_round`` says whether the network had any fault."""
    rule: str = ""
    """Sentences that name the weakest rule of the clusters, and say when epsilon holds and whether that is proved. Left
    out for mechanisms other than resampling."""
    turnout: Turnout | None = None
    """Why reports are missing, which clusters were lost and how many labels may be spent; only from a real learner."""
    gossip: GossipResult | None = None
    """How many peers knew their whole cluster when the rosters were signed. Left out if no peers gossiped, and by a
    real learner that was restarted after it had signed the rosters, because it does not store this figure."""
    learner: LearnerResult | None = None
    """How the model was trained; left out if none was trained."""
    open_to_all: bool | None = None
    """Whether a real learner could let anyone join, and so add members of its own. It is false if the round needed
    enrolments by another key. Left out for simulations and studies."""
    mechanism: str | None = None
    """The ``mechanism.kind``, or ``permute`` for a trusted shuffler."""
    plain_notes: dict[str, str] | None = None
    """The words of the report page for each of the ``notes`` that names an option."""
    shares: list[ClassShare] = []
    """The share of each class among the members of ``pools``; only after resampling, a shuffler, ``uniform_rr`` or
    ``masked_counts``."""
    question: str = ""
    """The private question, which is the name of the label; only from a real learner that was given one."""
    peer_processes: int | None = None
    """Number of processes in which the peers ran, on the engine ``processes``; otherwise left out. The learner has a
    process of its own."""
    round_seconds: float | None = None
    """Time from the opening of the round to its last accepted report, on the round's own clock. That clock is simulated
    on the virtual engine, and where ``clock`` says so. Left out if no message was sent or no report came."""
    pools: list[int] = []
    """Number of members whose labels count in ``shares``, in the order of ``clusters``; 0 without a report."""
    shares_by_value: list[ValueShares] = []
    """The shares for each value of a column with up to 21 values that no cluster mixes, and for up to 100 groups."""
    separation: dict[str, float] = {}
    """For each column of a user's table, the share of its variance given the other columns that lies between the
    clusters of the reports. Below 0.4, the model can miss or reverse the column's effect. Only after resampling or
    masked counts with several clusters."""
    columns: ColumnRoles | None = None
    """Which columns of a user's table are public, and which are not. Left out for other data."""
    end_seconds: float | None = None
    """Takes the place of ``round_seconds`` in a simulation with messages but without any report: the time until its
    last peer had ended. Otherwise left out."""
    effects: Effects | None = None
    """The odds ratio of each feature, or why it has none. Left out with more than two classes."""
    far_values: dict[str, int] = {}
    """For each feature that has any, the number of reported values that lie far from all others. The model and the
    effects take each as the nearest ordinary value, and one of the ``notes`` says so."""

    def __repr__(self) -> str:
        return brief_repr(self)

    @property
    def study(self) -> bool:
        """Whether the run was seeded. A seeded run is not private; its epsilons hold only for an unseeded run."""
        return self.seed is not None

    @property
    def claim(self) -> str:
        """The words ``claimed by NAME, not proved`` if the mechanism is a user's; otherwise empty."""
        return next((view.method for view in with_codes(self).views if view.method_code == "claimed"), "")


def infer_engine(result: Result) -> str:
    """Returns the engine that a result comes from, judged by the traffic that it has counted."""
    if result.turnout is not None:  # a real learner, which may have lost its count
        return "processes"
    if result.messages is None:
        return "population"
    if result.bytes is None:
        return "virtual"
    return "processes"


def has_one_resampled_roster(result: Result) -> bool:
    """Returns whether all reports were resampled in one roster, so that they say nothing about the features."""
    return len(result.clusters) == 1 and with_codes(result).mechanism == RESAMPLING


def with_codes(result: Result) -> Result:
    """Returns a result with the codes of its mechanism and methods, also if an earlier version has saved it."""
    if result.mechanism is not None and all(view.method_code for view in result.views):
        return result
    # migration: such a result has only the words of its methods
    from p2p_labeldp.migrations.stored_sentences import mechanism_code, method_code

    mechanism = result.mechanism or mechanism_code({view.view: view.method for view in result.views})
    views = [msgspec.structs.replace(view, method_code=method_code(view.method)) for view in result.views]
    return msgspec.structs.replace(result, mechanism=mechanism, views=views)


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class NoisyReports:
    """The mechanism's output, on which the learner trains: one row for each report, ordered by peer.

    Args:
        peers: Senders of the reports, shape (m,).
        clusters: Their clusters, shape (m,).
        features: Their features, shape (m, d).
        labels: Noisy labels as indices into the label space, shape (m,).
        targets: Soft targets of a corrected loss, shape (m, K); None where the loss is the ordinary one.
        names: Names of the features, if they have any.
        counts: Noisy number of members of each class in each cluster, shape (C, K); None unless the mechanism is
            ``masked_counts``.
        flips: Flip probability of each cluster; None unless members reported each other's labels.
        feature_sums: The ``LabelSums`` of ``masked_feature_sums``, if they are for a risk model.

    Example:
        >>> from p2p_labeldp import simulate
        >>> reports = simulate(data="breast-cancer", seed=0).noisy
        >>> reports.features.shape, reports.labels.shape
        ((455, 30), (455,))
    """

    peers: Sequence[int | str]
    clusters: npt.NDArray[np.int64]
    features: npt.NDArray[np.float64]
    labels: npt.NDArray[np.int64]
    targets: npt.NDArray[np.float64] | None = None
    names: tuple[str, ...] | None = None
    counts: npt.NDArray[np.int64] | None = None
    flips: Mapping[int, float] | None = None
    feature_sums: Any = None

    def __repr__(self) -> str:
        return brief_repr(self)

    def reports(self) -> list[ReportedLabel]:
        """Returns the sender, cluster and label of each report."""
        columns = zip(self.peers, self.clusters.tolist(), self.labels.tolist(), strict=True)
        return [ReportedLabel(peer=peer, cluster=cluster, label=label) for peer, cluster, label in columns]


def count_outcomes(facts: Iterable[Event], peers: int) -> dict[str, int]:
    """Counts the outcomes of ``peers`` peers. A peer without a known outcome counts as failed."""
    ends: dict[Name, str] = {}
    for event in facts:
        if isinstance(event, Ended):
            ends.setdefault(event.peer, event.outcome.value)
    counts = Counter(ends.values())
    counts[Outcome.FAILED.value] += peers - len(ends)
    return {outcome.value: counts[outcome.value] for outcome in Outcome if counts[outcome.value]}


def to_json(result: Result, *, indent: int | None = None) -> str:
    """Returns the result as a JSON object.

    Raises:
        ValueError: The result contains NaN, which indicates a bug.
    """
    return json_text.dumps(msgspec.to_builtins(result), indent=indent)


def from_json(text: str | bytes) -> Result:
    """Parses the JSON that ``to_json`` wrote.

    Raises:
        ConfigurationError: The text is not a result.
    """
    try:
        return msgspec.convert(json.loads(text), Result, strict=False)  # not strict: "inf" is a number
    except (ValueError, RecursionError) as exc:  # json's and msgspec's errors are ValueErrors
        raise ConfigurationError(f"not the result of a run: {exc}", field="result.json") from exc
