"""Other parties can neither fill the log nor push other lines out of it by repeating one."""

from p2p_labeldp.runtime.sockets.http.limited_log import LimitedLog


def test_a_flood_gives_few_lines_and_the_next_one_says_how_many_are_missing():
    lines = []
    now = 0.0
    log = LimitedLog(lines.append, lambda: now)
    for number in range(1000):
        log.say(f"{number}\n")
    assert lines == [f"{number}?" for number in range(20)]

    lines.clear()
    now = 10.0
    log.say("x" * 1000)
    assert lines == ["x" * 299 + "… (after 980 lines that were left out)"]


def test_a_repeated_line_is_written_once_a_minute_and_leaves_room_for_others():
    lines = []
    now = 0.0
    log = LimitedLog(lines.append, lambda: now)
    for _ in range(100):
        log.say("repeated")
    log.say("another")
    now = 60.0
    log.say("repeated")
    assert lines == ["repeated", "another", "repeated"]
