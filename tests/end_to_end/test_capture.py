"""A capture of all traffic of a round contains no unsealed label, no unflipped label outside its peer, and none that
another peer can read.

The capture has every byte that the processes send or receive, recorded at the system calls (``tapped.py``). The tests
decode every message as a peer would, and try to open every sealed label with every peer's keys. As a control, the same
search finds all labels in rounds without one of the defences. All tests run under each rule.
"""

import dataclasses
import re
import subprocess
import threading
from collections import Counter, defaultdict
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from types import SimpleNamespace

import msgspec
import pytest

from p2p_labeldp import events, randomness
from p2p_labeldp.crypto.identity import peer_id
from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.engines import population
from p2p_labeldp.engines.processes import launcher
from p2p_labeldp.errors import ProtocolError
from p2p_labeldp.events import SHORT_ID, Accepted, Asked, Exchanged, Flipped
from p2p_labeldp.protocol import report, wire
from p2p_labeldp.protocol.messages import Answer, Ask, Call, CallReply, Report
from p2p_labeldp.protocol.peer.channel import Channel
from p2p_labeldp.protocol.report import answer_info
from p2p_labeldp.runtime.processes import round_processes

pytestmark = [pytest.mark.processes, pytest.mark.slow]

SIZES = (5, 9)
FLIP = 0.3
DEFENCES_OFF = ("sealing_off", "sealed_for_the_asker", "unflipped")
TAPPED = Path(__file__).parents[1] / "support" / "commands" / "tapped.py"


@dataclasses.dataclass
class Connection:
    """Data that one process sent and received on one connection."""

    since: float
    out: bytes = b""
    into: bytes = b""


@dataclasses.dataclass
class Message:
    """A request and its reply."""

    sender: bytes
    receiver: bytes
    asked: bytes
    replied: bytes


@dataclasses.dataclass
class Capture:
    """Traffic of all processes of one round."""

    study: object
    played: object
    connections: dict  # (here, there) -> those of the process that has the address `here`, the earliest first
    pipes: list  # events that the peers sent to the launcher
    secrets: list  # of the learner: its own and the round's

    def __post_init__(self):
        self.rings = [Keys(randomness.replay(self.study.seed, i).identity()) for i in range(len(self.study))]
        self.ordinals = {ring.peer_id: i for i, ring in enumerate(self.rings)}
        self.round_key = Keys(self.secrets[-1])

    def name_of(self, peer_id):
        return self.ordinals.get(peer_id, "learner")

    def messages(self):
        found = []
        for connection in (one for several in self.connections.values() for one in several):
            replies = halves(connection.into)
            for head, body in halves(connection.out) if connection.out.startswith(b"POST") else ():
                key = bytes.fromhex(re.search(rb'keyid="([0-9a-f]{64})"', head)[1].decode())
                to = bytes.fromhex(re.search(rb"p2p-recipient: ([0-9a-f]{64})", head)[1].decode())
                found.append(Message(peer_id(key), to, body, next(replies, (b"", b""))[1]))
        return found

    def calls(self):
        """Yields each answered call: the caller, the called member, the call and its reply."""
        for message in self.messages():
            call, reply = decoded(message.asked), decoded(message.replied)
            if isinstance(call, Ask | Call) and isinstance(reply, Answer | CallReply):
                yield self.ordinals[message.sender], self.ordinals[message.receiver], call, reply

    def answers(self, *, wanted=True):
        """Yields caller, called member, the context of the box and the box, as the caller sees it, for each answer
        whose label is ``wanted``, or for each other one."""
        round_id = next(self.reports())[1].round_id
        for asker, member, call, reply in self.calls():
            is_wanted, sealed_label = True, as_sent(reply)
            if isinstance(call, Call):
                roster = SimpleNamespace(digest=call.roster, roster=SimpleNamespace(round_id=round_id))
                is_wanted = self._channel(member, asker, roster).open_call(call) == b"\1"
                sealed_label = self._channel(asker, member, roster).open_reply(reply)
            if is_wanted == wanted:
                yield asker, member, answer_info(round_id, call.roster, self.rings[asker].peer_id), sealed_label

    def _channel(self, own, other, roster):
        theirs = self.rings[other]
        return Channel(keys=self.rings[own], roster=roster, other=theirs.peer_id, public=theirs.sealing_public)

    def reports(self):
        for message in self.messages():
            if isinstance(sent := decoded(message.asked), Report):
                yield self.ordinals[message.sender], sent


def halves(data):
    """Yields header and body of each HTTP message on a connection. The body of an incomplete message is empty."""
    while data:
        head, _, data = data.partition(b"\r\n\r\n")
        found = re.search(rb"(?i)content-length: (\d+)", head)
        length = len(data) + 1 if found is None else int(found[1])
        yield head, data[:length] if length <= len(data) else b""
        data = data[length:]


