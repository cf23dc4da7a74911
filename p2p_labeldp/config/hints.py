"""Says what a user can have meant by a key that does not exist.

The most similar spelling often misleads. The only key named ``epsilon`` is a peer's limit, and the only one named
``path`` belongs to the topology. So the meaning of a word comes first, then a key of that name in another section, and
only then a similar spelling. If nothing is close, the hint lists the keys instead of guessing.

A ``Judge`` says which of these keys the command accepts with the user's other settings. Only those are offered.
"""

import difflib
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple, Protocol

from p2p_labeldp import common_settings
from p2p_labeldp.config.conditions import Conditions
from p2p_labeldp.config.entry_points import ENTRY_POINTS, EntryPoint
from p2p_labeldp.config.fields import dotted, fields, walk
from p2p_labeldp.config.sections import Config
from p2p_labeldp.user_io import meanings
from p2p_labeldp.user_io.meanings import BY_NAME, HintOffer, SettingMeaning
from p2p_labeldp.user_io.remedies import Wording, joined, remedy


class Fit(NamedTuple):
    """Whether a key can be used, and what else must change for it.

    Args:
        obstacle: The end of a sentence that says why it cannot be used; empty if it can.
        engine: The option that chooses the engine which it needs.
        companion: An override that must come with it.
        replaced: The user's option, argument or key that must go.
    """

    obstacle: str = ""
    engine: str = ""
    companion: str = ""
    replaced: str = ""


class Judge(Protocol):
    """Knows the command and its other settings. ``hint_checks.RefusedInvocation`` is one."""

    @property
    def entry(self) -> EntryPoint:
        """The command or function."""

    def has(self, key: str) -> bool:
        """Returns whether the command reads the key with any settings."""

    def fit(self, key: str, *, is_varied: bool = False) -> Fit:
        """Says whether the key is accepted with these settings, and has an effect."""


class AnyKey:
    """The judge for a file that is read before the command is known."""

    entry = ENTRY_POINTS["load"]

    def has(self, key: str) -> bool:
        return key in _KEYS

    def fit(self, key: str, *, is_varied: bool = False) -> Fit:
        return Fit()


_FIELDS = dict(walk(Config))
_KEYS = [name for name, field in _FIELDS.items() if field.section is None]
_SAME_SECTION_LIKENESS = 0.72  # as of "joining" and "join"
_LIKENESS = 0.8
_VAGUE_NAMES = ("kind", "name", "method", "k", "p", "f")
"""Words whose meaning depends on their section, so that another section's key of this name is not what is meant."""
_TEXTS = {key: meaning.text for meaning in meanings.MEANINGS for key in meaning.keys}
_NO_KEYS = ("seed", "out", "engine")
_OPTIONS = {setting.key: setting.option for setting in common_settings.SETTINGS} | {"mechanism.kind": "--mechanism"}


def _of_key(key: str) -> SettingMeaning:
    return SettingMeaning(key.rpartition(".")[2], _TEXTS.get(key, ""), (key,))


def _each(words: str, key: str) -> dict[str, SettingMeaning]:
    return dict.fromkeys(words.split(), _of_key(key) if key in _KEYS else SettingMeaning(key))


_IN_ANY_SECTION = {
    **_each("data path file filename csv table", "data.csv"),
    **_each("dataset data_set", "data.name"),
    **_each("engine", "engine"),
    **_each("max_epsilon", "policy.epsilon"),
    **_each("learner", "learner.model"),
    **_each("exchange", "exchange.kind"),
}
"""The words that mean something else as a key than as an option or argument."""
_IN_SECTION = {
    "data": _each("size count", "data.peers"),
    "clusters": _each("k n number", "clusters.count"),
    "mechanism": {
        **_each("name type", "mechanism.kind"),
        **_each("path file", "mechanism"),
        **_each("p f", "mechanism.flip_probability"),
        **_each("target", "mechanism.target_epsilon"),
    },
    "topology": {**_each("name type", "topology.kind"), **_each("file", "topology.path")},
    "learner": _each("name kind type", "learner.model"),
    "output": _each("path file dir", "out"),
    "updates": _each("epsilon noise noise_multiplier", "updates.central_epsilon"),
}
"""Words that mean something else in one section."""


