"""A user's mechanism is loaded from a file or a module, checked against the contract, audited and measured."""

import json

import pytest

from p2p_labeldp import measure
from p2p_labeldp.cli import main
from p2p_labeldp.measuring.computing import saved_rows
from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.own_code import own_mechanism

SOURCE = '''
import numpy as np


class Right:
    """Algorithm 2, written plainly."""

    classes = 2

    def __init__(self, flip_probability=0.1):
        self.flip_probability = flip_probability

    def flips(self, labels, rng):
        return rng.random(labels.shape) < self.flip_probability

    def sample(self, labels, rng):
        flipped = labels ^ self.flips(labels, rng)
        return np.take_along_axis(flipped, rng.integers(0, labels.shape[1], size=labels.shape), axis=1)


class FlipsTooFew(Right):
    def flips(self, labels, rng):
        return rng.random(labels.shape) < 0.9 * self.flip_probability


class Shuffles(Right):
    def sample(self, labels, rng):
        return rng.permuted(labels ^ self.flips(labels, rng), axis=1)


class Response:
    """Randomized response among three classes, whose output depends on no other label."""

    classes, epsilon = 3, 1.0

    def sample(self, labels, rng):
        shifts = rng.integers(1, 3, size=labels.shape)
        return np.where(rng.random(labels.shape) < np.e / (np.e + 2), labels, (labels + shifts) % 3)


class Overclaims(Response):
    epsilon = 0.5


class Local:
    classes, epsilon = 2, 1.0

    def sample(self, labels, rng):
        return labels ^ (rng.random(labels.shape) < 1 / (1 + np.e))


class Triples(Local):
    epsilon = 1 / 3


class Raises(Right):
    def sample(self, labels, rng):
        raise KeyError("no such label\\nreally")


class Shows(Right):
    """Lets the audit look inside."""

    def show(self, labels, rng):
        from p2p_labeldp.auditing import Rounds

        flipped = labels ^ self.flips(labels, rng)
        members = self.draw(labels, rng)
        return Rounds(
            labels=labels, flipped=flipped, mates=members, reports=np.take_along_axis(flipped, members, axis=1)
        )

    def draw(self, labels, rng):
        return rng.integers(0, labels.shape[1], size=labels.shape)

    def sample(self, labels, rng):
        return self.show(labels, rng).reports


class PureNoise(Right):
    """Its outputs are independent of the labels."""

    def flips(self, labels, rng):
        return rng.random(labels.shape) < 0.5


class SelfExcluded(Shows):
    def draw(self, labels, rng):
        size = labels.shape[1]
        return (np.arange(size) + rng.integers(1, size, size=labels.shape)) % size


made = Right(0.2)
number = 5
'''


@pytest.fixture
def mine(tmp_path):
    path = tmp_path / "mine.py"
    path.write_text(SOURCE)
    return lambda name: f"{path}:{name}"


def test_annotations_may_use_names_that_only_a_type_checker_imports(tmp_path):
    path = tmp_path / "typed.py"
    path.write_text(f"{SOURCE}\ndef create() -> Mechanism: return Right()")
    assert main(["audit", "--cluster-size=16", "--trials=2000", "--steps=0", f"--mechanism={path}:create"]) == 0


def audited(capsys, reference, *more):
    asked = ["audit", "--cluster-size", "16", "--trials", "40000", "--steps", "0"]
    status = main([*asked, "--mechanism", reference, "--json", *more])
    found = json.loads(capsys.readouterr().out)
    assert status == int(found["verdict"] == "fail")
    return found


@pytest.mark.medium
def test_a_correct_mechanism_is_not_refuted_and_faulty_ones_are_detected(capsys, mine):
    right = audited(capsys, mine("Right"))
    assert right["verdict"] == "not refuted"
    assert 0.5 < right["epsilon_lower"] < 0.9  # exact: 0.87
    assert set(right) >= {"epsilon_lower", "confidence", "delta", "conformance", "verdict", "contract"}
    assert audited(capsys, mine("FlipsTooFew"))["verdict"] == "fail"
    shuffled = audited(capsys, mine("Shuffles"))
    assert shuffled["verdict"] == "fail"
    assert shuffled["epsilon_lower"] > 1.5


@pytest.mark.slow
def test_whole_rounds_show_faults_that_t_does_not(capsys, mine):
    assert audited(capsys, mine("Shows"))["verdict"] == "not refuted"
    found = audited(capsys, mine("SelfExcluded"))
    assert found["verdict"] == "fail"
    assert found["conformance"]["self_picks"] < 1e-9
    assert found["contract"]["conformance"].startswith("failed: ")


