"""The warnings of ``reports.result_warnings`` that are known before a round, while its settings can still be changed.

A label is released only once, so a warning in the report comes too late for it. These warnings need only the settings
and the sizes of the clusters, and depend on no label. Each is one line that ends with its remedy.
"""

import math
from collections.abc import Iterator, Sequence

from p2p_labeldp.config import Config
from p2p_labeldp.config.tolerated_loss import MOST_IF_MALICIOUS
from p2p_labeldp.errors import PrivacyWarning
from p2p_labeldp.experiment import smallest_roster
from p2p_labeldp.experiment.division import CHANCE_MARGIN
from p2p_labeldp.experiment.preparation import PreparedRun, minimum_size, smallest_roster_of
from p2p_labeldp.experiment.smallest_roster import SmallestRoster
from p2p_labeldp.mechanisms import kinds, masked_feature_sums, no_privacy, randomized_response
from p2p_labeldp.mechanisms.interface import ClaimsBySize
from p2p_labeldp.protocol import roster
from p2p_labeldp.protocol.round_outcome import CollectedRoster
from p2p_labeldp.results import epsilon_scale, round_guarantees
from p2p_labeldp.results.epsilon_scale import SMALL_CLUSTER
from p2p_labeldp.results.rounding import places_up
from p2p_labeldp.user_io.remedies import Wording

KNOWN_SEED = "anyone who knows the seed can compute every flip; for private labels, leave it out"
_OTHER_DATA = "the data differ from the published data set of this name; to compare results, fetch it again"


def of_simulation(prepared: PreparedRun) -> list[str]:
    """Returns the warnings for a local run."""
    sizes = prepared.sizes.tolist()
    smallest = smallest_roster_of(prepared)
    of_delta = _about_delta(prepared.config, smallest, peers=sum(sizes))
    return [*_about_simulation(prepared), *_about_epsilon(prepared, sizes, smallest), *of_delta]


def of_real_round(prepared: PreparedRun) -> list[str]:
    """Like ``of_simulation``, for the peers that a deployed learner expects. Its rows may be only a sample of them."""
    sizes, peers = _expected_sizes(prepared)
    smallest = smallest_roster_of(prepared)
    config = prepared.config
    of_sizes = _about_too_few_peers(config, sizes, peers) or _about_delta(config, smallest, peers=peers)
    return [*_about_epsilon(prepared, sizes, smallest), *of_sizes]


def category_of(warning: str, prepared: PreparedRun) -> type[UserWarning]:
    """Returns ``PrivacyWarning`` for a warning of this round, unless it only says that the result will be poor."""
    of_too_few = _about_too_few_peers(prepared.config, *_expected_sizes(prepared))
    return UserWarning if warning in (_OTHER_DATA, *_about_leaving(prepared), *of_too_few) else PrivacyWarning


def _expected_sizes(prepared: PreparedRun) -> tuple[list[int], int]:
    """Returns the size of each cluster if the expected peers join, and their number."""
    rows = int(prepared.sizes.sum())
    peers = prepared.config.exchange.quorum or rows
    return [round(size * peers / rows) for size in prepared.sizes.tolist()], peers


def _about_too_few_peers(config: Config, sizes: Sequence[int], peers: int) -> list[str]:
    """Returns a warning if the expected peers would fill no cluster, so that none of them could report."""
    needed = minimum_size(config)
    merges_clusters = bool(config.exchange.mail) and peers >= 2 * needed
    if max(sizes) >= needed or merges_clusters or config.mechanism.kind != kinds.RESAMPLING:
        return []
    clusters = "the cluster needs" if len(sizes) == 1 else f"each of the {len(sizes):,} clusters needs"
    problem = f"if only {peers:,} peers join, probably none can report, because {clusters} {needed} members"
    if peers < config.policy.minimum_size:
        return [f"{problem}; wait for at least {config.policy.minimum_size} peers"]
    size = min(peers, max(needed, SMALL_CLUSTER))
    options = Wording(f"--cluster-size {size}", python=f"cluster_size={size}")
    return [f"{problem}; start again with " + options + " as the only setting of the clusters"]


