"""Recalculates every number of a statement from cluster sizes, flip probabilities and settings.

The *statement* is the guarantee that a run saves in ``guarantee.json``. Each of its *views* is the guarantee against
one adversary. It ``has_groups`` if peers used secure aggregation, and then lists the groups that shared a sum in place
of clusters. The formula of version 0.1.0 could give too small an epsilon, so its statements also get *corrected*
values, from the formula of 0.2.0.

A statement that claims a weaker guarantee than the calculated one fails as well. Numbers may differ by ``TOLERANCE``,
because the last digit of mathematical functions differs between computers. ``migrations.statements`` explains the
exceptions for the statements of earlier versions.
"""

import math
from collections.abc import Iterator, Sequence
from itertools import zip_longest

from p2p_labeldp._version import __version__
from p2p_labeldp.accounting import planning
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.accounting.views import PERMUTE
from p2p_labeldp.config import Config
from p2p_labeldp.data.labels import MAX_CLASSES
from p2p_labeldp.defaults import MAX_ACCOUNTED_SIZE
from p2p_labeldp.errors import ConfigurationError, LabelDPError
from p2p_labeldp.mechanisms import kinds, no_privacy
from p2p_labeldp.mechanisms.masked_counts import MaskedCounts
from p2p_labeldp.protocol.round_outcome import CollectedRoster
from p2p_labeldp.results import masked_rounds, mechanism_guarantees, round_guarantees
from p2p_labeldp.results.adversaries import (
    LEARNER,
    NAMES,
    RELAY,
    SITE,
    among_sites,
    at_one_delta,
    mechanism_code,
    name_of,
)
from p2p_labeldp.results.result import ClusterResult, ViewResult
from p2p_labeldp.results.statement.check_result import Check, failed, passed
from p2p_labeldp.results.statement.content import Engine, StatedCluster, Statement
from p2p_labeldp.user_io.wording import counted

TOLERANCE = 1e-9
MAX_CLUSTER_SIZE = MAX_ACCOUNTED_SIZE


def checks(statement: Statement, saved: Sequence[ViewResult] = ()) -> Iterator[Check]:
    """Checks the stated settings, each cluster's parameters and epsilons, and the guarantee against each adversary.

    ``saved`` has the views in ``result.json``. Their ``method_code`` and ``epsilon_at_learner_delta`` are not signed,
    so they must agree with what is.
    """
    try:
        config = statement.read_config()
        _check_ranges(statement)
    except ConfigurationError as exc:
        yield failed("terms", str(exc))
        return
    yield passed("terms", _parameters(statement))
    resampled = statement.mechanism.kind == mechanism_guarantees.RESAMPLING
    if resampled:
        yield _deltas(statement)
        yield _holding_minima(statement, config)
        yield _flips(statement, config)
    elif statement.has_groups:
        yield _holding_minima(statement, config)
    earlier = False
    if resampled and statement.versions.get("p2p_labeldp") != __version__:
        # migration: a statement of 0.1.0 is checked by the formula of that version
        from p2p_labeldp.migrations.statements import leaves_late_members_out

        earlier = leaves_late_members_out(statement.versions)
    stated_rule = Rule.VERSION_0_1 if earlier else Rule.VERSION_0_2
    try:
        clusters, views = _calculate_guarantees(statement, config, without_pool=stated_rule)
        corrected = (clusters, views)
        if earlier:
            corrected = _calculate_guarantees(statement, config, without_pool=Rule.VERSION_0_2)
    except (LabelDPError, ValueError, ArithmeticError) as exc:
        yield failed("epsilons", f"cannot be calculated from the stated values: {exc}")
        return
    yield _epsilons(statement, clusters, corrected[0], config, has_rosters=resampled or statement.has_groups)
    yield _views(statement, views, corrected[1], saved)


def _parameters(statement: Statement) -> str:
    mechanism = statement.mechanism
    version = statement.versions.get("p2p_labeldp", "unknown")
    asked = "no target"
    if mechanism.flip_probability is not None:
        asked = f"flip probability {mechanism.flip_probability:g}"
    elif mechanism.target_epsilon is not None and mechanism.kind != no_privacy.KIND.key:
        asked = f"target epsilon {mechanism.target_epsilon:g}"
    return f"{mechanism.kind}, {statement.num_classes} classes, {asked}, by version {version}"


