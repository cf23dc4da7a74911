"""Many routine notes share one line, and questions and warnings stay whole."""

from p2p_labeldp.data.user_tables import Finding
from p2p_labeldp.data.user_tables.findings import merged

GAPS = [Finding(text=f"gaps in {name}", column=name, kind="gaps") for name in "abc"]


def test_few_notes_stay():
    assert merged(GAPS[:2]) == GAPS[:2]


def test_one_line_names_each_kind():
    left_out = [Finding(text="left out", column=name, kind="left out") for name in "wxyz"]
    (note,) = merged([*GAPS, *left_out, Finding(text="in mg", column="dose", kind="unit")])
    assert note.text == (
        "medians fill the gaps of 3 columns; left out 'w', 'x', 'y' and 1 more; 1 more note on how columns are read;"
        " `look --verbose` lists them"
    )


def test_questions_and_notes_on_privacy_or_on_skipped_rows_stay_whole():
    whole = [
        Finding(text="which unit?", kind="unit", open=True),
        Finding(text="only for ill people", kind="gaps", reads_labels=True),
        *(Finding(text=kind, kind=kind) for kind in ("disclosure", "classes", "layout")),
    ]
    assert merged([*whole, *GAPS])[1:] == whole
