"""The learner's side of one round of a study. Its rosters are signed at the opening, so it only accepts reports."""

import random
import time

import msgspec

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Event
from p2p_labeldp.network.store import Store
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.effects import Persist
from p2p_labeldp.protocol.learner.collector import Collector
from p2p_labeldp.protocol.round_outcome import Collected, collected, evidence_of
from p2p_labeldp.protocol.stored_events import Closed, OpenedWith, Rostered, SignedRoster
from p2p_labeldp.sites.messages import Opening
from p2p_labeldp.sites.opening import Round


def begin(opening: Opening, agreed: Round, secret: bytes, store: Store) -> None:
    """Stores a new round with the secret of its key. This erases the previous round."""
    members = agreed.line_up.rosters
    signed = (SignedRoster(one, roster, (0,) * len(members[one]), ()) for one, roster in agreed.rosters.items())
    store(OpenedWith(peer="learner", manifest=opening.manifest, round_secret=secret))
    store(Rostered(peer="learner", rosters=tuple(signed)))


class LearnerRound:
    """Collects the reports of the round that is stored in the learner's state file. Do not use the object after an
    ``OSError``: it then holds a report that is not on disk."""

    def __init__(self, opening: Opening, agreed: Round, keys: Keys, store: Store) -> None:
        log = store.facts()
        if not any(isinstance(event, OpenedWith | Closed) and event.manifest == opening.manifest for event in log):
            raise ConfigurationError(
                f"{str(store.path)!r} does not hold the study's round; give the state file that does", field="--state"
            )
        secret = next((event.round_secret for event in log if isinstance(event, OpenedWith)), bytes(32))
        self.agreed = agreed
        self._store = store
        self.collector = Collector.restore(
            log,
            envelope=opening.manifest,
            opened=agreed.opened,
            keys=keys,
            round_keys=Keys(secret),
            rng=random.SystemRandom(),
        )
        self.collector.start(self.elapsed)

    @property
    def elapsed(self) -> float:
        """Seconds since the round opened."""
        return max(time.time() - self.agreed.opened.manifest.opened, 0.0)

    def accept(self, peer: bytes, report: bytes) -> bytes:
        """Returns the reply to a report. An accepted report is written to disk before its receipt is returned."""
        reply = self.collector.receive(wire.decode(report), peer, self.elapsed)
        self._persist()
        return wire.encode(reply)

    def close(self) -> tuple[Collected, list[Event]]:
        """Erases the round's key. Returns the reports and the public events."""
        self.collector.close(self.elapsed)
        self._persist()
        found = msgspec.structs.replace(collected(self.collector), evidence=evidence_of(self.collector))
        return found, list(self.collector.retell(self._store.facts()))

    def _persist(self) -> None:
        for effect in self.collector.effects():
            if isinstance(effect, Persist):
                self._store(effect.fact)
