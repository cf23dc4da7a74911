"""A measurement compares its adversaries at one delta, so that a stronger one never has the smaller epsilon."""

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st
from msgspec.structs import replace
from support import depth

from p2p_labeldp import config, measure
from p2p_labeldp.measuring.computing import one_size
from p2p_labeldp.measuring.computing.settings import MeasureSettings
from p2p_labeldp.measuring.output import printed_answer
from p2p_labeldp.measuring.row import to_line
from p2p_labeldp.reports.terminal.layout import TextTable

ADVERSARIES = {"exact": 0, "at most": 0, "learner alone": 0, "1 colluder": 1, "1 colluder at that delta": 1, "local": 2}
"""The columns with a calculated epsilon, and the order of their adversaries."""


def row_of(size, flip, data="breast-cancer", leaving=0.0):
    keys = {"data": {"name": data}, "mechanism": {"flip_probability": flip}, "conditions": {"leaving": leaving}}
    return one_size.measure(MeasureSettings(config=config.from_mapping(keys), trials=2, steps=0, accuracy=False), size)


@settings(max_examples=depth.choose(usual=3, full=100))
@given(size=st.integers(2, 12), flip=st.floats(0.01, 0.49), other=st.sampled_from([{}, {"leaving": 0.25}]))
@example(size=16, flip=0.1, other={})  # at its larger delta, the colluder has the smaller epsilon here
@example(size=3, flip=0.1, other={"data": "iris"})
def test_no_printed_table_gives_more_adversaries_a_smaller_epsilon(size, flip, other):
    rows = [row_of(size, flip, **other)]
    sections = printed_answer.sections(rows) + printed_answer.in_full(rows, verbose=True)
    compared = []
    for table in (part for section in sections for part in section.parts if isinstance(part, TextTable)):
        cells = zip(table.headings, table.rows[0], strict=True)
        epsilons = [
            value
            for _, value in sorted((ADVERSARIES[head], float(cell)) for head, cell in cells if head in ADVERSARIES)
        ]
        assert epsilons == sorted(epsilons)
        compared.append(len(epsilons))
    assert max(compared) == 3


@pytest.mark.medium
def test_the_pair_at_the_larger_delta_keeps_its_keys_and_is_only_in_the_verbose_tables():
    row = row_of(100, 0.1)
    assert row.mate_epsilon < row.epsilon < row.colluder_epsilon == pytest.approx(2.1861, abs=1e-4)
    assert "larger delta" not in printed_answer.text([row])
    assert "larger delta" in str(printed_answer.in_full([row], verbose=True))


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files", "two_accuracy_runs")
def test_a_saved_row_without_the_colluder_gets_it_and_is_not_measured_again(tmp_path, monkeypatch):
    arguments = {"cluster_size": 40, "flip": 0.1, "trials": 100, "steps": 0, "out": tmp_path}
    found = measure(**arguments)
    (tmp_path / "measure.jsonl").write_text(to_line(replace(found.rows[0], colluder_epsilon=None)))
    monkeypatch.setattr(one_size, "_cluster_audit", lambda *_: pytest.fail("audited again"))
    assert measure(**arguments) == found
    later = ["runs_without_auc", "colluder_epsilon", "resampling_epsilon_lower", "resampling_epsilon"]
    assert list(found.frame())[-6:] == ["tolerated_loss", "runs_without_model", *later]
