"""Finds the ``Rule`` that the arguments of a released function name, and warns if they name none.

Released functions must keep their numbers, so their defaults still mean a rule that no round of this version follows.
A flip probability that was planned under such a default is too small for a real round. The caller is therefore told
with a ``FutureWarning``, which Python shows by default, what to pass.
"""

from __future__ import annotations

import functools
import inspect
from collections.abc import Callable
from typing import Any, ParamSpec, TypeVar

from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.defaults import LOSS_IF_ALL_STAY, LOSS_IF_PEERS_LEAVE
from p2p_labeldp.errors import ConfigurationError, warn_caller

P = ParamSpec("P")
T = TypeVar("T")

_FLAGS = {"late_members": True, "pool": False, "calls_all": False}
"""The keywords with which earlier versions chose a rule, and their defaults."""


def warn_of_default(function: str, default: Rule, instead: str = "rule='malicious' or rule='curious'") -> None:
    """Warns that ``function`` was called without a rule, so that its numbers are those of ``default``."""
    assumes = "assumes that all members answer" if default is Rule.ALL_ANSWER else "uses the rule of version 0.2.0"
    sentence = (
        f"{function}() was given no rule, so it {assumes}, and its numbers need not hold for a real round. For a real"
        f" round, pass {instead}. To keep these numbers, pass rule='{default}'."
    )
    warn_caller([sentence], FutureWarning)


def warns_without_rule(function: Callable[P, T]) -> Callable[P, T]:
    """Decorator for a function with the keywords of ``resolve_rule_and_loss``. It warns if a call names no rule.

    A trusted shuffler has no rule to choose, so a call with ``exchange="permute"`` gets no warning.
    """

    @functools.wraps(function)
    def warning(*args: P.args, **kwargs: P.kwargs) -> T:
        result = function(*args, **kwargs)
        if kwargs.get("rule") is None and kwargs.get("adversary") is None and kwargs.get("exchange") != "permute":
            default = _default_rule(kwargs.get("tolerated_loss"))
            warn_of_default(function.__qualname__, default, "adversary='malicious' or adversary='curious'")
        return result

    return warning


def _default_rule(tolerated_loss: object) -> Rule:
    return Rule.ALL_ANSWER if tolerated_loss is None else Rule.VERSION_0_2


def resolve_rule_and_loss(
    rule: str | None, adversary: str | None, tolerated_loss: float | None
) -> tuple[Rule, float | None]:
    """Returns the rule that these arguments name, and the tolerated loss, which is None if all members answer.

    Raises:
        ConfigurationError: No rule or adversary has this name, or the arguments contradict each other.
    """
    if rule is None and adversary is None:
        return _default_rule(tolerated_loss), tolerated_loss
    named = Rule.of(adversary) if rule is None else Rule.named(rule)
    if adversary is not None and Rule.of(adversary) is not named:
        raise ConfigurationError(f"{named} given, but adversary is {adversary}; leave one of them out", field="rule")
    if named is Rule.VERSION_0_1:
        raise ConfigurationError("0.1.0 given, but only plan_roster and roster_epsilon have its numbers", field="rule")
    return named, resolve_tolerated_loss(named, tolerated_loss)


def resolve_tolerated_loss(rule: Rule, tolerated_loss: float | None) -> float | None:
    """Returns ``tolerated_loss`` if it is given, otherwise the default of a round of this rule; None if all answer."""
    if rule is Rule.ALL_ANSWER:
        if tolerated_loss:
            raise ConfigurationError(
                f"{tolerated_loss} given, but no member is missing under the rule all_answer; leave it out, or choose"
                " the rule malicious or curious",
                field="tolerated_loss",
            )
        return None
    usual = LOSS_IF_PEERS_LEAVE if rule is Rule.MALICIOUS else LOSS_IF_ALL_STAY
    return usual if tolerated_loss is None else tolerated_loss


def takes_flags(*flags: str, keyword: str = "rule") -> Callable[[Callable[P, T]], Callable[P, T]]:
    """Returns a decorator that lets callers give the released keywords ``flags`` in place of the rule ``keyword``.

    Type checkers see only the function's own arguments, so the package itself always passes a rule. If the function
    has no default for it, a call that names no rule gets that of version 0.2.0, and a warning.
    """

    def decorate(function: Callable[P, T]) -> Callable[P, T]:
        signature = inspect.signature(function)
        parameters = dict(signature.parameters)
        is_required = parameters[keyword].default is inspect.Parameter.empty

        @functools.wraps(function)
        def with_rule(*args: P.args, **kwargs: P.kwargs) -> T:
            flag_values: dict[str, Any] = {flag: kwargs.pop(flag) for flag in flags if flag in kwargs}
            rule_name = kwargs.get(keyword)
            if rule_name is not None and flag_values:
                raise ConfigurationError(
                    f"given together with {', '.join(flag_values)}; give only the rule", field=keyword
                )
            rule = rule_from_flags(**_FLAGS | flag_values) if rule_name is None else Rule.named(rule_name)
            kwargs[keyword] = rule
            result = function(*args, **kwargs)
            fell_back_to_default = rule_name is None and rule is Rule.VERSION_0_2 and "pool" not in flag_values
            if is_required and fell_back_to_default:
                warn_of_default(function.__name__, rule, "rule='malicious' or rule='curious' (pool=True)")
            return result

        if is_required:
            parameters[keyword] = parameters[keyword].replace(default=None)
        for flag in flags:
            parameters[flag] = inspect.Parameter(
                flag, inspect.Parameter.KEYWORD_ONLY, default=_FLAGS[flag], annotation="bool"
            )
        vars(with_rule)["__signature__"] = signature.replace(parameters=list(parameters.values()))
        return with_rule

    return decorate


def rule_from_flags(*, late_members: bool, pool: bool, calls_all: bool) -> Rule:
    """Returns the rule that the flags of earlier versions stand for."""
    if pool:
        return Rule.MALICIOUS if calls_all else Rule.CURIOUS
    return Rule.VERSION_0_2 if late_members else Rule.VERSION_0_1
