"""Finds the existing names that are nearest to an unknown key, option, argument or command.

Usually that is the nearest spelling. But users also try the words of other libraries, whose nearest spelling misleads:
that of ``--dropout`` is ``--out``, and the only key named ``epsilon`` is a peer's limit. ``SYNONYMS`` has these words.
Nothing here looks at the rest of the call, so a name that exists can still be refused, with its own reason.
"""

import functools
from collections.abc import Callable, Collection, Iterable, Sequence
from typing import Any, cast

from p2p_labeldp.user_io.signatures import signature

SYNONYMS = {
    "epsilon eps": "epsilon target_epsilon max_epsilon mechanism.target_epsilon updates.central_epsilon",
    "flip noise label_noise": "flip flip_probability mechanism.flip_probability",
    "peers clients num_clients n_clients num_peers nodes users": "peers data.peers exchange.quorum",
    "clusters k": "clusters clusters.count",
    "cluster_size": "cluster_size sizes clusters.size",
    "minimum_size min_size min_cluster_size": "minimum_size clusters.minimum_size",
    "dropout dropouts dropout_rate churn": "conditions.leaving",
    "loss packet_loss": "loss message_loss conditions.message_loss",
    "latency": "conditions.delay",
    "dataset": "data data.name",
    "csv data file path": "data csv data.csv",
    "label labels target": "y label data.label",
    "drop_columns exclude": "leave_out data.leave_out",
    "test_size holdout": "test_size data.test_share",
    "model classifier": "model estimator learner.model updates.model",
    "lr": "updates.learning_rate",
    "seed random_state": "seed random_state",
    "repeats runs": "trials",
    "workers": "jobs",
    "output save": "out",
    "host port": "listen",
    "train fit start simulate": "run",
    "server serve": "learner",
    "client node": "peer",
    "plot": "compare",
}
"""Words that users try, and our names for the same thing. Both are separated by spaces."""
_OUR_NAMES = {word: names.split() for words, names in SYNONYMS.items() for word in words.split()}
_LIKENESS = 0.8  # difflib's default of 0.6 takes --repeats for --read


def nearest(unknown: str, names: Collection[str], keys: Collection[str] = ()) -> list[str]:
    """Returns the one of the ``names`` that ``unknown`` stands for, or else such dotted ``keys``, or else nothing.

    A word of ``SYNONYMS`` is spelt well, so it never leads to a name that only looks like it.
    """
    from difflib import get_close_matches  # only now, because every peer imports this module

    word = unknown.lower().replace("-", "_").lstrip("_")
    if word not in _OUR_NAMES:
        spellings = {name.rpartition(".")[2] for name in (*names, *keys)}
        word = next(iter(get_close_matches(word, spellings, n=1, cutoff=_LIKENESS)), word)
    meant = [word, *_OUR_NAMES.get(word, [key for key in keys if key.endswith(f".{word}")])]
    return [name for name in meant if name in names][:1] or [key for key in meant if key in keys]


def question(names: Sequence[str]) -> str:
    """Offers these names, which are written as the user would type them. The text is empty if there is none."""
    return f"did you mean {' or '.join(names)}?" if names else ""


def keyword_check(function: Callable[..., Any], keys: Collection[str] = ()) -> Callable[[Iterable[str]], None]:
    """Returns a check that raises Python's ``TypeError`` for an unknown keyword, with the nearest name or all names.

    ``keys`` are those that the function takes in its argument ``settings``.
    """
    title = function.__qualname__.removesuffix(".__init__")
    parameters = signature(function).parameters
    takes_any = any(one.kind is one.VAR_KEYWORD for one in parameters.values())
    names = [name for name in parameters if name not in ("self", "cls") and not name.startswith("_")]

    def check(keywords: Iterable[str]) -> None:
        for unknown in () if takes_any else keywords:
            if unknown not in parameters:
                found = nearest(unknown, names, keys)
                hint = question([f"settings={{{name!r}: ...}}" if name in keys else f"{name}=" for name in found])
                listing = f"its arguments are {', '.join(names)}" if names else "it takes none"
                raise TypeError(f"{title}() got an unexpected keyword argument {unknown!r}; {hint or listing}")

    return check


def explains_arguments[F: Callable[..., Any]](function: F) -> F:
    """Decorator that applies ``keyword_check``, for a function that must get its arguments unchanged."""
    check = keyword_check(function)

    @functools.wraps(function)
    def checked(*args: Any, **kwargs: Any) -> Any:
        check(kwargs)
        return function(*args, **kwargs)

    return cast("F", checked)
