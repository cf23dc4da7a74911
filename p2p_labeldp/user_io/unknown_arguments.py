"""Says what to write in place of an argument that a public function does not have.

Python's own error only repeats the unknown name. But callers often spell well, and expect a setting under the name that
another library or another function gives it. So the remedy goes by meaning first, and by spelling only then. The error
stays a ``TypeError`` that begins with Python's words, because programs may test for both.
"""

import functools
import inspect
import re
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Any, TypeVar, cast

from p2p_labeldp.common_settings import SETTINGS

F = TypeVar("F", bound=Callable[..., Any])
_Class = TypeVar("_Class", bound=type)

_COUNT = re.compile(r"^(n|num|number_of)_|_count$")
_WORDS = {
    "peers": "nodes clients participants people users parties samples rows quorum",
    "cluster_size": "size sizes members group_size cluster_sizes",
    "clusters": "cluster k",
    "epsilon": "eps ε target_epsilon privacy_budget max_epsilon",
    "flip": "flip_probability flip_prob flip_rate flips noise noise_multiplier f p",
    "adversary": "threat_model threat attacker rule trust_learner",
    "model": "estimator base_estimator classifier clf",
    "loss": "message_loss packet_loss loss_rate drop_rate drop lost",
    "seed": "random_state random_seed rng seeds",
    "data": "dataset data_set csv file filename path table frame df dataframe config configuration name name_or_path",
    "X": "x features",
    "label": "y labels target label_column target_column column",
    "test_size": "test_share test_fraction holdout",
    "minimum_size": "min_size min_cluster_size minimum_cluster_size",
    "trials": "repeats repetitions runs",
    "tolerated_loss": "dropout drop_out",
    "leaving": "leave churn crash",
    "outage_share": "outage offline",
    "delay": "latency jitter rtt",
    "listen": "host port address server server_address",
    "settings": "set overrides options",
    "out": "output out_dir output_dir directory save save_to",
    "delta": "δ target_delta",
    "rounds": "round epochs",
}
"""Each meaning, with the other words that users try for it. The hints for arguments, options and keys all use it."""
MEANINGS = {word: meaning for meaning, words in _WORDS.items() for word in (meaning, *words.split())}
KEY_OF = {"test_size": "data.test_share", "mechanism": "mechanism.kind", "topology": "topology.kind"}
"""The key of the configuration for a meaning. Any other meaning is the last word of its key, if it has one."""
KEY_OF |= {setting.name: setting.key for setting in SETTINGS}
_RELATED = {"peers": "nodes cluster_size size", "clusters": "sizes cluster_size", "data": "X features config directory"}
"""The arguments that serve the same purpose in a function that lacks the one of this name, the closest first."""

_SAVE_TABLE = "call frame().to_csv(FILE) on the result to save it"
_EVERY_ROW = "every row is a peer, so give as many rows as you want peers"
_WITH_CLUSTERS = ("simulate", "compare", "measure", "open_round", "release_labels", "LabelDPClassifier")
_ONE_ROUND = "there is one round, because each label is released once; `federate` trains in several"
_REMEDIES = {
    **{(name, "delta"): "delta is 1/s^2 in a cluster of s members, so give cluster_size=" for name in _WITH_CLUSTERS},
    **{(name, "rounds"): _ONE_ROUND for name in _WITH_CLUSTERS},
    ("simulate", "out"): "save the result's model with joblib.dump(run.as_classifier(), FILE), and its table with"
    " run.frame().to_csv(FILE); the command `run` saves a whole run",
    ("federate", "out"): "call save(DIRECTORY) on the result",
    **{(function, "out"): _SAVE_TABLE for function in ("compare", "audit", "account", "plan")},
    ("measure", "peers"): "give settings={'data.peers': ...} for the rows that train the models, or peers= for the"
    " real peers in one round",
    ("release_labels", "peers"): f"{_EVERY_ROW}; peers= takes their ids",
    ("LabelDPClassifier", "peers"): _EVERY_ROW,
    ("release_labels", "model"): "it trains no model; fit yours to X and y of the result, or use LabelDPClassifier",
    ("compare", "flip"): "all mechanisms are compared at the same target, so give epsilon=",
    ("plan", "flip"): "it finds the flip probability for epsilon=; `account` takes one, and finds its epsilon",
    ("Accountant", "epsilon"): "give budget=",
    ("account", "epsilon"): "it finds the epsilon of flip=; `plan` takes an epsilon, and finds its flip probability",
    ("open_round", "seed"): "a real round has no seed, because a seed would reveal every flip",
    ("take_part", "seed"): "a real peer has no seed, because a seed would reveal its flip",
}
"""What to do where no argument has the meaning, or where the argument of that name means something else."""


