"""Writes the generated pages and pictures of the manual."""

from pathlib import Path

from generators import api, commands, configuration_keys, phase_pictures, result_keys, study_keys

FOLDER = Path(__file__).parents[1]
FILES = {
    "reference/api.md": api.page,
    "reference/commands.md": commands.page,
    "reference/configuration.md": configuration_keys.page,
    "reference/result-keys.md": result_keys.page,
    "reference/study-keys.md": study_keys.page,
    "figures/cluster-states.svg": phase_pictures.cluster,
    "figures/peer-states.svg": phase_pictures.peer,
}

if __name__ == "__main__":
    for name, generate in FILES.items():
        (FOLDER / name).write_text(generate(), encoding="utf-8")
