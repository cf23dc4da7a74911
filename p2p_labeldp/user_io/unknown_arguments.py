"""Says what to write in place of an argument that a public function does not have.

Python's own error only repeats the unknown name. But callers often spell well, and expect a setting under the name that
another library or another function gives it. So the remedy goes by ``meanings`` first, and then by spelling. The error
stays a ``TypeError`` that begins with Python's words, because programs may test for both.
"""

import functools
import inspect
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Any, NamedTuple, cast

from p2p_labeldp.user_io import meanings
from p2p_labeldp.user_io.meanings import HintOffer, SettingMeaning
from p2p_labeldp.user_io.remedies import for_python
from p2p_labeldp.user_io.signatures import signature

_SAVE_TABLE = "call frame().to_csv(FILE) on the result to save it"
_EVERY_ROW = "every row is a peer, so give as many rows as you want peers"
_REMEDIES = {
    ("simulate", "out"): "save the result's model with joblib.dump(run.as_classifier(), FILE), and its table with"
    " run.frame().to_csv(FILE); the command `run` saves a whole run",
    ("federate", "out"): "call save(DIRECTORY) on the result",
    **{(function, "out"): _SAVE_TABLE for function in ("compare", "audit", "account", "plan")},
    ("measure", "peers"): "give settings={'data.peers': ...} for the rows that train the models; peers= means the"
    " real peers in one round",
    ("release_labels", "peers"): f"{_EVERY_ROW}; peers= takes their ids",
    ("LabelDPClassifier", "peers"): _EVERY_ROW,
    ("LabelDPClassifier.fit", "sample_weight"): "it takes no weights, because they can reveal the labels",
    ("release_labels", "model"): "it trains no model; fit yours to X and y of the result, or use LabelDPClassifier",
    ("compare", "flip"): "all mechanisms are compared at the same target, so give epsilon=",
    ("plan", "flip"): "it finds the flip probability for epsilon=; `account` takes one, and finds its epsilon",
    ("audit", "epsilon"): "it measures the epsilon of flip=; epsilon= is the target of another mechanism=",
    ("audit", "peers"): "it audits one cluster, so give cluster_size=",
    ("Accountant", "epsilon"): "give budget=",
    ("account", "epsilon"): "it finds the epsilon of flip=; `plan` takes an epsilon, and finds its flip probability",
    ("open_round", "seed"): "a real round has no seed, because a seed would reveal every flip",
    ("take_part", "seed"): "a real peer has no seed, because a seed would reveal its flip",
}
"""What to do where no argument has the meaning, or where the argument of that name means something else."""


class ConfigKeyHints(NamedTuple):
    """What a function with a configuration knows about its keys, in one call.

    Args:
        named: Returns the meanings of the keys that have a name.
        similar: Returns what a misspelt name can mean.
        offer: Takes a meaning and the function's own argument for it, if there is one.
    """

    named: Callable[[str], list[SettingMeaning]]
    similar: Callable[[str], list[SettingMeaning]]
    offer: Callable[[SettingMeaning, str | None], HintOffer]


type KeysOfCall = Callable[[Mapping[str, Any]], ConfigKeyHints]


def check_call(
    function: Callable[..., Any], keys_of: KeysOfCall | None = None
) -> Callable[[Sequence[Any], Mapping[str, Any]], None]:
    """Returns a check that raises ``TypeError`` for an unknown keyword, or for too many positional arguments.

    A function with a configuration has ``keys_of``, which gets the arguments of the call.
    """
    title = function.__qualname__.removesuffix(".__init__")
    parameters = signature(function).parameters
    kinds = {parameter.kind for parameter in parameters.values()}
    positional = [name for name, one in parameters.items() if one.kind <= inspect.Parameter.POSITIONAL_OR_KEYWORD]
    names = [name for name in parameters if name not in ("self", "cls") and not name.startswith("_")]

    def check(args: Sequence[Any], kwargs: Mapping[str, Any]) -> None:
        if len(args) > len(positional) and inspect.Parameter.VAR_POSITIONAL not in kinds:
            raise TypeError(_about_positions(title, names, positional, surplus=len(args) - len(positional)))
        for name in kwargs:
            if name not in parameters and inspect.Parameter.VAR_KEYWORD not in kinds:
                keys = keys_of and keys_of({**dict(zip(positional, args, strict=False)), **kwargs})
                remedy = for_python(_remedy(title, name, names, keys))
                raise TypeError(f"{title}() got an unexpected keyword argument {name!r}; {remedy}")

    return check


