"""Each size is measured once, however often the work is interrupted and on however many processes."""

import json
import sys

import msgspec
import pytest

from p2p_labeldp import config
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.measuring.computing import all_sizes
from p2p_labeldp.measuring.computing.all_sizes import sweep
from p2p_labeldp.measuring.computing.saved_rows import NAME, opened
from p2p_labeldp.measuring.computing.settings import MeasureSettings
from p2p_labeldp.measuring.row import from_line, to_line

CONFIG = config.from_mapping({"data": {"name": "breast-cancer"}, "mechanism": {"flip_probability": 0.1}})
QUESTION = MeasureSettings(config=CONFIG, trials=20, accuracy=False, steps=0)
SIZES = [3, 8, 5]


@pytest.fixture
def measured(monkeypatch):
    """The sizes that are measured, in order."""
    sizes = []
    measure = all_sizes.measure
    monkeypatch.setattr(
        all_sizes,
        "measure",
        lambda question, size, *rest: sizes.append(size) or measure(question, size, *rest),
    )
    return sizes


def swept(path, question=QUESTION, sizes=SIZES, **rest):
    with opened(path) as kept:
        return sweep(question, sizes=sizes, kept=kept, **rest)


@pytest.mark.medium
def test_rows_come_by_size_and_the_smallest_is_measured_first(tmp_path, measured):
    rows = swept(tmp_path)
    assert [row.cluster_size for row in rows] == [3, 5, 8]
    assert measured == [3, 5, 8]
    assert [from_line(line) for line in (tmp_path / NAME).read_bytes().splitlines()] == rows


def test_several_workers_get_the_largest_size_first(tmp_path, monkeypatch):
    given = []

    def results(_work, sizes, **_options):
        given.extend(sizes)
        raise KeyboardInterrupt

    monkeypatch.setattr("p2p_labeldp.engines.tasks.results", results)
    with pytest.raises(KeyboardInterrupt):
        swept(tmp_path, jobs=2)
    assert given == [8, 5, 3]


@pytest.mark.medium
def test_saved_rows_are_not_measured_again(tmp_path, measured):
    first = swept(tmp_path, sizes=[3, 5])
    announced = []
    again = swept(tmp_path, sizes=[3, 5, 8, 8], on_row=lambda row: announced.append(row.cluster_size))
    assert again[:2] == first
    assert measured == [3, 5, 8]
    assert announced == [8]


@pytest.mark.slow
@pytest.mark.parametrize(
    "changed",
    [
        {"seed": 1},
        {"trials": 30},
        {"steps": 20_000},
        {"confidence": 0.9},
        {"engine": "virtual", "peers": 24, "trials": 40},
        {"config": config.from_mapping({"data": {"name": "digits"}, "mechanism": {"flip_probability": 0.1}})},
    ],
)
def test_rows_of_other_settings_are_not_reused(tmp_path, measured, changed):
    swept(tmp_path, sizes=[3])
    other = MeasureSettings(**{"config": CONFIG, "trials": 20, "accuracy": False, "steps": 0, **changed})
    [row] = swept(tmp_path, other, sizes=[3])
    assert measured == [3, 3]
    assert swept(tmp_path, other, sizes=[3]) == [row]
    assert len((tmp_path / NAME).read_bytes().splitlines()) == 2


def test_a_row_of_another_version_is_measured_again(tmp_path, measured):
    [row] = swept(tmp_path, sizes=[3])
    (tmp_path / NAME).write_text(to_line(msgspec.structs.replace(row, version="0.0.1")))
    assert swept(tmp_path, sizes=[3]) == [row]
    assert measured == [3, 3]


@pytest.mark.medium
def test_an_interrupted_sweep_keeps_what_it_has(tmp_path, measured):
    def interrupt(row):
        if row.cluster_size == 5:
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        swept(tmp_path, on_row=interrupt)
    swept(tmp_path)
    assert measured == [3, 5, 8]


def test_a_line_cut_off_by_a_crash_is_dropped_and_measured_again(tmp_path, measured):
    rows = swept(tmp_path, sizes=[3, 5])
    content = (tmp_path / NAME).read_bytes()
    (tmp_path / NAME).write_bytes(content[:-20])
    assert swept(tmp_path, sizes=[3, 5]) == rows
    assert measured == [3, 5, 5]
    assert (tmp_path / NAME).read_bytes() == content


def test_an_invalid_complete_line_is_refused_and_not_changed(tmp_path):
    for line in ("{}", "x", json.dumps({"cluster_size": "many"})):
        (tmp_path / NAME).write_text(line + "\n")
        with pytest.raises(ConfigurationError, match=r"^measure\.jsonl: not a row of a measurement"):
            swept(tmp_path)
        assert (tmp_path / NAME).read_text() == line + "\n"


def test_two_sweeps_at_once_do_not_share_a_directory(tmp_path):
    with opened(tmp_path), pytest.raises(ConfigurationError, match="in use by another measurement"), opened(tmp_path):
        pytest.fail("it was opened twice")
    with opened(tmp_path):
        pass


def test_a_file_as_directory_is_refused(tmp_path):
    (tmp_path / "file").touch()
    with pytest.raises(ConfigurationError, match=r"^--out: .* can't be written to"), opened(tmp_path / "file"):
        pytest.fail("it was opened")


@pytest.mark.slow
def test_processes_give_the_same_rows(tmp_path):
    alone, together = swept(tmp_path / "a"), swept(tmp_path / "b", jobs=2)
    assert alone == together


@pytest.mark.parametrize(
    ("rest", "line"),
    [
        ({"sizes": []}, "sizes: none given"),
        ({"sizes": [4, 1]}, "sizes: 1 given; each size must be from 2 to 1000000"),
        ({"jobs": 0}, "jobs: 0 given"),
        ({"jobs": True}, "jobs: True given"),
    ],
)
def test_an_impossible_sweep_is_refused_before_anything_is_measured(tmp_path, measured, rest, line):
    with pytest.raises(ConfigurationError) as caught:
        swept(tmp_path, **rest)
    assert str(caught.value).startswith(line)
    assert measured == []


def test_a_missing_dask_is_named_in_the_error(tmp_path, measured, monkeypatch):
    monkeypatch.setitem(sys.modules, "distributed", None)
    with pytest.raises(ConfigurationError, match=r"^dask: .* not installed; run pip install '\.\[dask\]'"):
        swept(tmp_path, dask="tcp://127.0.0.1:1")
    assert measured == []


def test_a_directory_is_measured_again_after_its_saved_rows_were_deleted(tmp_path):
    (tmp_path / "measure.csv").write_text("cluster_size,flip_probability,delta,local_epsilon\n")
    (tmp_path / "measure.png").write_text("a photo")
    with pytest.raises(ConfigurationError, match=r"measure\.png' exists already"), opened(tmp_path):
        pass
    (tmp_path / "measure.png").write_text("Software: Matplotlib")
    with opened(tmp_path):
        assert (tmp_path / NAME).exists()
