"""Input and output of the commands of a study."""

import io
import json
import os
import re
import shutil
from pathlib import Path

import pytest
from support.features import WINDOWS, in_quotes
from support.rounds.five_sites import new_invitation, write_description

from p2p_labeldp.cli.app import main
from p2p_labeldp.cli.optional.study_options import Lines
from p2p_labeldp.network.exits import Exit
from p2p_labeldp.optional.sites import codes, invitation
from p2p_labeldp.optional.sites.endings import Ending

BY_DEFAULT = ["join", "heart.invite", "patients.csv", "--site", "Graz"]
JOIN = [*BY_DEFAULT, "--max-delta=0.2"]  # for clusters of three


@pytest.fixture
def refusal(capsys):
    """Returns the one line with which a command refuses its input."""

    def run(*arguments):
        assert main(list(arguments)) == 2
        [line] = capsys.readouterr().err.splitlines()
        assert not Path("patients.csv.site").exists()
        return line

    return run


@pytest.fixture
def code(monkeypatch):
    """Code of a study in which ``join`` ends with status 0 as soon as it would use the network."""

    async def take_part(*_arguments, **_options):
        return Ending(Exit.REPORTED, "reported")

    monkeypatch.setattr("p2p_labeldp.optional.sites.site.take_part", take_part)
    Path("patients.csv").write_text("ward;Age;diagnosis\nA;61,5;Yes\n")
    return codes.code_of(new_invitation().digest)


def test_the_code_is_typed_once_in_any_spelling_and_line_ends_do_not_matter(code, monkeypatch, capsys):
    Path("heart.invite").write_bytes(Path("heart.invite").read_text().encode().replace(b"\n", b"\r\n"))
    monkeypatch.setattr("sys.stdin", io.StringIO(code.lower().replace("-", " ").replace("0", "o") + "\n"))
    assert main(JOIN) == main(JOIN) == 0
    shown = capsys.readouterr().err
    assert shown.count("Study code") == 1
    assert "any one site" in shown
    new_invitation("outsider")
    assert main(JOIN) == 2


def test_a_renamed_table_does_not_get_a_second_directory(code, capsys):
    assert main([*JOIN, "--code", code]) == 0
    Path("patients.csv").rename("renamed.csv")
    renamed = ["join", "heart.invite", "renamed.csv", "--site", "Graz", "--code", code, "--max-delta=0.2"]
    assert main(renamed) == 2
    assert f"--state: missing; Graz has used {in_quotes(Path.cwd() / 'patients.csv.site')}" in capsys.readouterr().err
    assert not Path("renamed.csv.site").exists()
    assert main([*renamed, "--state", "patients.csv.site"]) == 0
    Path("patients.csv.site").rename("renamed.csv.site")
    assert main(renamed) == 0


@pytest.mark.parametrize(("attempts", "status"), [(0, 0), (1, 2)])
def test_other_rows_get_a_second_directory_only_while_the_first_has_released_nothing(code, attempts, status):
    assert main([*JOIN, "--code", code]) == 0
    progress = Path("patients.csv.site/progress.json")
    progress.write_text(json.dumps(json.loads(progress.read_text()) | {"attempts": attempts}))
    Path("other.csv").write_text("age,diagnosis\n62,yes\n")
    other = ["join", "heart.invite", "other.csv", "--code", code, "--max-delta=0.2", "--site"]
    assert main([*other, "Graz"]) == status
    assert main([*other, "Lyon"]) == main([*other, "Graz", "--state", "chosen"]) == 0


def test_a_deleted_directory_is_created_again_only_if_the_user_names_it(code, refusal, capsys):
    assert main([*JOIN, "--code", code]) == 0
    shutil.rmtree("patients.csv.site")
    capsys.readouterr()
    assert "which is gone" in refusal(*JOIN, "--code", code)
    assert main([*JOIN, "--code", code, "--state", "patients.csv.site"]) == 0


def test_a_user_without_a_state_directory_takes_part_with_a_warning(code, monkeypatch, capsys):
    monkeypatch.setenv("XDG_STATE_HOME", str(Path("patients.csv").absolute()))
    assert main([*JOIN, "--code", code]) == 0
    assert "If you rename the table, give --state patients.csv.site" in capsys.readouterr().err


