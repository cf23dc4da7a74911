"""``audit``: checks an implementation by experiment, with arrays or with real peers, and estimates its epsilon."""

import functools
from collections.abc import Callable, Mapping
from contextlib import nullcontext
from dataclasses import asdict, dataclass, replace
from typing import Any

from p2p_labeldp import config, randomness
from p2p_labeldp.api.arguments import Default, DefaultText, check_audited_rounds, own_errors, warn_of_unused
from p2p_labeldp.api.common_arguments import changes_of, engine_for, one_value
from p2p_labeldp.api.seeds import Seed, seed_of
from p2p_labeldp.auditing import audit as audits
from p2p_labeldp.auditing import caveats, contract, pools, ranges, verdicts
from p2p_labeldp.auditing.conformance import SIGNIFICANCE
from p2p_labeldp.auditing.epsilon_estimates.umbrella import STEPS, check_steps
from p2p_labeldp.config import unused_keys
from p2p_labeldp.config.entry_points import ENTRY_POINTS
from p2p_labeldp.config.resolver import resolve
from p2p_labeldp.config.sources import WITHOUT_DATA
from p2p_labeldp.config.uses import Use
from p2p_labeldp.defaults import AUDIT_CONFIDENCE
from p2p_labeldp.engines import peer_source, population_source, table
from p2p_labeldp.engines.peer_source import NetworkSource
from p2p_labeldp.engines.processes import check_engine
from p2p_labeldp.errors import ConfigurationError, check_integer, warn_caller
from p2p_labeldp.events import Adversary
from p2p_labeldp.measuring.computing import peer_plan, variant_audit
from p2p_labeldp.measuring.computing.cluster_audit import RELEASES, ClusterAudit, silent
from p2p_labeldp.mechanisms import kinds, masked_counts, resampling
from p2p_labeldp.mechanisms.randomized_response import check_classes, check_flip_probability
from p2p_labeldp.own_code import own_mechanism
from p2p_labeldp.reports.terminal import audit_answer, layout
from p2p_labeldp.results import mechanism_guarantees
from p2p_labeldp.user_io.added_fields import fills_added_fields
from p2p_labeldp.user_io.remedies import Wording
from p2p_labeldp.user_io.tabular import Tabular

_TRIALS = Default(100_000)
_FLIP = 0.1
_SEED = Default(0)
_POPULATION = DefaultText("population")


@fills_added_fields
@dataclass(frozen=True, slots=True, kw_only=True, repr=False)
class AuditResult(Tabular):
    """Result of ``audit``. ``frame()`` has a row for each statistical test.

    Args:
        epsilon_lower: Lower bound on epsilon at ``delta``, which holds with the stated confidence.
        confidence: Confidence of the lower bound, and of the interval.
        delta: Delta of the lower bound.
        verdict: ``pass`` if the rounds have the distribution and the epsilon of resampling. ``not refuted`` if only
            ``epsilon_lower`` has tested the stated epsilon, which may still be false. ``unclear`` if no check has
            failed but that means little, and ``fail`` if one has.
        conformance: P-value of each test.
        threshold: P-value below which a test fails.
        failed: Names of the tests that failed.
        contract: For a user's mechanism, the result for each requirement that ``auditing.contract`` checks.
        epsilon: Exact epsilon of resampling at ``delta``, or the epsilon that another mechanism states. With more than
            two classes, it is an upper bound.
        pool: Number of members in the pool, if not all were. Every epsilon is then that of this pool.
        epsilon_measured: Estimate of epsilon; not a guarantee.
        epsilon_measured_low: Lower end of the estimate's confidence interval.
        epsilon_measured_high: Upper end of that interval. It bounds only the attack that was measured.
        method: How epsilon was estimated: ``umbrella_sampling``, or ``flip_rate`` for real peers.
        steps: Length of umbrella sampling.
        attack: What was measured, in words. Without an estimate, it is the attack behind ``epsilon_lower``.
        no_interval: The reason, if there is no estimate.
        claim: For a user's mechanism, words that say that ``epsilon`` is not proved.
        engine: Engine of the rounds. ``population`` computes them with arrays, and runs no peer.
        adversary: The rule that real peers ran, ``malicious`` or ``curious``; None without real peers.
        small_clusters: Number of clusters of four that real peers ran after the trials, to check rare cases.
        caveat: The reason, if the verdict is ``unclear``, for example that the trials were too few to find a fault.
            ``audit`` then also warns.

    Example:
        >>> from p2p_labeldp import audit
        >>> found = audit(cluster_size=10, flip_probability=0.1, trials=2000, steps=0)
        >>> found.epsilon_lower <= found.epsilon, found.failed
        (True, ())
    """

    epsilon_lower: float
    confidence: float
    delta: float
    verdict: str
    conformance: dict[str, float]
    threshold: float
    failed: tuple[str, ...]
    contract: dict[str, Any] | None = None
    epsilon: float | None = None
    epsilon_measured: float | None = None
    epsilon_measured_low: float | None = None
    epsilon_measured_high: float | None = None
    method: str | None = None
    steps: int = 0
    attack: str | None = None
    no_interval: str | None = "an interval needs resampling with two classes and a flip probability"
    claim: str | None = None
    pool: int | None = None
    engine: str = "population"
    adversary: str | None = None
    small_clusters: int = 0
    caveat: str | None = None

    def _rows(self) -> list[dict[str, Any]]:
        return [{"test": name, "p_value": p, "failed": name in self.failed} for name, p in self.conformance.items()]

    def __repr__(self) -> str:
        record = asdict(self) | {"contract": self.contract or {}}
        record |= verdicts.decided(record, has_tests=bool(self.conformance))  # an old pickle has only two verdicts
        return layout.as_text(audit_answer.audited(record, failed=self.failed, threshold=self.threshold), width=80)


