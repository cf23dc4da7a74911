"""Lets a learner's key ask another question, for tests of what a peer does if its learner allows that."""

from contextlib import closing
from pathlib import Path

from p2p_labeldp.network import key_state
from p2p_labeldp.network.options import keys_of


def forget_question(key):
    """Makes the key's state file forget its finished rounds. An unfinished one stays."""
    if key is not None and key_state.has_state(Path(key)):
        with closing(key_state.open_beside(Path(key), peer_id=keys_of(str(key))[1])) as store:
            store._db.execute("DELETE FROM first_round")
