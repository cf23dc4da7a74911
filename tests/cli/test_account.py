"""``account`` prints a fixed set of keys and exact numbers, and one line for every value that is out of range."""

import math

import pytest
from support.commands.printed_output import complaint, printed, replacing, words_of

from p2p_labeldp.cli import main

CLUSTER = ["account", "resampling", "--cluster-size", "10", "--flip", "0.1"]
KEYS = ["delta", "epsilon", "local_epsilon", "worst_ones", "direction", "profile", "views"]


def resampling(capsys, size, flip, *more):
    return printed(capsys, "account", "resampling", "--cluster-size", str(size), "--flip", str(flip), *more)


def view(record, name):
    return next(stated for stated in record["views"] if stated["view"] == name)


def test_json_object_has_the_documented_keys_in_order(capsys):
    record = resampling(capsys, 10, 0.1, "--epsilon", "1", "--epsilon", "0.1")
    assert list(record) == KEYS
    assert [list(point) for point in record["profile"]] == [["epsilon", "delta"]] * 2
    keys_of_views = ["view", "epsilon", "delta", "method", "method_code", "epsilon_at_learner_delta"]
    assert [list(stated) for stated in record["views"]] == [keys_of_views] * 4
    assert [stated["view"] for stated in record["views"]] == ["learner", "learner+1", "learner+all", "mates"]


@pytest.mark.medium
@pytest.mark.parametrize(
    ("size", "flip", "exchange", "epsilon", "profile"),
    [
        (
            10,
            0.1,
            "resample",
            0.860005590538,
            [(1, 0.00209695805636863), (0.1, 0.265466613936261), (0, 0.28838049905541)],
        ),
        (10, 0.25, "resample", 0.471765626741, [(0.5, 0.00570423024512384), (0.1, 0.0728823584630967)]),
        (10, 0.02, "resample", 1.80144685471, [(2, 0.00160423645152606), (0.5, 0.477884590649423)]),
        (10, 0.1, "permute", 2.16812555787, [(2, 0.0624112673903855), (0, 0.3893216112)]),
        (10, 0.25, "permute", 0.903111547076, [(1, 0.00528818013233243)]),
    ],
)
def test_numbers_equal_reference_values_and_profile_keeps_the_given_order(
    capsys, size, flip, exchange, epsilon, profile
):
    asked = [word for point, _ in profile for word in ("--epsilon", str(point))]
    record = resampling(capsys, size, flip, "--exchange", exchange, *asked)
    assert record["delta"] == 1 / size**2
    assert record["epsilon"] == pytest.approx(epsilon, abs=1e-8)
    assert record["local_epsilon"] == pytest.approx(math.log((1 - flip) / flip), abs=1e-12)
    assert [point["epsilon"] for point in record["profile"]] == [point for point, _ in profile]
    assert [point["delta"] for point in record["profile"]] == [pytest.approx(d, abs=1e-9) for _, d in profile]
    assert view(record, "learner")["epsilon"] == record["epsilon"]
    assert view(record, "learner+all") == {
        "view": "learner+all",
        "epsilon": record["local_epsilon"],
        "delta": 0.0,
        "method": "local: randomized response",
        "method_code": "local",
        "epsilon_at_learner_delta": record["local_epsilon"],
    }
    assert view(record, "mates")["epsilon"] == 0.0


@pytest.mark.medium
@pytest.mark.parametrize(
    ("size", "flip", "epsilon"),
    [(100, 0.25, 0.2385), (100, 0.1, 0.7299), (100, 0.01, 1.4015), (1000, 0.01, 0.9801), (10_000, 0.1, 0.0887)],
)
def test_epsilon_falls_with_the_cluster_size(capsys, size, flip, epsilon):
    record = resampling(capsys, size, flip, "--colluders", "0")
    assert record["epsilon"] == pytest.approx(epsilon, abs=6e-5)
    assert [stated["view"] for stated in record["views"]] == ["learner", "learner+all", "mates"]


