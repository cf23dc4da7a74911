"""A cache of arrays keeps its latest results, up to a number of bytes."""

import numpy as np

from p2p_labeldp.accounting.array_cache import array_cache


def test_the_oldest_results_go_when_the_bytes_are_used_up_and_a_larger_result_is_not_kept():
    computed = []

    @array_cache(megabytes=1)
    def table(kilobytes):
        computed.append(kilobytes)
        return np.zeros(1000 * kilobytes, dtype=np.uint8)

    for kilobytes in (400, 401, 400, 402, 400, 401, 2000, 2000, 401):
        assert table(kilobytes).size == 1000 * kilobytes
    assert computed == [400, 401, 402, 401, 2000, 2000]
