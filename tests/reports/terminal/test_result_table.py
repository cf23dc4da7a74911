"""The answer of a round says what is missing, and never shows a bound that is too small."""

import io
import math

import msgspec
import pytest
from rich.console import Console, Group
from support.commands.printed_output import words_of

from p2p_labeldp.reports import summary
from p2p_labeldp.reports.terminal import layout, result_table
from p2p_labeldp.results.result import Accuracy, ClusterResult, Result, ViewResult

RESULT = Result(
    peers=1455,
    outcomes={"reported": 1454, "failed": 1},
    clusters=[
        ClusterResult(
            id=0, size=25, flip_probability=0.051912, epsilon=0.9999976, delta=0.0016, local_epsilon=2.9048973
        ),
        ClusterResult(id=1, size=9, flip_probability=0.1, epsilon=1.2340001, delta=1 / 81, local_epsilon=2.1972246),
    ],
    views=[
        ViewResult(view="learner", epsilon=1.2340001, delta=1 / 81, method="exact: resampling"),
        ViewResult(view="learner+1", epsilon=1.125, delta=0.1123457, method="bound"),
        ViewResult(view="learner+all", epsilon=2.9048973, delta=0.0, method="local: randomized response"),
        ViewResult(view="mates", epsilon=0.0, delta=0.0, method="encryption: boxes"),
    ],
    accuracy=Accuracy(private=0.9649, non_private=0.9912, majority=0.6228),
    seconds={"prepare": 1.234, "join": 26.0, "total": 61.0},
    messages=39123,
    bytes=12_345_678,
    config_hash="",
    seed=7,
    versions={},
)


def shown(result):
    file = io.StringIO()
    layout.show(result_table.sections(result, title="[run] of it", verbose=True), file)
    return file.getvalue()


def test_the_verbose_form_has_all_bounds_rounded_up():
    rows = [words_of(line) for line in shown(RESULT).splitlines() if "  " in line.strip()]
    assert rows[1:4] == [
        "cluster members flip probability epsilon delta local epsilon",
        "0 25 0.051912 1.000 1.60e-3 2.905",
        "1 9 0.1 1.235 1.24e-2 2.198",
    ]
    assert rows[-4:] == [
        "learner alone, if it follows the protocol 1.235 1.24e-2 not proved",
        "learner and 1 member that follows the protocol 2.810 1.24e-2 not proved",
        "learner and one or more malicious members 2.905 0 moderate",
        "members without the learner 0.000 0 strong",
    ]
    assert "- [run] of it: 1,455 peers, 1,454 reported, 1 failed; 39,123 messages, 12.3 MB\n" in shown(RESULT)
    assert "This is not proved for rounds in which members are missing or late." in shown(RESULT)


def test_a_deployment_has_neither_a_seed_warning_nor_baselines():
    accuracy = Accuracy(private=0.9, non_private=None, majority=None)
    deployed = msgspec.structs.replace(RESULT, seed=None, messages=None, accuracy=accuracy, seconds={"total": 9.0})
    for text in ("seed", "messages", "without privacy", "simulation"):
        assert text in shown(RESULT)
        assert text not in shown(deployed)
    assert "accuracy of 0.900" in shown(deployed)
    assert "the held-out labels were not protected" in shown(deployed)  # it states no epsilon for them


def test_an_infinite_epsilon_is_explained():
    cluster = msgspec.structs.replace(
        RESULT.clusters[0], flip_probability=0.0, epsilon=math.inf, local_epsilon=math.inf
    )
    text = words_of(shown(msgspec.structs.replace(RESULT, clusters=[cluster])))
    assert "0 25 0 inf 1.60e-3 inf An epsilon of inf is unlimited, which means no privacy." in text
    assert "unlimited" not in shown(RESULT)


def test_a_program_can_print_the_result_on_its_own_console():
    console = Console(file=io.StringIO(), width=1000)
    console.print(Group(*result_table.sections(RESULT, title="[run] of it", verbose=True)))
    assert words_of(console.file.getvalue()) == words_of(shown(RESULT))


def test_many_clusters_are_cut_so_that_the_verdict_stays_on_the_screen():
    many = [msgspec.structs.replace(RESULT.clusters[0], id=i, size=20 + (i + 3) % 10) for i in range(10)]
    assert shown(msgspec.structs.replace(RESULT, clusters=many[:9])).count("0.051912") == 9
    text = shown(msgspec.structs.replace(RESULT, clusters=many))
    assert [line.split()[:2] for line in text.splitlines() if "0.051912" in line] == [["7", "20"], ["6", "29"]]
    assert "the smallest and the largest of 10 clusters" in text


@pytest.mark.parametrize(
    ("changes", "said"),
    [
        ({"accuracy": Accuracy(private=None, non_private=None, majority=None, held_out=0)}, "no rows were held out"),
        ({"accuracy": Accuracy(private=None, non_private=None, majority=None, held_out=9)}, "No model was trained"),
        ({"views": [], "clusters": []}, "No guarantee: no cluster took part"),
        ({"complete": False}, "stopped early"),
    ],
)
def test_the_short_form_says_what_is_missing(changes, said):
    assert said in layout.as_text(result_table.sections(msgspec.structs.replace(RESULT, **changes)))


@pytest.mark.parametrize(("count", "said"), [(1, "1 process"), (1200, "1,200 processes"), (None, "real processes")])
def test_the_answer_counts_the_processes_unless_the_saved_result_lacks_their_number(count, said):
    result = msgspec.structs.replace(RESULT, messages=9, bytes=900, clock="simulated", peer_processes=count)
    assert f"in a simulation with {said}." in result_table.sections(result)[0].parts[0]


@pytest.mark.parametrize(
    ("changes", "said"),
    [
        ({"bytes": None}, " in 424.2 simulated seconds, with 2.0 messages per peer. The computer took 61 s"),
        ({"clock": "simulated"}, " in 424.2 simulated seconds, with 2.0 messages per peer. The computer took 61 s"),
        ({"clock": "real"}, " in 424.2 seconds, with 2.0 messages per peer. The computer took 61 s"),
        ({"seconds": {"total": 5.0}}, " in 424.2 seconds, with 2.0 messages per peer from the learner."),
        ({"seconds": {"total": 5.0}, "messages": 0}, " in 424.2 seconds."),
        ({"round_seconds": None, "messages": None}, ". The computer took 61 s, in a simulation with arrays."),
    ],
    ids=["virtual", "simulated clock", "real clock", "real learner", "result so far", "arrays"],
)
def test_the_time_of_the_round_is_told_apart_from_that_of_the_computer(changes, said):
    result = msgspec.structs.replace(RESULT, **{"round_seconds": 424.24, "messages": 2910, "bytes": 9, **changes})
    assert f"peers reported{said}" in result_table.sections(result)[0].parts[0]


@pytest.mark.parametrize("held_out", [0, None])  # early versions did not save this number
def test_an_untested_model_is_not_called_missing(held_out):
    untested = Accuracy(private=None, non_private=None, majority=None, held_out=held_out)
    result = msgspec.structs.replace(RESULT, accuracy=untested)
    assert summary.usefulness(result).startswith("The model was not tested")
    assert "The model was not tested" in words_of(shown(result))