@pytest.mark.medium
def test_rounds_without_fresh_flips_count_as_more_reports(capsys):
    record = resampling(capsys, 4, 0.1, "--rounds", "2", "--epsilon", "1")
    assert record["epsilon"] == pytest.approx(1.479522917203392, abs=1e-8)
    assert record["profile"][0]["delta"] == pytest.approx(0.2998074441931466, abs=1e-9)
    assert resampling(capsys, 4, 0.1, "--reports", "8")["epsilon"] == record["epsilon"]
    assert (record["worst_ones"], record["direction"]) == (0, "add")


@pytest.mark.parametrize(("rounds", "direction", "label"), [("1", "remove", 1), ("2", "add", 0)])
def test_the_worst_case_is_said_in_words(capsys, rounds, direction, label):
    assert resampling(capsys, 4, 0.1, "--rounds", rounds)["direction"] == direction
    assert main([*replacing(CLUSTER, ["--cluster-size", "4"]), "--rounds", rounds, "--verbose"]) == 0
    assert f"the reports suggest that the person has label {label}." in words_of(capsys.readouterr().out)


def test_fewer_reports_give_a_smaller_epsilon(capsys):
    record = resampling(capsys, 4, 0.1, "--reports", "1", "--epsilon", "0.5")
    assert record["epsilon"] == pytest.approx(0.8649974374866045, abs=1e-8)
    assert record["profile"][0]["delta"] == pytest.approx(0.1351278729299872, abs=1e-9)
    assert record["direction"] == "remove"
    assert record["epsilon"] < resampling(capsys, 4, 0.1)["epsilon"]


@pytest.mark.slow
def test_fresh_rounds_compose_and_each_adds_its_local_epsilon(capsys):
    once = resampling(capsys, 100, 0.1, "--colluders", "0")
    record = resampling(capsys, 100, 0.1, "--rounds", "3", "--fresh")
    assert once["epsilon"] < record["epsilon"] < 3 * once["epsilon"]
    assert record["local_epsilon"] == pytest.approx(3 * once["local_epsilon"])
    assert (
        record["worst_ones"] is record["direction"] is None
    )  # with composition, no label count is known to be the worst
    assert resampling(capsys, 100, 0.1, "--fresh", "--colluders", "0")["epsilon"] == once["epsilon"]


@pytest.mark.medium
def test_coalition_has_its_own_delta_unless_one_is_given(capsys):
    at_its_own = view(resampling(capsys, 20, 0.1, "--colluders", "2"), "learner+2")
    assert at_its_own["delta"] == pytest.approx((1 - 0.95**2) * 0.9 + 0.0025)
    record = resampling(capsys, 20, 0.1, "--colluders", "2", "--delta", "0.0025")
    at_given = view(record, "learner+2")
    assert at_given["delta"] == 0.0025
    assert at_its_own["epsilon"] < at_given["epsilon"] <= math.log(9)
    assert at_given["epsilon"] > record["epsilon"]


def test_coalition_epsilon_equals_enumeration(capsys):
    # s = 4, t = 1, f = 1/10: delta(1) = 0.3031985383365888 by full enumeration
    record = resampling(capsys, 4, 0.1, "--delta", "0.3031985383365888")
    assert view(record, "learner+1")["epsilon"] == pytest.approx(1.0, abs=3e-6)


@pytest.mark.medium
def test_more_than_two_classes_give_a_bound_without_a_worst_label_count(capsys):
    record = resampling(capsys, 10, 0.1, "--classes", "3", "--epsilon", "1")
    assert record["local_epsilon"] == pytest.approx(math.log(0.9 * 2 / 0.1))
    assert record["worst_ones"] is record["direction"] is None
    assert 0 < record["profile"][0]["delta"] < 1
    permuted = resampling(capsys, 10, 0.1, "--classes", "3", "--epsilon", "1", "--exchange", "permute")
    assert record["epsilon"] <= permuted["epsilon"] <= record["local_epsilon"]
    assert resampling(capsys, 10, 0.6, "--classes", "3")["epsilon"] < 1  # more than 1/2 is possible with three classes


