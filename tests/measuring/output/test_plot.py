"""A measurement draws its epsilon, names its data, and says why an epsilon is flat."""

import pytest
from matplotlib import pyplot
from matplotlib.figure import Figure

from p2p_labeldp import measure
from p2p_labeldp.cli import main

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("two_accuracy_runs")]

FEW = {"data": "iris", "sizes": [16, 8], "trials": 100, "steps": 0}
REMEDY = "give flip_probability=0.1"


def test_plot_draws_epsilon_by_size_on_new_or_given_axes():
    found = measure(**FEW, flip_probability=0.1)
    given = Figure().subplots()
    assert found.plot(ax=given) is given
    new = found.plot()
    pyplot.close(new.figure)
    for axes in (given, new):
        assert axes.lines[0].get_xydata().tolist() == [[row.cluster_size, row.epsilon] for row in found.rows[::-1]]
        assert not axes.texts
    assert REMEDY not in repr(found) + found._repr_html_()


@pytest.mark.filterwarnings("ignore:no installed font has")
def test_the_title_of_the_overview_has_the_setting_and_any_name_of_a_file(tmp_path, monkeypatch, caplog):
    monkeypatch.setattr("p2p_labeldp.reports.plots.FORMATS", ("svg",))
    monkeypatch.setattr("p2p_labeldp.measuring.output.figures.data_name", lambda _: "a$_$表.csv")
    measure(**FEW, epsilon=0.5, out=tmp_path)
    title = "a$_$表.csv: resampling, planned for ε = 0.5"
    assert title in (tmp_path / "measure-overview.svg").read_text(encoding="utf-8")
    assert "glyph" not in caplog.text


def test_a_fixed_epsilon_is_explained_wherever_python_shows_the_result():
    found = measure(**FEW, epsilon=0.5)
    (note,) = found.plot(Figure().subplots()).texts
    for text in (repr(found), found._repr_html_(), note.get_text()):
        assert "Epsilon is fixed at 0.5" in text
        assert REMEDY in text
    assert "trained on iris" in repr(found)


@pytest.mark.usefixtures("without_figure_files")
@pytest.mark.parametrize("option", ["epsilon=0.5", "flip=0.1"])
def test_the_answer_names_the_data_the_constant_and_the_epsilon_to_plan(capsys, tmp_path, option):
    name, value = option.split("=")
    row = measure(**FEW, **{name: float(value)}).rows[0]
    assert main([*f"measure iris --sizes 8,16 --trials 100 --steps 0 --{option} --out".split(), str(tmp_path)]) == 0
    out = capsys.readouterr().out
    assert f"On iris, the accuracy (mean of 2 runs) is {row.accuracy_non_private:.3f} without privacy" in out
    assert f"{row.accuracy_majority:.3f} for the best constant" in out
    assert 1 / 3 <= row.accuracy_majority < 0.6
    planned = out.partition("plan --cluster-size 16 --epsilon ")[2].split()[0]
    assert float(planned) == pytest.approx(row.epsilon, abs=0.001)
