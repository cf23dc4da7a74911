"""Reads the organiser's address, which a person has copied from a message."""

import re
from dataclasses import dataclass

from p2p_labeldp.cli.dialogue.terminal import Terminal
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.network.options import load_peer_tls, parse_learner_address
from p2p_labeldp.runtime.address import Address
from p2p_labeldp.runtime.sockets.tls import Tls

_ADDRESS_IN_PUNCTUATION = re.compile(r"\W*(?P<address>\w+@(https://)?(\[[\w:.]+\]|[\w.-]*\w)(:\d+)?)\W*")


@dataclass(frozen=True, slots=True, kw_only=True)
class Organiser:
    """How to reach the learner. ``text`` is its address as it was typed."""

    text: str
    learner: Address
    tls: Tls | None


def ask_organiser(terminal: Terminal, tls_authority: str | None) -> Organiser:
    """Asks until the person gives an address. Quotes, brackets and punctuation around it are dropped."""
    while True:
        text = terminal.ask("The organiser's address: ")
        if match := _ADDRESS_IN_PUNCTUATION.fullmatch(text):
            text = match["address"]
        try:
            parse_learner_address(text, "address")
        except ConfigurationError:
            terminal.say(
                "An address is ID@HOST:PORT or ID@https://HOST, with an ID of 64 letters and digits. Paste only the"
                " address, on one line and without spaces."
            )
        else:
            return parse_organiser(text, tls_authority)


def parse_organiser(text: str, tls_authority: str | None) -> Organiser:
    """Returns the organiser with this address, or raises ``ConfigurationError``."""
    learner, is_secure = parse_learner_address(text, "--learner")
    tls = load_peer_tls(None, None, tls_authority, has_port=False, is_secure=is_secure)
    return Organiser(text=text, learner=learner, tls=tls)