def _with_warnings[**P](function: Callable[P, AuditResult]) -> Callable[P, AuditResult]:
    """Decorator that warns of ignored arguments, and of an unclear verdict. The command has its own words."""

    @functools.wraps(function)
    def warning(*args: P.args, **kwargs: P.kwargs) -> AuditResult:
        result = function(*args, **kwargs)
        name = result.engine
        engine = table.named(name)
        elsewhere = f"on the {name} engine; leave it out"
        if not engine.has_processes:
            warn_of_unused(f"on the {name} engine; use engine='processes', or leave it out", clock=kwargs.get("clock"))
        if engine.has_peers:
            warn_of_unused(elsewhere, on_rounds=kwargs.get("on_rounds"))
        else:
            warn_of_unused(elsewhere, peers=kwargs.get("peers"), on_round=kwargs.get("on_round"))
        if kwargs.get("steps") and not result.steps:
            warn_of_unused("here, because this audit needs no umbrella sampling; leave it out", steps=kwargs["steps"])
        # Real peers warn of too few trials before their rounds, but they cannot foresee lost reports.
        has_bad_network = any(kwargs.get(argument) for argument in ("conditions", "loss", "message_loss"))
        was_announced = result.caveat == caveats.FEW_FLIPS and engine.has_peers and not has_bad_network
        if result.caveat and not was_announced:
            warn_caller([f"no check failed, but {result.caveat}"], UserWarning)
        return result

    return warning


