"""Functions that release nothing warn of features that reveal the labels or the order of the rows."""

from functools import partial

import numpy as np
import pytest

from p2p_labeldp import compare, simulate
from p2p_labeldp.errors import PrivacyError

pd = pytest.importorskip("pandas")

RANDOM = np.random.default_rng(0)
AGES, LABELS = RANDOM.integers(20, 90, 100), RANDOM.integers(2, size=100)
WEIGHTS = RANDOM.normal(70, 9, 100)

both = pytest.mark.parametrize(
    "function", [partial(simulate, seed=0), partial(compare, trials=2)], ids=["simulate", "compare"]
)


@pytest.mark.slow
@both
def test_a_label_left_in_the_features_gets_a_warning_at_the_callers_line(function):
    frame = pd.DataFrame({"age": AGES, "diagnosis": LABELS})
    with pytest.warns(UserWarning, match="'diagnosis' alone reveals") as caught:
        done = function(X=frame, y=frame["diagnosis"])
    assert [one.filename for one in caught] == [__file__]
    assert "reveals" not in repr(getattr(done, "result", ""))  # the check reads true labels


@pytest.mark.medium
def test_a_label_left_in_the_table_of_a_configuration_stops_a_private_run(tmp_path):
    pd.DataFrame({"age": AGES, "treated": LABELS, "ill": LABELS}).to_csv(tmp_path / "t.csv", index=False)
    (tmp_path / "t.toml").write_text(f"[data]\ncsv = '{tmp_path / 't.csv'}'\nlabel = 'ill'\n")
    with pytest.raises(PrivacyError, match="'treated' alone reveals"):
        simulate(data=str(tmp_path / "t.toml"), clusters=1)


@both
@pytest.mark.parametrize("numbers", [np.arange(100), 1001 + np.delete(np.arange(103), [5, 50, 51])])
@pytest.mark.filterwarnings("error")  # so nothing runs after the warning
def test_a_running_number_gets_a_warning(function, numbers):
    with pytest.raises(UserWarning, match="'x1' has a number of its own"):
        function(X=np.column_stack([AGES, numbers]), y=LABELS)


def test_measurements_get_no_warning(recwarn):
    incomes = np.random.default_rng(1).lognormal(10.5, 0.6, 100).round()
    simulate(X=np.column_stack([AGES, WEIGHTS, incomes]), y=np.sort(LABELS))
    assert not recwarn


@pytest.mark.medium
def test_repeated_rows_of_an_array_get_a_note():
    notes = simulate(X=np.tile(WEIGHTS[:50], 2)[:, None], y=LABELS, seed=0).result.notes
    assert any(note.startswith("50 rows have the features of an earlier row") for note in notes)
