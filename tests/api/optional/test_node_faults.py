"""The arguments of ``run_nodes`` that shape, disturb and measure a run."""

import gc
import re
import tracemalloc
from collections import defaultdict

import networkx as nx
import numpy as np
import pytest
from support.rounds.own_nodes import Beating, Doubling, Flooding, Note, Restless, Weights, node_with

from p2p_labeldp import Node, run_nodes
from p2p_labeldp.data import topology
from p2p_labeldp.runtime.codec import encode

ON_PROCESSES = [pytest.mark.slow, pytest.mark.processes]
on_both_engines = pytest.mark.parametrize("engine", ["virtual", pytest.param("processes", marks=ON_PROCESSES)])
EXACT = (0.125, 0.125)


@pytest.mark.parametrize(
    ("conditions", "results"),
    [
        ({}, {0: 3002391257, 1: 583493823, 2: 3364006521, 3: 3658610100}),
        ({"message_loss": 0.2}, {0: 3939279791, 1: 1285559643, 2: 3894983302, 3: 4211454508}),
        ({"leaving": 0.3, "outage_share": 0.2, "outage_seconds": 1}, {1: 1429682816, 2: 1460869556, 3: 1876401702}),
        ({"regions": 2, "region_delay": 0.1}, {0: 2058301807, 1: 1536022444, 2: 2859186629, 3: 2499397650}),
    ],
)
@pytest.mark.parametrize("watching", [{}, {"watch": lambda *_: None}, {"watch": lambda *_: None, "every": 0.25}])
def test_a_seed_gives_the_results_of_version_0_4_0_with_or_without_a_watcher(conditions, results, watching):
    assert run_nodes(Restless, range(4), seconds=10, conditions=conditions, seed=1, **watching) == results


# -- both engines ------------------------------------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.processes
def test_heartbeats_on_a_graph_arrive_on_processes_as_on_the_virtual_network():
    """The 160 heartbeats are more than a peer's rate limit allows in that time, which is 60 and 10 a second."""
    run = {"values": [0.05] * 3, "seconds": 7.99, "topology": nx.path_graph(3), "seed": 1}
    expected = {0: (160, 160, [1]), 1: (160, 320, [0, 2]), 2: (160, 160, [1])}
    assert run_nodes(Beating, **run) == run_nodes(Beating, **run, engine="processes") == expected


@on_both_engines
def test_an_alarm_keeps_its_period_even_below_the_step_of_the_clock(engine):
    results = run_nodes(Beating, [2**-10, 2**-7, 2**-4], seconds=1, topology=[[], [], []], engine=engine)
    assert [beats for beats, _, _ in results.values()] == [1024, 128, 16]


@pytest.mark.slow
@pytest.mark.processes
def test_requests_above_the_rate_limit_get_one_warning(capfd):
    assert run_nodes(Flooding, [1010], seconds=1, engine="processes") == {0: 10}
    assert capfd.readouterr().err.count("a node accepts 100 requests a second from each sender") == 1


@on_both_engines
def test_arrays_and_numpy_numbers_are_sent_saved_and_counted(engine):
    array = np.arange(6, dtype=np.float32).reshape(2, 3)
    reply, saved, (messages, size) = run_nodes(Doubling, [array, array], seconds=2, engine=engine)[0]
    np.testing.assert_array_equal(reply.array, 2 * array, strict=True)
    np.testing.assert_array_equal(saved, array, strict=True)
    assert (reply.mean, messages, size) == (2.5, 2, 2 * 55)


# -- topology and latency ----------------------------------------------------------------------------------------------

Neighbours = node_with(on_start=lambda self, now: setattr(self, "result", self.others))


@pytest.mark.parametrize(
    ("given", "others"),
    [
        (None, [[1, 2], [0, 2], [0, 1]]),
        (nx.Graph([(1, 2), (1, 0)]), [[1], [0, 2], [1]]),
        (nx.DiGraph([(1, 2), (1, 0)]), [[], [0, 2], []]),
        (nx.MultiGraph([(1, 2), (1, 2), (0, 0)]), [[0], [2], [1]]),
        ({0: {2, 1}, 1: (), 2: np.array([0])}, [[1, 2], [], [0]]),
        (defaultdict(list, {1: [0]}), [[], [0], []]),
        (np.array([[1], [2], [0]]), [[1], [2], [0]]),
        (topology.neighbours("ring", 3, degree=2, seed=0), [[1, 2], [0, 2], [0, 1]]),
    ],
)
def test_the_sorted_neighbours_become_others(given, others):
    assert repr(list(run_nodes(Neighbours, range(3), topology=given).values())) == repr(others)


@pytest.mark.parametrize("members", [{"others": ()}, {"__init__": lambda self: setattr(self, "others", None)}])
def test_a_placeholder_for_others_is_replaced(members):
    assert run_nodes(type("Own", (Neighbours,), members), range(2)) == {0: [1], 1: [0]}


def test_a_request_may_go_to_a_node_that_is_no_neighbour_and_takes_the_latency():
    def on_start(self, now):
        self.request(1, Note([]), now, lambda reply, reason, now: setattr(self, "result", now))

    assert run_nodes(node_with(on_start=on_start), range(2), topology=[[], []], latency=(0.25, 0.25))[0] == 0.5


