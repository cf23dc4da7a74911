"""What ``peer --once`` and ``shard --once`` print, and their exit statuses. The learner runs in another thread."""

import asyncio
import json
import re
import ssl
import threading
from contextlib import contextmanager
from pathlib import Path
from queue import Queue

import pytest

from p2p_labeldp import open_round
from p2p_labeldp.cli import main
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.network import options, visits

ROWS = [[0.0], [1.0], [2.0]]
AGAIN = r"The round goes on: run this command again by \d{4}-\d\d-\d\d \d\d:\d\d UTC\. "


@pytest.fixture(autouse=True)
def _own_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(visits, "FIRST_ANSWER_SECONDS", 300.0)  # the computer can be busy
    monkeypatch.setattr(visits, "LONGEST_SECONDS", 300.0)
    for name in ("http_proxy", "HTTP_PROXY"):
        monkeypatch.delenv(name, raising=False)


@contextmanager
def learner():
    addresses, done = Queue(), threading.Event()

    async def serve():
        settings = {"clusters.minimum_size": 3, "exchange.mail": 3600}
        given = {"classes": ["no", "yes"], "epsilon": 1.0, "listen": "127.0.0.1:0", "peers": 3, "settings": settings}
        async with open_round(ROWS, clusters=1, **given) as opened:
            addresses.put(opened.address)
            await asyncio.to_thread(done.wait)

    thread = threading.Thread(target=asyncio.run, args=(serve(),))
    thread.start()
    try:
        yield addresses.get(timeout=300)
    finally:
        done.set()
        thread.join()


@pytest.mark.slow
def test_the_status_and_the_last_line_of_each_visit_say_what_to_do(capsys):
    seen = []
    for number, row in enumerate(ROWS):
        Path(f"{number}.json").write_text(json.dumps({"features": row, "label": "yes"}))
        main(["keygen", f"{number}.key"])
    with learner() as address:
        for number in [0, 1, 2] * 6:
            if (number, 0) not in [(one[0], one[1]) for one in seen]:
                capsys.readouterr()
                own = f"peer {number}.json --key {number}.key --classes no,yes --learner {address} --max-epsilon 1"
                seen.append((number, main([*own.split(), "--once", "--json"]), capsys.readouterr()))
    statuses, printed = zip(*((status, output) for number, status, output in seen if number == 0), strict=True)
    assert statuses == (6, *[7] * (len(statuses) - 2), 0)
    assert re.search(AGAIN + "Label free so far\n$", printed[0].err)
    assert re.search(AGAIN + "Label spent: it counts as released\n$", printed[1].err)
    assert "The learner carries the encrypted calls between this peer and 2 of the other 2 members" in printed[1].err
    assert "cannot check by gossip" in printed[-1].err
    second, last = json.loads(printed[1].out), json.loads(printed[-1].out)
    assert (second["outcome"], second["spent"], second["return_by"][-1]) == ("waiting", True, "Z")
    assert set(last) == {"peer", "outcome", "reason"}


@pytest.mark.slow
def test_a_shard_without_ports_visits_for_all_its_peers(capsys):
    members = [
        {"key": f"{n + 1:02}" * 32, "port": 0, "example": {"features": row, "label": "no"}}
        for n, row in enumerate(ROWS)
    ]
    with learner() as address:
        Path("shard.json").write_text(
            json.dumps({"learner": address, "classes": ["no", "yes"], "host": "", "peers": members})
        )
        statuses = []
        while len(statuses) < 7 and 0 not in statuses:
            statuses.append(main(["shard", "shard.json", "--state", "state", "--once"]))
    assert statuses[0] in (6, 7)
    assert statuses[-1] == 0
    assert capsys.readouterr().out.splitlines()[-3:] == ["reported"] * 3


@pytest.mark.parametrize(
    ("place", "expected"),
    [
        ("learner.example:7400", ("learner.example", 7400, False)),
        ("https://learner.example", ("learner.example", 443, True)),
        ("https://learner.example:8443/", ("learner.example", 8443, True)),
        ("https://[::1]", ("::1", 443, True)),
    ],
)
def test_the_address_of_a_learner_can_ask_for_tls(place, expected):
    address, is_secure = options.learner_of(f"{'0' * 64}@{place}", "--learner")
    assert (address.host, address.port, is_secure) == expected


def test_only_a_peer_without_a_port_can_use_tls_without_a_certificate():
    client = options.peer_tls_of(None, None, None, has_port=False, is_secure=True).client
    assert (client.verify_mode, client.check_hostname) == (ssl.CERT_REQUIRED, True)
    assert options.peer_tls_of(None, None, None, has_port=False, is_secure=False) is None
    with pytest.raises(ConfigurationError, match=r"^--tls-certificate: missing"):
        options.peer_tls_of(None, None, None, has_port=True, is_secure=True)
