"""The layout of a command's help: one example first, and the options under headings."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, ClassVar

from typer.core import TyperCommand, TyperGroup


class CommandWithHeadings(TyperCommand):
    """Command whose help lists the options under the headings of its layout, if it has any."""

    layout: ClassVar[Layout | None] = None

    def format_options(self, ctx: Any, formatter: Any) -> None:
        if self.layout is None or not self.layout.headings:
            super().format_options(ctx, formatter)
            return
        arguments = []
        options = {}
        for parameter in self.get_params(ctx):
            record = parameter.get_help_record(ctx)
            if record is None:  # the parameter is hidden
                continue
            if parameter.param_type_name == "argument":
                arguments.append(record)
            else:
                options[parameter.opts[0]] = record
        sections = {"Arguments": arguments}
        for heading, names in self.layout.headings.items():
            sections[heading] = [options.pop(name) for name in names.split() if name in options]
        last_heading = "Options" if "Options" in sections else "Other options"
        sections.setdefault(last_heading, []).extend(options.values())
        for heading, records in sections.items():
            if records:
                with formatter.section(heading):
                    formatter.write_dl(records)


class CommandGroup(TyperGroup):
    """Command with subcommands, which its help lists with their whole first lines. Typer would cut these."""

    layout: ClassVar[Layout | None] = None

    def format_commands(self, ctx: Any, formatter: Any) -> None:
        summaries = [(name, (command.help or "").partition("\n\n")[0]) for name, command in self.commands.items()]
        with formatter.section("Commands"):
            formatter.write_dl(summaries)


@dataclass(frozen=True, kw_only=True)
class Layout:
    """How the help of one command is arranged.

    Args:
        first_example: The usual use of the command, which is shown before any explanation.
        headings: The options under each heading, in the order in which they are shown. The remaining ones follow
            under "Other options", or under "Options" if that is a heading.
        common: The options that ``-h`` shows after the required ones, or the subcommands that it describes. If none
            are named, it shows all.
        command_class: The class of Typer's command.
    """

    first_example: str = ""
    headings: Mapping[str, str] = field(default_factory=dict)
    common: str = ""
    command_class: type[CommandWithHeadings] = CommandWithHeadings

    def text(self, summary: str, explanation: str) -> str:
        """Returns the whole text of the help."""
        example = self.first_example and f"\b\n    {self.first_example}"
        return "\n\n".join(paragraph for paragraph in (summary, example, explanation) if paragraph)

    def for_typer(self) -> type[CommandWithHeadings]:
        """Returns the class of a command with this layout."""
        return type(self.command_class.__name__, (self.command_class,), {"layout": self})
