"""Ways in which a learner arranges which members answer a peer, each as a simulated round with its control.

In every arrangement all other members refuse or miss the label request of one peer, and that peer answers itself.
Without probes it reports whenever it selected itself, so the report holds its own flipped label. With probes it never
reports.
"""

import pytest
from support import depth
from support.rounds.faulty_peers import Scene, only_the_label_request

from p2p_labeldp import randomness
from p2p_labeldp.engines.phase_lengths import phases
from p2p_labeldp.engines.virtual import VirtualNetwork, play
from p2p_labeldp.events import Outcome
from p2p_labeldp.legacy import probes
from p2p_labeldp.mechanisms.resampling import mate_index
from p2p_labeldp.protocol.messages import Ask, GetRoster, Probe, Refusal

SIZE = 12
PEER = 0
EXCHANGE_SECONDS = 8.0  # of the fixture's rounds
OWN = [
    seed for seed in range(200) if mate_index(randomness.word(seed, randomness.Stream.LABELS, PEER, 1), SIZE) == PEER
]
"""Seeds with which the peer selects itself."""


class WrongClock:
    """A peer whose round clock is ``seconds`` ahead: the learner told it another age of the round."""

    def __init__(self, machine, seconds):
        self._machine, self._seconds = machine, seconds

    def __getattr__(self, name):
        return getattr(self._machine, name)

    def start(self, now):
        self._machine.start(now + self._seconds)

    def receive(self, message, sender, now):
        return self._machine.receive(message, sender, now + self._seconds)

    def answered(self, send_id, reply, now):
        self._machine.answered(send_id, reply, now + self._seconds)

    def failed(self, send_id, reason, now):
        self._machine.failed(send_id, reason, now + self._seconds)

    def wake(self, now):
        self._machine.wake(now + self._seconds)

    def wake_at(self):
        at = self._machine.wake_at()
        return None if at is None else at - self._seconds + 1e-7


def wrong_clock(seconds, *ordinals):
    return lambda ordinal, machine: WrongClock(machine, seconds) if ordinal in ordinals else None


def honest(study):
    """Nothing is arranged."""
    return Scene(study)


def clock_set_back(study):
    """The peer asks when all others have closed the exchange."""
    return Scene(study, change_peer=wrong_clock(-EXCHANGE_SECONDS / 2, PEER), joins={PEER: EXCHANGE_SECONDS / 2 + 0.1})


def others_ahead(study):
    """The learner gives all other peers a higher age of the round, so their exchange is over when the peer asks."""
    return Scene(study, change_peer=wrong_clock(EXCHANGE_SECONDS / 2, *range(1, SIZE)))


def cut_off(study):
    """Label requests and probes between the peer and the others never arrive.

    The learner has three ways to cause this. It can fill the other members' connections, use up their request rate, or
    sign an exchange phase that is too short for the peer's slow link.
    """

    def tamper(machine, message, sender, reply):
        crosses = (sender == scene.ids[PEER]) != (machine.peer_id == scene.ids[PEER])
        return None if isinstance(message, Ask | Probe) and crosses else reply

    scene = Scene(study, tamper=tamper)
    return scene


def rosters_late(study):
    """The others get their roster late, and the clock of the peer is ahead: its exchange ends before theirs begins."""

    def tamper(machine, message, sender, reply):
        late = isinstance(message, GetRoster) and sender != scene.ids[PEER] and scene.network.now < 22.0
        return Refusal("not_yet", retry=True) if late else reply

    ahead = wrong_clock(3.0, PEER)
    scene = Scene(study, tamper=tamper, change_peer=ahead)
    return scene


ARRANGEMENTS = [clock_set_back, others_ahead, cut_off, rosters_late]


def reports(scene):
    """Whether the peer reported."""
    return scene.play().ends()[PEER][0] is Outcome.REPORTED


def a_study(round_of, seed):
    return round_of(seed=seed, sizes=(SIZE,), tolerated_loss=0.2)  # the others go on without the peer


@pytest.fixture
def no_probes(monkeypatch):
    """The defence switched off."""
    monkeypatch.setattr(probes, "draw", only_the_label_request)


@pytest.mark.slow
@pytest.mark.parametrize("arrangement", ARRANGEMENTS)
def test_a_peer_that_reaches_only_itself_does_not_report_its_own_label(round_of, arrangement):
    for seed in OWN[:3]:
        assert not reports(arrangement(a_study(round_of, seed)))


@pytest.mark.slow
@pytest.mark.parametrize("arrangement", ARRANGEMENTS)
def test_without_probes_it_reports_its_own_label_and_no_other(round_of, arrangement, no_probes):
    """The control: each arrangement works."""
    assert any(reports(arrangement(a_study(round_of, seed))) for seed in OWN[:3])
    others = [seed for seed in range(20) if seed not in OWN]
    assert not any(reports(arrangement(a_study(round_of, seed))) for seed in others[:3])


@pytest.mark.medium
def test_in_an_honest_round_the_peer_reports_with_any_selected_member(round_of):
    for seed in (*OWN[:2], *range(3)):
        assert set(honest(a_study(round_of, seed)).play().ends().values()) == {(Outcome.REPORTED, None)}


@pytest.mark.slow
@pytest.mark.parametrize("quorum", [0, 20])
def test_all_report_although_one_peer_needs_600_ms_for_each_reply(round_of, monkeypatch, quorum):
    """The peer's link is slow in both directions. The phases have their default lengths."""
    reply, pace, slow = VirtualNetwork._reply, phases(peers=20, engine="processes", cores=2), []

    def delayed(network, process, request, message, clock, way_back):
        if PEER in (process.machine.name, network._processes[request.sender].machine.name):
            slow.append(request)
            way_back += 0.6
        reply(network, process, request, message, clock, way_back)

    monkeypatch.setattr(VirtualNetwork, "_reply", delayed)
    parameters = {"deadlines": pace.deadlines(), "gossip_period": pace.gossip_period, "quorum": quorum}
    for seed in depth.choose(usual=range(3), full=range(30)):
        assert len(play(round_of(seed=seed, sizes=(20,), **parameters)).collected.reports) == 20, seed
    assert slow
