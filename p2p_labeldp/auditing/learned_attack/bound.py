"""Searches for an attack on any mechanism, and counts its event on fresh rounds."""

from collections.abc import Callable

import numpy as np
import scipy  # loads its slow parts at their first use

from p2p_labeldp.auditing import ranges
from p2p_labeldp.auditing.distinguisher import Direction
from p2p_labeldp.auditing.learned_attack.black_box import BlackBox
from p2p_labeldp.auditing.learned_attack.search import AttackSearch, LearnedAttack
from p2p_labeldp.auditing.learned_attack.thresholds import FinalCount, standard_error
from p2p_labeldp.auditing.lower_bound import CONFIDENCE, LowerBound, Tally, lower_bound, union_bound_alpha
from p2p_labeldp.auditing.mechanism import AuditedMechanism, rows_in_a_call
from p2p_labeldp.data.thread_limit import one_thread
from p2p_labeldp.errors import check_integer

_SEARCH_ROUNDS_A_TRIAL = 6
_LEAST_SEARCH_ROUNDS = 2_000
_MOST_SEARCH_ROUNDS = 600_000  # a few seconds for a class of NumPy code
_MOST_SEARCH_LABELS = 64_000_000  # a stage keeps up to half of them in memory, a byte each


def learned_bound(
    mechanism: AuditedMechanism,
    *,
    cluster_size: int,
    trials: int,
    rng: np.random.Generator,
    delta: float = 0.0,
    confidence: float = CONFIDENCE,
    progress: Callable[[str], None] = lambda text: None,
) -> tuple[LowerBound, str]:
    """Returns a lower bound on epsilon of any mechanism whose rounds are independent, and its attack in words.

    Args:
        trials: Number of rounds behind the bound, half of them on each data set. The search runs up to six times as
            many before them.
        progress: Gets the state of the work as text, very often.
    """
    check_integer(cluster_size, "cluster_size", least=1)
    check_integer(mechanism.classes, "mechanism.classes", least=2)
    each = check_integer(trials, "trials", least=2) // 2
    margin = -scipy.special.ndtri(union_bound_alpha(confidence)) * standard_error(each)
    affordable = min(_SEARCH_ROUNDS_A_TRIAL * trials, _MOST_SEARCH_ROUNDS, _MOST_SEARCH_LABELS // cluster_size)
    box = BlackBox(mechanism=mechanism, size=cluster_size, rng=rng)
    search = AttackSearch(
        box=box,
        rounds=max(_LEAST_SEARCH_ROUNDS, affordable),
        last_rounds=min(each, _MOST_SEARCH_LABELS // (2 * cluster_size)),
        count=FinalCount(delta=ranges.delta(delta), margin=float(margin)),
        rng=rng,
        progress=progress,
    )
    with one_thread():  # the fits are small, and the order of threads would change their last digits
        attack = search.best_attack()
        tally = _count(box, attack, each, progress)
    return lower_bound(tally, delta=delta, confidence=confidence), str(attack)


def _count(box: BlackBox, attack: LearnedAttack, rounds: int, progress: Callable[[str], None]) -> Tally:
    """Counts the event in so many new ``rounds`` on each data set. Nothing may be chosen from these."""
    hits = np.zeros(2, dtype=np.int64)
    batch = max(1, rows_in_a_call(box.size) // 2)
    for done in range(0, rounds, batch):
        progress(f"attacking, {2 * done:,} of {2 * rounds:,} rounds")
        (reports,) = box.reports_of([attack.pair], min(batch, rounds - done))
        hits += [np.count_nonzero(attack.event.occurs(of_data_set)) for of_data_set in reports]
    likelier = attack.event.likelier
    return Tally(
        direction=(Direction.REMOVE if likelier else Direction.ADD).value,
        hits=int(hits[likelier]),
        trials=rounds,
        hits_neighbour=int(hits[1 - likelier]),
        trials_neighbour=rounds,
    )
