"""A learner's directory after a crash: the same round may write it again, and no other run may touch it."""

import json
import shutil
from pathlib import Path

import pytest

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.results import run_directory
from p2p_labeldp.results.run_directory import RunDirectory

OWN, OTHER = "aa" * 32, "bb" * 32
FILES = {"noisy.csv": "1", "evidence.json": "", "guarantee.json": json.dumps({"statement": {"round": OWN}})}
FILES["result.json"] = "{}"


class KilledError(BaseException):
    """Stands for SIGKILL."""


def save_so_far(directory):
    with directory.so_far() as staged:
        staged.write_files(FILES)


@pytest.mark.parametrize("resumed", [None, OTHER])
def test_the_reports_so_far_of_another_round_are_refused_and_kept(tmp_path, resumed):
    save_so_far(RunDirectory(tmp_path))
    with (
        pytest.raises(ConfigurationError, match="the reports of another round"),
        run_directory.claimed(tmp_path, resumed_round=resumed) as directory,
    ):
        directory.write_files({"result.json": "{}"})
    assert (tmp_path / "so-far/noisy.csv").exists()


@pytest.mark.parametrize("save", [save_so_far, lambda directory: directory.write_files(FILES)])
def test_after_a_kill_at_any_step_of_saving_the_round_goes_on_and_no_other_may_begin(tmp_path, monkeypatch, save):
    def killed_at(step, out):
        steps = iter(range(step))

        def counted(real):
            def call(path, *arguments, **options):
                if next(steps, None) is None:
                    if real is rmtree:  # it has deleted a part
                        for file in Path(path).glob("[eg]*.json"):
                            file.unlink()
                    raise KilledError
                return real(path, *arguments, **options)

            return call

        rmtree = shutil.rmtree
        with monkeypatch.context() as patch:
            for owner, name in ((Path, "rename"), (Path, "replace"), (shutil, "rmtree")):
                patch.setattr(owner, name, counted(getattr(owner, name)))
            try:
                save(RunDirectory(out))
            except KilledError:
                return True
        return False

    monkeypatch.setattr(run_directory.durable_files, "sync", lambda _path: None)
    for step in range(100):
        (out := tmp_path / str(step)).mkdir()
        save_so_far(RunDirectory(out))
        if not killed_at(step, out):
            break
        with pytest.raises(ConfigurationError), run_directory.claimed(out):
            pass
        if not (out / "result.json").exists():
            with run_directory.claimed(out, resumed_round=OWN) as directory:
                directory.write_files(FILES)
            assert {file.name for file in out.iterdir()} == set(FILES)
    assert step > len(FILES)
