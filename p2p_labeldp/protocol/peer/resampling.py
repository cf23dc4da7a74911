"""The two random choices of a peer: it flips its label, and it selects the member whose flipped label it will report.

This is the algorithm itself, as one peer sees it. Suppose that the peers A, B and C form a cluster:

1. Each of them applies randomized response to its own label, with the roster's flip probability (``Exchange.flip``).
2. Each selects one of the three, uniformly and possibly itself (``Exchange.draw``). Say that A selects C.
3. Peer A asks C for its label. C encrypts its flipped label so that only the learner can read it (``Exchange.seal``).
   This is a *sealed label*.
4. Peer A reports its own features with that sealed label.

The folder ``rules`` sends the messages of steps 3 and 4. It hides A's request among dummy requests to the other
members, and lets A report only after the members have agreed on a pool.

Peer A cannot read C's label. The learner can read it, but cannot tell whether it is A's, B's or C's: all sealed
labels have the same length and a new ephemeral key, and none names the peer that sealed it. Each is bound to the member
that asked for it, so B could not report the one that C sealed for A.

Both choices are made only once, and are stored so that they survive a restart. If C flipped anew for each caller,
the learner would get several independent copies of its label, and the flips would average out. If A selected another
member when C does not answer, its selection would no longer be uniform. The guarantee assumes neither, so A then
sends no report.

Both choices are secrets, and a learner can time the handling of a call as often as it likes. To avoid a timing side
channel, the code that runs for each call is written in constant-time style. The selection is an array with a 1 at the
selected place, and the flipped label is an array of one byte. They are only multiplied and passed to a cipher, so no
branch and no memory address depends on them. In that code, neither may be turned into a Python number or a ``bytes``
of length one, because Python takes those from a table, by their value. The decrypted byte of a call is safe, because
the cipher writes it into a new object. The steps that run once for each start, such as the flip, use plain numbers.

Source: Esfandiari, Mirrokni, Syed, Vassilvitskii, "Label differential privacy via clustering", arXiv 2110.02159,
Algorithm 2.
"""

from collections.abc import Sequence

import numpy as np
import numpy.typing as npt

from p2p_labeldp.crypto.keys import KeyRing
from p2p_labeldp.data.labels import Example
from p2p_labeldp.errors import LocalProtocolError
from p2p_labeldp.events import Flipped, Name
from p2p_labeldp.mechanisms import randomized_response, resampling
from p2p_labeldp.protocol.messages import Refusal
from p2p_labeldp.protocol.peer.sealed_labels import label_for_call, seal_label
from p2p_labeldp.protocol.roster import OpenedRoster
from p2p_labeldp.protocol.roster_members import refusal_unless_member
from p2p_labeldp.randomness import Randomness, unforeseeable


