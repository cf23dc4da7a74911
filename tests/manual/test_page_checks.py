"""The helpers in ``support.manual`` would notice a fault in a page."""

import shutil
import subprocess

import pytest
from support.manual.changed_pages import VERSION_FILE, changed_pages
from support.manual.markdown import (
    Block,
    find_dead_links,
    parse_blocks,
)
from support.manual.shown_output import is_in_output, lines_match

SAMPLE_PAGE = """Text.

<!-- not run: why -->
    make it

    peers  5

More

```python
print(1)
```

    p2p-labeldp run \\
        --json

```sh
p2p-labeldp plan
```
<!-- lost -->
words
```text
out
```
"""


def test_blocks_have_the_right_language_and_comment():
    assert parse_blocks(SAMPLE_PAGE) == [
        Block("sh", ("make it", "", "peers  5", ""), comment="not run: why"),
        Block("python", ("print(1)",), comment=""),
        Block("sh", ("p2p-labeldp run \\", "    --json", ""), comment=""),
        Block("sh", ("p2p-labeldp plan",), comment=""),
        Block("text", ("out",), comment=""),
    ]


@pytest.mark.medium
@pytest.mark.skipif(shutil.which("git") is None, reason="no Git")
def test_a_page_has_changed_if_its_blocks_or_examples_differ_from_those_of_the_last_release(tmp_path):
    def git(*arguments):
        settings = ["-c", "user.name=Test", "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false"]
        subprocess.run(["git", *settings, *arguments], cwd=root, check=True, capture_output=True)

    def commit(texts):
        for name, text in texts.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(text)
        git("init")
        git("add", ".")
        git("commit", "--message", "A change")

    root = tmp_path / "project"
    pages = ["committed.md", "edited.md", "new.md", "reworded.md", "same.md"]
    other_output = SAMPLE_PAGE.replace("out\n", "other\n")
    with_examples = {
        "imports.md": "```python\nimport examples.one\n```",
        "links.md": "[One](examples/one.py)",
        "runs.md": "    python examples/one.py",
    }
    commit({VERSION_FILE: "1"} | with_examples | {name: SAMPLE_PAGE for name in pages if name != "new.md"})
    commit({"committed.md": other_output, "new.md": SAMPLE_PAGE, "examples/one.py": "print(1)"})
    commit({"reworded.md": SAMPLE_PAGE.replace("More", "Less")})
    (root / "edited.md").write_text(other_output)
    assert changed_pages(root, pages) == ["committed.md", "edited.md", "new.md"]
    assert changed_pages(root, list(with_examples)) == ["imports.md", "runs.md"]
    git("clone", "--depth", "1", root.as_uri(), tmp_path / "shallow")
    assert changed_pages(tmp_path / "shallow", pages) == pages


def test_a_quotation_may_differ_from_its_file_only_in_its_indentation():
    def is_quotation(*lines):
        return Block("python", lines, comment="").is_part_of("def f():\n    if a:\n        b\n\n    c\n")

    assert is_quotation("if a:", "    b", "", "c")
    assert not is_quotation("if a:", "b")
    assert not is_quotation("if a:", "    b", "c")
    assert not is_quotation("if a")


def test_dead_links_are_found(tmp_path):
    page = tmp_path / "one.md"
    page.write_text("# A, b\n[x](#a-b) [x](#b) [x](two.md) [x](one.md#a-b) [x](https://example.org)")
    assert find_dead_links(page) == ["#b", "two.md"]


def test_every_shown_line_must_have_been_printed():
    assert is_in_output(["one", "three"], "one\ntwo\nthree\n")
    assert not is_in_output(["one", "four"], "one\ntwo\nthree\n")
    assert is_in_output(["done in 3", "  s, at last", "", "two"], "done in 41 s, at last\ntwo\n")
    assert not is_in_output(["done in 3 s,", "two"], "done in 41 s, at last\ntwo\n")


def test_only_estimates_may_differ():
    header = "size  exact  measured"
    shown = "   8  0.872     0.866"
    assert lines_match(shown, "8 0.872 0.871", header)
    assert not lines_match(shown, "8 0.873 0.866", header)
    assert not lines_match(shown, "8 0.872 0.950", header)
    assert lines_match("accuracy 0.974", "accuracy 0.965")
    assert not lines_match("learner alone 1.000", "learner alone 1.001")
    assert not lines_match("0 of 123 said two", "1 of 123 said two")


def test_lines_with_other_words_differ():
    assert lines_match("8 … 0.9", "8 inf pass 0.9")
    assert not lines_match("8 … 0.9", "8 inf 0.9 0.5")
    assert not lines_match("8 … 0.9", "8 0.9")
    assert not lines_match("verdict pass", "verdict fail: flip_rate")
    assert not lines_match("verdict fail: flip_rate", "verdict fail: flip_rate, self_picks")
