"""Draws valid settings. The keys, their rules and where they have an effect all come from the package."""

import random
from pathlib import Path

from p2p_labeldp import ConfigurationError
from p2p_labeldp.config import fields, from_mapping, uses
from p2p_labeldp.config.scopes import SCOPES
from p2p_labeldp.deployment.plan import id_of
from p2p_labeldp.experiment import config_checks
from p2p_labeldp.mechanisms import kinds
from support.inputs import plain_workbook, tiny_images
from support.settings import workspace
from support.settings.entries import as_overrides
from support.settings.stopped_calls import FIELDS

_PEERS = 60
_ATTEMPTS = 200

TABLE = {"data.csv": "people.csv", "data.label": "ill"}
_WORKBOOK = {"data.csv": "people.xlsx", "data.label": "ill", "data.sheet": "people"}
_DATA = (TABLE, TABLE, _WORKBOOK, {"data.name": "breast-cancer"})
_IMAGES = {"data.name": "mnist"}
"""Used only for keys that need them, because the noise of ten classes takes long to plan."""
_GROUPED = {"data.csv": "grouped.csv", "data.label": "ill", "data.groups": "town"}
"""Used only for its own key, which excludes most keys of the clusters."""

_KEYS_OF_DATA = {key for data in (*_DATA, _GROUPED) for key in data}

_VALUES = {
    "data.classes": [["yes", "no"]],
    "data.leave_out": [["income"], ["income", "height"]],
    "data.keep": [["age"]],
    "data.separator": [","],
    "data.decimal": ["."],
    "data.encoding": ["utf-8", "latin-1"],
    "data.read": [["age:31="]],
    "data.test_share": [0.1, 0.2, 0.25],
    "clusters.count": [1, 2],
    "clusters.size": [20, 30],
    "clusters.minimum_size": [10, 20, 25],
    "topology.degree": [4, 6, 8],
    "topology.path": ["links.txt"],
    "mechanism.kind": [kind for kind in kinds.table() if kind != "none"],
    "mechanism.target_epsilon": [0.5, 1.0, 2.0],
    "mechanism.flip_probability": [0.01, 0.45],
    "mechanism.tolerated_loss": [0.05, 0.1, 0.25],
    "mechanism.floor": [0.01, 0.02],
    "exchange.quorum": [_PEERS],
    "exchange.patience": [100.0, 200.0],  # a manifest has whole seconds
    "exchange.question": ["spring", "autumn"],
    "exchange.deadlines.exchange": [30.0, 45.5],
    "policy.epsilon": [20.0, 30.5],
    "policy.local_epsilon": [40.0, 50.5],
    "updates.model": ["logistic_regression"],
    "updates.budget": [18.0, 30.0],
    "updates.sigma": [20_000.0, 30_000.5],  # a noise that is too small for a given central epsilon is refused
    "updates.round_seconds": [30.0, 45.5],
    "updates.public_table": ["others.csv"],
}
"""Values for the keys whose rules admit more than a round on the small tables can use, or which have special cases."""

PROTECTIVE = [
    *("data.test_share", "clusters.minimum_size", "exchange.adversary"),
    *(f"mechanism.{name}" for name in ("target_epsilon", "delta", "flip_probability", "tolerated_loss", "one_group")),
    *(f"mechanism.{name}" for name in ("colluding_share", "colluders")),
    *(f"policy.{name}" for name in ("epsilon", "local_epsilon", "colluder_epsilon", "colluders", "minimum_size")),
    *(f"updates.{name}" for name in ("central_epsilon", "delta", "epsilon_direction", "epsilon_magnitude")),
    *("updates.budget", "updates.sigma"),
]
"""The keys of which one value protects more than another."""

_ONLY_ON_BUNDLED_DATA = [("updates", "mechanism.tolerated_loss"), ("updates", "mechanism.colluding_share")]

_MECHANISMS = ("mechanism.kind", "updates.masked")
"""These come first if the wanted key needs another setting. Any key of the default mechanism rules out the others."""

_ONLY_TOGETHER = {
    "topology.path": {"topology.kind": "file"},
    "policy.colluders": {"policy.colluder_epsilon": 20.0},
    "conditions.region_delay": {"conditions.regions": 3},
}


def write_files(patch):
    """Adds the files that drawn settings can name to the workspace."""
    people = workspace.people()
    plain_workbook.workbook("people.xlsx", {"people": ([list(people), *people.to_numpy().tolist()], "D121")})
    people.assign(town="Upton").to_csv("grouped.csv", index=False)  # one group reaches every drawn minimum size
    Path("links.txt").write_text("".join(f"{peer} {peer + 1}\n" for peer in range(_PEERS - 1)), encoding="utf-8")
    tiny_images.install(patch)
    tiny_images.write(Path("images"))
    patch.setenv("P2P_LABELDP_DATA", "images")


def config_of(values):
    """Returns what the values mean if nothing else is given or chosen."""
    has_data = values.keys() & {"data.csv", "data.name"}
    return from_mapping({} if has_data else {"data": {"name": "any"}}, as_overrides(values))


def with_effect(values, use):
    config = config_of(values)
    return {key: value for key, value in values.items() if SCOPES[key].includes(config, use)}


