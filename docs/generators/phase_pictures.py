"""The pictures of the states of a peer and of a cluster at the learner, as SVG.

The arrows come from a module's ``TRANSITIONS``, and the text in the boxes from the table in its docstring. The states
that can be left stand in a column, in their order. An arrow that skips some of them passes on the left. The final
states stand on the right, each beside the states that lead to it.
"""

import re
import textwrap
from collections import defaultdict
from collections.abc import Iterator
from enum import Enum
from html import escape
from types import ModuleType

from p2p_labeldp.protocol.learner.agreement import cluster_phase
from p2p_labeldp.protocol.peer import phase

# In pixels
WIDTH = 840
MARGIN = 20
BYPASS_X = 120  # of the arrows on the left
COLUMN_X, COLUMN_WIDTH = 150, 330
FINAL_X, FINAL_WIDTH = 640, 180
TOP = 64  # leaves room for the arrow into the first state
BOX_HEIGHT = 88
ROW_HEIGHT = 136
LINE_HEIGHT = 17
LETTER_WIDTH = 8  # a little more than the mean, because the reader's font may differ

Arrows = dict[tuple[Enum, Enum], list[str]]  # the causes of each change from one state to another


def peer() -> str:
    return picture(phase, title="The states of a peer", start="start or restart")


def cluster() -> str:
    return picture(cluster_phase, title="The states of a cluster at the learner", start="roster signed, or restart")


def picture(module: ModuleType, *, title: str, start: str) -> str:
    """Draws the ``TRANSITIONS`` of a module. ``start`` says what leads to the first state."""
    arrows: Arrows = defaultdict(list)
    for (source, cause), target in module.TRANSITIONS.items():
        arrows[source, target].append(str(cause))
    sources = {source for source, _ in arrows}
    states = list(type(next(iter(sources))))
    column = [state for state in states if state in sources]
    top_of = {state: TOP + row * ROW_HEIGHT for row, state in enumerate(column)}

    shapes = list(_arrow_down(MARGIN, TOP, [start]))
    for state in states:
        if state in column:
            shapes += _box(state, module, x=COLUMN_X, y=top_of[state], width=COLUMN_WIDTH, height=BOX_HEIGHT)
        else:
            beside = [top_of[source] for source, target in arrows if target is state]
            height = max(beside) - min(beside) + BOX_HEIGHT
            shapes += _box(state, module, x=FINAL_X, y=min(beside), width=FINAL_WIDTH, height=height, fill="#f6f8fa")
    for (source, target), causes in arrows.items():
        if target not in column:
            shapes += _arrow_right(top_of[source] + BOX_HEIGHT // 2, causes)
        elif top_of[target] == top_of[source] + ROW_HEIGHT:
            shapes += _arrow_down(top_of[source] + BOX_HEIGHT, top_of[target], causes)
        else:
            shapes += _bypass(top_of[source] + BOX_HEIGHT // 2, top_of[target] + BOX_HEIGHT // 2, causes)
    return _document(
        shapes, title=title, description=_in_words(arrows), height=top_of[column[-1]] + BOX_HEIGHT + MARGIN
    )


def _in_words(arrows: Arrows) -> str:
    """Returns the transitions as text, for screen readers and for those who read the file itself."""
    lines = [f"{source.name} to {target.name}: {', or '.join(causes)}." for (source, target), causes in arrows.items()]
    return "\n    ".join(lines)


def _meaning(state: Enum, module: ModuleType) -> str:
    """Returns the last cell of the state's row in the module's docstring."""
    (row,) = re.findall(rf"^ +{state.name}  .*", module.__doc__ or "", re.MULTILINE)
    return row.rpartition("  ")[2]


def _box(
    state: Enum, module: ModuleType, *, x: int, y: int, width: int, height: int, fill: str = "#d6eaff"
) -> Iterator[str]:
    name, *meaning = lines = [state.name, *textwrap.wrap(_meaning(state, module), width // LETTER_WIDTH)]
    centre = x + width // 2
    middle = y + height // 2
    first, *others = _baselines(len(lines), middle)
    yield f'<rect x="{x}" y="{y}" width="{width}" height="{height}" rx="8" fill="{fill}" stroke="#57606a"/>'
    yield f'<text x="{centre}" y="{first}" text-anchor="middle" font-weight="bold">{name}</text>'
    yield from _text(meaning, centre, others, "middle")


def _arrow_down(start: int, end: int, causes: list[str]) -> Iterator[str]:
    x = COLUMN_X + COLUMN_WIDTH // 2
    lines = _label(causes, FINAL_X - x)
    yield _arrow(f"M{x} {start}V{end}")
    yield from _text(lines, x + 10, _baselines(len(lines), (start + end) // 2), "start")


def _arrow_right(y: int, causes: list[str]) -> Iterator[str]:
    start = COLUMN_X + COLUMN_WIDTH
    lines = _label(causes, FINAL_X - start)
    above = y - 4 - len(lines) * LINE_HEIGHT // 2
    yield _arrow(f"M{start} {y}H{FINAL_X}")
    yield from _text(lines, (start + FINAL_X) // 2, _baselines(len(lines), above), "middle")


def _bypass(start: int, end: int, causes: list[str]) -> Iterator[str]:
    lines = _label(causes, BYPASS_X - MARGIN)
    yield _arrow(f"M{COLUMN_X} {start}H{BYPASS_X}V{end}H{COLUMN_X}")
    yield from _text(lines, BYPASS_X - 10, _baselines(len(lines), (start + end) // 2), "end")


def _arrow(path: str) -> str:
    return f'<path d="{path}" fill="none" stroke="#57606a" stroke-width="1.5" marker-end="url(#head)"/>'


def _label(causes: list[str], width: int) -> list[str]:
    """Returns the lines beside an arrow. Each cause begins a new one, and the shortest comes first."""
    phrases = ",\nor ".join(sorted(causes, key=len)).splitlines()
    return [line for phrase in phrases for line in textwrap.wrap(phrase, width // LETTER_WIDTH)]


def _baselines(count: int, middle: int) -> list[int]:
    """Returns where so many lines of text stand if they are centred on the height ``middle``."""
    first = middle + 5 - (count - 1) * LINE_HEIGHT // 2
    return [first + line * LINE_HEIGHT for line in range(count)]


def _text(lines: list[str], x: int, baselines: list[int], anchor: str) -> Iterator[str]:
    for line, y in zip(lines, baselines, strict=True):
        yield f'<text x="{x}" y="{y}" text-anchor="{anchor}">{escape(line)}</text>'


def _document(shapes: list[str], *, title: str, description: str, height: int) -> str:
    """The picture has its own background, so that it reads the same on light and on dark pages."""
    body = "\n  ".join(shapes)
    return f"""\
<!-- `make generated` writes this picture, with docs/generators/phase_pictures.py. -->
<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {height}" width="{WIDTH}" height="{height}" role="img"
  font-family="Helvetica, Arial, sans-serif" font-size="14" fill="#1f2328">
  <title>{title}</title>
  <desc>
    {escape(description)}
  </desc>
  <marker id="head" viewBox="0 0 10 10" refX="10" refY="5" markerWidth="7" markerHeight="7" orient="auto">
    <path d="M0 0 10 5 0 10z" fill="#57606a"/>
  </marker>
  <rect x="0.5" y="0.5" width="{WIDTH - 1}" height="{height - 1}" rx="10" fill="#fff" stroke="#d0d7de"/>
  {body}
</svg>
"""
