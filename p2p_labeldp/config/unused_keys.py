"""The one check that no setting is silently ignored. It compares the given keys with their ``scopes``.

``protection.check`` calls ``check`` for every command and function. Code that only gets a ``Config`` calls ``refuse``.
"""

import reprlib
from collections.abc import Collection
from dataclasses import replace

from p2p_labeldp.config import tolerated_loss, uses
from p2p_labeldp.config.origins import KEYS, changed, default_of, value_of
from p2p_labeldp.config.resolved import Resolved
from p2p_labeldp.config.scopes import LEAVING, SCOPES
from p2p_labeldp.config.sections import Config
from p2p_labeldp.config.uses import Use
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.user_io.remedies import Wording, joined, with_options

_SHARED_SECTIONS = ("data.", "network.", "updates.")


def check(resolved: Resolved, use: Use) -> list[str]:
    """Returns warnings that name each given key without an effect, and say what to do instead.

    Raises:
        ConfigurationError: A key without an effect is an error in this use.
    """
    config, given = resolved.config, resolved.given
    refuse_saved(resolved, use)
    refuse(config, use)
    by_reason: dict[str, list[str]] = {}
    for key in KEYS:
        if key in given and not SCOPES[key].includes(config, use):
            if key in resolved.typed and _must_not_be_typed(key, config, use):
                raise error_for(key, config, use)
            need = SCOPES[key].lacks(config, use)
            takes_back = use in SCOPES[key].refused and resolved.source.get(key) not in (None, value_of(config, key))
            if not takes_back and key not in resolved.carried and (need is None or need.switch not in given):
                by_reason.setdefault(_reason(key, config, use), []).append(key)
    warnings = []
    for keys in by_reason.values():
        names = [resolved.names.get(key, key) for key in keys]
        subject = f"{', '.join(names[:-1])} and {names[-1]} have" if names[1:] else f"{names[0]} has"
        warnings.append(f"{subject} no effect " + _reason(keys[0], config, use, several=len(keys) > 1))
    if use.pipeline == "labels":
        warnings += tolerated_loss.about_wasted_noise(config, deployed=use.command in ("learner", "deploy"))
    return warnings


def refuse(config: Config, use: Use) -> None:
    """Raises ``ConfigurationError`` for the first key without an effect that its scope refuses in this use."""
    if keys := refused_keys(config, use):
        raise error_for(keys[0], config, use)


def refused_keys(config: Config, use: Use) -> list[str]:
    """Returns the keys that are an error in this use, because they have no effect."""
    return [key for key in changed(config) if use in SCOPES[key].refused and not SCOPES[key].includes(config, use)]


def refused_in_file(resolved: Resolved, use: Use) -> list[str]:
    """Returns those refused keys that stand in a file or a saved run, so that a command cannot leave them out."""
    return [key for key in refused_keys(resolved.config, use) if key not in resolved.typed]


def lost_on(engine: str, config: Config, use: Use, given: Collection[str]) -> list[str]:
    """Returns the given keys that have an effect in this use, but would have none on another ``engine``."""
    other = replace(use, engine=engine)
    effective = [key for key in KEYS if key in given and SCOPES[key].includes(config, use)]
    return [key for key in effective if not SCOPES[key].includes(config, other)]


def needing_peers(config: Config, use: Use, given: Collection[str]) -> list[str]:
    """Returns the given keys that have an effect on this command only if its peers exchange messages."""
    return lost_on("population", config, replace(use, engine="virtual"), given)


def defaulting_to_peers(config: Config, use: Use, given: Collection[str]) -> list[str]:
    """Returns the given keys for which this command runs real peers, unless the user names an engine."""
    keys = needing_peers(config, use, given)
    peers_leave = LEAVING in given and SCOPES[LEAVING].includes(config, replace(use, engine="virtual"))
    return keys or [LEAVING] * peers_leave


def refuse_saved(resolved: Resolved, use: Use) -> None:
    """Like ``refuse``, for the keys of a saved run. The error says how to take them back."""
    keys = refused_in_file(resolved, use) if resolved.source.saved else []
    if not keys:
        return
    settings = [f"{key}={'none' if default_of(key) is None else default_of(key)}" for key in keys]
    options = joined(" ", (Wording(f"--set {setting}", python=setting) for setting in settings))
    advice = ". It comes from the saved run, and " + options + " takes it back"
    raise ConfigurationError(error_for(keys[0], resolved.config, use).wording + advice, field=keys[0])


def _must_not_be_typed(key: str, config: Config, use: Use) -> bool:
    """Returns whether a key without an effect is an error if it was typed for this very command.

    An audit has no configuration file that other commands could share. In private updates on real rows, a user could
    take a setting of the other pipeline for a guarantee, and the privacy would be spent before a warning is read.
    """
    if use.command == "audit":
        return not SCOPES[key].uses & uses.of("audit")
    if use.pipeline == "labels" or key.startswith(_SHARED_SECTIONS):
        return False
    if use.command == "federate":
        return config.data.csv is not None
    return not SCOPES[key].uses & uses.of("learner", "deploy", pipeline="updates")


def error_for(key: str, config: Config, use: Use) -> ConfigurationError:
    """Returns the error for a key that has no effect in this use."""
    value = reprlib.repr(value_of(config, key))
    reason = _reason(key, config, use)
    return ConfigurationError(f"{value} given, but it has no effect " + reason, field=key)


def _reason(key: str, config: Config, use: Use, *, several: bool = False) -> str:
    """Returns the end of a sentence that begins with "has no effect": where, and the remedy."""
    scope = SCOPES[key]
    engines = uses.engines_of(scope.uses, use.command)
    need = scope.lacks(config, use)
    needed = "" if need is None else need.text.replace("`", "")
    needs, applies, it = ("they need", "they apply", "them") if several else ("it needs", "it applies", "it")
    if use in scope.uses and need is not None:
        where = f"here, because {needs} {needed}"
        advice = f"leave {it} out"
    elif engines:
        other = joined(" or ", (with_options("{}", f"--engine {engine}") for engine in engines))
        return f"on the {use.engine} engine; use " + other + (needed and f" with {needed}") + f", or leave {it} out"
    elif all(other.pipeline != use.pipeline for other in scope.uses):
        where = "on private updates" if use.pipeline == "updates" else "on a round of labels"
        advice = f"leave {it} out"
    else:
        where = f"on `{use.command}`"
        advice = f"leave {it} out ({applies} to {uses.described(scope.uses)})"
    if similar := [other for other in scope.instead if SCOPES[other].includes(config, use)]:
        return f"{where}; set {similar[0]} instead"
    return f"{where}; " + scope.advice.get(use.command, advice)
