"""The table begins with the verdict, and never shows a bound that is too small."""

import io
import math

import msgspec
import pytest
from rich.console import Console

from p2p_labeldp.reports.terminal import result_table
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
    result_table.show(result, title="[run] of it", file=file)
    return file.getvalue()


def test_the_table_has_all_lines():
    assert shown(RESULT).splitlines() == [
        "The model has an accuracy of 0.965 on held-out rows.",
        "seeded run: no privacy for these labels (anyone who knows seed 7 can compute every flip)",
        "Without a seed, the epsilon against the learner alone, if it follows the protocol, would be 1.235 at delta"
        " 1.24e-2.",
        "Without a seed, the local epsilon, which holds whatever all others do, would be 2.905 at delta 0.",
        "",
        "accuracy 0.965; without privacy 0.991",
        "",
        "the guarantee without a seed, in the worst of 2 clusters; it protects labels, not features",
        "who learns what                                 epsilon  at delta  method",
        "learner alone, if it follows the protocol         1.235   1.24e-2  exact",
        "learner and 1 member that follows the protocol    1.235   1.13e-1  upper bound",
        "learner and one or more malicious members         2.905         0  own flip only",
        "members without the learner                       0.000         0  encryption",
        "Rule: that of version 0.2.0 and earlier. Epsilon holds only if the learner follows the protocol and",
        "does not watch the network, and the remaining members reach each other. Otherwise the local epsilon",
        "holds. This is not proved for rounds in which members are missing or late.",
        "",
        "cluster  members  flip probability  epsilon  at delta  local epsilon",
        "      0       25          0.051912    1.000   1.60e-3          2.905",
        "      1        9               0.1    1.235   1.24e-2          2.198",
        "[run] of it: 1,455 peers, 1,454 reported, 1 failed; 39,123 messages, 12.3 MB; 61.0 s",
    ]


def test_a_deployment_has_neither_a_seed_warning_nor_baselines():
    deployed = msgspec.structs.replace(
        RESULT, seed=None, messages=None, accuracy=Accuracy(private=0.9, non_private=None, majority=None)
    )
    for text in (result_table.SEEDED, "seed", "messages", "without privacy"):
        assert text in shown(RESULT)
        assert text not in shown(deployed)
    assert "\naccuracy 0.900\n" in shown(deployed)
    assert result_table.HELD_OUT in shown(deployed)
    assert result_table.HELD_OUT not in shown(RESULT)


def test_an_infinite_epsilon_is_explained():
    cluster = msgspec.structs.replace(
        RESULT.clusters[0], flip_probability=0.0, epsilon=math.inf, local_epsilon=math.inf
    )
    text = shown(msgspec.structs.replace(RESULT, clusters=[cluster]))
    assert text.splitlines()[-3].split() == ["0", "25", "0", "inf", "1.60e-3", "inf"]
    assert text.splitlines()[-2] == "inf: unlimited, which means no privacy"
    assert "inf:" not in shown(RESULT)


def test_both_epsilons_have_the_same_style():
    file = io.StringIO()
    console = Console(file=file, force_terminal=True, color_system="truecolor", highlight=False, width=100)
    console.print(result_table.render(RESULT, title="x"))
    rows = [line for line in file.getvalue().splitlines() if "1.60e-3" in line or "local epsilon" in line]
    rows = [row for row in rows if "learner" not in row and "seed" not in row and "network" not in row]
    assert len(rows) == 2
    assert not any("\x1b" in row for row in rows)  # both without a style
    assert "\x1b" in file.getvalue()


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
        ({"views": [], "clusters": []}, "there is no guarantee"),
        ({"complete": False}, "stopped early"),
    ],
)
def test_the_first_lines_say_what_is_missing(changes, said):
    assert said in shown(msgspec.structs.replace(RESULT, **changes)).partition("\n\n")[0]
