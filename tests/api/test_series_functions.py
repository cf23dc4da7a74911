"""The functions ``measure`` and ``compare`` have the defaults and the remedies of their commands."""

from unittest.mock import Mock

import pytest

from p2p_labeldp import ConfigurationError, compare, comparing, measure
from p2p_labeldp.cli import main
from p2p_labeldp.data import kmeans_clusters
from p2p_labeldp.measuring.computing import all_sizes

pytestmark = pytest.mark.medium


class Begun(BaseException):
    """Ends a call where its work would begin."""


@pytest.mark.parametrize(("name", "largest"), [("breast-cancer", 1024), ("cluster-sizes", 512)])
def test_measure_has_the_sizes_the_trials_and_the_steps_of_the_command(name, largest, monkeypatch, tmp_path):
    monkeypatch.setattr(all_sizes, "sweep", work := Mock(side_effect=Begun))
    with pytest.raises(Begun):
        main(["measure", name, "--quiet", "--out", str(tmp_path)])
    with pytest.raises(Begun):
        measure(name)
    typed, called = ((call.args, call.kwargs["sizes"]) for call in work.call_args_list)
    assert typed == called
    assert max(called[1]) == largest


def test_compare_says_to_type_an_epsilon_for_a_configured_flip_probability(monkeypatch, capsys):
    monkeypatch.setattr(comparing, "compare", Mock(side_effect=Begun))
    assert main(["compare", "cluster-sizes"]) == 2
    assert "use --epsilon instead" in capsys.readouterr().err
    with pytest.raises(Begun):
        main(["compare", "cluster-sizes", "--epsilon", "1"])
    with pytest.raises(ConfigurationError, match="use epsilon= instead"):
        compare("cluster-sizes")
    with pytest.raises(Begun):
        compare("cluster-sizes", epsilon=1)


def test_compare_fits_no_clusters_for_a_note_that_only_the_command_prints(monkeypatch):
    monkeypatch.setattr(comparing, "compare", Mock(side_effect=Begun))
    monkeypatch.setattr(kmeans_clusters, "clustered", lambda *_, **__: pytest.fail("clusters were fitted"))
    with pytest.raises(Begun):
        compare([[number % 7] for number in range(100)], [0, 1, 1, 0] * 25, seed=0)
