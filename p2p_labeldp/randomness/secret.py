"""The random choices of a deployed party, which nobody else can predict.

Deployed peers use HMAC-SHA256 with a secret from the operating system. The same purpose gives the same value, so a
second instance of a peer, or a peer that lost its state, repeats its random choices instead of making new ones. The
masks and the noise of a masked sum also need a secret of that round, which the peer erases afterwards. Against a
malicious learner, a peer's selection is drawn afresh and stored (``unforeseeable``).
"""

import hashlib
import hmac
import os
import random
import struct

import numpy as np

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.randomness import keyed_stream
from p2p_labeldp.randomness.interface import Randomness
from p2p_labeldp.randomness.seeded import Replay


class Secret:
    """Random choices of a deployed peer: HMAC-SHA256 with 32 secret bytes, one message for each purpose.

    The ``secret`` comes from the operating system, and is stored with the peer's key.
    """

    def __init__(self, secret: bytes) -> None:
        if len(secret) != 32:
            raise ConfigurationError(f"{len(secret)} bytes given; 32 are needed", field="secret")
        self._secret = secret

    def to_hex(self) -> str:
        """Returns the secret as text for the key file."""
        return self._secret.hex()

    def _mac(self, purpose: str, *parts: bytes) -> bytes:
        message = hmac.new(self._secret, digestmod=hashlib.sha256)
        # Each part is preceded by its length, so that different lists give different messages.
        for part in (b"p2p-labeldp coin", purpose.encode(), *parts):
            message.update(len(part).to_bytes(4, "big"))
            message.update(part)
        return message.digest()

    def flip_word(self, *, label_id: str, flip_probability: float) -> int:
        mac = self._mac("flip", label_id.encode(), struct.pack(">d", flip_probability))
        return int.from_bytes(mac[:8], "big")

    def mate_word(self, *, label_id: str, round_id: bytes, roster: bytes) -> int:
        return int.from_bytes(self._mac("mate", label_id.encode(), round_id, roster)[:8], "big")

    def sampling_word(self, *, round_id: bytes, number: int) -> int:
        return int.from_bytes(self._mac("sampling", round_id)[:8], "big")

    def update_generator(self, *, round_id: bytes, number: int) -> np.random.Generator:
        return keyed_stream.generator(self._mac("update", round_id))

    def noise_generator(self, *, round_id: bytes, number: int, reports: bytes) -> np.random.Generator:
        return keyed_stream.generator(self._mac("central noise", round_id, reports))

    def probes(self, *, round_id: bytes, roster: bytes) -> random.Random:
        return random.Random(self._mac("probes", round_id, roster))  # noqa: S311  # a few draws of a 256-bit secret

    def gossip(self) -> random.Random:
        return random.SystemRandom()

    def identity(self) -> bytes:
        return self._mac("identity")


def secure() -> Secret:
    """Returns a new source of randomness for a deployed peer, keyed by a secret from the operating system."""
    return Secret(os.urandom(32))


def unforeseeable(choices: Randomness) -> Randomness:
    """Returns random choices that not even their owner can compute in advance. The caller must store what it draws.

    Those of a seeded run, and a program's own implementation of ``Randomness``, stay as they are.
    """
    return secure() if type(choices) is Secret else choices


def new_round_secret(choices: Randomness) -> bytes:
    """Returns a secret for one masked sum, or for the relayed calls of one round.

    It is empty in a seeded run, where the seed decides everything.
    """
    return b"" if isinstance(choices, Replay) else os.urandom(32)


def within_round(choices: Randomness, round_secret: bytes) -> Randomness:
    """Returns random choices that can be repeated only with both ``choices`` and ``round_secret``.

    With an empty secret, these are ``choices`` themselves: in a seeded run, and in a round that version 0.1.0 began.
    """
    return Secret(Secret(choices.identity())._mac("round", round_secret)) if round_secret else choices