def meaning_of(name: str) -> str:
    """Returns our word for a name that another library uses, such as ``peers`` for ``num_clients``."""
    word = _COUNT.sub("", name.lower())
    return MEANINGS.get(word, word)


def check_call(
    function: Callable[..., Any], keys: Sequence[str] = ()
) -> Callable[[Sequence[Any], Mapping[str, Any]], None]:
    """Returns a check that raises ``TypeError`` for an unknown keyword, or for too many positional arguments.

    ``keys`` are the keys of the configuration that have an effect on the function.
    """
    title = function.__qualname__.removesuffix(".__init__")
    parameters = inspect.signature(function).parameters
    kinds = {parameter.kind for parameter in parameters.values()}
    positional = [name for name, one in parameters.items() if one.kind <= inspect.Parameter.POSITIONAL_OR_KEYWORD]
    names = [name for name in parameters if name not in ("self", "cls") and not name.startswith("_")]

    def check(args: Sequence[Any], kwargs: Mapping[str, Any]) -> None:
        if len(args) > len(positional) and inspect.Parameter.VAR_POSITIONAL not in kinds:
            raise TypeError(_about_positions(title, names, positional, surplus=len(args) - len(positional)))
        for name in kwargs:
            if name not in parameters and inspect.Parameter.VAR_KEYWORD not in kinds:
                remedy = _remedy(title, name, names, keys)
                raise TypeError(f"{title}() got an unexpected keyword argument {name!r}; {remedy}")

    return check


def explains_arguments(function: F) -> F:
    """Decorator that applies ``check_call``, for a function that must get its arguments unchanged."""
    check = check_call(function)

    @functools.wraps(function)
    def checked(*args: Any, **kwargs: Any) -> Any:
        check(args, kwargs)
        return function(*args, **kwargs)

    return cast("F", checked)


def explains_fields(cls: _Class) -> _Class:
    """Applies ``explains_arguments`` to the constructor of a dataclass. Write it above ``@dataclass``."""
    cls.__init__ = explains_arguments(cls.__init__)  # type: ignore[misc]  # it is that of this very class
    return cls


def _about_positions(title: str, names: Sequence[str], positional: Collection[str], *, surplus: int) -> str:
    by_position = [name for name in names if name in positional]
    by_name = [f"{name}=" for name in names if name not in positional]
    takes = f"only {', '.join(by_position)}" if by_position else "no argument"
    text = f"{title}() takes {takes} by position, but got {len(by_position) + surplus}"
    if not by_name:
        return text
    return f"{text}; give {'the others' if by_position else 'each'} by name: {', '.join(by_name)}"


def _remedy(title: str, unknown: str, names: Sequence[str], keys: Sequence[str]) -> str:
    from difflib import get_close_matches  # only now, because every peer imports this module

    if remedy := _by_meaning(title, unknown, names, keys):
        return remedy
    if similar := get_close_matches(unknown, names, n=1, cutoff=0.75):
        return f"did you mean {similar[0]}=?"
    known_words = [*MEANINGS, *(key.rpartition(".")[2] for key in keys)]
    for word in get_close_matches(unknown, known_words, cutoff=0.85):
        if remedy := _by_meaning(title, word, names, keys):
            return remedy
    listed = f"its arguments are {', '.join(names)}" if names else "it takes none"
    if "overrides" in names:
        return f"{listed}; set a value of the configuration with overrides=['SECTION.KEY=VALUE']"
    return listed


def _by_meaning(title: str, unknown: str, names: Sequence[str], keys: Sequence[str]) -> str | None:
    word = _COUNT.sub("", unknown.lower())
    meaning = meaning_of(unknown)
    if (title, meaning) in _REMEDIES:
        return _REMEDIES[title, meaning]
    if meaning == "epsilons" and "epsilons" not in names:
        return "`compare(epsilons=[...])` tries several values"
    if meaning == "label" and {"y", "label"} <= set(names):
        return "give the labels as y=, or the name of their column as label="
    for name in (f"num_{word}", word, meaning, *_RELATED.get(meaning, "").split(), *_WORDS.get(meaning, "").split()):
        if name in names:
            return f"give {name}="
    meant_key = KEY_OF.get(meaning, meaning)
    for key in keys if "settings" in names else ():
        if unknown in (key, key.replace(".", "_")) or key == meant_key or key.rpartition(".")[2] in (word, meaning):
            return f"give settings={{{key!r}: ...}}"
    if meaning in ("loss", "delay") and "conditions" in names:
        return f"give conditions={{{meant_key.removeprefix('conditions.')!r}: ...}}"
    if meaning == "loss" and "tolerated_loss" in names:
        return "it simulates no lost messages; for members that may be missing, give tolerated_loss="
    if meaning == "loss" and "settings" in names:
        return "it simulates no lost messages, but `simulate` and `audit` do"
    return None
