"""What a learner prints for the organiser to send to every owner: an example to fill in, and the peer's command.

The example has only the names of the columns. A row of the table would disclose a person, and would be accepted if
somebody forgot to change it. The command never has a label id: with a new one, an owner who has answered the question
before would release a second flip.
"""

from __future__ import annotations

import json
import math
import re
import shlex
from collections.abc import Iterator
from itertools import pairwise
from typing import TYPE_CHECKING

from p2p_labeldp.cli.dialogue import offer
from p2p_labeldp.data import class_lists, user_tables
from p2p_labeldp.data.user_tables.column_description import describe_allowed_values, quote, quote_list
from p2p_labeldp.data.user_tables.own_row import BLANK
from p2p_labeldp.experiment import tolerated_colluders
from p2p_labeldp.mechanisms.randomized_response import local_epsilon
from p2p_labeldp.network import own_features
from p2p_labeldp.protocol.peer.policy import Policy
from p2p_labeldp.reports.chances import about_guessing
from p2p_labeldp.reports.epsilon_scale import STRONG_UP_TO

if TYPE_CHECKING:
    from p2p_labeldp.data.user_tables import TableReading
    from p2p_labeldp.experiment import PreparedRun
    from p2p_labeldp.protocol.round_parameters import RoundParameters
    from p2p_labeldp.runtime.address import Address

_LISTEN = "--listen MY_HOST:7801"
_SPECIAL_IN_DOUBLE_QUOTES = re.compile(r'[$`!"“”„]|%\w|%.*%|\\(?!,)')
"""What a POSIX shell, PowerShell or cmd does not take literally between double quotes."""


def for_labels(prepared: PreparedRun, learner: Address, *, has_tls: bool) -> list[str]:
    """Returns the lines for a round of labels on a user's table: for owners with a file, and for the dialogue."""
    if prepared.reading is None or prepared.split.name != user_tables.NAME:
        return []
    parameters = prepared.deployed_terms
    is_enrolled = parameters.enrolment_key is not None
    return [
        *lines(prepared.reading, learner, options_for_labels(parameters), is_enrolled=is_enrolled, has_tls=has_tls),
        *offer.lines(parameters, prepared.reading.columns, learner, has_tls=has_tls),
    ]


def lines(reading: TableReading, learner: Address, options: str, *, is_enrolled: bool, has_tls: bool) -> list[str]:
    """Returns the lines to print. ``options`` are those that fit the round, among them a limit."""
    if not own_features.encode_description(reading.columns):
        return ["note: the table is too wide to describe to the peers, so they must give their features as lists"]
    example = {"features": dict.fromkeys((column.name for column in reading.columns), BLANK), "label": BLANK}
    written = json.dumps(example, ensure_ascii=False)
    classes = class_lists.as_list(reading.classes)
    command = ["p2p-labeldp peer my.json --key my.key"]
    preparations = [
        "  Create your key, unless you have one. Keep it and the files beside it, which record what you have released:",
        "    p2p-labeldp keygen my.key",
    ]
    if is_enrolled:
        command.append("--enrolment my.enrolment")
        preparations.append("  Send the id that it prints to the enrolling party, and save the reply as my.enrolment.")
    command.append(
        f"--classes {_quote_for_any_shell(classes)} {options} --learner {_quote_for_any_shell(str(learner))}"
    )
    has_port = _LISTEN in options
    if has_port:
        preparations.append("  MY_HOST stands for the name or address at which others reach your computer.")
    if has_tls and has_port:
        command.append("--tls-certificate my.pem --tls-key my-key.pem")
        preparations.append("  Save a certificate for that host as my.pem, and its private key as my-key.pem.")
    if has_tls:
        command.append("--tls-authority authority.pem")
        preparations.append("  Save the certificate of the round's authority as authority.pem.")
    return [
        "send the following to every owner who takes part with a file:",
        f"  Save this line as my.json, and replace each {BLANK} with your own value. Write null without quotes.",
        f"    {written if written.isprintable() else json.dumps(example)}",
        *(f"  {quote(column.name)} is {describe_allowed_values(column)}." for column in reading.columns),
        f"  The label, your answer for {quote(reading.label)}, is one of {quote_list(reading.classes)}.",
        *preparations,
        *_explanations(options.split()),
        "  Then run this command, with the names of your own files:",
        f"    {' '.join(command)}",
        *_lines_for_windows(classes),
    ]


def _explanations(options: list[str]) -> Iterator[str]:
    """Yields a line for each option that weakens the owner's protection. The learner has chosen it, not the owner."""
    for option, value in pairwise([*options, ""]):
        if option.startswith("--max-") and option.endswith("epsilon") and float(value) > STRONG_UP_TO:
            guessing = about_guessing(float(value), _largest_delta(option, options))
            yield (
                f"  {option} {value} is a weaker limit than {STRONG_UP_TO:g}. With it, {guessing}. The limit is"
                " your choice: with a lower one, your peer refuses this round."
            )
        elif option == "--trust-learner":
            yield (
                "  --trust-learner says that you trust the learner to follow the protocol and not to watch the network."
                " Otherwise it can learn much more about your answer than your limit allows."
            )


def _largest_delta(limit: str, options: list[str]) -> float:
    """Returns the delta that goes with a limit on epsilon, in the smallest cluster that the options accept."""
    if limit == "--max-local-epsilon" or "--updates" in options or "masked_counts" in options:
        return 0.0
    size = dict(pairwise(options)).get("--minimum-size", Policy().minimum_size)
    return 1 / int(size) ** 2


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


def options_for_labels(parameters: RoundParameters) -> str:
    """Returns the options with which a peer accepts a round of labels, and no round that reveals more."""
    if parameters.target_epsilon is not None:
        options = [f"--max-epsilon {parameters.target_epsilon!r}"]
        if parameters.adversary != "malicious" and parameters.masking is None:
            options.append("--trust-learner")
    else:
        local = local_epsilon(parameters.flip_probability or 0.0, len(parameters.classes))
        # A round without noise meets no limit, and we do not tell owners to go without one.
        limit = math.floor(100 * local + 1) / 100 if math.isfinite(local) else 10
        options = [f"--max-local-epsilon {limit:g}"]
    if parameters.masking is not None:
        options += [*tolerated_colluders.peer_options(parameters), "--mechanism masked_counts"]
    if parameters.minimum_size < Policy().minimum_size:
        options.append(f"--minimum-size {parameters.minimum_size}")
    if not parameters.mail:
        options.append(_LISTEN)
    return " ".join(options)
