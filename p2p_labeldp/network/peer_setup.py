"""Everything a peer needs to join a round: keys, example, addresses, limits and stored state."""

from __future__ import annotations

import os
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Self

from p2p_labeldp.crypto.http_signatures import ALLOWED_SKEW_SECONDS
from p2p_labeldp.errors import ConfigurationError, ProtocolError
from p2p_labeldp.events import Ended, Event, Outcome, Reason
from p2p_labeldp.network.store import Store
from p2p_labeldp.protocol import report
from p2p_labeldp.protocol.manifest import OpenedManifest
from p2p_labeldp.protocol.messages import STATE_BYTES, FlipLimits, GetManifest
from p2p_labeldp.protocol.parties import load_summing_peer
from p2p_labeldp.protocol.peer import restart
from p2p_labeldp.protocol.peer.checks import sent_limits
from p2p_labeldp.protocol.peer.checks.label_ledger import Ledger
from p2p_labeldp.protocol.peer.checks.policy import Policy
from p2p_labeldp.protocol.peer.peer import Peer
from p2p_labeldp.protocol.peer.restart import Past
from p2p_labeldp.protocol.peer.settings import PeerSettings
from p2p_labeldp.protocol.stored_events import Abandoned, EndedIn, SteppedOut

if TYPE_CHECKING:  # its module loads aiohttp, which a run without sockets does not need
    from p2p_labeldp.network.own_features import GivenRow

A_MOMENT_SECONDS = 0.1  # after the end of a round, so that rounding of clock readings does not matter


