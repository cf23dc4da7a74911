"""Figures are written completely, in three formats, and are equal for equal numbers."""

import math
import os
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import pytest

import p2p_labeldp
from p2p_labeldp.reports import plots
from p2p_labeldp.reports.plots import Band, bands_against_size, save

ESTIMATED = Band(cluster_size=512, measured=0.2, exact=0.3, shuffle=0.5, local=2.2, estimate=(0.27, 0.33, 0.36))
BANDS = [
    Band(cluster_size=8, measured=0.7, exact=0.9, shuffle=2.1, local=2.2, accuracy=0.9, accuracy_non_private=0.92),
    Band(cluster_size=64, measured=0.5, exact=0.8, shuffle=1.9, local=2.2, accuracy=0.8, accuracy_non_private=0.92),
    Band(cluster_size=512, measured=0.0, exact=0.3, shuffle=0.5, local=2.2),
]


def labels(figure):
    return [text.get_text() for legend in figure.legends for text in legend.get_texts()]


def test_the_figure_has_measured_exact_shuffler_and_local_epsilon():
    figure = bands_against_size([ESTIMATED], title="t")
    axis, ratio = figure.axes
    assert labels(figure)[-1] == "resampling, measured"
    by_label = {line.get_label(): list(line.get_ydata()) for line in axis.lines}
    assert by_label["resampling, exact"] == [0.3]
    assert by_label["at least, from plain rounds"] == [0.2]
    assert by_label["trusted shuffler, exact"] == [0.5]
    assert (axis.get_xscale(), axis.get_yscale()) == ("log", "log")
    for one, ends in ((axis, [0.27, 0.36]), (ratio, [0.9, 1.2])):
        assert one.collections[0].get_segments()[0][:, 1] == pytest.approx(ends)


@pytest.mark.medium
@pytest.mark.parametrize(("bound", "is_visible"), [(0.0, False), (0.01, False), (0.2, True)])
def test_the_legend_has_lower_bounds_only_if_one_is_visible(bound, is_visible):
    figure = bands_against_size([replace(ESTIMATED, measured=bound)], title="t")
    assert ("at least, from plain rounds" in labels(figure)) == is_visible


def test_the_flip_probability_has_an_axis_if_it_depends_on_the_size():
    planned = [replace(BANDS[2], cluster_size=size, flip_probability=flip) for size, flip in ((8, 0.08), (64, 0.03))]
    assert list(bands_against_size(planned, title="t").axes[1].lines[0].get_ydata()) == [0.08, 0.03]
    assert len(bands_against_size([replace(one, flip_probability=0.1) for one in planned], title="t").axes) == 1


def test_accuracy_has_its_own_axis_if_there_is_any():
    figure = bands_against_size(BANDS, title="t")
    assert len(figure.axes) == 2
    assert [list(line.get_xdata()) for line in figure.axes[1].lines] == [[8, 64], [8, 64]]


def test_accuracy_is_drawn_at_the_sizes_of_epsilon_and_single_clusters_are_marked():
    bands = [BANDS[0], replace(BANDS[1], has_single_cluster_runs=True)]
    accuracy = bands_against_size(bands, title="t").axes[1]
    sizes = {line.get_label(): list(line.get_xdata()) for line in accuracy.lines}
    assert sizes["trained on reports"] == [8, 64]
    assert sizes["runs with a single cluster"] == [64]


@pytest.mark.medium
def test_resampling_and_the_model_without_privacy_look_as_in_a_comparison():
    bands = [replace(band, flip_probability=0.1) for band in BANDS]
    detailed = bands_against_size(bands, title="t")
    overview = plots.overview_against_size(bands, title="t", stated="resampling, exact", measured="measured")
    for figure in (detailed, overview):
        colours = {line.get_label(): line.get_color() for axis in figure.axes for line in axis.lines}
        assert colours["resampling"] == colours["resampling, exact"] == plots.MODEL
        assert colours["without privacy"] == plots.LOCAL
        assert plots.FLIPPING not in colours.values()


@pytest.mark.medium
def test_the_overview_shows_the_trade_on_an_axis_that_does_not_magnify_noise():
    shared = {"flip_probability": 0.1, "accuracy": 0.9, "accuracy_estimate": (0.89, 0.9, 0.91)}
    small = replace(BANDS[0], **shared, accuracy_constant=0.88, delta=1 / 64, has_larger_clusters=True)
    large = replace(small, cluster_size=64, delta=1 / 4096, local=3.4, has_single_cluster_runs=True)
    epsilon, delta, accuracy = plots.overview_against_size([small, large], title="t", stated="s", measured="m").axes
    assert list(epsilon.lines[1].get_ydata()) == [2.2, 3.4]
    assert list(delta.lines[0].get_ydata()) == [1 / 64, 1 / 4096]
    points = {line.get_label(): line.get_xydata().tolist() for line in accuracy.lines}
    assert points["best constant"] == [[8, 0.88], [64, 0.88]]
    assert points["clusters were much larger"] == [[8, 0.9]]
    assert points["runs with a single cluster"] == [[64, 0.9]]
    assert accuracy.collections[0].get_segments()[0][:, 1] == pytest.approx([0.89, 0.91])
    assert accuracy.get_ylim() == pytest.approx((0.76, 1.01))


def test_the_rate_of_the_paper_is_visible_where_the_paper_gives_one():
    bands = [replace(BANDS[0], paper=math.inf), replace(BANDS[2], paper=0.14)]
    axis = bands_against_size(bands, title="t").axes[0]
    (line,) = [line for line in axis.lines if line.get_label().startswith("paper")]
    assert line.get_xydata().tolist() == [[512, 0.14]]
    assert axis.get_ylim()[0] < 0.14