def as_sent(reply):
    """Returns the bytes of the sealed label in a reply under either rule, as they cross the network."""
    return reply.sealed_label if isinstance(reply, CallReply) else reply.box


def decoded(body):
    try:
        return wire.decode(body)
    except ProtocolError:
        return None  # a refusal in words


TAP = threading.local()  # directory and sabotage of the round that a thread runs


class Tapped(subprocess.Popen):
    """Starts a module of the network and records its traffic."""

    def __init__(self, command, **options):
        python, dash_m, module, *arguments = command
        assert dash_m == "-m"
        directory, sabotage = TAP.round
        super().__init__(
            [python, str(TAPPED), str(directory), sabotage, module.removeprefix("p2p_labeldp."), *arguments], **options
        )


def read(directory):
    """Returns all connections, the events of the peers, and the learner's secrets in the order of their creation."""
    connections, pipes, secrets = defaultdict(list), [], []
    for file in directory.iterdir():
        data, lines, keys, own = file.read_bytes(), [], [], {}
        while data:
            length = int.from_bytes(data[:4], "big")
            kind, since, here, there, way, content = msgspec.msgpack.decode(data[4 : 4 + length])
            data = data[4 + length :]
            if kind == "socket":
                one = own.setdefault((tuple(here), tuple(there), since), Connection(since))
                if way == "out":
                    one.out += content
                else:
                    one.into += content
            elif kind == "pipe":
                lines.append(content)
            else:
                keys.append(content)
        secrets += keys
        pipes += [] if keys else lines
        for (here, there, _), one in own.items():
            connections[here, there].append(one)
    for several in connections.values():
        several.sort(key=lambda one: one.since)
    return dict(connections), pipes, secrets


@pytest.fixture(scope="module", params=["malicious", "curious", None])
def captures(request, round_of, tmp_path_factory):
    run = round_of(seed=8, sizes=SIZES, flip_probability=FLIP, adversary=request.param)
    run = dataclasses.replace(run, simulated_clock=True)
    place = tmp_path_factory.mktemp("taps")

    def play(name):
        (place / name).mkdir()
        TAP.round = place / name, name
        return name, Capture(run, launcher.play(run), *read(place / name))

    rounds = ("nothing", *DEFENCES_OFF)
    with pytest.MonkeyPatch.context() as patch, ThreadPoolExecutor(len(rounds)) as pool:
        patch.setattr(
            round_processes,
            "subprocess",
            SimpleNamespace(Popen=Tapped, PIPE=subprocess.PIPE, DEVNULL=subprocess.DEVNULL),
        )
        return dict(pool.map(play, rounds))


# -- the search -----------------------------------------------------------------------------------------------------


def label_in(sealed_label, ring, info):
    """Returns the label in sealed data, which is not sealed at all or for this key; None if it can't be read."""
    try:
        opened = [sealed_label, ring.open(sealed_label, info=info)]
    except ProtocolError:
        opened = [sealed_label]
    return next((content[0] for content in opened if len(content) == 1 and content[0] < 2), None)


def labels_found(capture, rings):
    """Maps requesting peers to the labels in their answers, as far as the keys ``rings``, or no keys, can open them."""
    found = {}
    for asker, _, info, sealed_label in capture.answers():
        for ring in rings:
            label = label_in(sealed_label, ring, info)
            if label is not None:
                found[asker] = label
    return found


def reports_found(capture, rings):
    """Returns the peers whose reports can be read with one of the keys, or without any."""
    found = set()
    for reporter, sent in capture.reports():
        info = report.report_info(sent.round_id, sent.roster, capture.rings[reporter].peer_id)
        for content in [sent.sealed, *opened(sent.sealed, rings, info)]:
            try:
                msgspec.msgpack.decode(content, type=report.ReportContent)
                found.add(reporter)
            except msgspec.DecodeError:
                pass
    return found


def opened(box, rings, info):
    for ring in rings:
        with suppress(ProtocolError):
            yield ring.open(box, info=info)


def flipped(study):
    clusters = Clustering.from_payload(study.terms.clustering).assign(study.features)
    return population.play(study.labels, clusters, [FLIP] * len(SIZES), seed=study.seed).flipped


def askers(capture):
    """Maps each peer that selected another member to that member. The other peers get no answer over the network."""
    return {
        event.peer: event.mate
        for event in capture.played.facts
        if isinstance(event, Asked) and event.mate != event.peer
    }


