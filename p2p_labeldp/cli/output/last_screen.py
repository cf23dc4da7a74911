"""Prints the result of a real learner, so that its last screen has the reports, the model and the guarantee."""

from p2p_labeldp.cli.output import next_commands
from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.reports.terminal.layout import Bullets, TextSection
from p2p_labeldp.reports.terminal.result_table import ADVICE


def show(answer: list[TextSection], verbose_answer: list[TextSection], out: str | None) -> None:
    """Prints the short ``answer`` after the details that it lacks, because no second run could show them."""
    parts = [part for section in answer for part in section.parts]
    details = [part for section in verbose_answer for part in section.parts if part not in parts]
    next_steps = []
    if out is not None:  # `report` shows the rest, but the lists can name members that need the operator's attention
        details = [part for part in details if isinstance(part, Bullets)]
        next_steps = [next_commands.of_saved_run(out)]
    if layout.fits_on_screen([*answer, *next_steps]):
        ending = [*answer, *next_steps]
    elif layout.fits_on_screen(answer):
        ending = [*next_steps, *answer]
    else:  # without titles, it needs no margin and no empty rows
        if ADVICE in parts:
            place = parts.index(ADVICE)
            details += parts[place : place + 2]  # the heading and its list
            del parts[place : place + 2]
        ending = [*next_steps, TextSection("", parts)]
    layout.show([TextSection("Details", details), *ending])
