"""Runs every command and all Python code in the README and in ``docs/``, in order, and checks links and paths.

A block of code is fenced, or indented by four spaces. An HTML comment above it can say how it is run:

    not run: REASON
    fails: REASON             the command must fail with exit status 2 and one line
    terminals: REASON         the commands run at the same time
    printed: REASON           the lines must be in the output of the command before
    printed: by `COMMAND`     the same for the output of this command
    kept: REASON              the Python code is saved, not run

In a printed line, ``…`` stands for the columns that are left out. Numbers must be equal to their last digit, apart from
``ESTIMATES``.

Python code whose first line ends with a comment like ``# mine.py`` is also saved under that name for later commands.
"""

import os
import re
import shlex
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

import msgspec
import pytest
from support.commands import preloaded, unhurried
from support.network.free_ports import free_ports

import p2p_labeldp
from generators.__main__ import PAGES as GENERATED
from p2p_labeldp import config

ROOT = Path(__file__).parents[1]
PAGES = sorted(path.relative_to(ROOT).as_posix() for path in ROOT.glob("docs/**/*.md"))
DOCUMENTS = ("README.md", "CONTRIBUTING.md", *PAGES)
MINIMUM_BLOCKS = {
    "README.md": 2,
    "docs/guide/deploy.md": 3,
    "docs/guide/measure.md": 6,
    "docs/guide/python.md": 5,
    "docs/guide/simulate.md": 6,
    "docs/guide/tutorial.md": 11,
    "docs/optional/audits.md": 8,
    "docs/optional/fault-search.md": 1,
    "docs/optional/masked-sums.md": 3,
    "docs/optional/mechanisms.md": 4,
    "docs/optional/nodes.md": 3,
    "docs/optional/sites.md": 1,
    "docs/optional/updates.md": 4,
    "docs/optional/updates-in-depth.md": 5,
    "docs/reference/containers.md": 2,
    "docs/reference/files.md": 3,
    "docs/reference/operations.md": 1,
    "docs/reference/proof.md": 1,
}
"""Minimum number of blocks that run, so that the test fails if it no longer finds them. Pages without commands are not
listed."""
PROGRAMS = ("p2p-labeldp", "dask", "make", "git", "pip", "docker", "kubectl", "sudo", "build-image", "python")
WORDS = ("for", "source")
TIMEOUT_SECONDS = 1200


@dataclass(frozen=True)
class Block:
    """A block of code: its kind (sh, python or text), its lines, and the comment above it."""

    kind: str
    lines: tuple[str, ...]
    comment: str


def blocks(text):
    """Returns all blocks of code, in order."""
    found, comment, lines = [], "", text.splitlines()
    at = 0
    while at < len(lines):
        line = lines[at]
        if match := re.fullmatch(r"<!-- (.*) -->", line):
            comment = match[1]
        elif line.startswith("```"):
            end = lines.index("```", at + 1)
            found.append(Block(line[3:] or "text", tuple(lines[at + 1 : end]), comment))
            at, comment = end, ""
        elif line.startswith("    "):
            end = at
            while end < len(lines) and (lines[end].startswith("    ") or not lines[end].strip()):
                end += 1
            code = tuple(line[4:] for line in lines[at:end])
            first = code[0].split()[0]
            kind = "sh" if first in WORDS or first.rpartition("/")[2] in PROGRAMS else "text"
            found.append(Block(kind, code, comment))
            at, comment = end - 1, ""
        elif line.strip():
            comment = ""
        at += 1
    return found


def blocks_of(name):
    return blocks((ROOT / name).read_text(encoding="utf-8"))


