"""Prints the quick tests of the Python files that changed since a commit: ``python tests/changed.py [COMMIT]``.

By default this is the commit at which the branch left main. ``support/quick_tests.py`` says which tests belong to a
file. A file without any is named on the standard error. Changed documents are tested by ``make test-all`` only.
"""

import subprocess
import sys
from pathlib import Path

from support.quick_tests import quick_tests_of


def git(*arguments: str) -> list[str]:
    ended = subprocess.run(["git", *arguments], check=True, capture_output=True, text=True)
    return ended.stdout.splitlines()


def main() -> None:
    since = sys.argv[1] if len(sys.argv) > 1 else git("merge-base", "HEAD", "main")[0]
    changed = git("diff", "--name-only", since) + git("ls-files", "--others", "--exclude-standard")
    found: set[Path] = set()
    for path in (Path(name) for name in changed if name.endswith(".py")):
        tests = quick_tests_of(path)
        if not tests and path.exists():
            print(f"No quick test was found for {path}; `make test-all` runs all tests.", file=sys.stderr)
        found.update(tests)
    print(*sorted(one for one in found if not found & set(one.parents)), sep="\n")


if __name__ == "__main__":
    main()