# -- faults ------------------------------------------------------------------------------------------------------------


class Diary(Node):
    """Sends the other node a note at each full second. It saves when it started, and when a note arrived."""

    messages = Note

    def on_start(self, now):
        self.result = self.load() or {"started": [], "heard": []}
        self.write("started", now)
        self.set_alarm("tick", int(now) + 1, self.tick)

    def tick(self, now):
        self.request(1 - self.index, Note([]), now)
        self.set_alarm("tick", int(now) + 1, self.tick)

    def on_message(self, message, sender, now):
        self.write("heard", now)

    def write(self, what, now):
        self.result[what].append(now)
        self.save(self.result)


def diaries(*faults, **options):
    return run_nodes(Diary, range(2), seconds=5, latency=EXACT, faults=faults, seed=1, **options)


def down(start, seconds, party=0):
    return {"fault": "down", "party": party, "start": start, "seconds": seconds}


@pytest.mark.parametrize(
    ("faults", "started", "heard"),
    [
        ([], [0], [1, 2, 3, 4]),
        ([down(1.5, 1)], [0, 2.5], [1, 3, 4]),
        ([down(0, 2.5)], [2.5], [3, 4]),
        ([down(2, 1.5), down(1.5, 1), down(2.25, 0.25)], [0, 3.5], [1, 4]),
        ([down(1.5, 1), down(2.5, 1)], [0, 3.5], [1, 4]),
        ([down(3.5, 0.25), down(1.5, 0.25)], [0, 1.75, 3.75], [1, 2, 3, 4]),
    ],
    ids=["none", "restart", "late", "overlapping", "touching", "twice"],
)
def test_a_node_that_is_down_hears_nothing_and_then_loads_what_it_saved(faults, started, heard):
    assert diaries(*faults)[0] == {"started": started, "heard": [second + 0.125 for second in heard]}


@pytest.mark.parametrize("fault", [down(1, None), down(0, None), down(1, 4), {"fault": "down", "party": 0, "start": 1}])
def test_a_node_that_is_down_at_the_end_has_no_result(fault):
    assert list(diaries(fault)) == [1]


def test_a_restart_keeps_only_saved_data_the_traffic_and_the_place_in_the_random_numbers():
    def on_start(self, now):
        self.request(0, Note([]), now)
        self.result = hasattr(self, "result_before"), list(self.value), self.traffic()[0], self.load()
        self.result_before, saved = self.result, [self.rng.random()]
        self.value.append("changed")
        self.save(saved)
        self.result += (saved.pop(),)

    node = node_with(on_start=on_start)
    *once, first = run_nodes(node, [[]], seed=1)[0]
    *again, second = run_nodes(node, [[]], seed=1, faults=[down(1, 1)])[0]
    assert (once, again) == ([False, [], 1, None], [False, [], 2, [first]])
    assert first != second


@pytest.mark.parametrize("seconds", [1, None])
def test_a_node_that_has_closed_does_not_crash(seconds):
    def on_start(self, now):
        self.result = now
        self.close(now)

    assert run_nodes(node_with(on_start=on_start), [0], faults=[down(1, seconds)]) == {0: 0}


def test_a_node_that_leaves_is_not_brought_back_by_a_restart():
    faults = [down(1, 1, party) for party in range(8)]
    run = {"values": range(8), "conditions": {"leaving": 0.5}, "seed": 1}
    assert run_nodes(Neighbours, **run, faults=faults) == run_nodes(Neighbours, **run)


def test_a_stopped_node_handles_everything_when_it_continues():
    results = diaries({"fault": "stop", "party": 0, "start": 1.5, "seconds": 2})
    assert results[0] == {"started": [0], "heard": [1.125, 3.5, 3.5, 4.125]}
    assert results[1]["heard"] == [1.125, 3.625, 4.125]


def test_the_time_of_a_node_never_runs_backwards():
    def on_start(self, now):
        self.result = []
        for at in (1.0, 1.49):  # the second is late by so little that it would get its own time
            self.set_alarm(str(at), at, self.result.append)

    faults = [{"fault": "stop", "party": 0, "start": 0.5, "seconds": 1}]
    assert run_nodes(node_with(on_start=on_start), [0], faults=faults) == {0: [1.5, 1.5]}


@pytest.mark.parametrize(
    ("fault", "counts"),
    [
        ({"fault": "partition", "start": 1.5, "seconds": 2, "sources": [0], "targets": range(1, 2)}, [2, 2]),
        ({"fault": "partition", "start": 1.5, "seconds": 2, "sources": [0], "targets": [1], "one_way": True}, [4, 2]),
        ({"fault": "loss", "probability": np.float32(1)}, [0, 0]),
        ({"fault": "duplication", "probability": 1, "seconds": 0.5}, [8, 8]),
        ({"fault": "latency", "law": "pareto", "seconds": 5}, [0, 0]),
    ],
)
def test_a_fault_of_the_network_changes_how_many_messages_arrive(fault, counts):
    assert [len(result["heard"]) for result in diaries(fault).values()] == counts


