import os

import pytest

from p2p_labeldp.sites import codes, votes

_FLIPS = {}


@pytest.fixture(autouse=True)
def _one_search_for_equal_studies(monkeypatch):
    """Most tests invite to the same study, and the search for its flip probability takes longer than they do."""
    search = votes.flip_probability

    def remembered(study):
        key = study.minimum_size, study.most_rows, study.epsilon, study.attempts, study.tolerated_loss, study.classes
        if key not in _FLIPS:
            _FLIPS[key] = search(study)
        return _FLIPS[key]

    monkeypatch.setattr(votes, "flip_probability", remembered)


@pytest.fixture(autouse=True)
def _own_folder_cheap_codes_and_no_proxy(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(codes, "COST", 2)
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        monkeypatch.delenv(name)
