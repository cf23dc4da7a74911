"""The limits of a person who answers in the dialogue. They are the program's own, and only the person loosens them.

The peer checks its roster against these limits like any other peer. This module compares them with the manifest first,
so that nobody types in vain. The learner uses it too, to offer the dialogue only for a round that meets them.

There is no limit on the local epsilon, because one that protects would refuse ordinary clusters. The person is told
instead what the learner's operator can find out with the help of one malicious member.
"""

from __future__ import annotations

import math
from contextlib import suppress
from typing import TYPE_CHECKING

from p2p_labeldp.cli.dialogue.terminal import DialogueDeclined, Terminal
from p2p_labeldp.defaults import (
    DEFAULT_MINIMUM_SIZE,
    DIALOGUE_MINIMUM_SIZE,
    LEAST_EXCHANGE_SECONDS,
    MAX_DELTA,
    MAX_EPSILON,
)
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.protocol.peer.timeouts import exchange_is_shorter
from p2p_labeldp.reports.chances import about_guessing

if TYPE_CHECKING:
    from p2p_labeldp.protocol.manifest import Manifest
    from p2p_labeldp.protocol.round_parameters import RoundParameters

MINIMUM_SIZE = DIALOGUE_MINIMUM_SIZE


def missing_settings(
    round_: Manifest | RoundParameters, *, epsilon: float = MAX_EPSILON, minimum_size: int = MINIMUM_SIZE
) -> list[str]:
    """Returns the options that the learner needs, so that its round fits an outbound-only peer and these limits.

    A limit that is missed gets the dialogue's default as its remedy, because every person accepts that value.
    """
    settings = []
    if round_.masking is not None:
        settings.append("--set mechanism.kind=resampling")
    if not round_.mail:
        settings.append("--set exchange.mail=120")  # the learner relays, and waits 120 s for an absent peer
    if round_.target_epsilon is None or round_.target_epsilon > epsilon:
        settings.append(f"--epsilon {MAX_EPSILON:g}")
    if round_.minimum_size < minimum_size:
        settings.append(f"--set clusters.minimum_size={MINIMUM_SIZE}")
    if round_.masking is None and exchange_is_shorter(round_.deadlines, LEAST_EXCHANGE_SECONDS):
        settings.append(f"--set exchange.deadlines.exchange={LEAST_EXCHANGE_SECONDS:g}")
    return settings


def obstacles(manifest: Manifest) -> list[str]:
    """Returns the missing settings for which no number that the person types can make up."""
    return missing_settings(manifest, epsilon=math.inf, minimum_size=DEFAULT_MINIMUM_SIZE)


def ask_to_loosen(terminal: Terminal, manifest: Manifest) -> None:
    """Raises ``DialogueDeclined`` unless the round meets each limit, or the person types a number that it meets."""
    epsilon = manifest.target_epsilon
    assert epsilon is not None
    size = manifest.minimum_size
    guessing = about_guessing(epsilon, 1 / size**2)
    if epsilon > MAX_EPSILON:
        terminal.say(f"This round has epsilon {epsilon!r}, above your limit of {MAX_EPSILON:g}. With it, {guessing}.")
        if _ask_number(terminal, "the largest epsilon") < epsilon:
            raise DialogueDeclined
    if size < MINIMUM_SIZE:
        terminal.say(
            f"This round may hide your answer among only {size} people, and your limit is {MINIMUM_SIZE}. Among so"
            f" few, {guessing}, but a single result can reveal much more."
        )
        if _ask_number(terminal, "the fewest people") > size:
            raise DialogueDeclined


def agreed_policy(manifest: Manifest) -> Policy:
    """Returns the limits in a round that has passed ``ask_to_loosen``. They are no looser than this round needs.

    The default of delta holds unless the person has loosened a limit, and so has accepted the round's own delta.
    """
    epsilon = max(MAX_EPSILON, manifest.target_epsilon or 0.0)
    is_loosened = epsilon > MAX_EPSILON or manifest.minimum_size < MINIMUM_SIZE
    return Policy(
        epsilon=epsilon,
        delta=None if is_loosened else MAX_DELTA,
        defaulted=frozenset() if is_loosened else frozenset({"delta"}),
        minimum_size=min(MINIMUM_SIZE, manifest.minimum_size),
        mechanism="resampling",
        enrolment_key=manifest.enrolment_key,
    )


def _ask_number(terminal: Terminal, what: str) -> float:
    """Asks until the person types a finite number above 0, or declines."""
    while True:
        reply = terminal.ask_or_stop(f"Press Enter to stop, or type {what} that you accept: ")
        with suppress(ValueError):
            number = float(reply.replace(",", "."))
            if 0 < number < math.inf:
                return number
