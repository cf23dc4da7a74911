"""Says what a user can have meant by a key that does not exist.

The most similar spelling often misleads. The only key named ``epsilon`` is a peer's limit, and the only one named
``path`` belongs to the topology. So the meaning of a word comes first, then a key of that name in another section, and
only then a similar spelling. If nothing is close, the hint lists the keys instead of guessing.

A configuration is read without knowing the command. So a hint names the options of ``run``, and says where another
command needs another key.
"""

import difflib
import re
from collections.abc import Mapping
from typing import Any

from p2p_labeldp import common_settings
from p2p_labeldp.config.conditions import Conditions
from p2p_labeldp.config.fields import dotted, fields, walk
from p2p_labeldp.config.sections import Config
from p2p_labeldp.user_io.remedies import Wording, remedy
from p2p_labeldp.user_io.unknown_arguments import KEY_OF, MEANINGS, meaning_of

_FIELDS = dict(walk(Config))
_KEYS = [name for name, field in _FIELDS.items() if field.section is None]
_SAME_SECTION_LIKENESS = 0.72  # as of "joining" and "join"
_LIKENESS = 0.8
_VAGUE_NAMES = ("kind", "name", "method", "k", "p", "f")
"""Words whose meaning depends on their section, so that another section's key of this name is not what is meant."""


def _each(names: str, meaning: str) -> dict[str, str]:
    return dict.fromkeys(names.split(), meaning)


_MEANINGS = {
    **KEY_OF,
    **{name: f"--{name}" for name in ("seed", "out", "engine")},
    **_each("data path", "data.csv"),
    **_each("dataset data_set", "data.name"),
    "max_epsilon": "policy.epsilon",
    "learner": "learner.model",
}
"""The key or the option that a word means in any section. Its synonyms are in ``unknown_arguments``."""
_MEANINGS_IN_SECTION = {
    "data": _each("size count", "data.peers"),
    "clusters": _each("k n number", "clusters.count"),
    "mechanism": {
        **_each("name type", "mechanism.kind"),
        **_each("path file", "--mechanism"),
        **_each("p f", "mechanism.flip_probability"),
        "loss": "mechanism.tolerated_loss",
        "target": "mechanism.target_epsilon",
    },
    "topology": {**_each("name type", "topology.kind"), "file": "topology.path"},
    "learner": _each("name kind type", "learner.model"),
    "output": _each("path file dir", "--out"),
    "updates": _each("epsilon noise noise_multiplier", "updates.central_epsilon"),
    **dict.fromkeys(("network", Conditions.PATH), _each("dropout drop_out", "conditions.leaving")),
}
"""Words that mean something else in one section."""
_FAULTS = ("leaving", "tolerated_loss", "loss", "delay", "outage_share")
"""The meanings that are faults of the network. Other simulators use their words within longer names."""
_OPTIONS = {setting.key: setting.option for setting in common_settings.SETTINGS} | {"mechanism.kind": "--mechanism"}
_OTHER_CASES = {
    "data.csv": "For a built-in data set it is data.name",
    "data.peers": f"The number that `learner` waits for is {common_settings.QUORUM.key}",
    "mechanism.target_epsilon": "For private updates it is updates.central_epsilon",
    "mechanism.tolerated_loss": "For lost messages it is conditions.message_loss",
    "updates.central_epsilon": "For a round of labels it is mechanism.target_epsilon",
    "mechanism.delta": "That is only for masked_feature_sums. In resampling, delta follows from clusters.size, and for"
    " private updates it is updates.delta",
}


def unknown_key(section: str, key: str, value: Any, *, is_in_file: bool) -> str:
    """Returns the advice for a ``key`` that a section does not have. The top level is the section with no name."""
    meant = meaning(section, key, value)
    if meant is None:
        return listing(section)
    remark = ""
    if meant.startswith("updates.") and section != "updates":
        remark = "That key is only for private updates"
    if section == Conditions.PATH and meant.startswith(section):  # users guess the units too
        remark = listing(section).capitalize()
    return advice_for(meant, written_in=section if is_in_file else None, remark=remark)


def meaning(section: str, key: str, value: Any = None) -> str | None:
    """Returns the dotted name or the option that is most likely meant; None if nothing is close."""
    word = key.lower().replace("-", "_").lstrip("_")
    if isinstance(value, Mapping):
        return _meant_section(section, word, value)
    return _known(section, word) or _by_spelling(section, word)