def explains_arguments[F: Callable[..., Any]](function: F) -> F:
    """Decorator that applies ``check_call``, for a function that must get its arguments unchanged."""
    check = check_call(function)

    @functools.wraps(function)
    def checked(*args: Any, **kwargs: Any) -> Any:
        check(args, kwargs)
        return function(*args, **kwargs)

    return cast("F", checked)


def explains_fields[Class: type](cls: Class) -> Class:
    """Applies ``explains_arguments`` to the constructor of a dataclass. Write it above ``@dataclass``."""
    cls.__init__ = explains_arguments(cls.__init__)  # type: ignore[misc]  # it is that of this very class
    return cls


def _about_positions(title: str, names: Sequence[str], positional: Collection[str], *, surplus: int) -> str:
    by_position = [name for name in names if name in positional]
    by_name = [f"{name}=" for name in names if name not in positional]
    takes = f"only {', '.join(by_position)}" if by_position else "no argument"
    text = f"{title}() takes {takes} by position, but got {len(by_position) + surplus}"
    if weights := _REMEDIES.get((title, "sample_weight")):  # in scikit-learn, they follow X and y
        text = f"{text}; {weights}"
    if not by_name:
        return text
    return f"{text}; give {'the others' if by_position else 'each'} by name: {', '.join(by_name)}"


def _remedy(title: str, unknown: str, names: Sequence[str], keys: ConfigKeyHints | None) -> str:
    from difflib import get_close_matches  # only now, because every peer imports this module

    meant = meanings.meanings_of(unknown)
    if keys is not None and not meant:
        meant = keys.named(unknown) or keys.named(meanings.bare(unknown))
    if remedy := _by_meaning(title, unknown, meant, names, keys):
        return remedy
    if not meanings.meanings_of(unknown) and (similar := get_close_matches(unknown, names, n=1, cutoff=0.75)):
        return f"did you mean {similar[0]}=?"
    words = get_close_matches(unknown, meanings.WORDS, n=1, cutoff=0.85)
    meant = meanings.WORDS[words[0]] if words else keys.similar(unknown) if keys else meanings.meanings_within(unknown)
    if remedy := _by_meaning(title, unknown, meant, names, keys):
        return remedy
    listed = f"its arguments are {', '.join(names)}" if names else "it takes none"
    if "overrides" in names:
        return f"{listed}; set a value of the configuration with overrides=['SECTION.KEY=VALUE']"
    return listed


def _by_meaning(
    title: str, unknown: str, meant: Sequence[SettingMeaning], names: Sequence[str], keys: ConfigKeyHints | None
) -> str:
    usual = meant[0].name if meant else meanings.bare(unknown)
    if (title, usual) in _REMEDIES:
        return _REMEDIES[title, usual]
    if unknown == "epsilons":
        return "`compare(epsilons=[...])` tries several values"
    if usual == "label" and {"y", "label"} <= set(names):
        return "give the labels as y=, or the name of their column as label="
    word = meanings.bare(unknown)
    own = next((name for name in (f"num_{word}", word) if name in names), None)
    if own is not None and not meanings.meanings_of(unknown):
        return f"give {own}="

    def offer(meaning: SettingMeaning) -> HintOffer:
        if (title, meaning.name) in _REMEDIES:
            return HintOffer()
        argument = next((f"{name}=" for name in meaning.names.split() if name in names), None)
        if keys is not None:
            return keys.offer(meaning, argument)
        if argument is None and "conditions" in names and meaning.name == "loss":
            return HintOffer("conditions={'message_loss': ...}", meaning.text)
        return HintOffer() if argument is None else HintOffer(argument, meaning.text)

    return meanings.sentence(meanings.offers_for(meant, offer), "give")
