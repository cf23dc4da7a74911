"""The changelog names every released name that no longer works."""

from pathlib import Path

CHANGELOG = (Path(__file__).parents[2] / "CHANGELOG.md").read_text(encoding="utf-8")
RELEASES = {part.partition("\n")[0]: part for part in CHANGELOG.split("\n## ")[1:]}

LOST_IN_0_2_0 = [
    "head",
    "connection.Connection(judge)",
    "connection.Connection.answered",
    "connection.FLUSHED_BYTES",
    "connection.Judge",
    "connection.Request",
    "connection.Response",
    "connection.http_date",
    "profile.plain_length",
    "server.HttpServer.answer",
    "server.HttpServer.charge",
    "server.HttpServer.hold",
    "server.HttpServer.length_of",
    "server.HttpServer.refusal",
    "server.HttpServer.release",
    "server.HttpServer.welcome",
    "server.HttpServer.whole",
]
"""The 17 names in ``p2p_labeldp.network.http`` that were removed with the project's own HTTP parser."""


def test_every_lost_name_stands_in_full_under_the_release_that_lost_it():
    missing = [name for name in LOST_IN_0_2_0 if f"`p2p_labeldp.network.http.{name}`" not in RELEASES["0.2.0"]]
    assert missing == []