def test_reordering_delays_messages():
    heard = diaries({"fault": "reordering", "probability": 1, "seconds": 0.5})[0]["heard"]
    assert [0.125 < time % 1 < 0.625 for time in heard] == [True] * 4


def test_a_duplicate_is_not_changed_by_the_handler_of_the_first_copy():
    def on_message(self, message, sender, now):
        message.array[0] += 1
        self.result += message.array[0]

    def on_start(self, now):
        self.request(0, Weights(np.zeros(1), 0.0), now)

    node = node_with(messages=Weights, result=0, on_start=on_start, on_message=on_message)
    assert run_nodes(node, [0], faults=[{"fault": "duplication", "probability": 1, "seconds": 1}]) == {0: 2}


# -- measurements ------------------------------------------------------------------------------------------------------


def test_watch_sees_the_running_nodes_in_order_after_every_handler():
    seen = []
    diaries(down(0, 0.5), down(1.5, None, party=1), watch=lambda nodes, now: seen.append((now, *nodes)))
    assert seen == [(0, 1), (0.5, 0, 1), *[(1, 0, 1)] * 2, *[(1.125, 0, 1)] * 2, (2, 0), (3, 0), (4, 0)]


@pytest.mark.parametrize(
    ("seconds", "every", "times"), [(0.3, 0.1, [0, 0.1, 0.2, 0.3]), (5, 2, [0, 2, 4]), (1, 3, [0])]
)
def test_with_every_watch_is_called_only_at_those_times(seconds, every, times):
    seen = []
    run_nodes(Diary, range(2), seconds=seconds, watch=lambda nodes, now: seen.append((now, *nodes)), every=every)
    assert seen == [(time, 0, 1) for time in times]


def test_traffic_counts_lost_requests_and_replies_but_no_confirmations():
    def on_start(self, now):
        self.request(1 - self.index, Note([1, 2]), now)
        self.set_alarm("end", 1, lambda _now: setattr(self, "result", self.traffic()))

    size = len(encode(Note([1, 2])))
    node = node_with(on_start=on_start, on_message=lambda self, message, *_: message if self.index else None)
    assert run_nodes(node, range(2)) == {0: (1, size), 1: (2, 2 * size)}
    assert run_nodes(node, range(2), faults=[{"fault": "loss", "probability": 1}]) == {0: (1, size), 1: (1, size)}


def test_a_program_can_keep_its_own_attributes_save_load_and_traffic():
    def on_start(self, now):
        self.save = self.load = self.traffic = 7
        self.request(0, Note([]), now, lambda *_: setattr(self, "result", self.load))

    assert run_nodes(node_with(on_start=on_start), [0], faults=[down(1, 1)]) == {0: 7}


@pytest.mark.parametrize("seed", [None, np.random.default_rng(0)])
@pytest.mark.parametrize("place", ["node", "watch"])
def test_a_failed_run_without_a_seed_says_how_to_repeat_it(place, seed):
    def fail(nodes, now):
        raise ValueError(nodes[0].rng.random())

    node = node_with(on_start=lambda self, now: place == "node" and fail([self], now))
    with pytest.raises(ValueError, match=r"\d") as first:
        run_nodes(node, [0], watch=fail, seed=seed)
    where, how = first.value.__notes__
    with pytest.raises(ValueError, match=r"\d") as second:
        run_nodes(node, [0], watch=fail, seed=int(re.fullmatch(r"To repeat it, use seed=(\d+)", how)[1]))
    assert (second.value.args, second.value.__notes__) == (first.value.args, [where])
    assert where.startswith(f"It happened in {place}")


def test_runs_without_a_seed_differ():
    assert run_nodes(Restless, range(2), seconds=1) != run_nodes(Restless, range(2), seconds=1)


# -- memory ------------------------------------------------------------------------------------------------------------


def peak(node, values, **options):
    tracemalloc.start()
    try:
        run_nodes(node, values, seed=1, **options)
        return tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()


@pytest.mark.slow
def test_memory_grows_with_the_number_of_nodes_and_not_with_its_square():
    assert peak(node_with(), range(1000)) < 6 * peak(node_with(), range(250))


@pytest.mark.slow
def test_memory_does_not_grow_with_the_length_of_a_run():
    def on_start(self, now):
        self.request(0, Note([]), now, lambda *_: None)
        self.set_alarm("postponed", now + 1e6, print)
        self.set_alarm(f"next after {now}", now + 1, self.on_start)

    used = []
    watching = {"watch": lambda *_: used.append(tracemalloc.get_traced_memory()[0]), "every": 500}
    peak(node_with(on_start=on_start), [0], seconds=1500, **watching)
    assert used[3] < used[1] + 10_000  # ten bytes for each request


def test_the_garbage_collector_is_left_as_it_was():
    before = gc.get_threshold()
    gc.set_threshold(10)
    try:
        run_nodes(Neighbours, range(3))
        assert gc.get_threshold() == (10, *before[1:])
    finally:
        gc.set_threshold(*before)
