"""Gets the person's enrolment for a closed round: they send their id to the enrolling party, and paste the reply.

The exchange could be saved if that party handed out keys, but it could then act in people's names.
"""

from p2p_labeldp import durable_files
from p2p_labeldp.cli.dialogue.own_folder import OwnFolder
from p2p_labeldp.cli.dialogue.terminal import Terminal
from p2p_labeldp.protocol import admission


def obtain(terminal: Terminal, folder: OwnFolder, enrolment_key: bytes | None) -> bytes:
    """Returns the enrolment by this key, and asks for it unless it is stored. An open round needs none."""
    if enrolment_key is None:
        return b""
    keys = folder.keys

    def is_valid(enrolment: bytes) -> bool:
        return admission.why_not(enrolment, peer_id=keys.peer_id, enrolment_key=enrolment_key, keys=keys) is None

    file = folder.path / f"{enrolment_key.hex()}.enrolment"
    if file.exists() and is_valid(stored := file.read_bytes()):
        return stored
    terminal.say("Only enrolled people can join this round. Send this id to whoever enrols them; it is not secret:")
    terminal.show(f"  {keys.peer_id.hex()}")
    while not is_valid(pasted := _parse_hex(terminal.ask("Paste the reply: "))):
        terminal.say("That is not an enrolment of your id for this round. It must be one line, as `enrol` prints it.")
    durable_files.replace(file, pasted)
    return pasted


def _parse_hex(line: str) -> bytes:
    try:
        return bytes.fromhex("".join(line.split()))
    except ValueError:
        return b""
