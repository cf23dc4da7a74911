"""What a learner prints so that owners can start their peers: the files that they need, and the peer's command.

The command has the limits of ``owner_limits``. It has no label id: with a new one, an owner who has answered the
question before would release a second flip.

The example of a table has only the names of the columns. A row would disclose a person, and would be accepted if
somebody forgot to change it.
"""

import json
import re
import shlex
from collections.abc import Iterator
from dataclasses import dataclass

from p2p_labeldp.cli.dialogue import limits
from p2p_labeldp.cli.output import next_commands, owner_limits
from p2p_labeldp.data import class_lists, datasets
from p2p_labeldp.data.user_tables import TableReading, column_description
from p2p_labeldp.data.user_tables.column_description import describe_allowed_values, has_median, quote, quote_list
from p2p_labeldp.data.user_tables.columns.column_readings import NumberColumn
from p2p_labeldp.data.user_tables.own_row import BLANK
from p2p_labeldp.experiment import PreparedRun
from p2p_labeldp.experiment.real_round import public_round
from p2p_labeldp.network import own_features
from p2p_labeldp.protocol.round_parameters import RoundParameters
from p2p_labeldp.reports.terminal.layout import TO_COPY
from p2p_labeldp.runtime.address import Address, format_place, is_loopback
from p2p_labeldp.user_io.long_names import short_forms
from p2p_labeldp.user_io.wording import in_quotes

_SECOND_ROUND = (
    "If your key has answered a different question before, add --label-id with a new name of your own. Never do that"
    " for the same question, because a second answer reveals more."
)
_USUAL_PORT = 7801
_NAME_WIDTH = 60
_MAX_DESCRIBED_NUMBERS = 4  # more columns of plain numbers share one line, so that the text fits on a screen
_SPECIAL_IN_DOUBLE_QUOTES = re.compile(r'[$`!"“”„]|%\w|%.*%|\\(?!,)')
"""What a POSIX shell, PowerShell or cmd does not take literally between double quotes."""
_EVERY_INTERFACE = ("0.0.0.0", "::")  # noqa: S104  they are only compared


@dataclass(frozen=True, slots=True, kw_only=True)
class OwnerInstructions:
    """What an owner must know to join a round.

    Args:
        reading: The classes and the columns.
        learner: The learner's address.
        limits: What the round offers, and the options that hold the learner to it.
        data_set: The name of the bundled data whose rows the peers are to hold; None for a user's table.
        peers: The number of expected peers.
    """

    reading: TableReading
    learner: Address
    limits: owner_limits.AnnouncedLimits
    data_set: str | None = None
    peers: int = 0
    needs_port: bool = False
    needs_enrolment: bool = False
    has_tls: bool = False
    is_updates: bool = False

    @property
    def is_local(self) -> bool:
        """Whether only peers on the learner's computer can reach it."""
        return is_loopback(self.learner.host)

    @property
    def first_port(self) -> int:
        """A port for a peer. On the learner's computer, the peers count on from the learner's port."""
        return self.learner.port + 1 if self.is_local and self.learner.port < 65_000 else _USUAL_PORT


def for_labels(prepared: PreparedRun, learner: Address, *, has_tls: bool, least_flip: float) -> list[str]:
    """Returns the lines for a round of labels: for owners with a file, and with a table also for the dialogue."""
    parameters = prepared.deployed_parameters
    joining = OwnerInstructions(
        reading=public_round.reading_of(prepared),
        learner=learner,
        limits=owner_limits.of_labels(parameters, least_flip),
        data_set=prepared.split.name if prepared.split.name in datasets.known() else None,
        peers=parameters.quorum or int(prepared.sizes.sum()),
        needs_port=not parameters.mail,
        needs_enrolment=parameters.enrolment_key is not None,
        has_tls=has_tls,
    )
    if joining.data_set is not None:
        return lines(joining)
    return [*lines(joining), *offer_dialogue(parameters, joining.reading.columns, learner, has_tls=has_tls)]


def lines(joining: OwnerInstructions) -> list[str]:
    """Returns the lines to print."""
    return list(_for_a_table(joining) if joining.data_set is None else _for_bundled_data(joining))


def _for_bundled_data(joining: OwnerInstructions) -> Iterator[str]:
    """Yields the steps for a person who tries a round, and so starts all its peers."""
    yield "to try this round, first write an example for each peer:"
    yield _command(joining, f"examples {joining.data_set} --peers {max(joining.peers, 2)} --out people")
    yield from (f"  {sentence}" for sentence in joining.limits.sentences)
    yield "  Create a key for the first peer, and start it in another terminal:"
    yield from _key_and_command(joining, example="people/0.json", name="0")
    port = f" and the port {joining.first_port + 1}" if joining.needs_port else ""
    yield f"  Do the same with people/1.json{',' if port else ' and'} 1.key{port}, and so on."


def _for_a_table(joining: OwnerInstructions) -> Iterator[str]:
    """Yields the steps that the organiser sends to the owners."""
    yield "send the following to every owner who takes part with a file:"
    yield from _example(joining.reading)
    yield from (f"  {sentence}" for sentence in joining.limits.sentences)
    if not (joining.needs_enrolment or joining.is_updates):
        yield f"  {owner_limits.OF_AN_OPEN_ROUND}"
    if joining.is_local:
        own = "files and its own port" if joining.needs_port else "files"
        yield f"  Each peer on this computer needs its own {own}."
    if not joining.is_updates:
        yield f"  {_SECOND_ROUND}"
    yield "  Create your key, unless you have one. Keep it and the files beside it, which record what you released:"
    yield from _key_and_command(joining, example="my.json", name="my")