@pytest.mark.slow
def test_the_note_about_too_few_rows_fits_its_panel():
    with_auc = replace(BANDS[0], auc_estimate=(0.8, 0.9, 0.95), auc_non_private=0.97)
    figure = bands_against_size([with_auc, BANDS[2]], title="t")
    figure.draw_without_rendering()
    (note,) = figure.findobj(lambda artist: "too few rows" in getattr(artist, "get_text", str)())
    box = note.get_window_extent()
    panel = figure.axes[1].get_window_extent()
    assert panel.x0 <= box.x0 < box.x1 <= panel.x1 + 1
    assert box.height < panel.height / 4


def test_the_figure_without_flips_is_empty_and_raises_no_error():
    endless = Band(cluster_size=8, measured=3.0, exact=math.inf, shuffle=math.inf, local=math.inf)
    figure = bands_against_size([endless], title="t")
    assert [text.get_text() for text in figure.axes[0].texts] == [r"no flips: $\varepsilon$ is infinite"]
    figure.draw_without_rendering()


@pytest.mark.slow
def test_the_same_numbers_give_the_same_files(tmp_path):
    written = [save(bands_against_size(BANDS, title="t"), tmp_path / name / "measure") for name in made(tmp_path)]
    assert [path.name for path in written[0]] == ["measure.png", "measure.svg", "measure.pdf"]
    for first, second in zip(*written, strict=True):
        assert first.read_bytes() == second.read_bytes()
    magic = [b"\x89PNG", b"<?xml", b"%PDF"]
    assert [path.read_bytes()[: len(begins)] for path, begins in zip(written[0], magic, strict=True)] == magic
    assert sorted(path.name for path in (tmp_path / "a").iterdir()) == ["measure.pdf", "measure.png", "measure.svg"]
    assert b"trusted shuffler, exact" in written[0][1].read_bytes()  # text is stored as text


def made(path):
    for name in ("a", "b"):
        (path / name).mkdir()
    return ("a", "b")


def test_existing_files_are_kept_if_writing_a_format_fails(tmp_path):
    from matplotlib.figure import Figure

    class FullDisk(Figure):
        def savefig(self, path, **_options):
            path.write_bytes(b"half")
            raise OSError("full")

    (tmp_path / "measure.png").write_bytes(b"earlier")
    with pytest.raises(OSError, match="full"):
        save(FullDisk(), tmp_path / "measure")
    assert (tmp_path / "measure.png").read_bytes() == b"earlier"


def test_only_this_module_imports_matplotlib():
    root = Path(p2p_labeldp.__file__).parent
    importers = {
        path.relative_to(root).as_posix() for path in root.rglob("*.py") if "import matplotlib" in path.read_text()
    }
    assert importers == {"reports/plots.py"}


@pytest.mark.slow
def test_the_legend_fits_into_the_figure_also_with_a_long_name():
    figure = bands_against_size([*BANDS[:2], ESTIMATED], title="t", stated="claimed by mine.py:Resampling, not proved")
    figure.draw_without_rendering()
    legend = figure.legends[0].get_window_extent()
    assert 0 <= legend.x0 < legend.x1 <= figure.bbox.width


OWN_SETTINGS = {
    "figure.autolayout": True,
    "text.usetex": True,
    "font.family": "serif",
    **dict.fromkeys(("figure.facecolor", "axes.facecolor", "savefig.facecolor"), "black"),
    **dict.fromkeys(("text.color", "axes.edgecolor", "axes.labelcolor", "xtick.color", "ytick.color"), "white"),
}


def saved_by_us(figure, folder):
    return save(figure, folder / "figure")[0].read_bytes()


def saved_by_the_caller(figure, folder):
    figure.savefig(folder / "figure.png", dpi=40)
    return (folder / "figure.png").read_bytes()


def full_figure():
    return bands_against_size([ESTIMATED], title="t")


def overview():
    return plots.overview_against_size(BANDS, title="t", stated="stated", measured="measured")


def profile():
    figure = plots.privacy_profiles([0, 1], {"learner": [0.1, 0.01]}).figure
    sys.modules["matplotlib.pyplot"].close(figure)
    figure.set_layout_engine("none")
    return figure


@pytest.mark.slow
@pytest.mark.parametrize(
    ("draw", "picture_of"),
    [
        (full_figure, saved_by_us),
        (full_figure, saved_by_the_caller),
        (overview, lambda figure, _: figure._repr_png_()),
        (profile, saved_by_the_caller),
    ],
)
def test_the_users_settings_neither_change_a_figure_nor_are_changed(monkeypatch, tmp_path, draw, picture_of):
    import matplotlib

    monkeypatch.setattr(plots, "FORMATS", ("png",))
    usual = picture_of(draw(), tmp_path)
    with matplotlib.rc_context(OWN_SETTINGS):
        assert picture_of(draw(), tmp_path) == usual
        assert matplotlib.rcParams["text.color"] == "white"


@pytest.mark.slow
@pytest.mark.parametrize(("backend", "then"), [("no-such-backend", ""), ("svg", "assert m.get_backend() == 'svg'")])
def test_a_figure_needs_no_backend_and_leaves_the_callers_choice(backend, then):
    program = f"""
from p2p_labeldp.reports import plots
from p2p_labeldp.reports.plots import bands_against_size, Band
bands_against_size([Band(cluster_size=8, measured=0.7, exact=0.9, shuffle=2.1, local=2.2)], title="t")
import os, matplotlib as m
assert os.environ["MPLBACKEND"] == {backend!r}
{then}
"""
    subprocess.run([sys.executable, "-c", program], env=os.environ | {"MPLBACKEND": backend}, check=True)
