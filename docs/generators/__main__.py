"""Writes the generated pages of ``docs/reference/``."""

from pathlib import Path

from generators import api, commands, configuration_keys, result_keys, study_keys

FOLDER = Path(__file__).parents[1] / "reference"
PAGES = {
    "api.md": api.page,
    "commands.md": commands.page,
    "configuration.md": configuration_keys.page,
    "result-keys.md": result_keys.page,
    "study-keys.md": study_keys.page,
}

if __name__ == "__main__":
    for name, page in PAGES.items():
        (FOLDER / name).write_text(page(), encoding="utf-8")
