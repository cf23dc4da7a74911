"""Commands in pseudo-terminals, as people run them, and a seminar of such people. Windows has no such terminals."""

import gc
import multiprocessing
import os
import re
import select
import signal
import sys
import time
from contextlib import ExitStack, contextmanager
from pathlib import Path

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.network import visits
from p2p_labeldp.protocol.learner.discovery.attendance import Attendance
from p2p_labeldp.randomness import Secret
from support.commands import forked, unhurried
from support.commands.printed_output import replacing
from support.network.free_ports import free_ports

CTRL_C = "\x03"
ADDRESS_PROMPT = "The organiser's address: "
PRIVATE_PROMPT = r"Number of your private answer \(hidden\): "
SECONDS = 900.0  # until something that should happen counts as failed; the computer can be busy
_LOCAL_MODES = 3
_PRELOADED = (*forked.PRELOADED, "cli.dialogue.conversation")


class Window:
    """Runs a command in a terminal of its own. ``before`` is a function that its process calls first."""

    def __init__(self, *arguments, environment=None, before=None):
        self._keyboard, device = os.openpty()
        self._output = b""
        self._read_until = 0
        forks = multiprocessing.get_context("forkserver")
        forks.set_forkserver_preload([*(f"p2p_labeldp.{name}" for name in _PRELOADED), *forked.LIBRARIES])
        variables = {name: value for name, value in os.environ.items() if not name.lower().endswith("_proxy")}
        self.process = forks.Process(
            target=_run, args=(list(map(str, arguments)), os.ttyname(device), variables | (environment or {}), before)
        )
        self._device = device  # while it is open, the terminal keeps its modes and its unread input
        self.process.start()

    def __enter__(self):
        return self

    def __exit__(self, *_error):
        self.kill()
        os.close(self._keyboard)
        os.close(self._device)

    @property
    def screen(self):
        """All that the terminal has shown, with one space for each run of white space."""
        while select.select([self._keyboard], [], [], 0)[0]:
            self._output += os.read(self._keyboard, 1 << 16)
        return re.sub(r"\s+", " ", self._output.decode(errors="replace"))

    @property
    def broken_lines(self):
        """The lines of the last ``screen`` that are wider than 80 columns, except for an address on its own."""
        lines = re.sub(r"\x1b\[[\d;]*m", "", self._output.decode(errors="replace")).splitlines()
        return [line for line in lines if len(line) > 80 and len(line.split()) > 1]

    def shows(self, pattern):
        """Waits until the pattern appears behind the last match, and returns its match."""
        end = time.monotonic() + SECONDS
        while True:
            is_alive = self.process.is_alive()
            if match := re.compile(pattern).search(self.screen, self._read_until):
                self._read_until = match.end()
                return match
            assert is_alive, self.screen
            assert time.monotonic() < end, self.screen
            select.select([self._keyboard], [], [], 0.1)

    def type(self, keys):
        os.write(self._keyboard, keys if isinstance(keys, bytes) else keys.encode())

    def answer(self, prompt, line):
        """Waits for a prompt, and types a line."""
        self.shows(prompt)
        self.type(f"{line}\n")

    def input_for_the_shell(self):
        """Returns the complete lines that a shell would read next from this terminal."""
        return os.read(self._device, 4096) if select.select([self._device], [], [], 0)[0] else b""

    def has_echo(self):
        import termios

        return bool(termios.tcgetattr(self._device)[_LOCAL_MODES] & termios.ECHO)

    def continue_as_after_ctrl_z(self):
        """Does what a shell does until `fg`: it turns the echo on, and lets the command continue."""
        import termios

        modes = termios.tcgetattr(self._device)
        modes[_LOCAL_MODES] |= termios.ECHO
        termios.tcsetattr(self._device, termios.TCSANOW, modes)
        os.kill(self.process.pid, signal.SIGCONT)

    def status(self):
        """Waits for the end of the command, and returns its exit status."""
        end = time.monotonic() + SECONDS
        while self.process.is_alive():
            screen = self.screen  # a full terminal would block the command
            assert time.monotonic() < end, screen
            self.process.join(0.1)
        return self.process.exitcode

    def kill(self):
        self.process.kill()
        self.process.join()