def _check_ranges(statement: Statement) -> None:
    if not 2 <= statement.num_classes <= MAX_CLASSES:
        raise ConfigurationError(f"{statement.num_classes} stated; 2 to {MAX_CLASSES} are allowed", field="num_classes")
    if statement.mechanism.kind == kinds.OWN:
        raise ConfigurationError("a user's mechanism is stated; its guarantee is not proved", field="mechanism.kind")
    if statement.engine is not Engine.POPULATION:
        if not kinds.named(statement.mechanism.kind).by_peers:
            raise ConfigurationError(f"{statement.mechanism.kind} needs the population engine", field="mechanism.kind")
        if statement.exchange == PERMUTE:
            raise ConfigurationError(f"{PERMUTE} needs the population engine", field="exchange")
    ids = [cluster.id for cluster in statement.clusters]
    if ids != sorted(set(ids)):
        raise ConfigurationError("must be sorted by id and have no id twice", field="clusters")
    for cluster in statement.clusters:
        if not 1 <= cluster.size <= MAX_CLUSTER_SIZE:
            raise ConfigurationError(f"{cluster.size} stated; 1 to {MAX_CLUSTER_SIZE} are allowed", field="size")


def _deltas(statement: Statement) -> Check:
    for cluster in statement.clusters:
        if cluster.size < 2 or not _same(cluster.delta, planning.roster_delta(cluster.size)):
            return failed("deltas", f"cluster {cluster.id}: {cluster.delta:g} is not 1/s^2 for s = {cluster.size}")
    return passed("deltas", f"1/s^2 in {counted(len(statement.clusters), 'cluster')}")


def _holding_minimum(size: int, config: Config) -> int:
    return size if config.exchange.kind == PERMUTE else planning.holding_minimum(size, config.mechanism.tolerated_loss)


def _holding_minima(statement: Statement, config: Config) -> Check:
    loss = config.mechanism.tolerated_loss
    for cluster in statement.clusters:
        if cluster.holding_minimum != (needed := _holding_minimum(cluster.size, config)):
            stated = f"cluster {cluster.id}: {cluster.holding_minimum} stated, {needed} of {cluster.size} needed"
            return failed("holding minima", stated)
    return passed("holding minima", f"as calculated from the sizes and a tolerated loss of {loss:g}")


def _flips(statement: Statement, config: Config) -> Check:
    configured_flip = config.mechanism.flip_probability
    for cluster in statement.clusters:
        if cluster.flip_probability is None:
            return failed("flips", f"cluster {cluster.id}: none stated")
        if configured_flip is not None and cluster.flip_probability != configured_flip:
            return failed("flips", f"cluster {cluster.id}: {cluster.flip_probability:g} instead of {configured_flip:g}")
    smallest_flip = min((cluster.flip_probability or 0.0 for cluster in statement.clusters), default=0.0)
    return passed("flips", f"at least {smallest_flip:.5g}" + (", as configured" if configured_flip is not None else ""))


def _calculate_guarantees(
    statement: Statement, config: Config, *, without_pool: Rule
) -> tuple[list[ClusterResult], list[ViewResult]]:
    classes = statement.num_classes
    sizes = [cluster.size for cluster in statement.clusters]
    if statement.mechanism.kind != kinds.RESAMPLING:
        kind = kinds.named(statement.mechanism.kind)
        mechanism = mechanism_guarantees.created(kind, config.mechanism, num_classes=classes, peers=sum(sizes))
        if statement.has_groups:
            assert isinstance(mechanism, MaskedCounts)
            return masked_rounds.of_rosters(mechanism, {group.id: group.size for group in statement.clusters})
        return mechanism_guarantees.guarantees(kind, mechanism, sizes)
    rosters = [_roster(cluster, config) for cluster in statement.clusters]
    if classes > 2 and statement.versions.get("p2p_labeldp") != __version__:
        from p2p_labeldp.migrations import class_statements  # migration: versions up to 0.5.0 had a looser bound

        if class_statements.has_earlier_bound(statement.versions):
            return class_statements.calculated(rosters, config, classes, without_pool=without_pool)
    clusters = round_guarantees.of_clusters(rosters, config, classes, without_pool=without_pool)
    if statement.versions.get("p2p_labeldp") != __version__:
        # migration: very large rosters up to 0.6.0, and rosters with thousands of flips up to 0.16.0
        from p2p_labeldp.migrations.statements import with_cut_factors, with_looser_epsilon

        pairs = zip(clusters, statement.clusters, strict=True)
        clusters = [with_looser_epsilon(cluster, stated.epsilon, statement.versions) for cluster, stated in pairs]
        if classes == 2 and config.exchange.kind != PERMUTE:
            clusters = [
                with_cut_factors(cluster, roster.holding_minimum, stated.epsilon, statement.versions)
                for cluster, roster, stated in zip(clusters, rosters, statement.clusters, strict=True)
            ]
    return clusters, round_guarantees.of_views(rosters, clusters, config, classes, without_pool=without_pool)


def _roster(cluster: StatedCluster, config: Config) -> CollectedRoster:
    """Rebuilds a cluster's roster. Delta and the minimum pool size are recalculated from the cluster size."""
    if cluster.flip_probability is None:
        raise ConfigurationError("missing; each cluster of a resampling round must state one", field="flip_probability")
    delta = planning.roster_delta(cluster.size)
    holding = _holding_minimum(cluster.size, config)
    return CollectedRoster(cluster.id, cluster.size, cluster.flip_probability, delta, holding, cluster.adversary)


