"""Two models of a retry storm: rounds in which every message waits in a queue, and none is lost.

    PYTHONPATH=tests python -m support.soak.retry_storms learner 16 18 20
    PYTHONPATH=tests python -m support.soak.retry_storms computer 1.5 1.9

The numbers are milliseconds for one message: at the learner, or in one queue that all parties share.

A party that repeats too early makes the queue longer, until no reply comes in time. The round is the demo's, with the
phases that it has on two cores. ``--adversary`` chooses its rule. With ``--patience 0``, the round has
fixed deadlines and no grace period.
"""

import argparse
import heapq
import itertools
import random
from functools import partial

from p2p_labeldp import config, experiment
from p2p_labeldp.engines import virtual
from p2p_labeldp.engines.interface import local_peer_setup
from p2p_labeldp.protocol.learner.context import LearnerRoundContext
from p2p_labeldp.protocol.parties import collector_for
from p2p_labeldp.runtime import retries
from p2p_labeldp.runtime.effects import Send

PHASES = {"join": 26, "exchange": 16, "closing": 22, "report": 7}
DEMO = ["network.gossip_period=2.275", *(f"exchange.deadlines.{name}={seconds}" for name, seconds in PHASES.items())]


def study(settings=DEMO, seed=0):
    return experiment.prepare(config.load("breast-cancer", settings), engine="virtual", seed=seed).study


def patient_study(seconds=86_400):
    """Returns the demo with the times of a real round."""
    return study([DEMO[0], f"exchange.patience={seconds}"])


class Storm:
    """One round in which each request and each reply takes ``seconds`` in a queue at its recipient.

    In the model ``learner`` only the learner has a queue. In the model ``computer`` all parties share one.
    """

    def __init__(self, study, model, seconds, adversary):
        self.now, self.messages = 0.0, 0
        self._model, self._seconds, self._free_at = model, seconds, 0.0
        self._rng, self._heap, self._count = random.Random(study.seed), [], itertools.count()
        self._cast = cast = virtual.cast(study)
        self._learner = cast.learner.peer_id
        context = LearnerRoundContext(
            envelope=cast.envelope, opened=cast.opened, keys=cast.learner_keys, adversary=adversary
        )
        self.collector = collector_for(cast.opened)(context, round_keys=cast.round_keys, rng=self._rng)
        self.parties, self._timers = {self._learner: self.collector}, {}
        self._call(self._learner, self.collector.start)
        for spec, ring in zip(cast.specs, cast.rings, strict=True):
            self._at(virtual.joins_at(study.seed, spec.ordinal), partial(self._fetch_manifest, spec, ring, 1))
        while self._heap and self.now < study.terms.deadlines.report + study.terms.patience + 6:
            self.now, _, action = heapq.heappop(self._heap)
            action()
        self.reports = len(self.collector.reports)

    def _at(self, when, action):
        heapq.heappush(self._heap, (when, next(self._count), action))

    def _fetch_manifest(self, spec, ring, tries):
        """Follows ``network.manifest_request.fetch_manifest``."""

        def start(reply):
            if reply is not None and ring.peer_id not in self.parties:
                self.parties[ring.peer_id] = peer = local_peer_setup(spec, ring).peer(self._cast.opened)
                self._call(ring.peer_id, peer.start)

        if ring.peer_id not in self.parties:
            pause = retries.silence(tries)
            request = local_peer_setup(spec, ring).manifest_request()
            self._request(ring.peer_id, self._learner, request, retries.timeout(pause), start)
            self._at(self.now + pause, partial(self._fetch_manifest, spec, ring, tries + 1))

    def _call(self, party, method, *given):
        """Calls a method of a party's state machine, and carries out its effects."""
        machine = self.parties[party]
        result = method(*given, self.now)
        for send in machine.effects():
            if isinstance(send, Send):
                self._request(party, send.to.peer_id, send.message, send.timeout, partial(self._hear, party, send))
        due = machine.wake_at()
        if due is not None and due != self._timers.get(party):
            self._timers[party] = due
            self._at(max(due, self.now), partial(self._call, party, machine.wake))
        return result

    def _hear(self, party, send, reply):
        machine = self.parties[party]
        if reply is None:
            self._call(party, machine.failed, send.send_id, "timeout")
        else:
            self._call(party, machine.answered, send.send_id, reply)

    def _request(self, sender, to, message, timeout, then):
        waiting = [then]

        def finish(reply):
            if waiting:
                waiting.pop()(reply)

        def handle():
            reply = self._call(to, self.parties[to].receive, message, sender) if to in self.parties else None
            self._travel(sender, partial(finish, reply))

        self._at(self.now + timeout, partial(finish, None))
        self._travel(to, handle)

    def _travel(self, to, action):
        def queue():
            self._free_at = max(self._free_at, self.now) + self._seconds
            self._at(self._free_at, action)

        self.messages += 1
        queued = self._model == "computer" or to == self._learner
        self._at(self.now + self._rng.uniform(0.001, 0.02), queue if queued else action)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("model", choices=("learner", "computer"))
    parser.add_argument("milliseconds", type=float, nargs="+")
    parser.add_argument("--adversary", choices=("curious", "malicious"), default="curious")
    parser.add_argument("--patience", type=int, default=86_400, help="in seconds; default: that of a real round")
    given = parser.parse_args()
    demo = patient_study(given.patience) if given.patience else study()
    for milliseconds in given.milliseconds:
        storm = Storm(demo, given.model, milliseconds / 1000, given.adversary)
        print(f"{milliseconds:g} ms: {storm.reports} of {len(demo)} report, {storm.messages} messages", flush=True)


if __name__ == "__main__":
    main()