def _example(reading: TableReading) -> Iterator[str]:
    """Yields the example to fill in, and the values that it allows."""
    if own_features.encode_description(reading.columns):
        example = {"features": dict.fromkeys((column.name for column in reading.columns), BLANK), "label": BLANK}
        written = json.dumps(example, ensure_ascii=False)
        yield f"  Save this line as my.json, and replace each {BLANK} with your own value. Write null without quotes."
        yield TO_COPY + (written if written.isprintable() else json.dumps(example))
        yield from _allowed_values(reading)
    else:
        count = len(reading.features)
        yield f"  The table is too wide to describe. Save this as my.json, with your {count:,} features as numbers:"
        yield TO_COPY + json.dumps({"features": [BLANK], "label": BLANK})
    yield f"  The label, your answer for {quote(reading.label)}, is one of {quote_list(reading.classes)}."


def _allowed_values(reading: TableReading) -> Iterator[str]:
    numbers = {
        one.name for one in reading.columns if isinstance(one, NumberColumn) and has_median(one) and not one.unit
    }
    summarised = numbers if len(numbers) > _MAX_DESCRIBED_NUMBERS else set()
    described = [column for column in reading.columns if column.name not in summarised]
    for name, column in zip(short_forms((one.name for one in described), _NAME_WIDTH), described, strict=True):
        yield f"  {in_quotes(name)} is {describe_allowed_values(column)}."
    if summarised:
        which = "Every other feature" if described else "Every feature"
        yield f"  {which} is a number without a unit, or null if unknown. Your peer says if one is unusual."


def _key_and_command(joining: OwnerInstructions, *, example: str, name: str) -> Iterator[str]:
    """Yields the command for a key, what else must be prepared, and the peer's command. ``name`` begins each file's."""
    classes = class_lists.as_list(joining.reading.classes)
    words = [f"peer {example} --key {name}.key --classes {_quote_for_any_shell(classes)}"]
    preparations = []
    if joining.is_updates:
        words.append("--updates")
    words += joining.limits.options
    if joining.needs_enrolment:
        words.append(f"--enrolment {name}.enrolment")
        preparations.append(
            f"Send the id that it prints to the enrolling party, and save the reply as {name}.enrolment."
        )
    if joining.needs_port and joining.is_local:
        words.append(f"--listen {_quote_for_any_shell(format_place(joining.learner.host, joining.first_port))}")
    elif joining.needs_port:
        words.append(f"--listen MY_HOST:{joining.first_port}")
        preparations.append("Replace MY_HOST by the name or address at which others reach your computer.")
    if joining.has_tls and joining.needs_port:
        words.append(f"--tls-certificate {name}.pem --tls-key {name}-key.pem")
        preparations.append(f"Save a certificate for your host as {name}.pem, and its private key as {name}-key.pem.")
    if joining.has_tls:
        words.append("--tls-authority authority.pem")
        preparations.append("Save the certificate of the round's authority as authority.pem.")
    words.append(f"--learner {_quote_for_any_shell(str(joining.learner))}")

    yield _command(joining, f"keygen {name}.key")
    yield from (f"  {sentence}" for sentence in preparations)
    if joining.data_set is None or preparations:
        yield "  Then run this command:"
    yield _command(joining, " ".join(words))
    yield from _lines_for_windows(classes)


def _command(joining: OwnerInstructions, arguments: str) -> str:
    """Returns a line to paste. For peers on this computer, it names the program in the way that works here."""
    return f"{TO_COPY}{next_commands.command_line([]) if joining.is_local else 'p2p-labeldp'} {arguments}"


def _quote_for_any_shell(argument: str) -> str:
    """Quotes an argument so that all shells read it alike, because the owners' shells are unknown.

    If that is impossible, it is quoted for a POSIX shell.
    """
    for_posix = shlex.quote(argument)
    if for_posix == argument or _SPECIAL_IN_DOUBLE_QUOTES.search(argument):
        return for_posix
    return f'"{argument}"'


def _lines_for_windows(classes: str) -> list[str]:
    """Says how to write the list of classes on Windows, if ``_quote_for_any_shell`` found no common form."""
    if not _quote_for_any_shell(classes).startswith("'"):
        return []
    for_powershell = re.sub("['‘’‚‛]", r"\g<0>\g<0>", classes)
    for_cmd = classes.replace('"', '""')
    return [f"  In PowerShell, write --classes '{for_powershell}' instead, and in cmd --classes \"{for_cmd}\"."]


def offer_dialogue(
    parameters: RoundParameters, columns: column_description.Columns, learner: Address, *, has_tls: bool
) -> list[str]:
    """Tells the organiser about the dialogue: the address to send, or the settings that the round lacks.

    It offers an address and never a command, so that people do not learn to paste what an organiser sends.

    Returns the lines to print. There are none if no setting could make the round fit.
    """
    if not own_features.encode_description(columns):
        return []
    if settings := limits.missing_settings(parameters):
        return [f"note: for people to answer in a dialogue, without a file, a new round needs {' '.join(settings)}"]
    address = str(learner).replace("@", "@https://") if has_tls else str(learner)
    invitation = [
        "send everybody else your question, and ask them to run `p2p-labeldp peer` and paste this address:",
        f"    {address}",
    ]
    if has_tls:
        invitation.append("  Unless their computers know your certificate's authority, they need --tls-authority FILE.")
    if is_loopback(learner.host) or learner.host in _EVERY_INTERFACE:
        invitation.append(
            f"note: other computers cannot reach {learner.host}; for them, give this computer's network address in"
            " --listen, or its name together with --bind 0.0.0.0"
        )
    return invitation