@own_errors
@_with_warnings
def audit(
    *,
    cluster_size: int = 64,
    trials: int = _TRIALS,
    flip: float | None = None,
    flip_probability: float | None = None,
    delta: float | None = None,
    confidence: float = AUDIT_CONFIDENCE,
    seed: int = _SEED,
    random_state: Seed = None,
    engine: str = _POPULATION,
    peers: int | None = None,
    mechanism: str | object | None = None,
    on_rounds: Callable[[int], None] = population_source.unwatched,
    on_round: Callable[[int, int], None] = peer_source.unwatched,
    epsilon: float | None = None,
    honest: int | None = None,
    clock: str = "simulated",
    loss: float | None = None,
    message_loss: float | None = None,
    conditions: Mapping[str, float] | None = None,
    steps: int = STEPS,
    progress: Callable[[str], None] = silent,
    adversary: Adversary | None = None,
    pool: int | None = None,
    num_classes: int = 2,
) -> AuditResult:
    """Checks an implementation by experiment: runs many rounds of one cluster, and measures epsilon from the reports.

    The audit fails if the reports do not have the distribution that they should have, or if they reveal more than the
    stated epsilon allows. It can refute a guarantee but never prove one. For the guarantee of a roster, use ``account``
    with ``adversary``: the epsilon here is that of the one pool that was audited.

    Args:
        cluster_size: Number of members s, 1 to 20,000.
        trials: Number of plain rounds, 2 to 10^8. With real peers the default is enough for an interval, and is
            followed by 48 clusters of four, in which rare cases are frequent. A given number runs without these. A
            mechanism with ``release`` has 20,000 by default. The search for an attack on any other mechanism than
            built-in resampling runs up to six times as many rounds first.
        flip: Probability that a member flips its label. Default: 0.1, or that of ``mechanism``.
        flip_probability: Another name of ``flip``.
        delta: Delta of the lower bound. Default: that of the epsilon which ``mechanism`` states, or else 1/s^2.
        confidence: Confidence of the lower bound, and of the interval.
        seed: Seed of all random choices.
        random_state: Another name of ``seed``.
        engine: ``population`` (arrays), ``virtual`` (an in-memory network) or ``processes``. If it is not given,
            a bad network runs on ``virtual``.
        peers: Number of peers in each round of ``virtual`` or ``processes``. Default: 256, and 32 for many
            trials on ``virtual``.
        mechanism: In place of resampling: a key such as ``cluster_rr``, or your own class, object or ``FILE.py:NAME``.
            It needs ``release``, or ``classes`` and ``sample(labels, rng)``. The attack on it is learned from its own
            rounds, and also tries its method ``statistic(reports)`` if it has one.
        on_rounds: Progress callback of the population engine. Gets the number of rounds since its last call.
        on_round: Called before each round of the other engines, with its number and the number of rounds.
        epsilon: Target epsilon of a mechanism with ``release``. Default: 1.
        honest: For ``masked_counts``, the number of honest members whose noise is in the sum. Default: the smallest
            number for which the guarantee holds.
        clock: ``simulated`` or ``real``, for the engine ``processes``.
        loss: Probability that a message between real peers is lost.
        message_loss: Another name of ``loss``.
        conditions: Message loss, delay and regions among real peers, by their keys in ``[conditions]``.
        steps: Length of umbrella sampling; 0 turns it off.
        progress: Gets the state of the work as text, very often.
        adversary: The rule that the peers of ``virtual`` or ``processes`` run, as ``exchange.adversary``. The default
            is ``malicious``, as in a real round. It is ``curious`` above 256 members on ``virtual`` and above 128 on
            ``processes``, to save time, and for a pool of at most half of the members.
        pool: Number of members that stay and form the pool. Default: all.
        num_classes: Number of classes, 2 to 256. More than two need the engine ``population`` and no ``pool``,
            and get a lower bound but no estimate. A class with ``sample`` has its own ``classes``.

    Raises:
        ConfigurationError: A value is out of range, the mechanism cannot be used, or no real peer reported.

    Example:
        >>> from p2p_labeldp import audit
        >>> audit(cluster_size=10, flip=0.1, trials=2000, steps=0).verdict
        'pass'
    """
    check_audited_rounds(cluster_size, trials)
    check_engine(engine)
    check_steps(steps)
    flip_probability = one_value(flip=flip, flip_probability=flip_probability)
    seed = int(one_value(seed=seed, random_state=seed_of(random_state, "random_state")) or 0)
    changes = changes_of(None, conditions or {}, loss=loss, message_loss=message_loss, adversary=adversary)
    resolved = resolve(WITHOUT_DATA, changes, ENTRY_POINTS["audit"])
    chosen = resolved.config
    engine = engine_for(resolved, engine)
    kind, code = own_mechanism.audited(kinds.RESAMPLING if mechanism is None else mechanism)
    has_peers = table.named(engine).has_peers
    if trials is _TRIALS and kind not in (None, resampling.KIND, masked_counts.KIND):
        trials = RELEASES
    resampling_itself = code is None and kind == resampling.KIND
    if pool is not None:
        _check_pool(pool, cluster_size, resampling_itself=resampling_itself)
    has_many_classes = check_classes(num_classes) > 2
    if has_many_classes and (has_peers or kind == masked_counts.KIND or pool not in (None, cluster_size)):
        raise ConfigurationError(
            f"{num_classes} given, but more than two classes are audited only on the population engine, without a pool"
            " or masked counts; leave it out",
            field="num_classes",
        )
    cluster = ClusterAudit(
        size=cluster_size,
        pool=None if pool in (None, cluster_size) else pool,
        trials=int(trials),
        steps=steps,
        seed=randomness.check_seed(seed),
        confidence=confidence,
        delta=delta,
        progress=progress,
        on_rounds=on_rounds,
    )
    simulated = chosen.conditions
    unused_keys.refuse(chosen, Use("audit", engine=engine))
    if cluster.pool is not None and 0 in (flip_probability, delta):
        raise ConfigurationError(
            "0 given; with a pool, it must be above 0", field="delta" if delta == 0 else "flip_probability"
        )
    if cluster.pool is not None and simulated.affect_messages:
        raise ConfigurationError(f"{pool} given, but a pool needs a perfect network; remove [conditions]", field="pool")
    if honest is not None and kind != masked_counts.KIND:
        raise ConfigurationError(f"{honest} given; only the mechanism masked_counts takes it", field="honest")
    if kind is not None and kind != resampling.KIND:
        if has_peers or flip_probability is not None or peers is not None:
            raise ConfigurationError(f"{mechanism} takes no engine, peers or flip probability", field="mechanism")
        classes = None if code is None or has_many_classes else getattr(code.found, "num_classes", None)
        settings = config.Mechanism(target_epsilon=1.0 if epsilon is None else float(epsilon))
        created = mechanism_guarantees.of_labels(kind, settings, classes if isinstance(classes, int) else num_classes)
        with nullcontext() if code is None else own_mechanism.blaming(code):
            return _result(cluster.of_stated(created, honest=honest) | {"claim": kind.claim})
    if epsilon is not None:
        instead = Wording("give --flip", python="give flip=") + " instead, which `plan` finds for an epsilon"
        raise ConfigurationError(
            f"{epsilon} given, but this mechanism is audited at a flip probability; " + instead, field="epsilon"
        )
    if code is not None:
        if has_peers:
            raise ConfigurationError(f"{engine!r} given; a mechanism of your own needs no engine", field="engine")
        with own_mechanism.blaming(code):
            return _result(_of_samples(code, cluster, flip_probability, num_classes))
    flip = _FLIP if flip_probability is None else check_flip_probability(flip_probability, num_classes)
    table.check_peers(engine, peers)
    if num_classes > 2:
        return _result(cluster.of_classes(flip, int(num_classes))[1])
    if not has_peers:
        return _result(cluster.of_resampling(None, flip)[1])
    given_trials = None if trials is _TRIALS else int(trials)
    network = NetworkSource(
        engine=engine,
        cluster_size=cluster_size,
        flip_probability=flip,
        seed=seed,
        peers=peer_plan.default_peers(engine, given_trials) if peers is None else peers,
        playing=on_round,
        clock=clock,
        conditions=simulated,
        adversary=adversary or peer_plan.default_adversary(engine, cluster_size, cluster.pool),
        pool=cluster.pool,
    )
    plan = peer_plan.PeerPlan(source=network, given_trials=given_trials, confidence=ranges.confidence(confidence))
    peer_plan.announce([plan])
    cluster = replace(cluster, trials=plan.trials, small_clusters=plan.small_clusters)
    return _result(cluster.of_resampling(network, flip)[1] | {"engine": engine})


