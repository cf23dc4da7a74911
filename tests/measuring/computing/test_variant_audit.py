"""``audit`` and ``measure`` judge a user's class by its own claim, and show only figures that hold for it."""

import csv
import json
import math

import msgspec
import numpy as np
import pytest
from support.bugs import leaky_variants as variants
from support.commands.printed_output import words_of

from p2p_labeldp import ConfigurationError, account, audit, config, measure
from p2p_labeldp.cli import main
from p2p_labeldp.measuring.computing.settings import MeasureSettings

pytestmark = pytest.mark.filterwarnings("ignore:no check failed")
NO_MODELS = {"settings": {"data.peers": 6}, "flip": 0.1}
SOURCE = """
class Overclaims:
    '''Randomized response with epsilon 1.099. With 40,000 trials, only a bound at the usual confidence refutes it.'''

    classes, epsilon = 2, 1.03

    def sample(self, labels, rng):
        return labels ^ (rng.random(labels.shape) < 0.25)
"""


def claiming(variant, **claim):
    return type(variant.__name__, (variant,), claim)()


@pytest.mark.slow
@pytest.mark.parametrize(("epsilon", "verdict"), [(1.2, "fail"), (2.2, "not refuted")])
@pytest.mark.parametrize("more", [{}, {"flip_probability": 0.1}])
def test_a_variant_is_judged_by_the_epsilon_that_it_states(epsilon, verdict, more):
    own = claiming(variants.GraphNeighbours, epsilon=epsilon, delta=1 / 256, **more)
    found = audit(cluster_size=16, mechanism=own, trials=40_000)
    assert (found.verdict, found.epsilon, found.delta, found.epsilon_measured) == (verdict, epsilon, 1 / 256, None)
    assert found.failed == (("epsilon",) if verdict == "fail" else ())
    assert "the guess rests on" in words_of(repr(found))


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files")
def test_a_bound_just_above_the_claim_fails_in_json_and_in_the_status(capsys, tmp_path):
    (tmp_path / "mine.py").write_text(SOURCE)
    common = ["--cluster-size=8", "--trials=40000", "--json", f"--mechanism={tmp_path / 'mine.py'}:Overclaims"]
    assert main(["audit", *common]) == 1
    audited = json.loads(capsys.readouterr().out)
    assert main(["measure", *common, "--set=data.peers=6", f"--out={tmp_path / 'out'}"]) == 1
    (measured,) = json.loads(capsys.readouterr().out)["rows"]
    for found in audited, measured:
        assert found["verdict"] == "fail"
        assert 1.03 < found["epsilon_lower"] < 1.099


@pytest.mark.slow
def test_a_class_that_is_not_the_resampling_it_claims_gets_no_estimate_and_no_guessed_cause():
    found = audit(cluster_size=16, mechanism=claiming(variants.Majority, flip_probability=0.1), trials=10_000)
    assert (found.failed, found.epsilon_measured) == (("conformance",), None)
    assert "serial_ones" not in found.conformance
    assert "if it is meant to differ, give it an attribute epsilon" in words_of(repr(found))


@pytest.mark.slow
def test_a_class_that_is_resampling_gets_the_estimate_and_the_other_epsilons():
    own = claiming(variants.Resampling, flip_probability=0.1)
    (row,) = measure(mechanism=own, sizes=[8], trials=4000, steps=20_000, **NO_MODELS).rows
    assert row.epsilon_lower < row.epsilon < row.epsilon_measured_high < row.shuffle_epsilon < row.local_epsilon


@pytest.mark.slow
def test_table_and_figures_of_a_variant_have_its_bound_beside_that_of_resampling():
    found = measure(mechanism=variants.GraphNeighbours, sizes=[8, 16], trials=20_000, **NO_MODELS)
    bounds = [row.epsilon_lower for row in found.rows]
    assert min(bounds) > 1.2
    for row in found.rows:
        assert (row.delta, row.epsilon, row.local_epsilon) == (row.cluster_size**-2, math.inf, math.inf)
        assert {row.epsilon_measured, row.shuffle_epsilon, row.colluder_epsilon, row.paper_epsilon} == {None}
        assert row.resampling_epsilon == account(cluster_size=row.cluster_size, flip=0.1).epsilon
        assert 0.6 < row.resampling_epsilon_lower < row.resampling_epsilon
    assert repr(found).split()[:7] == ["size", "delta", "at", "least", "resampling", "exact", "verdict"]
    beside = [list(found.frame()[name]) for name in ("resampling_epsilon_lower", "resampling_epsilon")]
    assert [list(line.get_ydata()) for line in found.figure().axes[0].lines] == [bounds, *beside]