def covering(command, pipeline, seed):
    """Yields uses of a command with settings, until every key that can have an effect there was among them."""
    own_uses = [use for use in uses.ALL if (use.command, use.pipeline) == (command, pipeline)]
    missing = [key for key in FIELDS if SCOPES[key].uses.intersection(own_uses)]
    while missing:
        wanted = missing[0]
        rng = random.Random(f"{seed} {command} {pipeline} {wanted}")
        for _ in range(_ATTEMPTS):
            use = rng.choice([use for use in own_uses if use in SCOPES[wanted].uses])
            values = _settings(rng, use, _data_for(wanted, rng, use), missing)
            if wanted in values:
                break
        else:
            raise AssertionError(f"no valid settings of {command} have {wanted}; give it values in _VALUES")
        yield use, values
        missing = [key for key in missing if key not in values]


def in_conflict(command, pipeline, seed):
    """Yields a use with settings of a table, each ``PROTECTIVE`` key that can have an effect, and two values of it."""
    own_uses = [use for use in uses.ALL if (use.command, use.pipeline) == (command, pipeline)]
    for key in PROTECTIVE:
        possible = [use for use in own_uses if use in SCOPES[key].uses]
        if not possible:
            continue
        rng = random.Random(f"{seed} {command} {pipeline} {key}")
        for _ in range(_ATTEMPTS):
            use = rng.choice(possible)
            values = _settings(rng, use, TABLE, [key], share=0.1)
            other = _value(rng, key)
            if values.get(key, other) != other and _are_valid(values | {key: other}, use):
                pair = (values.pop(key), other)
                yield use, values, key, pair
                break
        else:
            assert (pipeline, key) in _ONLY_ON_BUNDLED_DATA, f"no valid settings of {command} have two values of {key}"


def _data_for(key, rng, use):
    def suits(data):
        return SCOPES[key].includes(config_of(data), use)

    if key == "data.groups":
        return _GROUPED
    return _IMAGES if suits(_IMAGES) and not any(map(suits, _DATA)) else rng.choice(_DATA)


def _settings(rng, use, data, missing, share=0.4):
    """Returns valid settings, if possible with the ``missing`` keys, of which the first is wanted most."""
    values = {} if use.command == "audit" else data | {"data.peers": _PEERS}
    if use.pipeline == "updates" and use.command != "federate":
        values["updates.magnitude"] = _value(rng, "updates.magnitude")  # any such key asks for private updates
    if not _are_valid(values, use):
        return {}
    keys = [key for key in FIELDS if use in SCOPES[key].uses and key not in _KEYS_OF_DATA]
    keys = [key for key in keys if key in missing or rng.random() < share]
    rng.shuffle(keys)
    if SCOPES[missing[0]].lacks(config_of(values), use):
        keys = [*(key for key in _MECHANISMS if use in SCOPES[key].uses), *keys]
    for key in keys * 2:  # some keys become possible only through another one
        if key in values:
            continue
        more = values | {key: _value(rng, key)} | _ONLY_TOGETHER.get(key, {})
        if _are_valid(more, use):
            values = more
    return values


def _value(rng, key):
    rule = FIELDS[key].rule
    if key in _VALUES:
        return rng.choice(_VALUES[key])
    match rule:
        case fields.Truth():
            return rng.choice([True, False])
        case fields.OneOf():
            return rng.choice(rule.words)
        case fields.Whole():
            return min(rule.at_least + rng.randrange(4), rule.at_most)
        case fields.Real():
            return rng.choice([value for value in (0.05, 0.1, 0.25, 1.5, 2.0) if rule.admits(value)])
        case fields.Id():
            return id_of(rng.randbytes(32).hex()).hex()
    raise AssertionError(f"no value can be drawn from the rule of {key}; give it values in _VALUES")


def _are_valid(values, use):
    try:
        config = config_of(values)
        if use.pipeline == "labels" and use.command in ("run", "learner", "deploy"):
            config_checks.check_supported(config, use.engine or "processes")
    except ConfigurationError:
        return False
    return all(SCOPES[key].includes(config, use) for key in values) and not _is_impossible(config, values, use)


def _is_impossible(config, values, use):
    """Whether settings exclude each other, although they make a ``Config``."""
    has_images = config.data.name == "mnist"
    measures = use.command == "measure"
    has_peers = use.engine != "population"
    leaving = config.conditions.leaving
    return any(
        [
            {"mechanism.flip_probability", "mechanism.target_epsilon"} <= set(values),
            "data.sheet" in values and {"data.separator", "data.encoding", "updates.public_table"} & set(values),
            {"updates.public_table", "data.test_share"} <= set(values),
            config.learner.method == "risk" and not config.resamples,
            config.learner.method == "corrected"
            and (config.mechanism.kind, config.learner.model) != ("uniform_rr", "logistic_regression"),
            config.network.discovery == "learner" and not config.exchange.quorum,
            config.updates.masked and (config.data.csv or use.engine != "population"),
            config.updates.masked and values.get("updates.central_epsilon", 1) < 1,  # too much noise for so few peers
            measures and config.exchange.kind == "permute",
            measures and config.mechanism.kind == "masked_feature_sums",
            measures and (has_images or not config.resamples) and (has_peers or leaving),
            has_images and not config.resamples,
        ]
    )