@pytest.mark.medium
@pytest.mark.parametrize(
    ("arguments", "epsilon"),
    [
        (["12", "0.1", "--delta", "0"], 1.49020066),
        (["10", "0.5"], 0.0),
        (["10", "0"], math.inf),
        (["10", "0.1", "--delta", "0.999"], 0.0),
        (["1", "0.1", "--delta", "0"], math.log(9)),
        (["1000000", "0.5"], 0.0),
    ],
)
def test_extreme_values_are_accepted(capsys, arguments, epsilon):
    found = resampling(capsys, *arguments)["epsilon"]
    assert found == "inf" if epsilon == math.inf else found == pytest.approx(epsilon, abs=1e-8)


@pytest.mark.medium
@pytest.mark.parametrize("size", [2, 100, 1000])
def test_tiny_delta_is_not_zero_and_large_epsilon_does_not_overflow(capsys, size):
    record = resampling(capsys, size, 0.1, "--delta", "1e-300", "--epsilon", "800", "--epsilon", "0")
    pure = resampling(capsys, size, 0.1, "--delta", "0")["epsilon"]
    assert 0 < record["epsilon"] <= pure * (1 + 1e-8) < math.log(9)
    assert record["profile"][0]["delta"] == 0.0
    assert record["profile"][1]["delta"] > 0


def test_smallest_flip_probability_causes_no_warning(capsys):
    record = resampling(capsys, 5, 1e-300, "--delta", "0", "--epsilon", "800", "--epsilon", "0")
    assert 600 < record["epsilon"] < record["local_epsilon"] < 700
    assert [point["delta"] for point in record["profile"]] == [0.0, pytest.approx(1 - 0.8**5, abs=1e-9)]


@pytest.mark.medium
@pytest.mark.parametrize("size", [10, 1_000_000])
def test_tiny_flip_probability_gives_a_large_finite_epsilon(capsys, size):
    record = resampling(capsys, size, 1e-12)
    assert 1 < record["epsilon"] < record["local_epsilon"] < 28


def test_cluster_of_one_has_the_local_guarantee_at_a_given_delta(capsys):
    record = resampling(capsys, 1, 0.1, "--delta", "0.01")
    assert record["epsilon"] == pytest.approx(math.log((0.9 - 0.01) / 0.1), abs=1e-8)
    assert [stated["view"] for stated in record["views"]] == ["learner", "learner+all", "mates"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("more", "line"),
    [
        (["--flip", "nan"], "--flip: nan given; it must be from 0 to 0.5"),
        (["--flip", "inf"], "--flip: inf given"),
        (["--flip", "-0.1"], "--flip: -0.1 given"),
        (["--flip", "0.51"], "--flip: 0.51 given; it must be from 0 to 0.5"),
        (["--flip", "1e-310"], "--flip: 1e-310 given; it must be 0 or at least 1e-300"),
        (["--flip", "much"], "Invalid value for '--flip'"),
        (["--cluster-size", "0"], "--cluster-size: 0 given"),
        (["--cluster-size", "-3"], "--cluster-size: -3 given"),
        (["--cluster-size", "1"], "--delta: required for a cluster of 1"),
        (["--cluster-size", "1" + "0" * 30], "--cluster-size: 1000000000000000000000000000000 given"),
        (["--cluster-size", "2.5"], "Invalid value for '--cluster-size'"),
        (["--delta", "1"], "--delta: 1.0 given; it must be at least 0 and below 1"),
        (["--delta", "-1e-9"], "--delta: -1e-09 given"),
        (["--delta", "nan"], "--delta: nan given"),
        (["--epsilon", "nan"], "--epsilon: nan given; it must be a finite number of at least 0"),
        (["--epsilon", "1", "--epsilon", "-1"], "--epsilon: -1.0 given"),
        (["--epsilon", "inf"], "--epsilon: inf given"),
        (["--exchange", "gossip"], "--exchange: gossip given; it must be resample or permute"),
        (["--reports", "0"], "--reports: 0 given"),
        (["--rounds", "0"], "--rounds: 0 given"),
        (
            ["--rounds", "1000000000"],
            "--reports: 10000000000 given, counting all rounds that reuse the flipped labels; the maximum is 100000000",
        ),
        (["--rounds", "1000000000", "--fresh"], "--rounds: 1000000000 given; at this flip probability, at most 1365"),
        (["--classes", "3", "--cluster-size", "20001"], "--cluster-size: 20001 given; it must be from 1 to 20000"),
        (["--colluders", "10"], "--colluders: 10 given; it must be an integer from 0 to 9"),
        (["--colluders", "-1"], "--colluders: -1 given"),
        (["--classes", "1"], "--classes: 1 given; it must be an integer from 2 to 256"),
        (["--classes", "257"], "--classes: 257 given"),
        (["--rounds", "2", "--fresh", "--colluders", "1"], "coalitions can be accounted for only with one report"),
        (["--rounds", "2", "--fresh", "--epsilon", "1"], "no delta can be computed for an epsilon with --fresh"),
        (["--rounds", "2", "--fresh", "--classes", "3"], "rounds with fresh flips can be accounted for only"),
        (["--exchange", "permute", "--reports", "5"], "a permutation can be accounted for only with"),
        (["--reports", "5", "--colluders", "1"], "coalitions can be accounted for only with one report"),
        (["--nosuch"], "No such option: --nosuch"),
    ],
)
def test_bad_input_is_one_line_and_status_2(capsys, more, line):
    assert complaint(capsys, *replacing(CLUSTER, more)).startswith(line)