@pytest.mark.slow
def test_any_other_mechanism_is_checked_against_its_stated_guarantee(capsys, mine):
    found = audited(capsys, mine("Response"))
    assert found["verdict"] == "not refuted"
    assert 0.8 < found["epsilon_lower"] <= 1.0
    assert (found["delta"], found["conformance"]) == (0.0, {})
    caught = audited(capsys, mine("Overclaims"))
    assert caught["verdict"] == "fail"
    assert (caught["failed"], caught["epsilon"]) == (["epsilon"], 0.5)
    assert main(["audit", "--cluster-size", "4", "--trials", "2000", "--mechanism", mine("Overclaims")]) == 1
    assert capsys.readouterr().out.startswith("Verdict  Failed: the reports reveal more than the stated epsilon allows")


def test_the_flip_is_passed_to_a_factory_and_compared_with_that_of_an_object(mine):
    assert own_mechanism.load(mine("Right")).flip_probability == 0.1
    assert own_mechanism.load(mine("Right"), flip_probability=0.3).flip_probability == 0.3
    assert own_mechanism.load(mine("made"), flip_probability=0.3).flip_probability == 0.2


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files", "two_accuracy_runs")
def test_rows_describe_the_mechanism_and_changed_code_is_measured_again(capsys, mine, tmp_path):
    asked = ["measure", "--set", "mechanism.flip_probability=0.1", "--sizes", "16", "--trials", "20000", "--json"]
    asked += ["--steps", "0", "--out", str(tmp_path / "out")]

    def rows(name, status=0):
        assert main([*asked, "--mechanism", mine(name)]) == status
        return json.loads(capsys.readouterr().out)["rows"]

    right = rows("Right")
    assert [row["verdict"] for row in right] == ["not refuted"]
    assert all(0 < row["epsilon_lower"] <= row["epsilon"] for row in right)
    assert all(row["mechanism"].startswith(mine("Right")) for row in right)
    assert all(0.9 < row["accuracy"] < row["accuracy_non_private"] for row in right)
    assert all(row["accuracy"] < 0.9 for row in rows("PureNoise", status=1))  # trained on its labels
    wrong = rows("Shuffles", status=1)
    assert [row["verdict"] for row in wrong] == ["fail"]
    assert all(row["epsilon_lower"] > row["epsilon"] for row in wrong)  # its stated epsilon is too small
    saved = tmp_path / "out" / saved_rows.NAME
    assert rows("Right") == right
    assert len(saved.read_bytes().splitlines()) == 3
    (tmp_path / "mine.py").write_text(SOURCE + "\n# changed\n")
    rows("Right")
    assert len(saved.read_bytes().splitlines()) == 4


@pytest.mark.medium
@pytest.mark.parametrize(
    ("reference", "line"),
    [
        ("mine", "'mine' given; it must be one of resampling, "),
        (":mine", "':mine' given"),
        ("no_such_module:mine", "no_such_module can't be imported: ModuleNotFoundError: No module named"),
        ("no/such.py:mine", "no/such.py can't be imported: FileNotFoundError"),
        ("{}:Nothing", "{} does not define Nothing"),
        ("{}:number", "calling number to create the mechanism failed: TypeError"),
        ("json:JSONDecoder", "JSONDecoder is not a mechanism: it needs classes and sample(labels, rng)"),
        ("{}:Raises", "{}:Raises raised KeyError: 'no such label\\nreally' (mine.py, line "),
    ],
)
def test_an_invalid_mechanism_is_refused_in_one_line(capsys, mine, reference, line):
    path = mine("x")[:-2]
    asked = ["audit", "--cluster-size", "4", "--trials", "100", "--mechanism", reference.replace("{}", path)]
    assert main(asked) == 2
    out, err = capsys.readouterr()
    assert out == ""
    assert err.count("\n") == 1
    assert err.startswith("p2p-labeldp: --mechanism: " + line.replace("{}", path))


@pytest.mark.slow
@pytest.mark.parametrize(("name", "verdict"), [("Local", "not refuted"), ("Triples", "fail")])
@pytest.mark.usefixtures("two_accuracy_runs")
def test_any_other_mechanism_is_measured_against_its_stated_guarantee(mine, name, verdict):
    [row] = measure(mechanism=mine(name), sizes=[16], trials=4000).rows
    assert (row.verdict, row.flip_probability, row.claim) == (verdict, None, kinds.CLAIMED.format(name))


def test_only_a_mechanism_with_a_flip_probability_counts_as_resampling(mine):
    assert not own_mechanism.flips(own_mechanism.load(mine("Response")))
    assert own_mechanism.flips(own_mechanism.load(mine("Right")))


@pytest.mark.parametrize(
    ("more", "line"),
    [
        (["--flip", "0.3"], "--flip: 0.3 given, but the flip probability of"),
        (["--engine", "virtual"], "--engine: 'virtual' given"),
        (["--peers", "64"], "--peers: 64 given"),
    ],
)
def test_options_that_conflict_with_a_mechanism_are_refused(capsys, mine, more, line):
    asked = ["audit", "--cluster-size", "4", "--trials", "100", "--steps", "0", "--mechanism", mine("made")]
    assert main([*asked, *more]) == 2
    assert capsys.readouterr().err.startswith(f"p2p-labeldp: {line}")
    assert main(asked) == 0