def _epsilons(
    statement: Statement,
    clusters: list[ClusterResult],
    corrected: list[ClusterResult],
    config: Config,
    *,
    has_rosters: bool,
) -> Check:
    for stated, recalculated in zip(statement.clusters, clusters, strict=True):
        for name in ("flip_probability", "delta", "epsilon", "local_epsilon"):
            calculated = getattr(recalculated, name)
            claimed = getattr(stated, name)
            if not _same(claimed, calculated):
                text = f"cluster {stated.id}: {name} {_number(claimed)} stated, {_number(calculated)} calculated"
                return failed("epsilons", text)
        if stated.id != recalculated.id or (not has_rosters and stated.holding_minimum is not None):
            return failed("epsilons", f"cluster {stated.id}: its values do not fit the mechanism")
    target = None if config.mechanism.kind == no_privacy.KIND.key else config.mechanism.target_epsilon
    worst = _largest(clusters)
    held = statement.guarantee_of(*statement.clusters)
    whom = NAMES[LEARNER] if held is None else held.learner
    text = f"at most {_number(worst)} against the {whom}, calculated again for each cluster"
    if target is not None and not worst <= target * (1 + TOLERANCE):
        # migration: a later version can write the statement of rosters that 0.1.0 signed, with their true epsilon
        from p2p_labeldp.migrations.statements import above_target

        earlier_clusters, _ = _calculate_guarantees(statement, config, without_pool=Rule.VERSION_0_1)
        if not _largest(earlier_clusters) <= target * (1 + TOLERANCE):
            return failed("epsilons", f"{worst:g} calculated, above the target {target:g}")
        text += above_target(target)
    if (true := _largest(corrected)) > worst:
        from p2p_labeldp.migrations import statements

        text += statements.corrected(true)
    return passed("epsilons", text)


def _largest(clusters: list[ClusterResult]) -> float:
    return max((cluster.epsilon for cluster in clusters), default=0.0)


def _views(
    statement: Statement, views: list[ViewResult], corrected: list[ViewResult], saved: Sequence[ViewResult]
) -> Check:
    names = {view.view for view in statement.views}
    if SITE in names:
        views = among_sites(views, relay=RELAY in names)
        corrected = among_sites(corrected, relay=RELAY in names)
    for stated, recalculated in zip_longest(statement.views, views):
        if stated is None or recalculated is None or stated.view != recalculated.view:
            return failed("views", f"calculated for {', '.join(view.view for view in views)}, but others are stated")
        for name in ("epsilon", "delta", "method"):
            calculated = getattr(recalculated, name)
            claimed = getattr(stated, name)
            if claimed != calculated and (name == "method" or not _same(claimed, calculated)):
                from p2p_labeldp.migrations.statements import is_slightly_weaker  # migration: 0.1.0 used a looser bound

                if name == "epsilon" and is_slightly_weaker(claimed, calculated):
                    continue
                text = f"{stated.view}: {name} {_number(claimed)} stated, {_number(calculated)} calculated"
                return failed("views", text)
    for saved_view, recalculated in zip(saved, views, strict=False):
        if saved_view.method_code not in (None, recalculated.method_code):
            return failed("views", "result.json has a method_code that contradicts the stated method")
    for saved_view, shown in zip(saved, at_one_delta(statement.views), strict=False):
        saved_epsilon = saved_view.epsilon_at_learner_delta
        if saved_epsilon is not None and not _same(saved_epsilon, shown.epsilon):
            return failed("views", "result.json has an epsilon_at_learner_delta that contradicts the stated guarantees")
    texts = []
    mechanism = mechanism_code(statement.mechanism.kind, statement.exchange)
    guarantee = statement.guarantee_of(*statement.clusters)
    for view, true in zip(at_one_delta(views), at_one_delta(corrected), strict=True):
        correction = f" (corrected: {_number(true.epsilon)})" if true.epsilon > view.epsilon else ""
        whom = guarantee.learner if guarantee is not None and view.view == LEARNER else name_of(view.view, mechanism)
        texts.append(f"{whom}: {_number(view.epsilon)}{correction} at {_number(view.delta)}")
    guarantees = "; ".join(texts)
    if statement.has_groups and (proved := masked_rounds.what_is_proved(views, open_to_all=statement.open_to_all)):
        return passed("views", f"{guarantees}. {' '.join(proved)}")
    return passed("views", guarantees)


def _same(stated: float | None, found: float | None) -> bool:
    if stated is None or found is None:
        return stated is found
    return math.isclose(stated, found, rel_tol=TOLERANCE)


def _number(value: float | str | None) -> str:
    return f"{value:.6g}" if isinstance(value, float) else str(value)
