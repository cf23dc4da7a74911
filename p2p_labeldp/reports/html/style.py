"""The style sheet of the HTML pages."""

from __future__ import annotations

from importlib import resources

STYLE = resources.files(__package__).joinpath("templates", "page.css").read_text("utf-8")