def _run(arguments, device, environment, before):
    import fcntl
    import termios

    from p2p_labeldp.cli.dialogue import preview

    gc.freeze()
    os.setsid()
    terminal = os.open(device, os.O_RDWR)
    fcntl.ioctl(terminal, termios.TIOCSCTTY, 0)
    for number in (0, 1, 2):
        os.dup2(terminal, number)
    sys.stdin = open(0, closefd=False)  # noqa: SIM115  multiprocessing has replaced it
    signal.signal(signal.SIGINT, signal.default_int_handler)
    os.environ.clear()
    os.environ.update(environment)
    preview.TIMEOUT_SECONDS = SECONDS
    visits.FIRST_ANSWER_SECONDS = SECONDS
    if before is not None:
        before()
    sys.exit(unhurried.run(arguments))


def _overlook_silence():
    """A busy computer can hold a student up for some seconds, and `start` would then go on without them."""
    Attendance.find_silent_peers = lambda _self, _now: set()


class Seminar:
    """An organiser with a table of two columns, and students with accounts of their own."""

    def __init__(self, folder: Path, running: ExitStack):
        self.folder = folder
        self._running = running
        self.port = free_ports(1)[0]
        self.renew_learner_key()
        (folder / "questions.csv").write_text("age,faculty\n20,arts\n40,law\n30,science\n")

    def renew_learner_key(self):
        """Gives the organiser a new key, as each question needs."""
        for file in self.folder.glob("learner.key*"):
            file.unlink()
        self.learner_id = self.create_key("learner.key")
        self.address = f"{self.learner_id}@127.0.0.1:{self.port}"

    def create_key(self, name):
        """Writes a key file, and returns its id."""
        secret = os.urandom(32)
        (self.folder / name).touch(0o600)
        (self.folder / name).write_text(secret.hex())
        return Keys(Secret(secret).identity()).peer_id.hex()

    def organiser(self, out, *options, quorum=12, minimum_size=8):
        """Starts the learner with the guide's command, or starts it again. Its cluster waits long for a member."""
        table = (self.folder / "questions.csv", "--label", "cheated", "--classes", "no,yes", "--epsilon", "1")
        files = ("--key", self.folder / "learner.key", "--out", self.folder / out)
        settings = ("exchange.mail=3600", f"exchange.quorum={quorum}", f"clusters.minimum_size={minimum_size}")
        serving = ("--listen", f"127.0.0.1:{self.port}", *(f"--set={one}" for one in settings))
        window = Window("learner", *replacing([*table, *files, *serving], options), before=_overlook_silence)
        self._running.enter_context(window)
        window.shows("the learner is ")
        return window

    def student(self, name, *options, environment=None, before=None):
        """Starts `peer` in a student's account."""
        account = {"XDG_STATE_HOME": str(self.folder / str(name)), **(environment or {})}
        return self._running.enter_context(Window("peer", *options, environment=account, before=before))

    def own_folder(self, name):
        return self.folder / str(name) / "p2p-labeldp" / "answers"


def answer_together(windows, prompt, line):
    """Types the same line in all windows, so that their pauses overlap."""
    for window in windows:
        window.answer(prompt, line)


def fill_in(windows, *, name="exam"):
    """Answers everything from the public questions up to the consent."""
    answer_together(windows, r"public 'age' \(usually 20 to 40\): ", "27")
    answer_together(windows, r"public 'faculty' \('arts', 'law', 'science'\): ", "law")
    answer_together(windows, "Your own name for this question.*?: ", name)
    answer_together(windows, "one ally among the members.*Type 'yes'.*?: ", "yes")


@contextmanager
def seminar_in(folder):
    """Gives a ``Seminar``, and kills its commands at the end."""
    with ExitStack() as running:
        yield Seminar(folder, running)
