"""A message about free texts or image files points to the recipe for encoders, and other messages do not."""

from pathlib import Path

import pytest

import p2p_labeldp
from p2p_labeldp.cli.app import main
from p2p_labeldp.errors import ConfigurationError

PAGE = "docs/guide/python.md"
RECIPE = f"{PAGE}#texts-and-images"


def looked_at(cell, tmp_path, capsys, *, with_age):
    """Returns the exit status of ``look`` and its output without white space, which the terminal's width decides."""
    rows = [["age", "note", "label"], *([str(20 + i * 7 % 31), cell.format(i), "ab"[i % 2]] for i in range(60))]
    path = tmp_path / "table.csv"
    path.write_text("".join(",".join(row[not with_age :]) + "\n" for row in rows), encoding="utf-8")
    status = main(["look", str(path), "--label", "label"])
    return status, "".join("".join(capsys.readouterr()).split())


@pytest.mark.parametrize(
    ("cell", "points"), [("my card {} was lost", True), ("scans/a{}.PNG", True), ("Xq{}z", False), ("Ward Q{}x", False)]
)
def test_the_note_on_a_column_that_is_left_out(cell, points, tmp_path, capsys):
    status, said = looked_at(cell, tmp_path, capsys, with_age=True)
    assert (status, "leftout" in said, RECIPE in said) == (0, True, points)


@pytest.mark.parametrize(("cell", "points"), [("my card {} was lost", True), ("卡{}丢了", True), ("same", False)])
def test_the_refusal_of_a_table_without_another_column(cell, points, tmp_path, capsys):
    status, said = looked_at(cell, tmp_path, capsys, with_age=False)
    assert (status, RECIPE in said, "whosevaluesvary" in said) == (2, points, not points)


def test_the_refusal_of_a_list_of_texts():
    with pytest.raises(ConfigurationError, match=RECIPE):
        p2p_labeldp.simulate(X=["my card was lost", "where is my money"], y=["card", "transfer"])


def test_the_recipe_exists():
    assert "\n## Texts and images\n" in (Path(__file__).parents[3] / PAGE).read_text(encoding="utf-8")
