"""The garbage collector pauses for a round, and is left as it was found."""

import gc

import pytest

from p2p_labeldp import experiment
from p2p_labeldp.cli import main
from p2p_labeldp.runtime.garbage_collection import no_collections, no_further_collections


@pytest.mark.parametrize("pause", [no_collections, no_further_collections])
def test_a_collector_that_the_program_has_switched_off_stays_off(pause):
    with no_collections():
        with pause():
            pass
        assert not gc.isenabled()
    assert gc.isenabled()


@pytest.mark.medium
@pytest.mark.parametrize(("engine", "collects"), [("virtual", False), ("population", True)])
def test_run_does_not_collect_after_a_round_of_peers(engine, collects, monkeypatch, tmp_path):
    """The engine ``population`` can run a user's mechanism, which may create cycles."""
    while_saving = []
    monkeypatch.setattr(experiment, "save_run", lambda *_: while_saving.append(gc.isenabled()))
    assert not main(["run", "iris", "--engine", engine, "--quiet", "--out", str(tmp_path / "run")])
    assert while_saving == [collects]
    assert gc.isenabled()