@pytest.fixture(scope="module")
def shell(tmp_path_factory):
    """Runs a script in which ``p2p-labeldp`` is the package under test. Its programs run in forks of one process."""
    folder = tmp_path_factory.mktemp("bin")
    package = Path(p2p_labeldp.__file__).parents[1]
    path = f"{folder}{os.pathsep}{os.environ['PATH']}"
    environment = {**os.environ, "PATH": path, "PYTHONPATH": str(package), "OPENBLAS_NUM_THREADS": "1"}
    client = f'exec "{sys.executable}" -I -S "{preloaded.__file__}" "{folder}/socket"'
    for name, program in (("p2p-labeldp", "-m p2p_labeldp "), ("python", "")):
        (folder / name).write_text(f'#!/bin/sh\n{client} {program}"$@"\n')
        (folder / name).chmod(0o755)

    def run(arguments, directory):
        return subprocess.run(
            arguments,
            cwd=directory,
            env=environment,
            capture_output=True,
            text=True,
            timeout=TIMEOUT_SECONDS,
            check=False,
        )

    run.environment = environment
    server = [sys.executable, preloaded.__file__, folder / "socket"]
    with subprocess.Popen(server, env=environment, stdout=subprocess.PIPE) as process:
        assert process.stdout.readline() == b"ready\n"
        yield run
        process.kill()


@pytest.mark.slow
def test_blocks_have_the_right_kind_and_comment():
    text = (
        "Text.\n\n<!-- not run: why -->\n    make it\n\n    peers  5\n\nMore\n\n```python\nprint(1)\n```\n\n"
        "    p2p-labeldp run \\\n        --json\n\n```sh\np2p-labeldp plan\n```\n"
        "<!-- lost -->\nwords\n```text\nout\n```\n"
    )
    assert [(block.kind, block.lines[0], block.comment) for block in blocks(text)] == [
        ("sh", "make it", "not run: why"),
        ("python", "print(1)", ""),
        ("sh", "p2p-labeldp run \\", ""),
        ("sh", "p2p-labeldp plan", ""),
        ("text", "out", ""),
    ]


@pytest.mark.parametrize("name", DOCUMENTS)
def test_blocks_of_output_have_no_commands(name):
    for block in blocks_of(name):
        if block.kind not in ("sh", "python") and not block.comment.startswith("not run"):
            assert not any(re.match(rf"\s*(\S*/)?({'|'.join(PROGRAMS)}) ", line) for line in block.lines), block
        assert re.match(r"$|(not run|fails|terminals|printed|kept): \S", block.comment), block.comment


def test_all_pages_with_commands_are_run():
    for name in set(DOCUMENTS) - set(MINIMUM_BLOCKS):
        run = [block for block in blocks_of(name) if block.kind != "text" and not block.comment.startswith("not run")]
        assert not run, name


def dead_links(name):
    """Yields the links to missing files and headings."""
    text, page = (ROOT / name).read_text(encoding="utf-8"), ROOT / name
    for target in re.findall(r"\]\(([^)]+)\)", text):
        path, _, heading = target.partition("#")
        file = (page.parent / path).resolve() if path else page
        if "://" in target:
            continue
        if not file.exists() or (heading and heading not in _anchors(file.read_text(encoding="utf-8"))):
            yield target


