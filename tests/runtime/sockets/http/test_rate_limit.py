"""Token buckets allow exactly their burst and rate, and full buckets are not stored."""

import math

import pytest
from hypothesis import given
from hypothesis import strategies as st
from support import depth
from support.rounds.faulty_peers import Scene

from p2p_labeldp.engines.phase_lengths import phases
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.network.collector_host import TOTAL_RATE as LEARNERS_RATE
from p2p_labeldp.runtime.sockets.http.rate_limit import Limiter, Rate
from p2p_labeldp.runtime.sockets.http.server import SENDER_RATE, TOTAL_RATE

A, B = b"a", b"b"


def limiter(per_second=2.0, burst=3.0, **options):
    return Limiter(Rate(per_second=per_second, burst=burst), **options)


def test_a_burst_is_allowed_and_then_the_rate():
    one = limiter()
    assert [one.charge(A, 10.0) for _ in range(5)] == [0, 0, 0, 0.5, 0.5]
    assert one.charge(A, 10.4) == pytest.approx(0.1)
    assert one.charge(A, 10.5) == 0
    assert one.charge(A, 10.5) == pytest.approx(0.5)


def test_each_key_has_its_own_bucket():
    one = limiter(burst=1.0)
    assert (one.charge(A, 0.0), one.charge(B, 0.0)) == (0, 0)
    assert one.charge(A, 0.0) > 0


def test_a_refused_request_takes_no_token():
    one = limiter(burst=1.0)
    one.charge(A, 0.0)
    for _ in range(100):
        assert one.charge(A, 0.25) == pytest.approx(0.25)
    assert one.charge(A, 0.5) == 0


@pytest.mark.medium
@given(st.lists(st.floats(0, 3), max_size=60), st.floats(0.1, 20), st.floats(1, 20))
def test_limiter_equals_a_bucket_that_counts_its_tokens(pauses, per_second, burst):
    one, tokens, now = limiter(per_second, burst), burst, 0.0
    for pause in pauses:
        now += pause
        tokens = min(burst, tokens + pause * per_second)
        wait = one.charge(A, now)
        if abs(tokens - 1) > 1e-6:  # closer to 1, rounding errors decide
            assert (wait == 0) == (tokens >= 1)
        if wait == 0:
            tokens -= 1
        else:
            assert wait == pytest.approx((1 - tokens) / per_second, abs=1e-6)


def test_the_number_of_buckets_is_limited_and_full_ones_are_dropped_first():
    one = limiter(capacity=3)
    for i in range(100):
        one.charge(bytes([i]), 0.1 * i)
        assert len(one) <= 3
    old = limiter(capacity=2, burst=1.0, per_second=1.0)
    old.charge(A, 0.0)
    old.charge(B, 1.0)
    old.charge(b"c", 1.1)  # the bucket of A is full again and is dropped; that of B is not
    assert old.charge(B, 1.1) > 0


@pytest.mark.parametrize(
    ("field", "wrong"),
    [(name, wrong) for name in ("per_second", "burst") for wrong in (0.0, -1.0, math.nan, math.inf, True)],
)
def test_an_impossible_rate_is_rejected_with_its_field(field, wrong):
    with pytest.raises(ConfigurationError, match=rf"^{field}: "):
        Rate(**{"per_second": 1.0, "burst": 1.0, field: wrong})


# -- honest rounds --------------------------------------------------------------------------------------------------


def refuses(scene, *, sender_rate=SENDER_RATE, total_rate=TOTAL_RATE, learners_rate=LEARNERS_RATE):
    """Whether servers with these rates would have refused any request of a round."""
    recipients = {to for _, _, to, _, _ in scene.traffic}
    totals = {to: Limiter(learners_rate if to == scene.learner else total_rate, capacity=1) for to in recipients}
    senders = {to: Limiter(sender_rate) for to in recipients}
    in_order = sorted(scene.traffic, key=lambda said: said[0])
    return any(totals[to].charge(b"", now) or senders[to].charge(sender, now) for now, sender, to, _, _ in in_order)


ROUNDS = {
    "three peers in processes": ("processes", (3,), False),
    "three hundred in processes with one first contact": ("processes", (30,) * 10, True),
    "a thousand on the virtual engine": ("virtual", (50,) * 20, False),
    "a thousand on the virtual engine with one first contact": ("virtual", (50,) * 20, True),
}
# Of the two largest rounds, the usual depth keeps the one in which all peers turn to the same server first.
USUAL_ROUNDS = [which for which in ROUNDS if which != "a thousand on the virtual engine"]


@pytest.mark.slow
@pytest.mark.parametrize("which", depth.cases(ROUNDS, usual=USUAL_ROUNDS))
def test_honest_rounds_with_default_phase_lengths_stay_within_the_rates(round_of, which):
    """The number of peers per process does not matter: each peer has its own server and its own key."""
    engine, sizes, star = ROUNDS[which]
    pace = phases(peers=sum(sizes), engine=engine)
    local = round_of(seed=1, sizes=sizes, deadlines=pace.deadlines(), gossip_period=pace.gossip_period, degree=2)
    if star:
        local.neighbours[:] = [[], *[[0]] * (len(local) - 1)]
    scene = Scene(local).play()
    assert len(scene.ends()) == len(local)
    assert not refuses(scene)
    low = Rate(per_second=0.2, burst=1.0)
    assert refuses(scene, sender_rate=low)  # control: lower rates would refuse requests
    assert refuses(scene, total_rate=low)
    assert refuses(scene, learners_rate=low)