def meanings_of(section: str, name: str) -> list[SettingMeaning]:
    """Returns what a name in a section can mean, the usual meaning first. The top level has the empty name."""
    word = name.lower().replace("-", "_").lstrip("_")
    return _known(section, word) or _by_spelling(section, word) or meanings.meanings_within(word)


def of_key_named(name: str) -> list[SettingMeaning]:
    """Returns the meaning of each key that has this name, with or without its section."""
    return [_of_key(key) for key in _KEYS if name in (key, key.replace(".", "_"), key.rpartition(".")[2])]


def offer(
    meaning: SettingMeaning, judge: Judge, spelt: Callable[[str], str] = str, *, is_varied: bool = False
) -> HintOffer:
    """Offers the first key of a meaning that the judge accepts, as ``spelt`` writes it, or says why there is none."""
    if not meaning.keys:
        return HintOffer()
    usual = judge.entry.key_of_option(meaning.keys[0])
    keys = sorted(meaning.keys, key=lambda key: (not judge.has(key), key != usual))
    obstacles = []
    for key in keys:
        fit = judge.fit(key, is_varied=is_varied)
        if not fit.obstacle:
            return HintOffer(spelt(key), meaning.text, _needs(fit))
        obstacles.append(f"{meaning.text.partition(',')[0] or key} " + fit.obstacle)
    return HintOffer(text=obstacles[0])


def _needs(fit: Fit) -> str:
    companion = fit.companion and Wording(f"--set {fit.companion}", python=fit.companion)
    added = joined(" and ", filter(None, (fit.engine, companion)))
    return (added and " with " + added) + (fit.replaced and f" in place of {fit.replaced}")


def advice(section: str, name: str, judge: Judge, *, is_in_file: bool = False, is_varied: bool = False) -> str:
    """Returns what to write in place of a name that a section does not have; nothing if no meaning is close."""
    meant = meanings_of(section, name)
    if meant and not meant[0].keys:
        return "" if is_varied else _about_option(meant[0].name, judge.entry)
    offers = meanings.offers_for(meant, lambda meaning: offer(meaning, judge, is_varied=is_varied))
    if not offers or not offers[0].words:
        return meanings.sentence(offers, "use")
    usual, *others = offers
    home, _, last = usual.words.rpartition(".")
    remarks = [
        usual.text and f"It is {usual.text}",
        usual.needs and "Use it" + usual.needs,
        f"Write {last} under [{home}]" if is_in_file and home != section else "",
        meanings.sentence(others, "Use"),
        listing(section).capitalize() if section == home == Conditions.PATH and not usual.text else "",  # with units
    ]
    explanation = joined(". ", filter(None, remarks))
    question = f"did you mean {usual.words}?" + (explanation and " " + explanation)
    if usual.words not in _OPTIONS or is_varied or judge.entry.command not in ("run", ""):
        return question
    return question + remedy(f". `run` also has the option {_OPTIONS[usual.words]}")


def _about_option(name: str, entry: EntryPoint) -> str:
    """Returns the advice for a word that no key has, but an option of ``run``."""
    if name == "seed" and entry.deployed:
        return "a real round has no seed, because a seed would reveal every flip"
    if name not in (*_NO_KEYS, "mechanism"):
        return ""
    of_run = f"`run` takes it as the option --{name}"
    has_argument = name == "seed" or (name == "engine" and entry.command not in ("compare", "learner"))
    return Wording(of_run, python=f"use the argument {name}" if has_argument and entry.command else of_run)