def about_delta(config: Config, sizes: Sequence[int]) -> list[str]:
    """Returns the warning for a delta that is too large, if it is due for a simulation with these clusters."""
    return _about_delta(config, smallest_roster.of_rows(config, sizes), peers=sum(sizes))


def _about_delta(config: Config, smallest: SmallestRoster, *, peers: int) -> list[str]:
    delta = config.mechanism.delta or 0.0
    if config.mechanism.kind == masked_feature_sums.KIND.key and delta >= 1 / peers:
        too_large = f"but should be below 1/{peers:,} for {peers:,} peers"
        return [f"delta will be {delta:g}, {too_large}; leave out mechanism.delta"]
    if config.mechanism.kind != kinds.RESAMPLING:
        return []
    if smallest.is_by_chance:
        return _about_bad_luck(config, smallest, peers=peers)
    return about_smallest_cluster(smallest.members, peers=peers, has_groups=config.data.groups is not None)


def _about_bad_luck(config: Config, smallest: SmallestRoster, *, peers: int) -> list[str]:
    """Like ``about_smallest_cluster``, if chance decides the sizes. Only the minimum size then limits delta."""
    needed = SMALL_CLUSTER
    if smallest.members >= needed:
        return []
    problem = (
        f"delta will be up to about {smallest.delta_text}, which is too large for strong protection, because chance can"
        f" leave only {smallest.members} members in a cluster"
    )
    if peers < 2 * needed:
        return [f"{problem}; " + _remedy_for_small_cluster(peers)]
    minimum = f"clusters.minimum_size={needed}"
    options = Wording(f"--set {minimum}", python=f"the setting {minimum}", plain=minimum)
    size = math.ceil(CHANCE_MARGIN * needed)
    if config.clusters.size is not None and config.clusters.size < size:
        return [f"{problem}; use " + options + ", and " + _size_option(size) + " so that few clusters stay below it"]
    return [f"{problem}; use " + options + ", and larger clusters if many would stay below it"]


def _size_option(size: int) -> Wording:
    return Wording(f"--cluster-size {size}", python=f"cluster_size={size}", plain=f"clusters.size={size}")


def about_smallest_cluster(smallest: int, *, peers: int, has_groups: bool = False) -> list[str]:
    """Returns the warning for the delta of resampling, if it is due. Groups are clusters that the caller has given."""
    if smallest >= SMALL_CLUSTER:
        return []
    problem = f"delta will be 1/{smallest**2:,} in a cluster of {smallest}, which is too large for strong protection"
    return [f"{problem}; " + _remedy_for_small_cluster(peers, has_groups=has_groups)]


def _remedy_for_small_cluster(peers: int, *, has_groups: bool = False) -> str:
    needed = SMALL_CLUSTER
    if peers < needed:
        return f"that needs {needed} peers or more"
    size = _size_option(needed)
    options = f"groups of at least {needed} rows" if has_groups else size + " as the only setting of the clusters"
    if peers < 2 * needed:
        single = ", although that leaves a single cluster, from which no model can be learned"
        return "use more peers, or " + options + single
    return "use " + options + f", although {epsilon_scale.COST_OF_LARGER_CLUSTERS}"


def _about_simulation(prepared: PreparedRun) -> Iterator[str]:
    local = prepared.local_round
    if local.seed is not None and prepared.config.data.csv is not None:  # the labels of a bundled data set are public
        yield KNOWN_SEED
    if local.conditions.affect_messages and local.parameters.adversary == "curious":
        option = Wording("--adversary malicious", python="adversary='malicious'", plain="exchange.adversary=malicious")
        yield "calls can fail on this network, so only the local epsilon will be proved; to prove both, use " + option
    yield from _about_leaving(prepared)
    if not prepared.split.verified:
        yield _OTHER_DATA


