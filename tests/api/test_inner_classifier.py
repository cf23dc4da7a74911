"""The trial of a user's classifier gets the same few rows as an array and as a frame."""

import numpy as np
import pandas as pd
import pytest

from p2p_labeldp.api.inner_classifier import rehearse

AGES = np.arange(300.0)
FRAMES = {
    "pandas": lambda: pd.DataFrame({"age": AGES}, index=range(300, 0, -1)),
    "pyarrow": lambda: pytest.importorskip("pyarrow").table({"age": AGES}),
}


@pytest.mark.parametrize("library", FRAMES)
def test_the_rows_of_a_frame_are_selected_by_position(library):
    fits = []
    rehearse(lambda *given: fits.append(given), AGES[:, None], FRAMES[library](), np.array([0, 1]), len(AGES))
    [(array, frame, _)] = fits
    assert len(array) == 200
    assert np.array_equal(frame["age"], array[:, 0])
