"""Turns an (epsilon, delta) guarantee into the chances that people are told. Each is rounded up.

Take any test of one label, and let a be its probability of a false positive. Its probability of a true positive is then
at most

    min(e^eps a + delta, 1 - e^-eps (1 - a - delta)).

The bound holds even if the test knows all features and the labels of all other people (Wasserman and Zhou,
arXiv 0811.2501; Kairouz, Oh and Viswanath, arXiv 1311.0776, section 2). A guess between two equally likely labels is
such a test. It does best where the two lines meet, and is right there with probability (e^eps + delta)/(1 + e^eps).

Both are averages over all results of a round. With a delta above 0, a single result can make an observer surer, and
delta is not the chance of such a result: it bounds by how much probabilities exceed the limit of epsilon, and not how
often. So no text may promise a largest certainty, or call delta a chance of failure.
"""

import math

from p2p_labeldp.mechanisms.log_odds import factor_of

FALSE_ALARMS = 5
"""False positives of the explained test, in percent. Random guessing would have as many true positives."""


def right_alarms(epsilon: float, delta: float, false_alarms: float) -> float:
    """Returns the largest true positive rate that (epsilon, delta) allows at false positive rate ``false_alarms``."""
    if math.isinf(epsilon):
        return 1.0
    rising = factor_of(epsilon) * false_alarms + delta
    falling = 1.0 - math.exp(-epsilon) * max(0.0, 1.0 - false_alarms - delta)
    return min(1.0, rising, falling)


def found_in_100(epsilon: float, delta: float) -> int:
    """Returns the largest true positive rate of the explained test, in percent."""
    return _in_100(right_alarms(epsilon, delta, FALSE_ALARMS / 100))


def guessed_in_100(epsilon: float, delta: float) -> int:
    """Returns the largest share of right guesses between two equally likely labels, in percent."""
    inverse_factor = math.exp(-epsilon)
    return _in_100((1 + delta * inverse_factor) / (1 + inverse_factor))


def about_guessing(epsilon: float, delta: float) -> str:
    """Returns a clause that explains a guarantee to a person who has never heard of epsilon."""
    guess = "a guess between two equally likely answers"
    right_guesses = guessed_in_100(epsilon, delta)
    if right_guesses >= 100:
        return f"{guess} can be right practically always"
    return f"{guess} is right at most {right_guesses} times in 100"


def about_local(local_epsilon: float, delta: float = 0.0) -> str:
    """Returns the clause for a learner that has help, for the dialogue and the report page alike."""
    return f"only the random change protects an answer, and {about_guessing(local_epsilon, delta)}"


def _in_100(probability: float) -> int:
    return math.ceil(100 * probability - 1e-9)
