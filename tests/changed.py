"""Prints the tests of the Python files that changed since a commit: ``python tests/changed.py [COMMIT]``.

By default this is the commit at which the branch left main. Changed documents are tested by ``make test-all`` only.
``tests/`` mirrors the package: the test of ``p2p_labeldp/data/clustering.py`` is ``tests/data/test_clustering.py``. A
module without such a file has the tests of its folder. A changed test is its own.
"""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path


def git(*arguments: str) -> list[str]:
    ended = subprocess.run(["git", *arguments], check=True, capture_output=True, text=True)
    return ended.stdout.splitlines()


def tests_of(path: Path) -> Path | None:
    """Returns the test file, or the folder of tests, that belongs to a file of the project."""
    if path.suffix != ".py":
        return None
    if path.parts[0] == "tests":
        return path if path.name.startswith("test_") else path.parent
    folder = Path("tests", *(path.parts[1:] if path.parts[0] == "p2p_labeldp" else path.parts)[:-1])
    mirrored = folder / f"test_{path.stem}.py"
    return mirrored if mirrored.exists() else folder


def main() -> None:
    since = sys.argv[1] if len(sys.argv) > 1 else git("merge-base", "HEAD", "main")[0]
    changed = git("diff", "--name-only", since) + git("ls-files", "--others", "--exclude-standard")
    found = {one for name in changed if (one := tests_of(Path(name))) and one.exists() and one != Path("tests")}
    print(*sorted(one for one in found if not found & set(one.parents)), sep="\n")


if __name__ == "__main__":
    main()
