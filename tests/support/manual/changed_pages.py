"""Finds the pages whose commands, examples or shown output have changed since the last release, which ran them all."""

import subprocess
from pathlib import Path

from support.manual.markdown import parse_blocks

VERSION_FILE = "p2p_labeldp/_version.py"
"""The first commit after a release changes this file."""


def changed_pages(root: Path, names: list[str]) -> list[str]:
    """Returns those of the pages whose blocks or examples have changed, committed or not, or all if Git cannot tell."""
    try:
        if _git(root, "rev-parse", "--is-shallow-repository").strip() == "true":
            return names
        release = _git(root, "log", "-1", "--format=%H", "--", VERSION_FILE).strip()
        edited = _git(root, "diff", "--name-only", "--relative", release, "--", *names).splitlines()
        examples = _git(root, "diff", "--name-only", "--relative", release, "--", "examples/*.py").splitlines()
    except OSError, subprocess.CalledProcessError:
        return names
    with_other_blocks = {name for name in edited if _has_other_blocks(root, name, release)}
    return [name for name in names if name in with_other_blocks or _runs_one_of(root / name, examples)]


def _runs_one_of(page: Path, examples: list[str]) -> bool:
    """Returns whether a block of the page names one of the examples, by its path or as a module."""
    blocks = parse_blocks(page.read_text(encoding="utf-8"))
    code = "\n".join(block.code for block in blocks if block.is_runnable)
    modules = [path.removesuffix(".py").replace("/", ".") for path in examples]
    return any(name in code for name in [*examples, *modules])


def _has_other_blocks(root: Path, name: str, commit: str) -> bool:
    try:
        earlier = _git(root, "show", f"{commit}:./{name}")
    except subprocess.CalledProcessError:  # the page is new
        return True
    return parse_blocks(earlier) != parse_blocks((root / name).read_text(encoding="utf-8"))


def _git(root: Path, *arguments: str) -> str:
    return subprocess.run(["git", *arguments], cwd=root, check=True, capture_output=True, encoding="utf-8").stdout
