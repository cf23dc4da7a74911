"""The layout of the longest help texts: one example first, and the options under headings.

The headings are applied when the help is printed. The parameters of a command's function therefore keep their released
order, and an option that no heading names is still shown, under "Other options".
"""

from typing import Any

from typer.core import TyperCommand

FIRST_EXAMPLES = {
    "run": "p2p-labeldp run breast-cancer",
    "learner": (
        "p2p-labeldp learner features.csv --label ill --classes no,yes \\\n"
        "        --key learner.key --out results/round-1 --exit-status"
    ),
    "peer": (
        "p2p-labeldp peer alice.json --key alice.key --classes no,yes \\\n"
        "        --listen 127.0.0.1:7801 --learner ID@127.0.0.1:7800 --max-epsilon 1"
    ),
    "measure": "p2p-labeldp measure cluster-sizes --out sizes",
}
"""The usual use of a command, which its help shows before any explanation."""

_READING = "--leave-out --keep --read --sheet --separator --decimal --encoding"
_TLS = "--tls-certificate --tls-key --tls-authority"
HEADINGS = {
    "run": {
        "The round": "--epsilon --cluster-size --clusters --mechanism --set --engine --seed --data-dir",
        "Your own table": f"--label --csv --classes --suggest {_READING}",
        "Output": "--out --dashboard --json --quiet",
    },
    "learner": {
        "The round": "--classes --label --epsilon --cluster-size --clusters --set --manifest",
        "Reading the table": _READING,
        "Key and state": "--key --state --used --new-state",
        "Network": f"--listen --bind {_TLS}",
        "Output": "--out --dashboard --json --quiet --log-json",
        "Running as a service": "--exit-status --end-command --operator",
    },
    "peer": {
        "The round": "--learner --classes --keep --updates --enrolment --once --leave",
        "Your privacy limits": (
            "--max-epsilon --max-delta --max-local-epsilon --max-colluder-epsilon --colluders --label-budget"
            " --minimum-size --mechanism --enrolment-key --trust-learner"
        ),
        "Key and state": "--key --state --new-state --label-id --another-roster",
        "Network": f"--listen --bind --contact {_TLS}",
        "Output": "--json --quiet --log-json --exit-status --operator",
    },
}
"""The options under each heading of a command, in the order in which they are shown."""


def help_text(name: str, summary: str, explanation: str) -> str:
    """Returns the whole text of a command's help, with its first example if it has one."""
    if name not in FIRST_EXAMPLES:
        return f"{summary}\n\n{explanation}"
    return f"{summary}\n\n\b\n    {FIRST_EXAMPLES[name]}\n\n{explanation}"


class CommandWithHeadings(TyperCommand):
    """Command whose help lists the options under its ``HEADINGS``, if it has any."""

    def format_options(self, ctx: Any, formatter: Any) -> None:
        headings = HEADINGS.get(self.name or "")
        if headings is None:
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
        for heading, names in headings.items():
            sections[heading] = [options.pop(name) for name in names.split() if name in options]
        sections["Other options"] = list(options.values())
        for heading, records in sections.items():
            if records:
                with formatter.section(heading):
                    formatter.write_dl(records)
