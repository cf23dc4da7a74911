"""A shell in which ``p2p-labeldp`` is the package under test."""

import os
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import p2p_labeldp
from support.commands import preloaded, unhurried

TIMEOUT_SECONDS = 1200


@dataclass(frozen=True)
class Shell:
    """Runs code in one directory, so that a command finds the files of earlier ones."""

    environment: dict[str, str]
    directory: Path

    def run_script(self, code: str) -> subprocess.CompletedProcess[str]:
        """Runs shell commands until the first one fails."""
        return self._run("bash", "-euo", "pipefail", "-c", code)

    def run_python(self, code: str) -> subprocess.CompletedProcess[str]:
        return self._run("python", "-c", code)

    def start_party(self, arguments: Sequence[str]) -> subprocess.Popen[str]:
        """Starts ``p2p-labeldp`` in the background, with an exchange phase that suits a busy computer."""
        return subprocess.Popen(
            [*unhurried.COMMAND, *arguments],
            cwd=self.directory,
            env=self.environment,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )

    def _run(self, *command: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            command,
            cwd=self.directory,
            env=self.environment,
            capture_output=True,
            text=True,
            timeout=TIMEOUT_SECONDS,
            check=False,
        )


@contextmanager
def preloaded_environment(folder: Path) -> Iterator[dict[str, str]]:
    """Yields an environment whose ``p2p-labeldp`` and ``python`` are forks of one process, to save their imports."""
    socket = folder / "socket"
    client = f'exec "{sys.executable}" -I -S "{preloaded.__file__}" "{socket}"'
    _write_script(folder / "p2p-labeldp", f'{client} -m p2p_labeldp "$@"')
    _write_script(folder / "python", f'{client} "$@"')
    environment = {
        **os.environ,
        "PATH": f"{folder}{os.pathsep}{os.environ['PATH']}",
        "PYTHONPATH": str(Path(p2p_labeldp.__file__).parents[1]),
        "OPENBLAS_NUM_THREADS": "1",
    }
    command = [sys.executable, preloaded.__file__, socket]
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE) as server:
        try:
            assert server.stdout.readline() == b"ready\n"
            yield environment
        finally:
            server.kill()


def _write_script(path: Path, command: str) -> None:
    path.write_text(f"#!/bin/sh\n{command}\n")
    path.chmod(0o755)
