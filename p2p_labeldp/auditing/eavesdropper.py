"""Tries to tell real calls from dummy calls by what is not encrypted: their order, their number and their nonces.

No single message shows such a leak. A correct peer, too, sometimes calls its selected member first. So the eavesdropper
counts over many rounds how often some simple guesses are right, and compares that with chance.
"""

from collections import Counter, defaultdict
from collections.abc import Sequence

import numpy as np

from p2p_labeldp.auditing import p_values
from p2p_labeldp.events import Name

SIGNIFICANCE = 1e-11
"""An audit has two eavesdroppers. Together they stay below one check's share of the audit's significance of 1e-9."""
_MOST_NONCES = 10_000  # of each kind, to bound the memory of a long audit


class Eavesdropper:
    """Collects the evidence of all rounds of one cluster size."""

    def __init__(self) -> None:
        self._hits: Counter[str] = Counter()
        self._chances: dict[str, list[float]] = defaultdict(list)
        self._nonces: dict[str, list[bytes]] = defaultdict(list)

    def guess_selection(self, called: Sequence[Name], selected: Name) -> None:
        """Guesses from the recipients of one peer's calls, in their order and with retries, whom it has selected."""
        attempts = Counter(called)
        if selected not in attempts:
            return
        members = list(attempts)
        fewest = min(attempts.values())
        guesses = {
            "first": members[:1],
            "last": members[-1:],
            "least often": [member for member in members if attempts[member] == fewest],
        }
        for name, suspects in guesses.items():
            self._hits[name] += selected in suspects
            self._chances[name].append(len(suspects) / len(members))

    def note_nonce(self, nonce: bytes, kind: str) -> None:
        """Keeps a nonce, unless there are enough of its kind of message. Each bit must be uniform in every kind."""
        if len(self._nonces[kind]) < _MOST_NONCES:
            self._nonces[kind].append(nonce)

    def has_found_a_leak(self) -> bool:
        """Returns whether a guess was right, or a bit of the nonces was set, too often or too seldom for chance."""
        found = []
        for name, chances in self._chances.items():
            distinct_chances, counts = np.unique(chances, return_counts=True)
            found.append(p_values.poisson_binomial(self._hits[name], counts, distinct_chances))
        for nonces in self._nonces.values():
            bits = np.unpackbits(np.frombuffer(b"".join(nonces), np.uint8)).reshape(len(nonces), -1)
            of_each_bit = [p_values.binomial(int(ones), len(nonces), 0.5) for ones in bits.sum(axis=0)]
            found.append(p_values.bonferroni(of_each_bit))
        return p_values.bonferroni(found) < SIGNIFICANCE