class Exchange:
    """Exchange of labels from the view of one peer.

    Args:
        round_key: The learner's HPKE key for this round, 32 bytes.
        flipped: The flipped label, if it was drawn before a restart.
    """

    def __init__(
        self,
        *,
        roster: OpenedRoster,
        example: Example,
        num_classes: int,
        keys: KeyRing,
        randomness: Randomness,
        round_key: bytes,
        flipped: int | None = None,
    ) -> None:
        self.roster = roster
        self._example = example
        self._num_classes = num_classes
        self._keys = keys
        self._randomness = randomness
        self._round_key = round_key

        # The two secrets, each also as the array from which calls and answers are made
        self._flipped = flipped
        self._flipped_byte: npt.NDArray[np.uint8] | None = None
        self._selected: bytes | None = None
        self._selection = np.zeros(len(roster.members), np.uint8)
        self.may_select = True  # unlike ``selected``, it is not reset at the end of the round

    @property
    def selected(self) -> bytes | None:
        """The id of the selected member, or None before the selection and after the round."""
        return self._selected

    def flip(self) -> int:
        """Returns the flipped label. The first call draws it, and later calls return the same."""
        if self._flipped is None:
            probability = self.roster.flip_probability
            word = self._randomness.flip_word(label_id=self._example.label_id, flip_probability=probability)
            self._flipped = randomized_response.flip(
                self._example.label,
                word,
                randomized_response.flip_threshold(probability, self._num_classes),
                num_classes=self._num_classes,
            )
        return self._flipped

    def release(self, *, peer: Name, now: float, label_space: str) -> Flipped:
        """Returns the event that records the label's release. ``label_space`` is the digest of the classes."""
        return Flipped(
            peer=peer,
            at=now,
            label_id=self._example.label_id,
            flip_probability=self.roster.flip_probability,
            flipped_label=self.flip(),
            round_id=self.roster.round_id.hex(),
            roster=self.roster.digest.hex(),
            label_space=label_space,
        )

    def refusal(self, asker: bytes, roster: bytes) -> Refusal | None:
        """Returns a refusal if ``asker`` is not a member or names another roster's digest, otherwise None."""
        return refusal_unless_member(self.roster, asker, roster)

    def seal(self, asker: bytes, *, wanted: bool | bytes) -> bytes:
        """Seals a label anew for a member: the flipped one if it is ``wanted``, otherwise 0.

        ``wanted`` can be the decrypted byte of a call. The caller must persist the flip before it sends the result.
        """
        if self._flipped_byte is None:  # only at the first answer
            self._flipped_byte = np.array([self.flip()], np.uint8)
        byte = bytes([wanted]) if isinstance(wanted, bool) else wanted
        label = label_for_call(self._flipped_byte, byte)
        return seal_label(label, asker, roster=self.roster, keys=self._keys, round_key=self._round_key)

    def draw(self) -> bytes:
        """Selects a member uniformly from the roster, possibly the peer itself.

        If the selection followed from the peer's key, a member could tell a malicious learner whom it *would* select in
        a draft of the roster, and the learner could change the draft until that is the victim (a grinding attack). So
        it is drawn afresh if the roster names the peer's state file. A peer that has lost that file refuses such a
        roster, and cannot select twice. A roster that names no state files cannot be recognised in that way. There the
        peer's key decides, so that the peer repeats its selection.
        """
        members = self.roster.members
        signed = self.roster.roster
        randomness = unforeseeable(self._randomness) if signed.states else self._randomness
        word = randomness.mate_word(
            label_id=self._example.label_id, round_id=signed.round_id, roster=self.roster.digest
        )
        selected = members[resampling.mate_index(word, len(members))]
        self.select(selected)
        return selected

    def select(self, member: bytes) -> None:
        """Sets the selection: the one that was just drawn, or after a restart the one that was stored."""
        if not self.may_select:
            raise LocalProtocolError("a peer selects only one member in a round")
        self.may_select = False
        self._set_selection(member)

    def _set_selection(self, member: bytes) -> None:
        self._selected = member
        differences = _as_byte_matrix(self.roster.members) ^ np.frombuffer(member, np.uint8)
        self._selection = (np.bitwise_or.reduce(differences, axis=1) == 0).view(np.uint8)

    def selection_byte_for(self, member: bytes) -> bytearray:
        """Returns the content of the call to a member: one byte, which is 1 if it is selected and otherwise 0."""
        place = self.roster.places[member]
        return bytearray(self._selection[place : place + 1].data)

    def select_in_constant_time(self, sealed_labels: Sequence[bytes]) -> bytes:
        """Returns the selected member's entry of a list that has one of equal length for each member.

        It reads every entry, and no branch or memory address depends on the selection.
        """
        zeros_but_selected = _as_byte_matrix(sealed_labels) * self._selection[:, None]
        return bytes(np.bitwise_or.reduce(zeros_but_selected, axis=0).data)

    def erase(self) -> None:
        """Erases the selection and the flipped label at the end of the round."""
        self._selected = None
        self._selection[:] = 0
        self._flipped = None
        self._flipped_byte = None


def _as_byte_matrix(items: Sequence[bytes]) -> npt.NDArray[np.uint8]:
    return np.frombuffer(b"".join(items), np.uint8).reshape(len(items), -1)
