"""The links and paths in the manual and in the package lead somewhere, and so do those of earlier releases."""

import re

import pytest
from support.manual.markdown import (
    find_dead_links,
    has_target,
    read_anchors,
    read_forwarding_links,
)
from support.manual.pages import DOCUMENTS, FOLDER_READMES, ROOT, read_page

RELEASED_LINKS = {
    "docs/guide/come-and-go.md": ("choose-exchangemail",),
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
    "docs/guide/measure.md": ("measure-the-real-peers",),
    "docs/guide/people.md": ("step-2-enrol-the-peers",),
    "docs/guide/python.md": ("texts-and-images", "your-own-model"),
    "docs/guide/simulate.md": ("how-many-processes-fit", "the-clock-of-a-local-run"),
    "docs/guide/tables.md": (
        "answer-questions",
        "choose-how-the-model-is-trained",
        "choose-the-size-of-the-clusters",
        "held-out-rows",
        "ratings-and-other-numbers",
    ),
    "docs/optional/masked-sums.md": ("how-many-malicious-peers-are-tolerated", "who-sees-what"),
    "docs/optional/mechanisms.md": ("overview", "resampling-or-a-shuffler"),
    "docs/optional/sites.md": (),
    "docs/optional/updates.md": ("each-person-runs-their-own-peer", "which-rows-are-protected"),
    "docs/optional/updates-in-depth.md": ("updates-under-masks",),
    "docs/reference/configuration.md": (),
    "docs/reference/containers.md": (),
    "docs/reference/files.md": (),
    "docs/reference/operations.md": (
        "a-learner-without-labels",
        "limits-of-a-peer",
        "run-a-party-as-a-service",  # the systemd units say that this page explains them
        "what-a-round-with-mail-cannot-do",
    ),
    "docs/reference/proof.md": ("masked-counts",),
    "docs/reference/protocol.md": ("how-the-learner-chooses-the-pool",),
    "docs/reference/reading-tables.md": ("how-columns-are-read",),
    "CONTRIBUTING.md": (),
    "SECURITY.md": (),
}
"""Pages and headings that a release names in messages, docstrings and files. Installed copies keep pointing to them."""


@pytest.mark.medium
@pytest.mark.parametrize("name", [*DOCUMENTS, *FOLDER_READMES, "SECURITY.md", "CHANGELOG.md"])
def test_links_have_a_target(name):
    assert find_dead_links(ROOT / name) == []


@pytest.mark.parametrize("name", [*DOCUMENTS, *FOLDER_READMES, "SECURITY.md"])
def test_named_files_exist(name):
    """Paths in code style are relative to the repository, to the package, or to the folder of the page."""
    folders = (ROOT, ROOT / "p2p_labeldp", (ROOT / name).parent)
    paths = re.findall(r"`(?:python )?([\w.]+/[\w./]*(?:\.py|\.toml|/))(?: [^`]*)?`", read_page(name))
    for path in paths:
        is_example = path.startswith("runs/") or "NAME" in path
        if not is_example:
            assert any((folder / path).exists() for folder in folders), path


@pytest.mark.parametrize("name", RELEASED_LINKS)
def test_links_of_released_versions_lead_to_their_section(name):
    """A section that has moved leaves a forwarding link behind, which must lead to a heading with the same words."""
    page = ROOT / name
    forwarded = read_forwarding_links(page)
    for anchor in set(RELEASED_LINKS[name]) - read_anchors(page):
        assert anchor in forwarded
        assert forwarded[anchor].endswith(f"#{anchor}")
        assert has_target(forwarded[anchor], page)


@pytest.mark.parametrize("pattern", ["p2p_labeldp/**/*.py", "configs/deploy/*.*", "configs/experiments/*.toml"])
def test_links_in_the_package_have_a_target(pattern):
    sources = "\n".join(path.read_text(encoding="utf-8") for path in ROOT.glob(pattern))
    links = set(re.findall(r"docs/[\w/-]+\.md(?:#[\w-]+)?", sources))
    assert links
    for link in links:
        assert has_target(link, ROOT / "README.md"), link
