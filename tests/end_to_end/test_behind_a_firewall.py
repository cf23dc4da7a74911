"""A round of real processes whose peers can accept no connection, and can reach only a proxy.

    peers  --HTTPS_PROXY-->  proxy  --TLS-->  nginx  -->  learner on loopback

Each of the three hosts is a network namespace. The peers trust nginx through ``SSL_CERT_FILE``, which replaces the
system's authorities. No step has a deadline that a busy computer could miss.
"""

import json
import os
import shutil
import subprocess
import time
from contextlib import ExitStack
from pathlib import Path

import pytest
from support.commands.forked import PATIENCE
from support.network import tunnels
from support.network.certificates import certified
from support.network.hosts import Hosts, why_not
from support.network.reverse_proxy import nginx_command

from p2p_labeldp.cli import main

pytestmark = [pytest.mark.processes, pytest.mark.slow]

SETTINGS = Path(__file__).parents[2] / "configs/deploy/nginx.conf"
SERVER, PROXY, HOME = range(3)
NAMES = "alice", "bob", "carol"
COMMAND = """
import sys
from p2p_labeldp.cli import main
from p2p_labeldp.network import visits
visits.FIRST_ANSWER_SECONDS = visits.MAX_VISIT_SECONDS = 900.0
sys.exit(main(sys.argv[1:]))
"""
CONNECTS = "import socket, sys; sys.exit(socket.socket().connect_ex((sys.argv[1], int(sys.argv[2]))) != 0)"


@pytest.fixture
def hosts():
    for program in ("nginx", "iptables"):
        if shutil.which(program) is None:
            pytest.skip(f"needs {program}")
    if (why := why_not()) is not None:
        pytest.skip(why)
    with Hosts(3) as made:
        for rule in ("INPUT", f"OUTPUT ! -d {made.address(PROXY)}"):
            firewall = f"iptables --wait -A {rule} -p tcp --syn -j REJECT --reject-with tcp-reset".split()
            if subprocess.run([*on(made, HOME), *firewall], capture_output=True, check=False).returncode:
                pytest.skip("iptables cannot filter in a network namespace here")
        yield made


def on(hosts, index):
    return ["ip", "netns", "exec", hosts.name(index)]


def connects(hosts, source, address, port):
    probe = hosts.command(source, "-I", "-S", "-c", CONNECTS, address, str(port))
    return subprocess.run(probe, timeout=PATIENCE, check=False).returncode == 0


def wait_for_port(hosts, index, address, port, *, process):
    while not connects(hosts, index, address, port):
        assert process.poll() is None
        time.sleep(0.3)


def test_all_report_through_a_proxy_and_nginx_and_a_receipt_is_accepted(hosts, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    Path("features.csv").write_text("age,fever\n30,36.5\n45,37.5\n61,38.5\n")
    for number, name in enumerate(NAMES):
        Path(f"{name}.json").write_text(json.dumps({"features": [40 + number, 37.0], "label": "yes"}))
        assert main(["keygen", f"{name}.key"]) == 0
    assert main(["keygen", "learner.key"]) == 0
    learner_id, (server, proxy, home) = capsys.readouterr().out.split()[-1], map(hosts.address, range(3))
    certificate, key = certified(tmp_path, host=server)
    with_tls = f"listen {server}:443 ssl; ssl_certificate {certificate}; ssl_certificate_key {key};"
    settings = SETTINGS.read_text().replace("listen 192.0.2.7:7800;", with_tls)
    environment = {name: value for name, value in os.environ.items() if not name.lower().endswith("_proxy")}
    environment |= {"HTTPS_PROXY": f"http://{proxy}:3128", "SSL_CERT_FILE": certificate, "OPENBLAS_NUM_THREADS": "1"}
    with ExitStack() as running:

        def start(command):
            process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env=environment)
            running.callback(running.enter_context(process).kill)
            return process

        def peer(name, *options):
            own = f"peer {name}.json --key {name}.key --classes no,yes --max-epsilon 1 --json"
            arguments = *own.split(), "--learner", f"{learner_id}@https://{server}", *options
            return start(hosts.command(HOME, "-c", COMMAND, *arguments))

        def printed(process):
            return json.loads(process.communicate(timeout=PATIENCE)[0])

        options = (
            "learner features.csv --classes no,yes --epsilon 1 --clusters 1 --key learner.key --out results --json"
            " --listen 127.0.0.1:7800 --set clusters.minimum_size=3 --set exchange.quorum=3 --set exchange.mail=3600"
        )
        learner = start(hosts.command(SERVER, "-c", COMMAND, *options.split()))
        nginx = start([*on(hosts, SERVER), *nginx_command(settings, tmp_path)])
        for index in (PROXY, HOME):  # the second one only gives the firewall an open port to protect
            listener = start(hosts.command(index, "-I", tunnels.__file__, hosts.address(index), "3128"))
            assert listener.stdout.readline() == "ready\n"
        wait_for_port(hosts, PROXY, server, 443, process=nginx)
        wait_for_port(hosts, SERVER, "127.0.0.1", 7800, process=learner)
        assert not connects(hosts, SERVER, home, 3128)
        assert not connects(hosts, HOME, server, 443)

        visit = peer("alice", "--once")
        last = printed(visit)
        statuses, staying = [visit.returncode], [peer(name) for name in NAMES[1:]]
        while statuses[-1] in (6, 7):
            assert all(one.poll() in (None, 0) for one in staying)
            time.sleep(2)
            last = printed(visit := peer("alice", "--once"))
            statuses.append(visit.returncode)
        assert (statuses[0], statuses[-1]) == (6, 0)
        assert [one["outcome"] for one in (last, *map(printed, staying))] == ["reported"] * 3
        assert printed(learner)["outcomes"] == {"reported": 3}
    assert main(["verify", "results/guarantee.json", "--learner-key", learner_id, "--receipt", "alice.key.state"]) == 0
    [line] = [line for line in capsys.readouterr().out.splitlines() if "own receipt" in line]
    assert "ok" in line.split()
