"""Runs every command and all Python code in the README and in ``docs/``, in order, and compares what they print.

A block of code is fenced, or indented by four spaces. An HTML comment above it can say how it is run:

    not run: REASON
    fails: REASON             the command must fail with exit status 2 and one line
    terminals: REASON         the commands run at the same time
    printed: REASON           the lines must be in the output of the command before
    printed: by `COMMAND`     the same for the output of this command
    quoted: from FILE         the lines are not run, and must stand in this file, in one piece

In a printed line, ``…`` stands for the columns that are left out. Numbers must be equal to their last digit, apart from
the estimates that ``support.manual.shown_output`` lists.

Each page runs in a directory of its own, which has a copy of ``examples/``.

The usual depth leaves out the commands of ``LONG_PAGES``, unless their blocks, or the examples that these run, have
changed since the last release.
"""

import re
import shlex
import shutil

import pytest
from support import depth
from support.commands import unhurried
from support.manual.changed_pages import changed_pages
from support.manual.markdown import (
    PROGRAMS,
)
from support.manual.pages import DOCUMENTS, ROOT, read_blocks
from support.manual.shell import TIMEOUT_SECONDS, Shell, preloaded_environment
from support.manual.shown_output import is_in_output
from support.network.free_ports import free_ports

MINIMUM_BLOCKS = {
    "README.md": 2,
    "docs/guide/deploy.md": 1,
    "docs/guide/measure.md": 6,
    "docs/guide/people.md": 2,
    "docs/guide/python.md": 6,
    "docs/guide/simulate.md": 6,
    "docs/guide/tutorial.md": 11,
    "docs/optional/audits.md": 8,
    "docs/optional/fault-search.md": 1,
    "docs/optional/masked-sums.md": 3,
    "docs/optional/mechanisms.md": 4,
    "docs/optional/nodes.md": 3,
    "docs/optional/repeated-questions.md": 1,
    "docs/optional/sites.md": 1,
    "docs/optional/updates.md": 4,
    "docs/optional/updates-in-depth.md": 5,
    "docs/optional/variants.md": 3,
    "docs/reference/containers.md": 2,
    "docs/reference/files.md": 3,
    "docs/reference/operations.md": 1,
    "docs/reference/proof.md": 1,
    "docs/reference/python-details.md": 2,
    "docs/reference/simulation-details.md": 6,
}
"""Minimum number of blocks that run, so that the test fails if it no longer finds them. Pages without commands are not
listed."""
LONG_PAGES = [
    "docs/guide/measure.md",
    "docs/guide/python.md",
    "docs/guide/simulate.md",
    "docs/optional/audits.md",
    "docs/optional/fault-search.md",
    "docs/optional/masked-sums.md",
    "docs/optional/mechanisms.md",
    "docs/optional/updates.md",
    "docs/optional/updates-in-depth.md",
    "docs/optional/variants.md",
    "docs/reference/simulation-details.md",
]
"""Pages whose commands take more than ten seconds, apart from the two that every new user follows."""
USUAL_PAGES = [name for name in MINIMUM_BLOCKS if name not in LONG_PAGES] + changed_pages(ROOT, LONG_PAGES)
INVALID_INPUT_STATUS = 2


@pytest.fixture(scope="module")
def environment(tmp_path_factory):
    with preloaded_environment(tmp_path_factory.mktemp("bin")) as variables:
        yield variables


@pytest.fixture(scope="module")
def saved_sizes(tmp_path_factory):
    """Three pages run the same ``measure`` with ``--out sizes``. The later ones reuse the rows of the first."""
    return tmp_path_factory.mktemp("sizes")


@pytest.fixture
def shell(environment, tmp_path):
    shutil.copytree(ROOT / "examples", tmp_path / "examples")
    return Shell(environment, tmp_path)


@pytest.mark.parametrize("name", DOCUMENTS)
def test_comments_have_a_known_directive_and_a_reason(name):
    comments = [block.comment for block in read_blocks(name) if block.comment]
    for comment in comments:
        assert re.match(r"(not run|fails|terminals|printed|quoted): \S", comment)


