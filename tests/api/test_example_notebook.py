"""The notebook in the documentation runs from its first cell to its last."""

import json
from pathlib import Path

import pytest

NOTEBOOK = Path(__file__).parents[2] / "docs" / "notebook.ipynb"


@pytest.mark.slow
def test_the_notebook_runs_and_is_saved_without_outputs():
    pytest.importorskip("pandas")
    import matplotlib

    matplotlib.use("agg")
    cells = [cell for cell in json.loads(NOTEBOOK.read_text(encoding="utf-8"))["cells"] if cell["cell_type"] == "code"]
    names = {}
    for cell in cells:
        assert cell["outputs"] == []
        exec("".join(cell["source"]), names)
    assert len(names["spent"].parts) == 3
    assert len(names["axes"].lines) == 2
    assert [list(line.get_xdata()) for line in names["by_epsilon"].lines] == [[0.1, 0.3, 1, 2]] * 3
