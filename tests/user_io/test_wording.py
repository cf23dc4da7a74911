"""Counts and the texts of other parties, as people read them."""

from p2p_labeldp.user_io.wording import StatusLine, counted, printable


def test_only_one_thing_is_singular():
    assert [counted(number, "row") for number in (0, 1, 2, 2000)] == ["0 rows", "1 row", "2 rows", "2000 rows"]
    assert counted(2000, "peer", separators=True) == "2,000 peers"


def test_control_characters_cannot_reach_a_terminal():
    assert printable("Zürich\x1b[2J\n") == "Zürich?[2J?"
    assert printable("Zürich") == "Zürich"


def test_a_status_is_said_when_it_changes_and_before_15_seconds_of_silence():
    line = StatusLine()
    looks = [("a", 0), ("a", 2), ("b", 4), ("b", 16), ("b", 18), ("b", 20)]
    assert [now for state, now in looks if line.is_due(state, now)] == [0, 4, 18]