def advice_for(meant: str, *, written_in: str | None = None, remark: str = "") -> str:
    """Returns the advice to use a key or an option. ``written_in`` is the section in which a file has the wrong key."""
    if meant.startswith("--"):
        argument = meant.removeprefix("--").replace("-", "_")
        return Wording(f"`run` takes it as the option {meant}", python=f"use the argument {argument}")
    question = f"did you mean {meant}?"
    if meant not in _KEYS:
        is_nested_by_mistake = bool(written_in) and "." not in meant
        return f"{question} It is a section of its own, [{meant}]" if is_nested_by_mistake else question
    section, _, name = meant.rpartition(".")
    place = "" if written_in in (None, section) else f"Write {name} under [{section}]"
    sentences = ". ".join(filter(None, (place, _OTHER_CASES.get(meant), remark)))
    advice = f"{question} {sentences}".rstrip()
    if meant not in _OPTIONS:
        return advice
    return advice + remedy(f"{'.' if sentences else ''} `run` also has the option {_OPTIONS[meant]}")


def _names_in(section: str) -> list[str]:
    return [name.rpartition(".")[2] for name in _FIELDS if name.rpartition(".")[0] == section]


def listing(section: str) -> str:
    """Lists the keys of a section, or the sections for the top level."""
    if not section:
        return "the sections are " + ", ".join(fields(Config))
    return "the keys are " + ", ".join(_FIELDS[dotted(section, name)].with_unit(name) for name in _names_in(section))


def _meant_section(section: str, word: str, content: Mapping[str, Any]) -> str | None:
    """Returns the section that is meant by an unknown one, or else what its name or its first known key means."""
    sections = {name.rpartition(".")[2]: name for name, field in _FIELDS.items() if field.section is not None}
    if similar := difflib.get_close_matches(word, sections, n=1, cutoff=_SAME_SECTION_LIKENESS):
        return sections[similar[0]]
    by_key = (meaning(section, str(key)) for key in content if key not in _VAGUE_NAMES)
    return next(filter(None, by_key), None) or _MEANINGS.get(word) or _MEANINGS.get(meaning_of(word))


def _known(section: str, word: str) -> str | None:
    """Returns what a word means if it is spelt correctly."""
    name = dotted(section, word)
    if name in _KEYS:
        return name
    meant = _MEANINGS_IN_SECTION.get(section, {}).get(word) or _MEANINGS.get(word) or _by_name(section, word)
    if meant or word in _VAGUE_NAMES or meaning_of(word) == word:
        return meant
    return _known(section, meaning_of(word))


def _by_name(section: str, word: str) -> str | None:
    """Returns a key of this section whose name ends with the word, or a key of any section with the same words."""
    longer = [dotted(section, name) for name in _names_in(section) if name.endswith(f"_{word}")]
    if len(longer) == 1:
        return longer[0]
    same_words = [key for key in _KEYS if sorted(key.rpartition(".")[2].split("_")) == sorted(word.split("_"))]
    in_section = [key for key in same_words if key.rpartition(".")[0] == section]
    elsewhere = [] if section and word in _VAGUE_NAMES else same_words
    return next(iter(in_section or elsewhere), None)


def _by_spelling(section: str, word: str) -> str | None:
    """Returns what a misspelt word means. The keys of its own section come first."""
    own_names = _names_in(section)
    if similar := difflib.get_close_matches(word, own_names, n=1, cutoff=_LIKENESS):
        return _known(section, similar[0])
    if section in ("network", Conditions.PATH):
        parts = [part for fault in _FAULTS for part in MEANINGS if MEANINGS[part] == fault and part in word]
        if parts:
            return _known(section, parts[0])
    all_words = [*_MEANINGS, *MEANINGS, *(key.rpartition(".")[2] for key in _KEYS)]
    similar = difflib.get_close_matches(re.sub("^(n|num)_", "", word), all_words, n=1, cutoff=_LIKENESS)
    similar = similar or difflib.get_close_matches(word, own_names, n=1, cutoff=_SAME_SECTION_LIKENESS)
    return _known(section, similar[0]) if similar else None