def test_a_forged_invitation_is_refused_and_its_code_is_not_shown(code, refusal):
    forged = codes.code_of(new_invitation("outsider").digest)
    line = refusal(*JOIN, "--code", code)
    assert "forged" in line
    assert forged not in line


def test_a_changed_invitation_is_refused(code, refusal):
    Path("heart.invite").write_text("epsilon = 9\n" + Path("heart.invite").read_text())
    assert "was changed" in refusal(*JOIN, "--code", code)


@pytest.mark.parametrize("content", [b"", b"\xff", b"[" * 600_000, b'\nsignature = "00"'], ids=len)
def test_other_files_are_no_invitation(code, refusal, content):
    Path("heart.invite").write_bytes(content)
    assert "INVITATION: " in refusal(*JOIN)


def test_an_invitation_of_another_protocol_is_refused(code, refusal, monkeypatch):
    monkeypatch.setattr(invitation, "PROTOCOL", 0)
    assert "protocol 3 given" in refusal(*JOIN)


@pytest.mark.parametrize(
    ("table", "why"),
    [
        ("age,diagnosis\n730,yes", "line 2: 'age' is 730; the study needs 0 to 120 years"),
        ("age,diagnosis\n,yes", "'age' is empty"),
        ("age,diagnosis\nold,yes", "'old'"),
        ("age,diagnosis\n50,secret", "must be one of no, yes"),
        ("age,outcome\n50,yes", "'diagnosis'"),
        ("years,diagnosis\n50,yes", "no column 'age'"),
        ("age,diagnosis\n50,yes\n51,no", "2 rows given"),
    ],
)
@pytest.mark.usefixtures("on_screen")
def test_a_table_that_does_not_fit_is_refused(code, refusal, table, why):
    Path("patients.csv").write_text(table)
    line = refusal(*JOIN, "--code", code)
    assert why in line
    assert "secret" not in line


@pytest.mark.parametrize("limit", ["--max-epsilon=0.9", "--max-local-epsilon=1.1", "--max-colluder-epsilon=1.1"])
def test_a_site_refuses_a_study_above_its_limit(code, limit):
    assert main([*JOIN, "--code", code, limit]) == 5


@pytest.mark.medium
@pytest.mark.parametrize("limit", ["--max-epsilon=2", "--max-epsilon=inf"])
def test_a_site_without_a_limit_refuses_an_epsilon_above_1(code, capsys, limit):
    join = [*JOIN, "--code", codes.code_of(new_invitation(epsilon=2.0).digest)]
    assert main(join) == main([*join, "--max-local-epsilon=9"]) == 5
    assert "this round needs at least --max-epsilon 2. Nothing" in " ".join("".join(capsys.readouterr()).split())
    assert main([*join, limit]) == 0


@pytest.mark.parametrize("limit", [[], ["--max-local-epsilon=9"]])
def test_a_site_refuses_a_large_delta_by_default_and_accepts_it_as_advised(code, capsys, limit):
    assert main([*BY_DEFAULT, "--code", code, *limit]) == 5
    assert "needs at least --max-delta 0.112. Nothing was sent" in " ".join("".join(capsys.readouterr()).split())
    assert main([*BY_DEFAULT, "--code", code, *limit, "--max-delta=0.112"]) == 0


def test_a_site_is_warned_of_a_large_delta_and_can_refuse_it(code, capsys, refusal):
    assert main([*BY_DEFAULT, "--code", code, "--max-delta=0.0025"]) == 5
    said = "".join(capsys.readouterr())
    assert "above 1/400" in said
    assert "above --max-delta 0.0025; this round needs at least --max-delta 0.112. Nothing was sent" in " ".join(
        said.split()
    )
    assert "--max-delta: 2.0 given" in refusal(*BY_DEFAULT, "--code", code, "--max-delta=2")


