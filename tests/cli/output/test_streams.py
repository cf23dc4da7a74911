"""A failed write to stderr ends no command, and a failed write to stdout loses no saved result."""

import errno
import io
import json
import os
import subprocess
import sys

import pytest
from support.features import needs

from p2p_labeldp.cli import main

RUN = ["run", "--set", "data.peers=40", "--set", "clusters.count=1", "--json"]


class Failing(io.StringIO):
    def __init__(self, number, *, is_terminal=False):
        super().__init__()
        self.number = number
        self.is_terminal = is_terminal

    def isatty(self):
        return self.is_terminal

    def write(self, text):
        raise OSError(self.number, os.strerror(self.number))


@pytest.mark.parametrize("is_terminal", [False, True])
@pytest.mark.parametrize("number", [errno.EIO, errno.EPIPE, errno.ENOSPC])
def test_an_error_keeps_its_status_if_it_cannot_be_printed(monkeypatch, number, is_terminal):
    monkeypatch.setattr(sys, "stderr", Failing(number, is_terminal=is_terminal))
    assert main(["no-such-command"]) == 2


@pytest.mark.medium
@pytest.mark.parametrize("is_terminal", [False, True])
def test_a_run_is_saved_and_printed_if_stderr_fails(capsys, monkeypatch, tmp_path, is_terminal):
    with monkeypatch.context() as patch:
        patch.setattr(sys, "stderr", Failing(errno.EIO, is_terminal=is_terminal))
        assert main([*RUN, "--engine", "population", "--seed", "1", "--out", str(tmp_path)]) == 0
    assert json.loads(capsys.readouterr().out) == json.loads((tmp_path / "result.json").read_text())


@pytest.mark.medium
def test_a_run_is_kept_if_stdout_fails_and_the_error_names_stdout(capsys, monkeypatch, tmp_path):
    with monkeypatch.context() as patch:
        patch.setattr(sys, "stdout", Failing(errno.ENOSPC))
        assert main([*RUN, "--engine", "population", "--out", str(tmp_path)]) == 1
    assert capsys.readouterr().err.splitlines()[-1].startswith("p2p-labeldp: stdout can't be written: No space")
    assert (tmp_path / "result.json").exists()


def test_a_program_gets_its_streams_back():
    before = sys.stdout, sys.stderr
    main(["--version"])
    assert (sys.stdout, sys.stderr) == before


@pytest.mark.slow
@needs("/proc")
@pytest.mark.parametrize(("line", "status"), [("no-such-command 2>/dev/full", 2), ("--version >/dev/full", 1)])
def test_text_that_is_left_in_a_buffer_does_not_change_the_status(monkeypatch, line, status):
    monkeypatch.delenv("PYTHONUNBUFFERED", raising=False)
    done = subprocess.run(["sh", "-c", f'"$0" -m p2p_labeldp {line}', sys.executable], capture_output=True, text=True)
    assert done.returncode == status
    assert "Exception ignored" not in done.stderr


@pytest.mark.slow
@needs("a Unix shell")
def test_no_file_takes_the_place_of_a_stream_that_the_shell_has_closed():
    program = "import os; from p2p_labeldp.cli import main; main(); print(os.open(os.devnull, os.O_RDONLY))"
    done = subprocess.run(["sh", "-c", '"$0" -c "$1" --version 2>&-', sys.executable, program], capture_output=True)
    assert int(done.stdout.split()[-1]) > 2