@pytest.mark.slow
def test_resampling_in_disguise_has_about_the_bound_that_stands_beside_it():
    """The exact epsilon is far above both, so a comparison with that alone would praise the variant."""
    (row,) = measure(mechanism=variants.Resampling, sizes=[128], trials=20_000, **NO_MODELS).rows
    assert abs(row.epsilon_lower - row.resampling_epsilon_lower) < 0.1
    assert row.resampling_epsilon > row.resampling_epsilon_lower + 0.2


@pytest.mark.medium
def test_the_flip_of_a_measurement_reaches_a_variant_that_does_not_claim_to_be_resampling():
    class Local:
        classes = 2

        def __init__(self, flip_probability=0.01):
            self.flip = flip_probability

        def sample(self, labels, rng):
            return variants.flipped(labels, rng, self.flip)

    (row,) = measure(mechanism=Local, sizes=[8], trials=2000, **NO_MODELS).rows
    assert row.flip_probability == 0.1
    assert 1.5 < row.epsilon_lower < 2.2


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mechanism", "verdict"), [(variants.ShuffledThreeClasses, "unclear"), ("uniform_rr", "not refuted")]
)
def test_three_classes_are_audited_and_measured(mechanism, verdict):
    (row,) = measure("iris", mechanism=mechanism, sizes=[200], trials=2000).rows
    found = audit(mechanism=mechanism, cluster_size=4, num_classes=3, trials=2000)
    assert (row.classes, row.verdict, found.verdict) == (3, verdict, verdict)
    assert (row.resampling_epsilon_lower is None, row.resampling_epsilon) == (mechanism == "uniform_rr", None)
    assert found.epsilon_lower > 0.5


def test_another_number_of_classes_than_that_of_the_class_is_refused():
    with pytest.raises(ConfigurationError, match="num_classes: 4 given, but ShuffledThreeClasses has 3"):
        audit(mechanism=variants.ShuffledThreeClasses, num_classes=4)


@pytest.mark.medium
def test_a_claim_is_not_refuted_at_a_smaller_delta_than_its_own():
    found = audit(cluster_size=2, mechanism=claiming(variants.Response, epsilon=0.0, delta=0.8), trials=2000, delta=0)
    assert (found.verdict, found.epsilon) == ("unclear", None)
    assert found.epsilon_lower > 1.5


@pytest.mark.slow
def test_a_class_with_release_has_its_statistic_tried():
    class Releases:
        num_classes, epsilon = 2, 1.0
        statistic = variants.NamesItsParity.statistic

        def release(self, labels, clusters, *, count, rng):
            reports = np.frombuffer(rng.randbytes(len(labels)), np.uint8) % 2
            reports[0] = (reports[2::2].sum() + labels[17]) % 2
            return reports

    found = audit(cluster_size=30, mechanism=Releases(), trials=2000)
    assert found.verdict == "fail"
    assert found.attack.startswith("member 17 has")


@pytest.mark.medium
def test_a_saved_row_of_a_class_with_sample_is_kept_only_if_it_had_all_of_todays_attacks():
    (row,) = measure(mechanism=variants.Response, sizes=[8], trials=100, **NO_MODELS).rows
    settings = MeasureSettings(config=config.load("breast-cancer"), mechanism=variants.Response, trials=100)
    assert settings.accepts_audit_of(row)
    assert not settings.accepts_audit_of(msgspec.structs.replace(row, version="0.16.0"))


@pytest.mark.medium
@pytest.mark.usefixtures("without_figure_files")
def test_all_epsilons_of_the_table_hold_at_its_one_delta(tmp_path):
    measure(sizes=[8], trials=100, steps=0, out=tmp_path, **NO_MODELS)
    with (tmp_path / "measure.csv").open(encoding="utf-8-sig") as file:
        (row,) = csv.DictReader(file)
    assert [name for name in row if "delta" in name or name.startswith("mate")] == ["delta"]
    assert float(row["colluder_epsilon"]) > float(row["epsilon"])
