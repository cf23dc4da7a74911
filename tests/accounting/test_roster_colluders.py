"""Colluders reduce a roster as the section "Colluding members" of the proof says."""

import math

import pytest
from scipy import stats

from p2p_labeldp.accounting.roster_cases import Case
from p2p_labeldp.accounting.roster_colluders import remainder
from p2p_labeldp.accounting.rule import Rule

SIZE = 50
MINIMUM = 38
COLLUDERS = 2
NO_COLLUDER_SELECTS_THE_VICTIM = (1 - 1 / SIZE) ** COLLUDERS


def test_each_colluder_leaves_the_roster_and_the_minimum_and_makes_one_member_known():
    rest = remainder(SIZE, MINIMUM, COLLUDERS, Case.POOL, Rule.MALICIOUS)
    assert rest.members == SIZE - COLLUDERS
    assert rest.least == MINIMUM - COLLUDERS
    assert rest.known == COLLUDERS
    assert rest.hit == pytest.approx(1 - NO_COLLUDER_SELECTS_THE_VICTIM)


def test_in_the_curious_mode_a_marked_victim_and_more_marks_than_counted_add_to_the_exposure():
    rest = remainder(SIZE, MINIMUM, COLLUDERS, Case.POOL, Rule.CURIOUS)
    marked = COLLUDERS * math.ceil(math.log2(SIZE)) / (SIZE - 1)  # a union bound over a member's stand-ins
    counted_marks = rest.known - COLLUDERS
    no_more_marks = stats.binom.cdf(counted_marks, rest.members, marked)
    not_exposed = NO_COLLUDER_SELECTS_THE_VICTIM * (1 - marked / SIZE) * no_more_marks
    assert rest.hit == pytest.approx(1 - not_exposed)
