"""Finds the pages whose commands or shown output have changed since the last release, which ran them all."""

import subprocess
from pathlib import Path

from support.manual.markdown import parse_blocks

VERSION_FILE = "p2p_labeldp/_version.py"
"""The first commit after a release changes this file."""


def changed_pages(root: Path, names: list[str]) -> list[str]:
    """Returns those of the pages whose blocks of code have changed, committed or not, or all if Git cannot tell."""
    try:
        if _git(root, "rev-parse", "--is-shallow-repository").strip() == "true":
            return names
        release = _git(root, "log", "-1", "--format=%H", "--", VERSION_FILE).strip()
        edited = _git(root, "diff", "--name-only", "--relative", release, "--", *names).splitlines()
    except (OSError, subprocess.CalledProcessError):
        return names
    return [name for name in edited if _has_other_blocks(root, name, release)]


def _has_other_blocks(root: Path, name: str, commit: str) -> bool:
    try:
        earlier = _git(root, "show", f"{commit}:./{name}")
    except subprocess.CalledProcessError:  # the page is new
        return True
    return parse_blocks(earlier) != parse_blocks((root / name).read_text(encoding="utf-8"))


def _git(root: Path, *arguments: str) -> str:
    return subprocess.run(["git", *arguments], cwd=root, check=True, capture_output=True, encoding="utf-8").stdout
