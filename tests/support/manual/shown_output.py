"""Compares the output that a page shows with the output that its command printed."""

import re
from collections.abc import Sequence

ESTIMATES = re.compile(r"accuracy|non-private|measured|99 % interval|at least|guesses are right")
"""Lines and columns whose numbers come from a training or a sample. Versions of a library change them a little."""
TOLERANCE = 0.05
_ELLIPSIS = "…"
_SECONDS = re.compile(r"(in|took) \d+ s\b")
_COSTS_OF_PROCESSES = re.compile(r"[\d.]+ (simulated seconds|messages)(?=.* processes)")
_PROCESSES = re.compile(r"with \d+ processes")
_DECIMAL = re.compile(r"\(?(\d+\.\d+)")


def is_in_output(shown_lines: Sequence[str], output: str) -> bool:
    """Returns whether each of the shown lines matches some line of the output.

    A page shows what a terminal shows, so several of its lines can belong to one line of the output.
    """
    header = shown_lines[0]
    printed_lines = [_on_any_computer(line) for line in output.splitlines()]
    paragraph = ""
    for shown in filter(str.strip, shown_lines):
        paragraph = _on_any_computer(f"{paragraph} {shown.lstrip()}" if paragraph else shown)
        if any(lines_match(paragraph, printed, header) for printed in printed_lines):
            paragraph = ""
    return not paragraph


def _on_any_computer(line: str) -> str:
    """Replaces the time and the number of processes, which depend on the computer's speed and memory.

    Between processes, so does the order of the messages, and with it their number and the simulated time.
    """
    line = _COSTS_OF_PROCESSES.sub(r"N \1", line)
    return _PROCESSES.sub("with N processes", _SECONDS.sub(r"\1 N s", line))


def lines_match(shown: str, printed: str, header: str = "") -> bool:
    """Returns whether two lines have the same words and numbers. ``header`` is the first line of the shown block."""
    shown_words = list(re.finditer(r"\S+", shown))
    printed_words = _elide_like(shown.split(), printed.split())
    if len(shown_words) != len(printed_words):
        return False
    for shown_word, printed_word in zip(shown_words, printed_words, strict=True):
        if shown_word[0] == printed_word:
            continue
        is_estimate = ESTIMATES.search(shown) or _is_in_estimated_column(shown_word, header)
        if not is_estimate or not _are_close_numbers(shown_word[0], printed_word):
            return False
    return True


def _elide_like(shown: list[str], printed: list[str]) -> list[str]:
    """Returns the printed words, with an ellipsis in place of those that the page leaves out."""
    if _ELLIPSIS not in shown or len(printed) < len(shown):
        return printed
    start = shown.index(_ELLIPSIS)
    omitted = len(printed) - len(shown) + 1
    return [*printed[:start], _ELLIPSIS, *printed[start + omitted :]]


def _is_in_estimated_column(word: re.Match[str], header: str) -> bool:
    is_table = "  " in header
    if not is_table:
        return False
    return any(title.start() < word.end() and word.start() < title.end() for title in ESTIMATES.finditer(header))


def _are_close_numbers(shown: str, printed: str) -> bool:
    shown_number = _DECIMAL.fullmatch(shown)
    printed_number = _DECIMAL.fullmatch(printed)
    if not shown_number or not printed_number:
        return False
    return abs(float(shown_number[1]) - float(printed_number[1])) <= TOLERANCE
