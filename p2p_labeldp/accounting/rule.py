"""The threat model of a round. It is called a rule, because it also fixes how members decide whether to report.

Every epsilon of resampling belongs to one rule, because the rule decides how few labels can be left to hide a label
among when members are missing. The same flip probability therefore gives different epsilons under different rules.
"""

from enum import StrEnum

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Adversary


class Rule(StrEnum):
    """The threat model of a round, which every flip probability and epsilon of resampling depends on.

    A rule is also a string, so ``"malicious"`` can stand wherever ``Rule.MALICIOUS`` can.

    - ``malicious``: the members agree on one pool, and hide their requests in cover traffic, so that the learner need
      not follow the protocol. This is the default of real rounds.
    - ``curious``: the members agree on one pool, and trust the learner to follow the protocol.
    - ``all_answer``: no member is ever missing. No real round can promise that.

    Two more rules describe rounds that are stored in saved runs and accounts. Nothing new can be planned or released
    under them.

    - ``0.2.0``: the rule of that version, in which members could be missing or late, and did not agree on a pool.
    - ``0.1.0``: the same rule, with the numbers of version 0.1.0. They leave late members out and can be too small.

    Example:
        >>> from p2p_labeldp import Rule
        >>> Rule.MALICIOUS == "malicious", Rule.MALICIOUS.pool, Rule.ALL_ANSWER.pool
        (True, True, False)
    """

    MALICIOUS = "malicious"
    CURIOUS = "curious"
    ALL_ANSWER = "all_answer"
    VERSION_0_2 = "0.2.0"
    VERSION_0_1 = "0.1.0"

    @classmethod
    def of(cls, adversary: str | None) -> Rule:
        """Returns the rule of a roster that names this ``adversary``. A stored roster of 0.2.0 names none."""
        if adversary is None:
            return cls.VERSION_0_2
        if not isinstance(adversary, str) or adversary not in (cls.CURIOUS, cls.MALICIOUS):
            raise ConfigurationError(f"{adversary} given; it must be curious or malicious", field="adversary")
        return cls(adversary)

    @classmethod
    def named(cls, name: object) -> Rule:
        """Returns the rule that a user has named. Raises ``ConfigurationError`` if there is none of this name."""
        if not isinstance(name, str) or name not in tuple(cls):
            raise ConfigurationError(f"{name!r} given; it must be malicious, curious or all_answer", field="rule")
        return cls(name)

    @property
    def adversary(self) -> Adversary | None:
        """The ``adversary`` that a roster with this rule names; None if the members agree on no pool."""
        if self is Rule.MALICIOUS:
            return "malicious"
        return "curious" if self is Rule.CURIOUS else None

    @property
    def pool(self) -> bool:
        """Whether the members agree on one pool, as they do in every real round."""
        return self.adversary is not None

    def __repr__(self) -> str:
        return repr(self.value)