@pytest.mark.medium
def test_table_has_the_same_numbers_rounded_up(capsys):
    assert main([*CLUSTER, "--epsilon", "0.5"]) == 0
    out = capsys.readouterr().out
    assert "learner alone 0.861 1.00e-2" in words_of(out)  # .860005...
    assert "The local epsilon, 2.198," in out
    assert ["0.5", "1.48e-1"] in [line.split() for line in out.splitlines()]  # .147041...
    assert main(["account", "resampling", "--cluster-size", "10", "--flip", "0"]) == 0
    assert "inf means no privacy at this flip probability" in capsys.readouterr().out


def test_each_row_of_the_table_names_its_adversary(capsys):
    assert main([*CLUSTER, "--colluders", "2"]) == 0
    assert [line.strip().split("  ")[0] for line in capsys.readouterr().out.splitlines()[2:6]] == [
        "learner alone",
        "learner and 2 members that follow the protocol",
        "learner and one or more malicious members",
        "members without the learner",
    ]


_MASKED = "account masked-counts --cluster-size 50 --classes 2 --epsilon 1"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "line", "adversary"),
    [
        (_MASKED, "epsilon", "the learner and 3 malicious members"),
        (_MASKED, "epsilon with all", "the learner and any number of malicious members"),
        (f"{_MASKED} --honest 9", "epsilon", "3 malicious members, if honest members add 9 of the values"),
        ("account uniform-rr --classes 3 --epsilon 1", "epsilon", "all other peers, also malicious ones"),
        ("account cluster-rr --classes 3 --floor 0.1 --epsilon 1", "epsilon", "anyone but the trusted curator"),
    ],
)  # fmt: skip
def test_a_line_with_an_epsilon_names_its_adversary(capsys, command, line, adversary):
    assert main(command.split()) == 0
    first = next(text for text in capsys.readouterr().out.splitlines() if text.startswith(f"{line}  "))
    assert first.partition(", against ")[2].endswith(adversary)


def test_options_without_a_command_are_those_of_resampling(capsys):
    answers = []
    for command in ([], ["resampling"]):
        assert main(["account", *command, "--json", "--cluster-size", "20", "--flip", "0.1"]) == 0
        answers.append(capsys.readouterr().out)
    assert answers[0] == answers[1]


@pytest.mark.parametrize(
    ("words", "line"),
    [
        ("--flip 0.1", "Missing option '--cluster-size'; see p2p-labeldp account resampling --help"),
        ("dpsgd --noise 1", "No such command 'dpsgd'. Did you mean 'dp-sgd'?"),
    ],
)
def test_the_default_command_hides_no_mistake(capsys, words, line):
    assert main(["account", *words.split()]) == 2
    assert line in capsys.readouterr().err
