"""Finds the ``Rule`` that the arguments ``rule``, ``adversary`` and ``tolerated_loss`` describe.

A request that names no rule is about a cluster in which all members answer. With a tolerated loss, members can be
missing, and the rule is that of a local run, ``curious``.
"""

from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.defaults import LOSS_IF_ALL_STAY, LOSS_IF_PEERS_LEAVE
from p2p_labeldp.errors import ConfigurationError


def resolve_rule_and_loss(
    rule: str | None, adversary: str | None, tolerated_loss: float | None
) -> tuple[Rule, float | None]:
    """Returns the rule of a new plan or release, and the tolerated loss, which is None if all members answer.

    Raises:
        ConfigurationError: No current rule or adversary has this name, or the arguments contradict each other.
    """
    if rule is not None:
        named = check_current(Rule.named(rule))
        if adversary is not None and Rule.of(adversary) is not named:
            raise ConfigurationError(
                f"{named} given, but adversary is {adversary}; leave one of them out", field="rule"
            )
    elif adversary is not None:
        named = Rule.of(adversary)
    else:
        named = Rule.ALL_ANSWER if tolerated_loss is None else Rule.CURIOUS
    return named, tolerated_loss_under(named, tolerated_loss)


def check_current(rule: Rule) -> Rule:
    """Returns ``rule``, or raises ``ConfigurationError`` if it only describes stored rounds."""
    if rule in (Rule.VERSION_0_1, Rule.VERSION_0_2):
        raise ConfigurationError(
            f"{rule} given, but that rule only describes stored rounds; use malicious or curious", field="rule"
        )
    return rule


def tolerated_loss_under(rule: Rule, tolerated_loss: float | None) -> float | None:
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
