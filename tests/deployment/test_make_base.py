"""``configs/deploy/make-base``, with a debootstrap that is interrupted."""

import os
import subprocess
from pathlib import Path

import pytest
from support.features import needs

SCRIPT = Path(__file__).parents[2] / "configs/deploy/make-base"


@pytest.mark.parametrize("mounts", [True, False])
@needs("a Unix shell")
def test_an_interrupted_run_removes_its_files_but_nothing_that_is_mounted(tmp_path, mounts):
    able = f"grep -q VERSION_CODENAME=. /etc/os-release && unshare --mount mount --bind {tmp_path} {tmp_path}"
    if subprocess.run(able, shell=True, capture_output=True).returncode:
        pytest.skip("needs Debian, and root for a mount namespace")
    (tmp_path / "other").mkdir()
    (tmp_path / "other/file").touch()
    mount = f'mount --bind {tmp_path}/other "$4/dev";' * mounts
    programs = {
        "apt-get": '. /etc/os-release; echo "mirror $VERSION_CODENAME main"',
        "debootstrap": f'mkdir "$4/dev"; {mount} kill $PPID',
    }
    for name, text in programs.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{text}\n")
        (tmp_path / name).chmod(0o755)
    environment = {**os.environ, "PATH": f"{tmp_path}:{os.environ['PATH']}", "TMPDIR": str(tmp_path)}
    done = subprocess.run(["unshare", "--mount", "bash", SCRIPT], env=environment, capture_output=True, text=True)
    assert (tmp_path / "other/file").exists()
    assert ("unmount it" in done.stderr) == bool(list(tmp_path.glob("tmp.*/dev"))) == mounts
