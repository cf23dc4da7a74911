"""Gets a person's enrolment for a closed round: they send their id to the enrolling party, and paste the reply.

The exchange could be saved if that party handed out keys, but it could then act in people's names.
"""

from contextlib import suppress
from pathlib import Path

from p2p_labeldp.cli.dialogue.own_folder import OwnFolder
from p2p_labeldp.cli.dialogue.terminal import Terminal
from p2p_labeldp.network import enrolment_files
from p2p_labeldp.user_io import durable_files
from p2p_labeldp.user_io.presence import is_present


def obtain(terminal: Terminal, folder: OwnFolder, enrolment_key: bytes | None) -> bytes:
    """Returns the enrolment by this key, and asks for it unless it is stored. An open round needs none."""
    if enrolment_key is None:
        return b""
    own_id = folder.keys.peer_id

    def find_in(content: bytes) -> bytes | None:
        found = enrolment_files.find_all(content)
        return next((one.envelope for one in found if (one.signer, one.peer) == (enrolment_key, own_id)), None)

    file = folder.path / f"{enrolment_key.hex()}.enrolment"
    if is_present(file) and (stored := find_in(enrolment_files.read(file))):
        return stored
    terminal.say("Only enrolled people can join this round. Send this id to whoever enrols them; it is not secret:")
    terminal.show(f"  {own_id.hex()}")
    while not (enrolment := find_in(_content_of(terminal.ask_for_paste("Paste the reply: ")))):
        terminal.say(
            "That is not an enrolment of your id for this round. Paste the whole line that `enrol` prints, or the name"
            " of the file that you were sent. A text file must have the encoding UTF-8."
        )
    durable_files.replace(file, enrolment)
    return enrolment


def _content_of(reply: str) -> bytes:
    """Returns the content of the file that the reply names, or else the reply itself.

    A terminal quotes or escapes the name of a file that is dragged into it. A network share is not opened, because
    Windows would log in to a host that the sender of the reply has chosen.
    """
    name = reply.strip().strip("'\"").replace("\\ ", " ")
    if not name.replace("\\", "/").startswith(("//", "/??/")):
        with suppress(OSError, ValueError, RuntimeError):  # most replies are no name of a file
            if (file := Path(name).expanduser()).is_file():
                return enrolment_files.read(file)
    return reply.encode(errors="replace")
