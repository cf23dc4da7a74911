"""What advice, errors and tables call a setting and its values. The names are those of docs/glossary.md."""

from collections.abc import Sequence
from typing import Any

from p2p_labeldp.user_io.long_names import short_forms
from p2p_labeldp.user_io.wording import printable, shortened

_LONGEST_VALUE = 28
_NAMES = {
    "data.name": "data set",
    "data.csv": "table",
    "data.test_share": "held-out share",
    "clusters.count": "clusters",
    "clusters.size": "cluster size",
    "clusters.minimum_size": "minimum cluster size",
    "topology.kind": "graph of contacts",
    "topology.degree": "contacts",
    "topology.path": "file of contacts",
    "mechanism.kind": "mechanism",
    "mechanism.flip_probability": "flip",
    "mechanism.target_epsilon": "epsilon",
    "mechanism.delta": "target delta",
    "exchange.kind": "exchange",
    "exchange.deadlines.join": "join phase",
    "exchange.deadlines.exchange": "exchange phase",
    "exchange.deadlines.closing": "closing phase",
    "exchange.deadlines.report": "report phase",
    "conditions.message_loss": "loss",
    "conditions.outage_seconds": "outage length",
}
"""The short name of each key whose last part is not clear by itself."""


def name_of(key: str) -> str:
    """Returns the short name of a setting, for a heading or a sentence."""
    section, _, last = key.rpartition(".")
    words = last.replace("_", " ")
    return _NAMES.get(key, f"peers' limit of {words}" if section == "policy" else words)


def text_of(value: Any, among: Sequence[Any] = ()) -> str:
    """Returns a setting's value as one short line.

    Of a long path, the end is kept. If that does not tell apart the values ``among`` which it is varied, the line shows
    where it differs from them instead.
    """
    text = _in_full(value)
    if len(text) <= _LONGEST_VALUE:
        return text
    texts = list(dict.fromkeys(map(_in_full, [*among, value])))
    if len(set(map(_end_of, texts))) == len(texts):
        return _end_of(text)
    return short_forms(texts, _LONGEST_VALUE, stops_as_spaces=False)[texts.index(text)]


def _in_full(value: Any) -> str:
    if value is None:  # the word "none", which gives it, is also the name of the mechanism without privacy
        return "default"
    if isinstance(value, str):
        return printable(value)
    return f"{value:.10g}" if isinstance(value, float) else printable(str(value).lower())


def _end_of(text: str) -> str:
    return shortened(text[::-1], _LONGEST_VALUE)[::-1]