def _anchors(text):
    """Returns the headings as GitHub links to them: lower case, without punctuation, hyphens for spaces."""
    headings = re.findall(r"^#+ (.*)$", text, flags=re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


@pytest.mark.parametrize("name", [*DOCUMENTS, "SECURITY.md", "CHANGELOG.md"])
def test_links_have_a_target(name):
    assert list(dead_links(name)) == []


@pytest.mark.parametrize("name", [*DOCUMENTS, "SECURITY.md"])
def test_named_files_exist(name):
    """Paths in code style are relative to the repository, or to the package."""
    text = (ROOT / name).read_text(encoding="utf-8")
    for path in re.findall(r"`(?:python )?([\w.]+/[\w./]*(?:\.py|\.toml|/))(?: [^`]*)?`", text):
        if not path.startswith("runs/") and "NAME" not in path:
            assert any((root / path).exists() for root in (ROOT, ROOT / "p2p_labeldp")), path


RELEASED_LINKS = {
    "docs/guide/deploy.md": (
        "a-learner-without-labels",
        "choose-the-adversary",
        "if-parties-are-slow",
        "if-peers-leave",
        "limits-of-a-peer",
        "step-2-enrol-the-peers",
        "what-a-round-with-mail-cannot-do",
    ),
    "docs/guide/guarantees.md": ("how-far-you-must-trust-the-learner", "what-is-not-protected"),
    "docs/guide/python.md": ("texts-and-images",),
    "docs/guide/simulate.md": ("how-many-processes-fit", "the-clock-of-a-local-run"),
    "docs/guide/tables.md": ("answer-questions", "choose-how-the-model-is-trained", "held-out-rows"),
}
"""Headings of the guide that the messages and docstrings of a release name. Installed copies keep pointing to them."""


@pytest.mark.parametrize("name", RELEASED_LINKS)
def test_links_of_released_versions_have_a_target(name):
    assert set(RELEASED_LINKS[name]) <= _anchors((ROOT / name).read_text(encoding="utf-8"))


def test_links_in_the_package_have_a_target():
    sources = [path.read_text(encoding="utf-8") for path in ROOT.glob("p2p_labeldp/**/*.py")]
    links = set(re.findall(r"(docs/[\w/-]+\.md)(?:#([\w-]+))?", "\n".join(sources)))
    assert links
    for name, heading in links:
        anchors = _anchors((ROOT / name).read_text(encoding="utf-8"))
        assert not heading or heading in anchors, f"{name}#{heading}"


@pytest.mark.parametrize(("pattern", "limit"), [("README.md", 1_250), ("docs/guide/*.md", 13_500)])
def test_the_readme_and_the_guide_can_be_read_in_an_hour(pattern, limit):
    words = sum(len(path.read_text(encoding="utf-8").split()) for path in ROOT.glob(pattern))
    assert 0 < words <= limit, "move what is only looked up to the reference, and delete what stands elsewhere"


def test_dead_links_are_found(tmp_path, monkeypatch):
    monkeypatch.setitem(globals(), "ROOT", tmp_path)
    (tmp_path / "one.md").write_text("# A, b\n[x](#a-b) [x](#b) [x](two.md) [x](one.md#a-b) [x](https://example.org)")
    assert list(dead_links("one.md")) == ["#b", "two.md"]


def test_every_peer_of_the_tutorial_limits_its_epsilon():
    peers = [
        line for block in blocks_of("docs/guide/tutorial.md") for line in block.lines if "p2p-labeldp peer " in line
    ]
    assert peers
    assert all("--max-epsilon" in line for line in peers)


@pytest.mark.parametrize("name", GENERATED)
def test_generated_pages_are_current(name):
    assert (ROOT / "docs/reference" / name).read_text(encoding="utf-8") == GENERATED[name](), "run `make generated`"


def test_the_page_of_configuration_keys_has_every_key():
    def keys(table, path):
        for name, value in table.items():
            yield from keys(value, f"{path}{name}.") if isinstance(value, dict) else [path + name]

    listed = re.findall(
        r"^\| `([\w.]+)` \|", (ROOT / "docs/reference/configuration.md").read_text(encoding="utf-8"), re.M
    )
    assert sorted(listed) == sorted(keys(msgspec.to_builtins(config.load("iris")), ""))


@pytest.mark.slow
@pytest.mark.processes
@pytest.mark.parametrize("name", MINIMUM_BLOCKS)
def test_commands_run(name, shell, tmp_path):
    ran, printed, outdated = 0, "", []
    for block in blocks_of(name):
        code = "\n".join(block.lines)
        if block.comment.startswith("printed"):
            if command := re.search(r"by `(.+)`", block.comment):
                printed = shell(["bash", "-euc", command[1]], tmp_path).stdout
            if not all(any(alike(line, one, block.lines[0]) for one in printed.splitlines()) for line in block.lines):
                outdated.append(f"The page shows\n{code}\nbut the command printed\n{printed}")
        if block.kind == "text" or block.comment.startswith("not run"):
            continue
        if block.comment.startswith("terminals"):
            _run_terminals(code, shell, tmp_path)
        elif block.kind == "python":
            if file := re.search(r"  # (\w+\.py)$", block.lines[0]):
                (tmp_path / file[1]).write_text(code + "\n", encoding="utf-8")
            if block.comment.startswith("kept"):
                assert file, code
                continue
            done = shell(["python", "-c", code], tmp_path)
            assert done.returncode == 0, (code, done.stderr)
            printed = done.stdout
        else:
            done = shell(["bash", "-euo", "pipefail", "-c", code.replace(".venv/bin/", "")], tmp_path)
            if block.comment.startswith("fails"):
                assert done.returncode == 2, code
                assert done.stderr.splitlines()[-1].startswith("p2p-labeldp: ")
            else:
                assert done.returncode == 0, (code, done.stderr)
                assert done.stdout
                printed = done.stdout
        ran += 1
    assert not outdated, "\n".join(outdated)
    assert ran >= MINIMUM_BLOCKS[name]


ESTIMATES = re.compile(r"accuracy|non-private|measured|99 % interval|at least|guesses are right")
"""Lines and columns whose numbers come from a training or a sample. Versions of a library change them a little."""
TOLERANCE = 0.05


def alike(shown, printed, header=""):
    """Returns whether two lines have the same words and numbers. ``header`` is the first line of the shown block."""
    ours, theirs = list(re.finditer(r"\S+", shown)), printed.split()
    if "…" in shown.split() and len(theirs) >= len(ours):
        at = shown.split().index("…")
        theirs[at : at + 1 + len(theirs) - len(ours)] = ["…"]
    columns = [title.span() for title in ESTIMATES.finditer(header)] if "  " in header else []

    def same(word, other):
        estimate = ESTIMATES.search(shown) or any(start < word.end() and word.start() < end for start, end in columns)
        if estimate and all(re.fullmatch(r"\(?\d+\.\d+", one) for one in (word[0], other)):
            return float(other.lstrip("(")) == pytest.approx(float(word[0].lstrip("(")), abs=TOLERANCE)
        return word[0] == other

    return len(ours) == len(theirs) and all(map(same, ours, theirs))


def test_only_estimates_may_differ():
    header = "size  exact  measured"
    shown = "   8  0.872     0.866"
    assert alike(shown, "8 0.872 0.871", header)
    assert not alike(shown, "8 0.873 0.866", header)
    assert not alike(shown, "8 0.872 0.950", header)
    assert alike("accuracy 0.974", "accuracy 0.965")
    assert not alike("learner alone 1.000", "learner alone 1.001")
    assert not alike("0 of 123 said two", "1 of 123 said two")


def test_lines_with_other_words_differ():
    assert alike("8 … 0.9", "8 inf pass 0.9")
    assert not alike("8 … 0.9", "8 inf 0.9 0.5")
    assert not alike("8 … 0.9", "8 0.9")
    assert not alike("verdict pass", "verdict fail: flip_rate")
    assert not alike("verdict fail: flip_rate", "verdict fail: flip_rate, self_picks")


@pytest.mark.slow
def test_failing_commands_are_found(shell, tmp_path):
    assert shell(["bash", "-euc", "p2p-labeldp run nosuch"], tmp_path).returncode == 2
    assert shell(["bash", "-euc", "p2p-labeldp nosuch\np2p-labeldp configs"], tmp_path).returncode == 2


def _run_terminals(code, shell, directory):
    """Starts the learner, then the peers with its address and the id of the first peer."""
    learner, *peers = [shlex.split(line) for line in code.replace("\\\n", " ").splitlines() if line.strip()]
    ports = free_ports(4)

    def start(words, values):
        assert words[0] == "p2p-labeldp"
        words = [*unhurried.COMMAND, *(_filled(word, values) for word in words[1:])]
        return subprocess.Popen(
            words, cwd=directory, env=shell.environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
        )

    addresses = {f":78{i:02}": f":{port}" for i, port in enumerate(ports)}
    running = [start([*learner, *unhurried.DEADLINES], addresses)]
    try:
        address = re.search(r"[0-9a-f]{64}@\S+:\d+", running[0].stderr.readline())[0]
        peer_id = _peer_id(directory / "0.key")
        running += [start(peer, {**addresses, "LEARNER": address, "ID_OF_PEER_0": peer_id}) for peer in peers]
        for peer in running[1:]:
            out, err = peer.communicate(timeout=TIMEOUT_SECONDS)
            assert out == "reported\n", err
        out, err = running[0].communicate(timeout=TIMEOUT_SECONDS)
        assert "3 reported" in out, err
    finally:
        for process in running:
            process.kill()
            process.communicate()


def _filled(word, values):
    for name, value in values.items():
        word = word.replace(name, value)
    return word


def _peer_id(key):
    from p2p_labeldp.cli.keygen import keys_of
    from p2p_labeldp.crypto.keys import Keys
    from p2p_labeldp.randomness import Secret

    return Keys(Secret(keys_of(str(key))[0]).identity()).peer_id.hex()
