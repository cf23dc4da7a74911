"""``configs/deploy/make-base``, with programs that only stand in for debootstrap, apt and Docker."""

import os
import subprocess
from pathlib import Path

import pytest
from support.features import needs

SCRIPT = Path(__file__).parents[2] / "configs/deploy/make-base"
WORKING = {
    "id": "echo 0",
    "apt-get": "echo first-mirror; echo second-mirror",
    "debootstrap": 'echo "$3 $5" > "$TMPDIR/asked"',
    "chroot": "exit 0",
    "docker": '[ "$1" != import ] || cat > "$TMPDIR/image"',
}

pytestmark = needs("/proc")  # the script is for Linux


def make_base(folder, programs, *before):
    """Runs the script in ``folder``, after the words ``before``. ``programs`` has the commands that differ."""
    for name, text in (WORKING | programs).items():
        (folder / name).write_text(f"#!/bin/sh\n{text}\n")
        (folder / name).chmod(0o755)
    environment = {**os.environ, "PATH": f"{folder}:{os.environ['PATH']}", "TMPDIR": str(folder)}
    return subprocess.run([*before, "bash", SCRIPT], env=environment, capture_output=True, text=True)


def test_the_suite_is_debian_14_whatever_this_computer_runs(tmp_path):
    done = make_base(tmp_path, {})
    assert (done.returncode, done.stdout) == (0, "p2p-labeldp-base\n")
    assert (tmp_path / "asked").read_text() == "forky first-mirror\n"
    assert (tmp_path / "image").exists()


@pytest.mark.parametrize(
    ("programs", "message"),
    [
        ({"id": "echo 1000"}, "needs root"),
        ({"docker": "exit 1"}, "Docker does not answer"),
        ({"apt-get": "exit 0"}, "apt knows no mirror of Debian"),
        ({"apt-get": "echo not found >&2; exit 127"}, "apt knows no mirror of Debian"),
        ({"debootstrap": "echo I: begun; echo E: no release file; exit 1"}, "ends with: E: no release file"),
        ({"chroot": "exit 1"}, "has no Python 3.14 or later"),
    ],
)
def test_a_failure_is_one_line_and_leaves_no_image(tmp_path, programs, message):
    done = make_base(tmp_path, programs)
    (line,) = done.stderr.splitlines()
    assert done.returncode == 2
    assert message in line
    assert not (tmp_path / "image").exists()


@pytest.mark.parametrize("mounts", [True, False])
def test_an_interrupted_run_removes_its_files_but_nothing_that_is_mounted(tmp_path, mounts):
    able = f"unshare --mount mount --bind {tmp_path} {tmp_path}"
    if subprocess.run(able, shell=True, capture_output=True).returncode:
        pytest.skip("needs root for a mount namespace")
    (tmp_path / "other").mkdir()
    (tmp_path / "other/file").touch()
    mount = f'mount --bind {tmp_path}/other "$4/dev";' * mounts
    done = make_base(tmp_path, {"debootstrap": f'mkdir "$4/dev"; {mount} kill $PPID'}, "unshare", "--mount")
    assert (tmp_path / "other/file").exists()
    assert ("unmount it" in done.stderr) == bool(list(tmp_path.glob("tmp.*/dev"))) == mounts
