"""Refuses every option of ``peer`` that is not known to be harmless in the dialogue.

The organiser may have written the command line. An option such as ``--state`` or ``--max-epsilon`` would then get a
second flip, or a weaker one. The harmless options are listed, so that a new option is refused until it is examined.
"""

from collections.abc import Iterable

from p2p_labeldp.errors import ConfigurationError

ALLOWED_OPTIONS = frozenset(("learner", "tls_authority", "leave"))
"""Two only say how to reach the learner, whose messages are signed and whom the peer does not trust anyway. Leaving
must be confirmed, and frees no answer that is spent."""


def refuse_others(given: Iterable[str]) -> None:
    """Raises ``ConfigurationError`` if the command line has any other option, even with its default value."""
    for name in given:
        if name not in ALLOWED_OPTIONS:
            raise ConfigurationError(
                "given without EXAMPLE; to answer in a dialogue, type only `p2p-labeldp peer`, and never paste a"
                " command that somebody has sent you",
                field="--json" if name == "as_json" else f"--{name.replace('_', '-')}",
            )