def _check_pool(pool: int, size: int, *, resampling_itself: bool) -> None:
    check_integer(pool, "pool", least=1, most=size)
    if not resampling_itself:
        raise ConfigurationError(f"{pool} given, but only built-in resampling has a pool; leave it out", field="pool")
    if size > pools.LARGEST_SIZE:
        raise ConfigurationError(
            f"{size} given; with a pool, it must be at most {pools.LARGEST_SIZE}", field="cluster_size"
        )


def _of_samples(
    code: own_mechanism.Code, cluster: ClusterAudit, flip: float | None, num_classes: int
) -> dict[str, Any]:
    """Checks the contract of a user's mechanism with ``sample``, and then attacks it."""
    own = own_mechanism.load(code, flip_probability=flip)
    claimed: Any = getattr(own, "flip_probability", flip if code.takes("flip_probability") else None)
    if flip is not None and claimed != flip:
        raise ConfigurationError(
            f"{flip} given, but the flip probability of {code} is {claimed}", field="flip_probability"
        )
    if num_classes not in (2, own.classes):
        raise ConfigurationError(
            f"{num_classes} given, but {code} has {own.classes}; leave it out", field="num_classes"
        )
    rows = max(2, min(2_000, audits.SHOWN_LABELS // cluster.size))
    checked = contract.check(own, cluster_size=cluster.size, seed=cluster.seed, rows=rows)
    if "outputs" in checked.broken:  # nothing can be counted
        record: dict[str, Any] = {"epsilon_lower": 0.0, "confidence": cluster.confidence, "delta": cluster.delta or 0.0}
        record |= {"conformance": {}, "threshold": SIGNIFICANCE, "failed": []}
    else:
        record = variant_audit.audited(cluster, own)
    if checked.broken:
        record |= {"verdict": "fail", "failed": sorted({*record["failed"], *checked.broken})}
    return record | {"contract": checked.clauses, "claim": kinds.CLAIMED.format(code.name)}


def _result(record: dict[str, Any]) -> AuditResult:
    record = record | verdicts.decided(record, has_tests=bool(record["conformance"]))
    wanted = {name: record[name] for name in AuditResult.__dataclass_fields__ if name in record}
    return AuditResult(**{**wanted, "failed": tuple(record["failed"])})
