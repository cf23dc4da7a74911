"""The evidence for a column's decimal sign is found without parsing each of its cells."""

from unittest.mock import Mock

import numpy as np
import pytest

from p2p_labeldp.data.user_tables.columns import number_formats
from p2p_labeldp.data.user_tables.columns.number_formats import Signs, signs


@pytest.mark.medium
@pytest.mark.parametrize("sign", [".", ","])
@pytest.mark.parametrize("form", ["{:.3f}", "{:+.3f}", "{:.3e}", "{:.3f} kg", "${:.3f}", "{:.4f} %"])
@pytest.mark.parametrize("spread", [0.1, 30.0])
def test_few_cells_are_parsed_even_if_none_proves_the_sign(spread, form, sign, monkeypatch):
    values = np.random.default_rng(0).normal(scale=spread, size=2000)
    parser = Mock(wraps=number_formats._parts)
    monkeypatch.setattr(number_formats, "_parts", parser)
    signs(form.format(value).replace(".", sign) for value in values)
    assert parser.call_count < 200


@pytest.mark.parametrize(
    ("texts", "evidence"),
    [
        (["0.123", "-0.456"], Signs()),
        (["0.123", "4.207", "5.309"], Signs(either_point="4.207")),
        (["4,207", "5,309", "1234,567"], Signs(either_comma="4,207", comma="1234,567")),
        (["4.207", "4.207e3", "4.20"], Signs(either_point="4.207", point="4.20")),
        (["1.5 m5", "1.5 m2", "4,207 cmH2O"], Signs(point="1.5 m2", either_comma="4,207 cmH2O")),
    ],
)
def test_each_example_is_the_first_real_cell_of_its_kind(texts, evidence):
    assert signs(texts) == evidence