def accepted(capture):
    """Maps each of the ``askers`` to the label in its report."""
    reports = (event for event in capture.played.facts if isinstance(event, Accepted))
    return {event.peer: event.label for event in reports if event.peer in askers(capture)}


def told(capture, labels):
    """Maps each of the ``askers`` to the label of the member that it asked."""
    return {peer: int(labels[member]) for peer, member in askers(capture).items()}


# -- rounds with all defences -----------------------------------------------------------------------------------------


def test_the_capture_is_complete(captures):
    """Sender and receiver recorded the same bytes, and each event about a message has its message."""
    for capture in captures.values():
        for (here, there), several in capture.connections.items():
            for this in several:  # the other end sent all bytes that this end received
                others = capture.connections.get((there, here), ())
                assert this.into == b"" or any(other.out.startswith(this.into) for other in others)
        seen = Counter()
        for message in capture.messages():
            asked, replied = decoded(message.asked), decoded(message.replied)
            for body, content in ((message.asked, asked), (message.replied, replied)):
                assert content is None or wire.encode(content) == body  # no additional bytes
            names = capture.name_of(message.sender), message.receiver.hex()[:SHORT_ID], type(asked).__name__
            seen[(*names, len(message.asked), len(message.replied))] += 1
        told = Counter(
            (event.peer, event.to, event.about, event.sent, event.received)
            for event in capture.played.facts
            if isinstance(event, Exchanged) and event.received
        )
        assert told.total() > 10 * len(capture.study)
        assert not told - seen
        assert len(list(capture.answers())) >= len(askers(capture)) > 10


def test_no_label_is_readable_on_the_network_or_by_another_peer(captures):
    capture = captures["nothing"]
    assert sorted({asker for asker, *_ in capture.answers()}) == sorted(askers(capture))
    assert labels_found(capture, capture.rings) == {}
    assert reports_found(capture, capture.rings) == set()


def test_only_flipped_labels_leave_a_peer(captures):
    """All answers are opened with the learner's key. Each one contains the flipped label of the answering peer."""
    capture = captures["nothing"]
    labels = flipped(capture.study)
    assert labels_found(capture, [capture.round_key]) == told(capture, labels) == accepted(capture)
    assert told(capture, labels) != told(capture, capture.study.labels)
    assert reports_found(capture, [capture.round_key]) == set(range(sum(SIZES)))


def test_the_learner_can_open_no_call_of_the_agreed_pool_and_unwanted_boxes_hold_no_label(captures):
    """Under the rule of 0.2.0 the round's key opens every answer on the network, which is the control."""
    capture = captures["nothing"]
    infos = {asker: info for wanted in (True, False) for asker, _, info, _ in capture.answers(wanted=wanted)}
    readable = {
        label_in(as_sent(reply), capture.round_key, infos[asker]) is not None for asker, *_, reply in capture.calls()
    }
    assert readable == {capture.study.terms.adversary is None}
    unwanted = [
        label_in(sealed_label, capture.round_key, info) for *_, info, sealed_label in capture.answers(wanted=False)
    ]
    assert set(unwanted) == (set() if capture.study.terms.adversary is None else {0})


def test_events_for_the_launcher_contain_no_label(captures):
    for line in b"".join(captures["nothing"].pipes).splitlines():
        event = events.decode(line)
        assert not isinstance(event, Flipped | Accepted)


def test_all_sealed_labels_and_all_reports_have_the_same_length(captures):
    for capture in captures.values():
        assert len({len(as_sent(reply)) for *_, reply in capture.calls()}) == 1
        assert len({len(sent.sealed) for _, sent in capture.reports()}) == 1


# -- controls ---------------------------------------------------------------------------------------------------------


def test_without_sealing_the_same_search_finds_every_flipped_label(captures):
    capture = captures["sealing_off"]
    found = labels_found(capture, capture.rings)
    assert found == told(capture, flipped(capture.study)) == accepted(capture)
    assert len(found) == len(askers(capture))
    assert reports_found(capture, capture.rings) == set(range(sum(SIZES)))


def test_with_answers_sealed_for_the_requesting_peers_the_same_search_finds_every_flipped_label(captures):
    capture = captures["sealed_for_the_asker"]
    found = labels_found(capture, capture.rings)
    assert found == told(capture, flipped(capture.study))
    assert len(found) == len(askers(capture))
    assert accepted(capture) == {}  # the learner can't open them: an honest one would notice


def test_without_the_flip_the_same_search_finds_true_labels(captures):
    capture = captures["unflipped"]
    found = labels_found(capture, [capture.round_key])
    assert found == told(capture, capture.study.labels) == accepted(capture)
    assert found != told(capture, flipped(capture.study))
    assert labels_found(capture, capture.rings) == {}
