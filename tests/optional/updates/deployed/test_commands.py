"""The commands of a deployment train the model of the engines, although the learner and a shard are killed."""

import json
import subprocess
from contextlib import ExitStack
from pathlib import Path

import pytest
from support import depth
from support.commands import seeded_updates
from support.inputs import unique_value_table
from support.network.free_ports import free_ports

from p2p_labeldp import config
from p2p_labeldp.cli import main
from p2p_labeldp.optional.updates import preparation

pytestmark = pytest.mark.processes

SEED = 7
SETTINGS = ["updates.rounds=8", "updates.round_seconds=300", "updates.poll_seconds=0.25", "data.peers=12"]
SETTINGS += ["data.test_share=0.2"]
# With sampling, each start of the learner searches for its noise for seconds. At the usual depth, test_launcher.py
# compares the models of sampled peers in real processes, also with a learner that is killed.
SETTINGS += depth.choose(usual=["updates.sampling_rate=1"], full=[])
TABLE = ["t.csv", "--label", "ill", *(f"--set={setting}" for setting in SETTINGS)]


class Party:
    """A command under the seeded entry point, which can be killed and started again."""

    def __init__(self, *arguments):
        self.command = [*seeded_updates.COMMAND, str(SEED), *arguments, "--json", "--log-json"]
        self.start()

    def start(self):
        self.process = subprocess.Popen(self.command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)

    def kill(self):
        self.process.kill()
        self.process.communicate()

    def crash_after(self, event, number):
        """Kills it when it logs an event of that round or a later one, and starts it again."""
        lines = map(json.loads, self.process.stderr)
        next(line for line in lines if line["event"] == event and line["round"] >= number)
        self.kill()
        self.start()

    def output(self):
        out, err = self.process.communicate()
        assert self.process.returncode == 0, err
        return [json.loads(line) for line in out.splitlines()]


def deployed(port):
    """Writes the files of a deployment, for a learner on this computer and peers that know their numbers."""
    with pytest.MonkeyPatch.context() as patch:
        seeded_updates.use_seed(SEED, patch.setattr)
        assert main(["deploy", "compose", *TABLE, "--shards", "2", "--out", "run"]) == 0
    chosen = config.from_mapping({"data": {"csv": "t.csv", "label": "ill"}}, SETTINGS)
    rows = preparation.prepare(chosen, engine="population", seed=SEED).study.features.tolist()
    for file in Path("run/secrets").glob("shard-*.json"):
        shard = json.loads(file.read_text())
        shard["learner"] = shard["learner"].replace("learner:7800", f"127.0.0.1:{port}")
        for peer in shard["peers"]:
            peer["label_id"] = str(rows.index(peer["example"]["features"]))
        file.write_text(json.dumps(shard))


@pytest.mark.slow
def test_one_seed_gives_one_model_on_all_engines_and_with_deployed_parties_that_crash(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    Path("t.csv").write_text(unique_value_table.text())
    digests = set()
    for engine in ("population", "virtual", "processes"):
        assert main(["federate", *TABLE, "--engine", engine, "--seed", str(SEED), "--json", "--quiet"]) == 0
        digests.add(json.loads(capsys.readouterr().out)["parameters_digest"])
    deployed(port := free_ports(1)[0])
    with ExitStack() as stack:
        options = "--key", "run/secrets/learner.key", "--listen", f"127.0.0.1:{port}", "--out", "result"
        learner = Party("learner", "run/secrets/run.updates.json", *options)
        shards = [Party("shard", f"run/secrets/shard-{i}.json", "--state", f"state-{i}") for i in range(2)]
        for party in (learner, *shards):
            stack.callback(lambda party=party: party.process.returncode is None and party.kill())
        learner.crash_after("averaged", 1)
        shards[0].crash_after("contributed", 4)
        [result] = learner.output()
        assert [line["outcome"] for shard in shards for line in shard.output()] == ["reported"] * 12
        assert digests == {result["parameters_digest"]}
        learner.start()  # a platform can start a finished party again
        shards[0].start()
        assert any("the learner tells those that return" in line for line in learner.process.stderr)
        learner.process.terminate()
        assert learner.output() == []
        assert [line["outcome"] for line in shards[0].output()] == ["reported"] * 6
    assert main(["verify", "result"]) == 0
    assert main(["predict", "result", "t.csv"]) == 0
