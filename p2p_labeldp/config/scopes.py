"""Declares for each key where it has an effect. This is its *scope*.

``unused_keys`` checks every configuration against this table, and the column "applies to" of the manual is generated
from it. A new key needs an entry here.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from p2p_labeldp.config import uses
from p2p_labeldp.config.data import ROWS_IN_PYTHON
from p2p_labeldp.config.sections import Config
from p2p_labeldp.config.uses import Use, Uses
from p2p_labeldp.user_io.remedies import Wording, with_options


class ScopeNeed(NamedTuple):
    """Something that other settings must provide, so that a key has an effect in the uses ``among``.

    ``switch`` is a key whose value 0 leaves the need unmet. Whoever gives that 0, as the first point of a sweep, does
    so on purpose and gets no warning.
    """

    text: str
    holds: Callable[[Config, Use], bool]
    among: Uses = frozenset(uses.ALL)
    switch: str = ""


@dataclass(frozen=True, slots=True)
class Scope:
    """Where a key has an effect, and what happens elsewhere.

    Args:
        uses: The uses that read the key.
        needs: What else the key needs there.
        refused: Uses in which a value without effect is an error. In the others it gets a warning, because earlier
            releases ran such configurations.
        instead: Keys with a similar effect. A message recommends the first one that has an effect in its place.
        advice: What to do instead in some commands, where no key does the job.
    """

    uses: Uses
    needs: tuple[ScopeNeed, ...] = ()
    refused: Uses = frozenset()
    instead: tuple[str, ...] = ()
    advice: Mapping[str, str] = field(default_factory=dict)

    def lacks(self, config: Config, use: Use) -> ScopeNeed | None:
        """Returns the first need that the configuration does not meet in this use."""
        return next((need for need in self.needs if use in need.among and not need.holds(config, use)), None)

    def includes(self, config: Config, use: Use) -> bool:
        """Returns whether the key has an effect."""
        return use in self.uses and self.lacks(config, use) is None


_RUN, _COMPARE, _MEASURE, _AUDIT = (uses.of(command) for command in ("run", "compare", "measure", "audit"))
_LEARNER = uses.of("learner")
_DEPLOY = uses.of("deploy")
_FEDERATE, _UPDATE_LEARNER, _UPDATE_DEPLOY = (
    uses.of(command, pipeline="updates") for command in ("federate", "learner", "deploy")
)
_POPULATION = uses.on("population")
_PROCESSES = uses.on("processes")

_LABELS = _RUN | _COMPARE | _MEASURE | _LEARNER | _DEPLOY  # an audit makes up its own labels
_UPDATES = _FEDERATE | _UPDATE_LEARNER | _UPDATE_DEPLOY
_WITH_DATA = _LABELS | _UPDATES
_EVERYWHERE = _WITH_DATA | _AUDIT
_LEARNERS = _LEARNER | _UPDATE_LEARNER
_PEERS = (_RUN - _POPULATION) | _DEPLOY  # these start peers of labels, and so configure them
_NETWORK = _PEERS | _LEARNER
_FAULTS = (_RUN | _AUDIT) - _POPULATION


def _kinds(*kinds: str) -> ScopeNeed:
    """Needs one of these mechanisms. A comparison runs all of them."""
    text = f"`mechanism.kind` {' or '.join(f'`{kind}`' for kind in kinds)}"
    return ScopeNeed(text, lambda config, _: config.mechanism.kind in kinds, _LABELS - _COMPARE)


def _above_zero(condition: str) -> ScopeNeed:
    key = f"conditions.{condition}"
    return ScopeNeed(f"`{key}`", lambda config, _: getattr(config.conditions, condition) > 0, switch=key)


def _limit(name: str) -> ScopeNeed:
    return ScopeNeed(f"`policy.{name}`", lambda config, _: getattr(config.policy, name) is not None)


def _has_images(config: Config) -> bool:
    from p2p_labeldp.data.datasets.catalogue import IMAGE_SETS  # imports NumPy

    return config.data.name in IMAGE_SETS


def is_run_by_peers(config: Config) -> bool:
    """Returns whether the engines with peers can play this round of labels."""
    return config.resamples or config.mechanism.kind == "masked_counts"


def _plans_for_losses(config: Config) -> bool:
    """Returns whether the tolerated loss decides the flips of resampling, or which of its clusters report."""
    return config.resamples and (config.mechanism.target_epsilon is not None or config.conditions.leaving > 0)


SUMS = ("masked_counts", "masked_feature_sums")
_TABLE = ScopeNeed("a table in a file", lambda config, _: config.data.csv is not None)
_COLUMNS = ScopeNeed("a table", lambda config, _: config.data.csv is not None or config.data.name in ROWS_IN_PYTHON)
_IMAGES = ScopeNeed("an image set", lambda config, _: _has_images(config))
_OWN_ROWS = ScopeNeed(
    "labelled data, not public rows or a file that `deploy` wrote", lambda _, use: use.source == "data", _LEARNERS
)
_UNPLANNED = ScopeNeed(
    "a configuration or table, not a file that `deploy` wrote", lambda _, use: use.source != "plan", _LEARNERS
)
_MASKS = ScopeNeed("`updates.masked`", lambda config, _: config.updates.masked, _FEDERATE)
_NO_MASKS = ScopeNeed("updates without masks", lambda config, _: not config.updates.masked, _FEDERATE)
_RESAMPLES = ScopeNeed("resampling without `permute`", lambda config, _: config.resamples, _LABELS - _COMPARE)
_OWN_LIMITS = {"learner": "a deployed peer gets its limits from its owner, as options of `peer`"}
_SIZES = {"measure": Wording("--sizes", python="sizes=") + " decides the clusters"}
_OWN_CLUSTERS = {
    "measure": _SIZES["measure"] + ", so leave it out",
    **dict.fromkeys(("learner", "deploy"), "real peers find their clusters from their features, so leave it out"),
}
_ALL_MECHANISMS = {"compare": "a comparison runs all mechanisms; leave it out"}
_POOL = {
    "audit": "an audit needs the same members in every round; remove the key, and set their number with "
    + with_options("{}", "--pool")
}
_MASKS_NEED_PEERS = with_options(
    "for masked counts use {} or {}, and otherwise leave it out", "--engine virtual", "--engine processes"
)
_ONE_REPORT = "the epsilon of one report is the sum of updates.epsilon_direction and updates.epsilon_magnitude"


def _each(section: str, names: str, scope: Scope) -> dict[str, Scope]:
    return {f"{section}.{name}": scope for name in names.split()}


SCOPES: dict[str, Scope] = {
    **_each("data", "name csv", Scope(_WITH_DATA, (_UNPLANNED,))),
    "data.label": Scope(_WITH_DATA, (_OWN_ROWS._replace(among=_LEARNER), _TABLE)),
    **_each("data", "classes separator decimal encoding read sheet", Scope(_WITH_DATA, (_TABLE,))),
    **_each("data", "leave_out keep", Scope(_WITH_DATA, (_COLUMNS,))),
    "data.groups": Scope(_RUN | _COMPARE, (_COLUMNS,), refused=_EVERYWHERE, advice=_OWN_CLUSTERS),
    "data.peers": Scope(_WITH_DATA, (_OWN_ROWS._replace(among=_LEARNER),), instead=("exchange.quorum",)),
    "data.test_share": Scope(
        _WITH_DATA, (_OWN_ROWS, ScopeNeed("data other than the image sets", lambda config, _: not _has_images(config)))
    ),
    "data.verify": Scope(_WITH_DATA, (_IMAGES, _UNPLANNED)),
    **_each("clusters", "count size", Scope(_LABELS - _MEASURE, (_UNPLANNED,), advice=_SIZES)),
    "clusters.minimum_size": Scope(_LABELS - _MEASURE, advice=_SIZES),
    "clusters.pixels": Scope(_LABELS, (_IMAGES, _UNPLANNED)),
    **_each("topology", "kind path", Scope(_PEERS)),
    "topology.degree": Scope(
        _PEERS,
        (
            ScopeNeed(
                "`topology.kind` `random_regular`, `small_world` or `seeds`",
                lambda config, _: config.topology.kind in ("random_regular", "small_world", "seeds"),
            ),
        ),
    ),
    "mechanism.kind": Scope(_LABELS - _COMPARE, refused=_COMPARE, advice=_ALL_MECHANISMS),
    "mechanism.flip_probability": Scope(
        _LABELS - _COMPARE,
        (_kinds("resampling", "own"),),
        refused=_COMPARE,
        instead=("updates.central_epsilon",),
        advice={"audit": "use --flip", "compare": "use " + Wording("--epsilon", python="epsilon=") + " instead"},
    ),
    "mechanism.target_epsilon": Scope(
        _LABELS,
        (
            ScopeNeed(
                "a mechanism other than `none`", lambda config, _: config.mechanism.kind != "none", _LABELS - _COMPARE
            ),
        ),
        instead=("updates.central_epsilon",),
    ),
    "mechanism.tolerated_loss": Scope(
        _LABELS | _FEDERATE,
        (
            ScopeNeed(
                "resampling without `permute`, or a masked mechanism",
                lambda config, _: config.resamples or config.mechanism.kind in SUMS,
                _RUN | _LEARNER | _DEPLOY,
            ),
            ScopeNeed(
                "`masked_counts`, or resampling with a target epsilon or `conditions.leaving`",
                lambda config, _: config.mechanism.kind == "masked_counts" or _plans_for_losses(config),
                _MEASURE,
            ),
            _MASKS,
        ),
        instead=("conditions.leaving",),
    ),
    "mechanism.colluding_share": Scope(_LABELS | _FEDERATE, (_kinds(*SUMS), _MASKS)),
    "mechanism.one_group": Scope(_LABELS, (_kinds("masked_counts"),)),
    "mechanism.colluders": Scope(_LABELS - _COMPARE, (_kinds("masked_counts"),)),
    **_each(
        "mechanism", "floor noise_share", Scope(((_RUN | _MEASURE) & _POPULATION) | _COMPARE, (_kinds("cluster_rr"),))
    ),
    "mechanism.delta": Scope(_RUN & _POPULATION, (_kinds("masked_feature_sums"),), instead=("updates.delta",)),
    "exchange.kind": Scope(_LABELS - _COMPARE, refused=_COMPARE, advice=_ALL_MECHANISMS),
    "exchange.patience": Scope(_NETWORK | _UPDATE_LEARNER | _UPDATE_DEPLOY),
    "exchange.mail": Scope(_NETWORK, (_RESAMPLES,), refused=_EVERYWHERE),
    "exchange.question": Scope(_LEARNERS | _DEPLOY | _UPDATE_DEPLOY),
    "exchange.quorum": Scope(_NETWORK, instead=("data.peers",)),
    "exchange.adversary": Scope(
        _LABELS | (_AUDIT - _POPULATION),
        (
            _RESAMPLES,
            ScopeNeed("`conditions.leaving`", lambda config, _: config.conditions.leaving > 0, _MEASURE & _POPULATION),
        ),
        refused=_EVERYWHERE - _MEASURE,
    ),
    "exchange.deadlines.join": Scope(_NETWORK | _UPDATE_LEARNER | _UPDATE_DEPLOY, instead=("updates.round_seconds",)),
    **_each("exchange.deadlines", "exchange closing report", Scope(_NETWORK, instead=("updates.round_seconds",))),
    "network.peers_per_process": Scope((_RUN | _FEDERATE) & _PROCESSES, advice={"deploy": "use --shards"}),
    "network.gossip_period": Scope(_NETWORK, instead=("updates.poll_seconds",)),
    "network.clock": Scope(_PROCESSES),
    **_each("network", "discovery fan_out", Scope(_NETWORK, refused=_RUN | _COMPARE | _FEDERATE | _UPDATE_DEPLOY)),
    **_each("conditions", "message_loss delay region_delay", Scope(_FAULTS, refused=_EVERYWHERE)),
    "conditions.leaving": Scope(
        _RUN | _MEASURE,
        (
            ScopeNeed(
                "real peers, or resampling without `permute`", lambda config, _: config.resamples, _RUN & _POPULATION
            ),
            _kinds("resampling")._replace(among=_MEASURE),
        ),
        refused=_EVERYWHERE,
        advice={**_POOL, "run": _MASKS_NEED_PEERS},
    ),
    "conditions.outage_share": Scope(_RUN - _POPULATION, refused=_EVERYWHERE, advice=_POOL),
    "conditions.outage_seconds": Scope(
        _RUN - _POPULATION,
        (_above_zero("outage_share"),),
        refused=_EVERYWHERE - _FAULTS,
    ),
    "conditions.regions": Scope(
        _FAULTS,
        (_above_zero("region_delay"),),
        refused=_EVERYWHERE - _FAULTS,
    ),
    "conditions.without_port": Scope(
        _RUN - _POPULATION,
        (ScopeNeed("`exchange.mail`", lambda config, _: config.exchange.mail is not None),),
        refused=_EVERYWHERE,
    ),
    "policy.epsilon": Scope(
        _PEERS | _UPDATE_DEPLOY, refused=_RUN | _COMPARE, advice={**_OWN_LIMITS, "federate": _ONE_REPORT}
    ),
    "policy.local_epsilon": Scope(
        _PEERS | _UPDATE_DEPLOY, refused=_RUN | _COMPARE, instead=("updates.budget",), advice=_OWN_LIMITS
    ),
    "policy.colluders": Scope(_PEERS, (_limit("colluder_epsilon"),), refused=_RUN | _COMPARE, advice=_OWN_LIMITS),
    "policy.colluder_epsilon": Scope(_PEERS, (_limit("colluders"),), refused=_RUN | _COMPARE, advice=_OWN_LIMITS),
    "policy.minimum_size": Scope(_LABELS),
    "policy.enrolment_key": Scope(
        _LEARNERS,
        refused=_RUN | _DEPLOY | _UPDATE_DEPLOY,
        advice={
            "run": "the peers of a local run have no enrolments; remove the key, or use the learner command",
            "deploy": "only `learner` takes your own enrolments; remove the key",
        },
    ),
    "learner.model": Scope(_LABELS),
    "learner.method": Scope(_LABELS, refused=_UPDATES),
    **_each("updates", "model sampling_rate rounds max_radius local_steps learning_rate sigma", Scope(_UPDATES)),
    **_each("updates", "epsilon_direction epsilon_magnitude magnitude", Scope(_UPDATES, (_NO_MASKS,))),
    "updates.local_rate": Scope(
        _UPDATES, (ScopeNeed("`updates.local_steps` above 1", lambda config, _: config.updates.local_steps > 1),)
    ),
    "updates.projection": Scope(_UPDATES, (_NO_MASKS,), refused=_FEDERATE),
    "updates.central_epsilon": Scope(_UPDATES, instead=("mechanism.target_epsilon",)),
    "updates.delta": Scope(_UPDATES, instead=("mechanism.delta",)),
    "updates.budget": Scope(
        _UPDATES,
        (_NO_MASKS,),
        refused=_FEDERATE,
        instead=("policy.local_epsilon",),
        advice={"federate": Wording("use --set updates.budget=none", python="use updates.budget=none")},
    ),
    "updates.breach_distance": Scope(
        _FEDERATE, (_NO_MASKS, ScopeNeed("a built-in data set", lambda config, _: config.data.csv is None))
    ),
    **_each("updates", "round_seconds poll_seconds", Scope(_UPDATES - _POPULATION)),
    "updates.masked": Scope(_UPDATES),
    "updates.public_table": Scope(_UPDATES, (_TABLE,), refused=_FEDERATE | _UPDATE_DEPLOY),
    "output.reports": Scope(_RUN),
}
"""The scope of every key, by its dotted name."""

LEAVING = "conditions.leaving"
"""The one fault that the engine ``population`` computes too. It is never the default engine for it, because programs
read the ``messages`` of such a run."""