def for_unknown_key(section: str, name: str, value: Any, judge: Judge, *, is_in_file: bool) -> str:
    """Returns the advice for a key, or for a whole table of keys, that a section does not have."""
    if not isinstance(value, Mapping):
        return advice(section, name, judge, is_in_file=is_in_file) or listing(section)
    if meant := _similar_section(name):
        is_nested_by_mistake = is_in_file and section and "." not in meant
        return f"did you mean {meant}?" + (f" It is a section of its own, [{meant}]" if is_nested_by_mistake else "")
    words = [*(str(key) for key in value if key not in _VAGUE_NAMES), name]
    of_words = (advice(section, word, judge, is_in_file=is_in_file) for word in words)
    return next(filter(None, of_words), listing(section))


def in_short(section: str, name: str, value: Any, judge: Judge) -> str:
    """Returns the short form of that advice. An option is not spelt out, because a Python caller can read this too."""
    if isinstance(value, Mapping):
        return f" (use {meant})" if (meant := _similar_section(name)) else ""
    usual = next(iter(meanings_of(section, name)), None)
    if usual is None or not usual.keys:
        return " (not a key, but an option)" if usual and usual.name in _NO_KEYS else ""
    found = offer(usual, judge)
    return " (use " + found.words + found.needs + ")" if found.words else ""


def listing(section: str) -> str:
    """Lists the keys of a section, or the sections for the top level."""
    if not section:
        return "the sections are " + ", ".join(fields(Config))
    return "the keys are " + ", ".join(_FIELDS[dotted(section, name)].with_unit(name) for name in _names_in(section))


def _names_in(section: str) -> list[str]:
    return [name.rpartition(".")[2] for name in _FIELDS if name.rpartition(".")[0] == section]


def _similar_section(name: str) -> str | None:
    sections = {path.rpartition(".")[2]: path for path, field in _FIELDS.items() if field.section is not None}
    similar = difflib.get_close_matches(name.lower(), sections, n=1, cutoff=_SAME_SECTION_LIKENESS)
    return sections[similar[0]] if similar else None


def _known(section: str, word: str) -> list[SettingMeaning]:
    """Returns what a word means if it is spelt correctly."""
    if dotted(section, word) in _KEYS:
        return [_as_in_table(dotted(section, word))]
    if special := _IN_SECTION.get(section, {}).get(word) or _IN_ANY_SECTION.get(word):
        return [special]
    if word in _VAGUE_NAMES:
        return [] if section else meanings.meanings_of(word)
    if word not in BY_NAME and (key := _by_name(section, word)):
        return [_as_in_table(key)]
    return meanings.meanings_of(word)


def _as_in_table(key: str) -> SettingMeaning:
    """Returns the meaning of exactly this key, with the lead and the fallback of the table."""
    meaning = next((one for one in meanings.MEANINGS if key in one.keys), _of_key(key))
    return meaning._replace(keys=(key,))


def _by_name(section: str, word: str) -> str | None:
    """Returns a key of this section whose name ends with the word, or a key of any section with the same words."""
    longer = [dotted(section, name) for name in _names_in(section) if name.endswith(f"_{word}")]
    if len(longer) == 1:
        return longer[0]
    same_words = [key for key in _KEYS if sorted(key.rpartition(".")[2].split("_")) == sorted(word.split("_"))]
    in_section = [key for key in same_words if key.rpartition(".")[0] == section]
    return next(iter(in_section or same_words), None)


def _by_spelling(section: str, word: str) -> list[SettingMeaning]:
    """Returns what a misspelt word means. The keys of its own section come first."""
    own_names = _names_in(section)
    all_words = [*_IN_ANY_SECTION, *meanings.WORDS, *(key.rpartition(".")[2] for key in _KEYS)]
    similar = (
        difflib.get_close_matches(word, own_names, n=1, cutoff=_LIKENESS)
        or difflib.get_close_matches(word, all_words, n=1, cutoff=_LIKENESS)
        or difflib.get_close_matches(meanings.bare(word), all_words, n=1, cutoff=_LIKENESS)
        or difflib.get_close_matches(word, own_names, n=1, cutoff=_SAME_SECTION_LIKENESS)
    )
    return _known(section, similar[0]) if similar else []