@pytest.mark.parametrize("name", DOCUMENTS)
def test_blocks_of_output_have_no_commands(name):
    command = re.compile(rf"\s*(\S*/)?({'|'.join(PROGRAMS)}) ")
    for block in read_blocks(name):
        if block.language not in ("sh", "python") and block.directive != "not run":
            assert not any(command.match(line) for line in block.lines), block


def test_all_pages_with_commands_are_run():
    for name in set(DOCUMENTS) - set(MINIMUM_BLOCKS):
        assert not any(block.is_runnable for block in read_blocks(name)), name


@pytest.mark.slow
@pytest.mark.processes
@pytest.mark.parametrize("name", depth.cases(MINIMUM_BLOCKS, usual=USUAL_PAGES))
def test_commands_run(name, shell, saved_sizes):
    (shell.directory / "sizes").symlink_to(saved_sizes)
    blocks_run = 0
    output = ""
    mismatches = []
    for block in read_blocks(name):
        if block.directive == "printed":
            named_command = re.search(r"by `(.+)`", block.comment)
            if named_command:
                output = shell.run_script(named_command[1]).stdout
            if not is_in_output(block.lines, output):
                mismatches.append(f"The page shows\n{block.code}\nbut the command printed\n{output}")
        if block.is_runnable:
            output = run_block(block, shell)
            blocks_run += 1
    assert not mismatches, "\n".join(mismatches)
    assert blocks_run >= MINIMUM_BLOCKS[name]


def run_block(block, shell):
    """Runs a block, checks that it ends as its comment says, and returns its output."""
    if block.directive == "terminals":
        return run_round_in_terminals(block, shell)
    if block.language == "python":
        process = shell.run_python(block.code)
        assert process.returncode == 0, (block.code, process.stderr)
        return process.stdout
    process = shell.run_script(block.code.replace(".venv/bin/", ""))
    if block.directive == "fails":
        assert process.returncode == INVALID_INPUT_STATUS, block.code
        last_line = process.stderr.splitlines()[-1]
        assert last_line.startswith("p2p-labeldp: ")
    else:
        assert process.returncode == 0, (block.code, process.stderr)
        assert process.stdout
    return process.stdout


def run_round_in_terminals(block, shell):
    """Starts the learner, then the peers with its address. Returns the learner's output."""
    lines = block.code.replace("\\\n", " ").splitlines()
    learner_command, *peer_commands = [line for line in lines if line.strip()]
    placeholders = {f":{7800 + index}": f":{port}" for index, port in enumerate(free_ports(4))}
    learner = shell.start_party([*fill_in_arguments(learner_command, placeholders), *unhurried.DEADLINES])
    peers = []
    try:
        announcement = learner.stderr.readline()
        placeholders["LEARNER"] = re.search(r"[0-9a-f]{64}@\S+:\d+", announcement)[0]
        for command in peer_commands:
            arguments = fill_in_arguments(command, placeholders)
            peers.append(shell.start_party(arguments))
        for peer in peers:
            stdout, stderr = peer.communicate(timeout=TIMEOUT_SECONDS)
            assert stdout == "reported\n", stderr
        stdout, stderr = learner.communicate(timeout=TIMEOUT_SECONDS)
        assert "3 reported" in stdout, stderr
        return stdout
    finally:
        for process in (learner, *peers):
            process.kill()
            process.communicate()


def fill_in_arguments(command, placeholders):
    """Returns the arguments of a command line of ``p2p-labeldp``, with each placeholder replaced by its value."""
    for placeholder, value in placeholders.items():
        command = command.replace(placeholder, value)
    program, *arguments = shlex.split(command)
    assert program == "p2p-labeldp"
    return arguments


@pytest.mark.slow
@pytest.mark.parametrize("script", ["p2p-labeldp run nosuch", "p2p-labeldp nosuch\np2p-labeldp configs"])
def test_failing_commands_are_found(script, shell):
    assert shell.run_script(script).returncode == INVALID_INPUT_STATUS