@pytest.mark.medium
@pytest.mark.parametrize(
    ("change", "why"),
    [
        ({"start": "{ enough = 9, least = 3 }"}, "start.enough: 9 given"),
        ({"start": "{ enough = 3, least = 2 }"}, "start.least: 2 given"),
        ({"sites": r'["A", "B", "\u001b[2J"]'}, "control characters"),
        ({"sites": '["A", "B", "a"]'}, "twice"),
        ({"label": '"age"'}, "twice"),
        ({"epsilon": "nan"}, "epsilon: nan given"),
        ({"last_day": "2001-01-01"}, "has passed"),
        ({"phase_seconds": "1.5"}, "phase_seconds: 1.5 given; 1.6 or more"),
        ({"phase_seconds": "0.5"}, "phase_seconds: 0.5 given; 1.6 or more"),
        ({"added": "{ protocol = 1 }"}, "unknown field `added`"),
        ({"colour": "1"}, "unknown field `colour`"),
        ({"networks": '["lan"]'}, "networks: 'lan' given"),
        ({"relays": '[{ address = "http://localhost:1", id = "relay.key", run_by = "x" }]'}, "NAME.id"),
    ],
)
def test_an_impossible_study_is_refused(refusal, change, why):
    assert why in refusal("invite", str(write_description(**change)), "--key", "office.key", "--out", "heart.invite")


def test_invite_warns_of_a_large_delta_and_of_one_cluster(capsys):
    def warnings(out, **changes):
        assert main(["invite", str(write_description(max_rows=4, **changes)), "--key", "office.key", "--out", out]) == 0
        return capsys.readouterr().err.splitlines()

    delta, cluster = warnings("poor.invite")
    assert "delta is 1/9" in delta
    assert "clusters.minimum_size = 20" in delta
    assert "one cluster" in cluster
    Path("public.csv").write_text("age,ward\n20,A\n21,A\n80,B\n81,B\n")
    [about_effects] = warnings("good.invite", clusters='{ count = 2, table = "public.csv", minimum_size = 20 }')
    assert about_effects.startswith("note: this round is unlikely to estimate any effect")  # a site has only four rows


def test_each_role_needs_its_own_key(code, refusal):
    assert "separate party" in refusal("invite", "heart.toml", "--key", "learner.key", "--out", "other.invite")
    for command in (["admit", code], ["relay"], ["learner", "--out", "heart"]):
        assert "--key: 'outsider.key' given" in refusal(*command, "heart.invite", "--key", "outsider.key")


def test_the_learner_listens_at_the_invitations_address_unless_another_is_given(monkeypatch):
    places, own = [], new_invitation().study.learner.place()
    monkeypatch.setattr(
        "p2p_labeldp.cli.optional.study_learner.run", lambda _, at, **__: places.append(at[:2]) or Ending(Exit.FREE, "")
    )
    for listen in ([], ["--listen", "127.0.0.1:7800"]):
        assert main(["learner", "heart.invite", "--key", "learner.key", "--out", "heart", *listen]) == 3
    assert places == [own, ("127.0.0.1", 7800)]


def test_doctor_names_the_services_that_do_not_answer(code, capsys):
    assert main(["doctor", "heart.invite"]) == 1
    assert capsys.readouterr().out.count("nothing listens there") == 2


def test_text_of_other_parties_cannot_control_the_terminal(capsys):
    Lines().say("a\x1b]0;b\nc")
    assert capsys.readouterr().err == "a?]0;b?c\n"


def test_keygen_syncs_key_and_folder_before_it_prints_the_id(monkeypatch, capsys):
    synced = {}
    monkeypatch.setattr(os, "fsync", lambda file: synced.update({os.fstat(file).st_ino: capsys.readouterr().out}))
    assert main(["keygen", "new.key"]) == 0
    flushed = ["new.key"] if WINDOWS else ["new.key", "."]  # Windows cannot open a folder
    assert synced == {os.stat(name).st_ino: "" for name in flushed}


def test_a_terminal_gets_the_lines_of_a_site_in_its_own_width(code, monkeypatch, capsys):
    monkeypatch.setattr("p2p_labeldp.reports.terminal.layout.is_terminal", lambda _file: True)
    monkeypatch.setattr("sys.stdin", io.StringIO(code))
    monkeypatch.setenv("COLUMNS", "80")
    assert main([*BY_DEFAULT, "--max-delta=0.0025"]) == 5
    shown = re.sub(r"\x1b\[[\d;]*m", "", "\n".join(capsys.readouterr()))
    assert [line for line in shown.splitlines() if len(line) > 80] == []
