"""A restarted site checks every option as its first start did, and keeps its round if one does not fit."""

from pathlib import Path

import pytest
from support import public_names
from support.inputs import limit_cases
from support.rounds import five_sites

from p2p_labeldp.cli import main
from p2p_labeldp.network.exits import Exit
from p2p_labeldp.optional.sites import codes, site_state
from p2p_labeldp.optional.sites.endings import Ending

CONFLICTS = {
    "INVITATION": ({"INVITATION": "other.invite"}, "may be spent. First run `join` with the invitation of that study"),
    "TABLE": ({"TABLE": "other.csv"}, "the rows have changed"),
    "--code": ({"--code": "AAAA-AAAA-AAAA"}, "--code"),
    "--listen": ({"--listen": "127.0.0.1:1"}, "the other sites of the unfinished round call 127.0.0.1:"),
    "--max-epsilon": ({"--max-epsilon": "0.5"}, "unfinished round is kept"),
    "--max-local-epsilon": ({"--max-local-epsilon": "0.5"}, "unfinished round is kept"),
    "--max-colluder-epsilon": ({"--max-colluder-epsilon": "0.5"}, "unfinished round is kept"),
    "--max-delta": ({"--max-delta": "0.000001"}, "unfinished round is kept"),
}
WITH_A_TEST_OF_ITS_OWN = {"--site"}
FURTHER_LIMITS = limit_cases.conflicting_options("studies", besides={*CONFLICTS, *WITH_A_TEST_OF_ITS_OWN})
CONFLICTS |= {option: (changes, "unfinished round is kept") for option, changes in FURTHER_LIMITS.items()}
OF_THE_TABLE = {"--sheet", "--separator", "--decimal", "--encoding", "--leave-out", "--keep"}  # their rows are compared
OF_ANOTHER_SITE = {"--state"}  # another directory has another key
FREE_TO_CHANGE = {"--bind", "--json"}


def in_a_round(monkeypatch, **changes):
    """Stops three sites of a study without a relay as Graz enters its round. Returns a function that runs `join`."""
    study = five_sites.LocalStudy(start=five_sites.START_WITH_THREE, relays="[]", **changes)

    @five_sites.on_own_clock
    async def enter():
        study.start("learner", *five_sites.THREE)
        for name in five_sites.THREE:
            await study.admit(name)
        await study.tasks["Graz"]

    async def stop(_site):
        raise OSError("stopped")

    async def take_part(*_arguments, **_options):
        return Ending(Exit.REPORTED, "reported")

    monkeypatch.setattr("p2p_labeldp.optional.sites.site_host.SiteHost.run", stop)
    enter()
    assert site_state.progress_in(Path("Graz")).opening is not None
    monkeypatch.setattr("p2p_labeldp.optional.sites.site.take_part", take_part)
    Path("own.csv").write_text("age,diagnosis\n50,yes\n")
    Path("other.csv").write_text("age,diagnosis\n50,no\n")
    first = {"INVITATION": "heart.invite", "TABLE": "own.csv", "--site": "Graz", "--state": "Graz"}
    first["--max-delta"] = "0.2"  # for clusters of three
    first["--listen"] = f"{five_sites.HOST}:{study.places['Graz'].port}"

    def join(changes):
        given = first | changes
        files = given.pop("INVITATION"), given.pop("TABLE")
        return main(["join", *files, *(word for pair in given.items() for word in pair)])

    return join


def test_every_option_of_join_is_considered():
    options = {line.split()[-1] for line in public_names.options() if line.startswith("p2p-labeldp join ")}
    considered = {*CONFLICTS, *WITH_A_TEST_OF_ITS_OWN, *OF_THE_TABLE, *OF_ANOTHER_SITE, *FREE_TO_CHANGE}
    assert options | {"INVITATION", "TABLE"} == considered


@pytest.mark.slow
def test_a_site_goes_on_with_an_added_encoding(monkeypatch, capsys):
    join = in_a_round(monkeypatch)
    assert join({}) == 0
    Path("own.csv").write_text(Path("own.csv").read_text(), encoding="utf-16")
    assert (join({}), "--encoding: line 1 " in capsys.readouterr().err) == (2, True)
    assert join({"--encoding": "utf-16"}) == 0


@pytest.mark.slow
def test_a_site_that_began_without_a_limit_goes_on_only_if_a_label_is_spent(monkeypatch, capsys):
    join = in_a_round(monkeypatch, epsilon=2.0)
    assert join({}) == Exit.REFUSED
    assert "unfinished round is kept" in "".join(capsys.readouterr())
    monkeypatch.setattr(site_state.SiteRow, "rounds", lambda _row: {"its round"})
    assert join({}) == 0
    assert join({"--max-epsilon": "1"}) == Exit.REFUSED


@pytest.mark.slow
def test_a_site_keeps_its_round_if_an_option_does_not_fit(monkeypatch, capsys):
    join, before = in_a_round(monkeypatch), Path("Graz/progress.json").read_bytes()
    invitation = Path("heart.invite").read_bytes()
    other = five_sites.new_invitation(title='"Another"')
    Path("heart.invite").rename("other.invite")
    Path("heart.invite").write_bytes(invitation)
    for option, (changes, text) in CONFLICTS.items():
        capsys.readouterr()
        code = {"--code": codes.code_of(other.digest)} if option == "INVITATION" else {}
        assert join(changes | code) in (2, Exit.REFUSED), option
        assert text in "".join(capsys.readouterr()), option
        assert Path("Graz/progress.json").read_bytes() == before, option
    assert join({"--max-epsilon": "1", "--bind": "127.0.0.1"}) == 0
    assert join({"--site": "Turin"}) == 0
    assert "warning: --site 'Turin' has no effect" in "".join(capsys.readouterr())