@dataclass(frozen=True, slots=True, kw_only=True)
class PeerSetup(PeerSettings):
    """The settings of one peer, with its state file and what its host needs. It is the same for every kind of network.

    Args:
        store: Its state file. Peers of a local run have none.
        bind: Address to listen on. By default this is ``host``.
        given: The row that its owner has given, from which it gets its features when it has the manifest.
        leave: Whether the peer only leaves the round in its state file.
        only_round: Id of the round whose question its owner has answered. None: it joins the learner's open round.
        on_no_manifest: Gets the reason, in place of the log, if the learner sends no manifest for some seconds.
        on_silence: Gets True, in place of the log, if the learner of an outbound-only peer stops answering during the
            round, and False if it answers again.
    """

    store: Store | None = None
    bind: str | None = None
    given: GivenRow | None = None
    leave: bool = False
    only_round: bytes | None = None
    on_no_manifest: Callable[[str], None] | None = None
    on_silence: Callable[[bool], None] | None = None
    _start_id: bytes = field(default_factory=lambda: os.urandom(STATE_BYTES), compare=False, repr=False)

    @property
    def state_id(self) -> bytes:
        """The bytes by which a roster recognises the peer's state file.

        A peer without one forgets everything when it ends, so each of its starts has new bytes. The peers of a local
        run never restart, and their bytes derive from their ids, so that a seed fixes the roster.
        """
        if self.store is not None:
            return bytes.fromhex(self.store.state_id)[:STATE_BYTES]
        return self.keys.peer_id[:STATE_BYTES] if self.is_local else self._start_id

    def with_features(self, features: tuple[float, ...]) -> Self:
        """Returns the setup with these features in its example."""
        return replace(self, example=replace(self.example, features=features))

    def has_joined(self, round_id: bytes) -> bool:
        """Whether the state file says that the peer has joined this round, which can have ended since."""
        past = self._last_round()
        return past is not None and past.is_of(round_id)

    def manifest_request(self) -> GetManifest:
        """Returns the peer's first message to the learner."""
        return GetManifest(self.host, self.port, self.state_id, limits=self._flip_limits())

    def _flip_limits(self) -> FlipLimits | None:
        policy = self.policy or Policy()
        if self.is_local:
            policy = replace(policy, trust_learner=True)
        ledger = Ledger() if self.store is None else self.store.ledger()
        if (past := self._unfinished_round()) is not None:
            # After a restart it sends the limits with which it joined, whatever it has released since.
            ledger = ledger.before(past.joined.round_id)
        return sent_limits.derive_from_policy(policy, ledger, self.example.label_id, num_classes=len(self.label_space))

    @property
    def spent(self) -> bool:
        """Whether the state file records a release of the label."""
        return self.store is not None and bool(self.store.ledger().rounds(self.example.label_id))

    @property
    def is_in_a_round(self) -> bool:
        """Whether the state file holds an unfinished round of this label."""
        return self._unfinished_round() is not None

    def last_outcome(self) -> Ended | None:
        """Returns the outcome of the last round in the state file; None if there is none, or if it is unfinished."""
        past = self._last_round()
        return None if past is None or past.unfinished else past.outcome

    @property
    def has_changed_label(self) -> bool:
        """Whether the peer joined its last round with another label."""
        return self.last_label_id not in (None, self.example.label_id)

    @property
    def last_label_id(self) -> str | None:
        """The id of the label with which the peer joined its last round; None if it has joined none."""
        past = self._last_round()
        return None if past is None else past.joined.label_id

    @property
    def has_changed_learner(self) -> bool:
        """Whether the state file shows that its last round had another learner.

        A file of version 0.5.0 or earlier shows that only by its receipt.
        """
        if (past := self._last_round()) is None:
            return False
        learner = past.joined.learner
        if not learner and isinstance(past.ended, EndedIn) and past.ended.receipt:
            with suppress(ProtocolError):
                learner = report.open_receipt(past.ended.receipt, keys=self.keys)[0]
        return learner not in (b"", self.learner.peer_id)

    @property
    def over_by(self) -> float | None:
        """Unix time at which the unfinished round is over at the latest; None without such a round."""
        past = self._unfinished_round()
        return None if past is None else past.joined.over_by

    @property
    def has_roster(self) -> bool:
        """Whether the peer has accepted a roster in its unfinished round."""
        past = self._unfinished_round()
        return past is not None and past.committed is not None

    @property
    def lacks_receipt(self) -> bool:
        """Whether the peer has sent a report in its unfinished round."""
        past = self._unfinished_round()
        return past is not None and past.reported is not None

    def is_over_at(self, now: float) -> bool:
        """Whether the peer has an unfinished round that has certainly ended at Unix time ``now``."""
        past = self._unfinished_round()
        return past is not None and _is_over(past, now)

    def check_learner(self, now: float) -> None:
        """Checks that the peer is not needed in a round of another learner that goes on at Unix time ``now``.

        A peer without a roster may ask another learner for its manifest, because nobody depends on it yet.

        Raises:
            ConfigurationError: The peer has spent its label in that round, or has joined it with another label and
                at another address. The manifest of this learner would make it give up that round.
        """
        past = self._last_round()
        if past is None or not past.unfinished or _is_over(past, now):
            return
        learner = past.learner_id(self.keys)
        if learner is None or learner == self.learner.peer_id:
            return
        if not self._has_this_label(past) and (self.leave or not past.gives_way_to(self.learner)):
            raise self._of_another_label(past)
        if past.committed is not None:
            raise restart.conflict_error(f"its learner has the id {learner.hex()}", field="--learner", names_leave=True)

    def check_label(self, now: float) -> None:
        """Raises ``ConfigurationError`` if a round with another label can still go on at Unix time ``now``."""
        past = self._last_round()
        if past is not None and past.unfinished and not self._has_this_label(past) and not _is_over(past, now):
            raise self._of_another_label(past)

    def make_way_for(self, opened: OpenedManifest, now: float) -> list[Event]:
        """Returns the events to persist for the peer's unfinished round, if that is over. Its label can be any.

        The round is over if its time limit has passed at Unix time ``now``, or if its own learner has signed
        ``opened`` as another round, because a learner leads one round at a time. A learner that lies about this gains
        nothing: it could have dropped the peer anyway, and a label whose roster was accepted stays spent. Any other
        learner ends the round only as ``Past.gives_way_to`` says, and only for another label. The same label would be
        kept out of that learner's round (``earlier_questions``), so it keeps its own.

        Raises:
            ConfigurationError: The round may still run, and the peer has another label in it.
        """
        past = self._last_round()
        if past is None or not past.unfinished:
            return []
        moves_on = past.gives_way_to(self.learner) and not self._has_this_label(past)
        if moves_on or _is_over(past, now) or past.is_replaced_by(opened, self.keys):
            return self._end_round(past, Abandoned(peer=self.name, round_id=past.joined.round_id))
        self.check_label(now)
        return []

    @property
    def has_retired_roster(self) -> bool:
        """Whether the unfinished round of this label cannot go on at any time; see ``Roster.is_retired``."""
        past = self._unfinished_round()
        return past is not None and past.has_retired_roster(self.keys)

    def left_behind(self, now: float) -> list[Event]:
        """Returns the events to persist for a round in which this peer crashed, if it is over at Unix time ``now``."""
        past = self._unfinished_round()
        if past is None or not (_is_over(past, now) or past.has_retired_roster(self.keys)):
            return []
        return self._end_round(past, Abandoned(peer=self.name, round_id=past.joined.round_id))

    def gives_up(self, outcome: Outcome, reason: Reason | None) -> list[Event]:
        """Returns the events to persist and publish, in order, for a peer that ends without joining a round.

        The outcome comes last. If the peer crashed in an earlier round, this outcome ends that round, and later starts
        do not resume it. It becomes ``failed`` (``no_receipt``) if the peer sent a report in that round. Only a peer
        without a roster can still return, if it was stopped or has refused another learner's round.
        """
        past = self._unfinished_round()
        if past is None:
            return [Ended(peer=self.name, outcome=outcome, reason=reason)]
        if past.reported is not None:
            outcome = Outcome.FAILED
            reason = Reason.NO_RECEIPT
        at = past.joined.at
        round_id = past.joined.round_id
        if past.committed is None and reason in (Reason.NOT_READY, Reason.POLICY):
            return [SteppedOut(peer=self.name, at=at, outcome=outcome, reason=reason)]
        return self._end_round(past, EndedIn(peer=self.name, at=at, outcome=outcome, reason=reason, round_id=round_id))

    def leave_events(self) -> list[Event]:
        """Returns the events to persist for a peer that leaves its round for good; none if that has ended.

        Raises:
            ConfigurationError: The round is unfinished, and the peer has another label in it.
        """
        past = self._last_round()
        if past is None or past.ended is not None:
            return []
        if past.unfinished and not self._has_this_label(past):
            raise self._of_another_label(past)
        if past.reported:
            outcome = Outcome.FAILED
            reason = Reason.NO_RECEIPT
        else:
            outcome = Outcome.ABSTAINED
            reason = Reason.NOT_READY
        at = past.joined.at
        round_id = past.joined.round_id
        return self._end_round(past, EndedIn(peer=self.name, at=at, outcome=outcome, reason=reason, round_id=round_id))

    def patience(self, now: float, *, usual: float) -> float:
        """Returns how many seconds to wait for the learner from Unix time ``now``; at most ``usual``.

        After a crash, the peer waits at most until the interrupted round is over, plus a margin for clock skew.
        """
        past = self._unfinished_round()
        if past is None:
            return usual
        return min(max(past.joined.over_by + ALLOWED_SKEW_SECONDS - now, 0.0) + A_MOMENT_SECONDS, usual)

    def _last_round(self) -> Past | None:
        return None if self.store is None else restart.read(self.store.facts())

    def _has_this_label(self, past: Past) -> bool:
        return past.joined.label_id == self.example.label_id

    def _unfinished_round(self) -> Past | None:
        """Returns the unfinished round of this label, or None. Only ``make_way_for`` ends that of another label."""
        past = self._last_round()
        return past if past is not None and past.unfinished and self._has_this_label(past) else None

    def _of_another_label(self, past: Past) -> ConfigurationError:
        learner = past.learner_id(self.keys)
        other_learner = None if learner == self.learner.peer_id else learner
        return past.of_another_label(self.example.label_id, other_learner=other_learner)

    def _end_round(self, past: Past, end: Event) -> list[Event]:
        assert self.store is not None
        return restart.end(
            past,
            end,
            example=self.example,
            label_space=self.label_space,
            keys=self.keys,
            randomness=self.coins,
            ledger=self.store.ledger(),
        )

    def peer(self, opened: OpenedManifest, *, fan_out: int = 0) -> Peer:
        """Creates the peer's state machine. If the state file has a log of this round, the peer resumes the round.

        ``fan_out`` is that of the learner's ``ManifestReply``.
        """
        if self.only_round not in (None, opened.round_id):  # another question can have the same classes and columns
            raise ConfigurationError(
                "the organiser has opened another round meanwhile, and your answer was not used for it; ask what its"
                " question is, and start again"
            )
        if (past := self._last_round()) is not None:
            past.check_second_label(self.example.label_id, round_id=opened.round_id)
        kind = Peer if opened.manifest.masking is None else load_summing_peer()
        ledger = None if self.store is None else self.store.ledger()
        return kind(self, opened, ledger=ledger, past=past, state_id=self.state_id, fan_out=fan_out)


def _is_over(past: Past, now: float) -> bool:
    """Whether the round has certainly ended at Unix time ``now``."""
    return now > past.joined.over_by + ALLOWED_SKEW_SECONDS