def _about_leaving(prepared: PreparedRun) -> Iterator[str]:
    leaving, tolerated_loss = prepared.config.conditions.leaving, prepared.parameters.tolerated_loss
    needs_majority = prepared.config.resamples and prepared.parameters.adversary == "malicious"
    will_leave = f"a share of {leaving:g} of the peers will leave, but"
    if needs_majority and leaving >= MOST_IF_MALICIOUS:
        yield (
            f"{will_leave} against a malicious learner more than half must stay, so clusters will probably be lost;"
            " no tolerated loss prevents that"
        )
    elif leaving > tolerated_loss:
        limit = ""
        if needs_majority:
            limit = f", but to at most {MOST_IF_MALICIOUS}"
        elif prepared.config.resamples:
            limit = f"; in a real round, no value above {MOST_IF_MALICIOUS} helps"
        yield (
            f"{will_leave} only {tolerated_loss:g} may be missing, so clusters will probably be lost; raise"
            f" mechanism.tolerated_loss well above that share{limit}"
        )


def _about_epsilon(prepared: PreparedRun, sizes: Sequence[int], smallest: SmallestRoster) -> Iterator[str]:
    mechanism = prepared.config.mechanism
    if isinstance(prepared.mechanism, ClaimsBySize):  # the target and the flips say nothing about its epsilon
        yield "nothing proves that this mechanism protects labels; use a built-in mechanism for real labels"
        return
    if mechanism.kind == kinds.OWN:
        yield "nothing checks the guarantee that this mechanism claims; use a built-in mechanism for real labels"
    if mechanism.kind == no_privacy.KIND.key:
        yield "the labels will not be changed, so they have no privacy; use another mechanism for real labels"
        return
    epsilon = mechanism.target_epsilon or _epsilon_of_fixed_flip(prepared, sizes, smallest.members)
    flip_name = "" if mechanism.target_epsilon else "mechanism.flip_probability"
    is_estimate = bool(flip_name) and mechanism.kind == kinds.RESAMPLING and smallest.is_by_chance
    yield from about_weak_epsilon(epsilon, flip_name=flip_name, is_estimate=is_estimate)


def about_weak_epsilon(epsilon: float, *, flip_name: str = "", is_estimate: bool = False) -> Iterator[str]:
    """Yields the warning for a weak epsilon, if it is due. ``flip_name`` is the setting that has fixed the flips."""
    if epsilon_scale.is_weak(epsilon):
        strong = epsilon_scale.STRONG_UP_TO
        option = Wording(f"--epsilon {strong:g}", python=f"epsilon={strong:g}", plain=f"a target epsilon of {strong:g}")
        instead = f" in place of {flip_name}" if flip_name else ""
        protection = "no" if math.isinf(epsilon) else "weak"
        value = f"about {places_up(epsilon)}" if is_estimate and math.isfinite(epsilon) else places_up(epsilon)
        problem = f"epsilon against the learner will be {value}, which is {protection} protection"
        yield f"{problem}; use " + option + f"{instead}, although that costs accuracy"


def _epsilon_of_fixed_flip(prepared: PreparedRun, sizes: Sequence[int], smallest: int) -> float:
    """Returns epsilon in the smallest cluster. That takes time, so a bound is returned if even that is not weak."""
    config = prepared.config
    num_classes = len(prepared.split.label_space)
    local_epsilon = randomized_response.local_epsilon(config.mechanism.flip_probability or 0.0, num_classes)
    if config.mechanism.kind != kinds.RESAMPLING or not epsilon_scale.is_weak(local_epsilon):
        return local_epsilon
    if max(sizes) < minimum_size(config):  # no cluster will release a label
        return 0.0
    parameters = prepared.parameters
    plan = roster.plan_for(smallest, parameters)
    [cluster] = round_guarantees.of_clusters([CollectedRoster.of(0, plan, parameters.adversary)], config, num_classes)
    return cluster.epsilon
