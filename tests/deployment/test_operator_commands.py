"""The commands that the containers of a deployment print work as they stand, without Docker as far as that goes."""

import os
import re
import shlex
from pathlib import Path
from string import Template

import pytest
import yaml
from support.commands.printed_output import next_commands, numbered_commands

from p2p_labeldp.cli.app import main
from p2p_labeldp.cli.output import after_round, last_screen
from p2p_labeldp.reports.terminal.layout import TextSection
from p2p_labeldp.results.peer_guarantee import CLOSED
from p2p_labeldp.user_io.operator_commands import COMPOSE_VARIABLE, CONTINUE_VARIABLE

SETTINGS = "by-hand", "--peers", "3", "--shards=2", "--epsilon", "2", "--image", "ours"


@pytest.fixture
def as_learner(tmp_path, monkeypatch, capsys):
    """Returns a function that deploys, takes on the learner's environment, and returns the printed steps."""
    monkeypatch.chdir(tmp_path)

    def deploy(platform, *out, folder):
        assert main(["deploy", platform, *out, *SETTINGS]) == 0
        for name, value in variables_in(Path(folder)).items():
            monkeypatch.setenv(name, Template(value).substitute(COMPOSE_PROJECT_NAME="project"))  # as Compose does
        return numbered_commands(capsys.readouterr().out)

    return deploy


def variables_in(folder):
    if (folder / "compose.yaml").exists():
        return yaml.safe_load((folder / "compose.yaml").read_text())["services"]["learner"]["environment"]
    *_, job = yaml.safe_load_all((folder / "learner.yaml").read_text())
    return {one["name"]: one["value"] for one in job["spec"]["template"]["spec"]["containers"][0]["env"]}


def at_the_end(capsys):
    answer = [TextSection("Privacy", [CLOSED])]
    last_screen.show(answer, answer, "/state/result")
    return capsys.readouterr().out


def at_a_second_start(_capsys):
    lines = []
    after_round.say_already_over("round", "/state/result", lines.append)
    return "\n".join(lines)


def commands_of(program, text):
    return [shlex.split(line) for line in re.findall(rf"^ +({program} .*)$", text, re.MULTILINE)]


@pytest.mark.parametrize("printed", [at_the_end, at_a_second_start])
@pytest.mark.parametrize(
    ("out", "folder", "following"),
    [(["--out", "round"], "round", "round-2"), (["-o", "r-2"], "r-2", "r-3"), (["--out=my r"], "my r", "my r-2")],
)
def test_the_learner_of_compose_says_how_to_fetch_and_to_repeat(as_learner, capsys, printed, out, folder, following):
    _, advised_fetch, *_ = as_learner("compose", *out, folder=folder)
    text = printed(capsys)
    assert "enrolment" not in text
    fetch, up = commands_of("docker", text)
    assert fetch == ["docker", "compose", "-p", "project", *advised_fetch[4:]]
    (deploy,) = next_commands(text)
    assert deploy == ["deploy", "compose", *SETTINGS, "--out", following]
    assert main(deploy) == 0
    assert up == numbered_commands(capsys.readouterr().out)[0]


def test_a_dollar_sign_in_the_folder_stays_text(as_learner, capsys):
    as_learner("compose", "--out", "$HOME", folder="$HOME")
    assert "HOME-result" in at_the_end(capsys)


def test_a_second_start_in_kubernetes_repeats_the_steps_of_deploy(as_learner, capsys):
    steps = as_learner("k8s", "--out", "round", folder="round")
    text = at_a_second_start(capsys)
    commands = commands_of("kubectl", text)
    assert [words[1] for words in commands] == ["create", "wait", "cp", "delete"]
    assert all(words in steps for words in commands)
    assert next_commands(text) == [["deploy", "k8s", *SETTINGS, "--out", "round-2"]]


def test_the_learner_of_compose_gets_the_commands_for_a_stopped_round(as_learner):
    up, *_ = as_learner("compose", "--out", "my r", folder="my r")
    assert shlex.split(os.environ[CONTINUE_VARIABLE]) == up
    assert os.environ[COMPOSE_VARIABLE] == "docker compose -p project"


def test_kubernetes_gets_its_learner_only_after_every_key_of_a_peer_is_deleted(as_learner):
    steps = as_learner("k8s", "--out", "round", folder="round")
    assert CONTINUE_VARIABLE not in os.environ  # after the status 0, a Job would not replace a drained learner
    (start,) = (line for line in map(" ".join, steps) if "peers.yaml" in line)
    order = r"kubectl create -f (\S+peers.yaml) && (?:rm|del) \1 && kubectl create -f \S+learner.yaml"
    assert re.fullmatch(order, start)
    file = "round/peers.yaml"
    text = Path(file).read_text()
    assert "every label is released a second time" in text.partition("apiVersion")[0]
    keys = re.findall(r'"key":"(\w+)"', text)
    assert len(keys) == 3
    Path(file).unlink()
    left = "".join(one.read_text(encoding="utf-8") for one in Path("round").glob("*.*"))
    assert not any(key in left for key in keys)


def test_outside_a_deployment_the_learner_names_its_option_and_the_enrolment_key(capsys):
    assert at_a_second_start(capsys).endswith("another --out, and a new key unless it repeats a named question")
    assert "enrolment key" in at_the_end(capsys)
