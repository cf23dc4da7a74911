import os

import pytest

from p2p_labeldp.sites import codes


@pytest.fixture(autouse=True)
def _own_folder_cheap_codes_and_no_proxy(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(codes, "COST", 2)
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        monkeypatch.delenv(name)
