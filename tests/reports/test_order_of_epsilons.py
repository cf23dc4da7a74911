"""Every printed table compares adversaries at one delta, so that more of them never have a smaller epsilon."""

import io
import json
import random
import re
from contextlib import redirect_stdout

import pytest
from msgspec.structs import replace
from support.commands.printed_output import words_of
from support.results.example_runs import PRIVATE, changed, kept

from p2p_labeldp import account
from p2p_labeldp.cli import main
from p2p_labeldp.reports.html import page
from p2p_labeldp.reports.terminal import layout, result_table
from p2p_labeldp.results.result import ViewResult

SEED = 7
ROW = re.compile(r"^ *learner.*?  +(\S+) +(\S+)  ", re.MULTILINE)


def output_of(command):
    with redirect_stdout(io.StringIO()) as out:
        assert main(command.split()) == 0
    return out.getvalue()


def assert_is_ordered(rows):
    """The rows are pairs of epsilon and delta, for the learner with more and more members."""
    epsilons = [float(epsilon) for epsilon, _ in rows]
    deltas = [float(delta) for _, delta in rows]
    assert len(rows) >= 2
    assert epsilons == sorted(epsilons)
    assert set(deltas) <= {deltas[0], 0.0}


def drawn_accounts(count):
    draw = random.Random(SEED)
    rounds = ["", "--adversary malicious", "--adversary curious", "--tolerated-loss 0.3", "--exchange permute"]
    rounds += ["--rounds 2", "--delta 0.001", "--delta 0.2 --adversary curious"]
    for number in range(count):
        size = draw.choice([2, 3, 4, 6, 9, 14, 22])
        flip = draw.choice([0, 0.001, 0.03, 0.1, 0.25, 0.45, 0.5])
        classes = draw.choice([2, 2, 3, 7])
        colluders = draw.choice([1, draw.randrange(size), size - 1])
        cluster = f"--cluster-size {size} --flip {flip} --classes {classes} --colluders {colluders}"
        yield f"account {cluster} {rounds[number % len(rounds)]} {draw.choice(['', '--verbose'])}"


def drawn_plans(count):
    draw = random.Random(SEED)
    for _ in range(count):
        size = draw.choice([3, 5, 12])
        target = f"--epsilon {draw.choice([0.3, 1, 4])} --local-epsilon {draw.choice([0.2, 2, 9])}"
        adversary = draw.choice(["curious", "malicious"])
        yield f"plan --cluster-size {size} {target} --colluders {draw.randrange(3)} --adversary {adversary}"


def drawn_runs(count):
    draw = random.Random(SEED)
    kinds = ["", "--adversary malicious", "--set exchange.kind=permute", "--set mechanism.kind=masked_counts"]
    for number in range(count):
        clusters = f"--peers 60 --cluster-size {draw.choice([4, 10, 30])}"
        data = draw.choice(["breast-cancer", "iris"])
        epsilon = draw.choice([0.3, 1, 3])
        yield f"run {data} --engine population {clusters} --epsilon {epsilon} {kinds[number % len(kinds)]} --verbose"


@pytest.mark.slow
@pytest.mark.parametrize("command", [*drawn_accounts(48), *drawn_plans(6), *drawn_runs(8)])
def test_more_adversaries_never_have_a_smaller_epsilon(command):
    assert_is_ordered(ROW.findall(output_of(command)))


@pytest.mark.medium
def test_the_pair_at_the_larger_delta_is_only_in_the_verbose_answer_and_in_json():
    command = "account --cluster-size 8 --flip 0.2"
    short = output_of(command)
    verbose = output_of(f"{command} --verbose")
    assert ROW.findall(short) == ROW.findall(verbose) == [("0.595", "1.57e-2"), ("1.217", "1.57e-2"), ("1.387", "0")]
    assert "0.408" not in short
    assert "epsilon 0.408 at the larger delta 1.16e-1" in verbose
    with_one = json.loads(output_of(f"{command} --json"))["views"][1]
    numbers = [with_one[key] for key in ("epsilon", "delta", "epsilon_at_learner_delta")]
    assert numbers == pytest.approx([0.4076, 0.1156, 1.2164], abs=1e-4)


@pytest.mark.medium
def test_a_notebook_shows_one_delta_and_the_frame_has_both():
    found = account(cluster_size=8, flip=0.2, colluders=(1, 3), adversary="malicious")
    shown = re.findall(r"<td>learner[^<]*</td>\s*<td>(.*)</td>\s*<td>(.*)</td>", found._repr_html_())
    assert len(shown) == 4
    assert_is_ordered(shown)
    frame = found.frame()
    assert list(frame.epsilon) == [one.epsilon for one in found.guarantees]
    assert list(frame.epsilon_at_learner_delta) == [one.epsilon for one in found.at_learner_delta]
    assert frame.epsilon[1] < frame.epsilon[0] < frame.epsilon_at_learner_delta[1]


@pytest.mark.slow
def test_a_saved_run_has_the_same_epsilons_in_its_file_its_page_and_its_verification(tmp_path):
    printed = ROW.findall(output_of(f"run --peers 60 --engine population --verbose --out {tmp_path}"))
    saved = json.loads((tmp_path / "result.json").read_text())["views"][:3]
    verified = re.findall(r"learner[^:;]*: (\S+) at (\S+);", output_of(f"verify {tmp_path} --verbose"))
    output_of(f"report {tmp_path} --out {tmp_path / 'page.html'}")
    on_page = re.findall(r">(\d+\.\d{3}) \((?:exact|upper bound|own flip only)\)", (tmp_path / "page.html").read_text())
    assert_is_ordered(verified)
    assert on_page == [epsilon for epsilon, _ in printed]
    exact = [view["epsilon_at_learner_delta"] for view in saved]
    for rows in (printed, verified):
        assert [float(epsilon) for epsilon, _ in rows] == pytest.approx(exact, abs=1e-3)
    assert saved[1]["delta"] > saved[0]["delta"]


def views_of(*rows):
    return [ViewResult(view=view, epsilon=epsilon, delta=delta, method="exact") for view, epsilon, delta in rows]


@pytest.mark.slow
def test_a_cluster_with_more_flips_than_its_target_needs_shows_its_local_epsilon():
    cluster = replace(PRIVATE.clusters[0], flip_probability=0.37755, epsilon=1.0, delta=0.0016, local_epsilon=0.5)
    result = changed(clusters=[cluster], views=views_of(("learner", 1.0, 0.0016), ("learner+all", 0.5, 0.0)))
    text = layout.as_text(result_table.sections(result, verbose=True))
    assert ROW.findall(text) == [("0.500", "1.60e-3"), ("0.500", "0")]
    assert "0.500 1.60e-3 0.500" in words_of(text)
    assert "<td>1.000</td>" not in page.render([kept(result)], [""])


@pytest.mark.slow
def test_the_page_never_lets_a_weaker_adversary_detect_a_label_more_often():
    views = views_of(("learner", 0.5, 0.06), ("learner+1", 0.6, 0.25), ("learner+all", 1.0, 0.0), ("mates", 0.0, 0.0))
    text = page.render([kept(changed(views=views))], [""])
    assert re.findall(r"correctly says “yes” at most (\d+) times", text) == ["14", "14", "14"]
