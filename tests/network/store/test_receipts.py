"""Reading a peer's receipt from its state file."""

import sqlite3

import pytest
from support.features import has_mode
from support.inputs.stored_events import ME, A, B, joined, release

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Outcome
from p2p_labeldp.network import store as stores
from p2p_labeldp.protocol.stored_events import EndedIn


def ended(outcome=Outcome.REPORTED, receipt=b"receipt", round_id=A):
    return EndedIn(peer=ME, outcome=outcome, round_id=round_id, receipt=receipt)


@pytest.mark.parametrize("running", [True, False])
def test_the_receipt_of_the_last_round_can_be_read_while_the_peer_runs(open_store, running):
    kept = open_store()
    for event in (
        joined(round_id=B),
        release(round_id=B, flip=0.3),
        joined(round_id=A),
        release(label_id="other"),
        ended(),
    ):
        kept(event)
    if not running:
        kept.close()
    before = kept.path.read_bytes()
    found = stores.read_receipt(kept.path)
    assert (found.peer_id, found.round_id, found.receipt) == (ME, A.hex(), b"receipt")
    assert found.flips == {A.hex(): 0.1}
    assert kept.path.read_bytes() == before


def test_the_state_of_a_peer_in_its_first_round_is_recognised(open_store):
    kept = open_store()
    kept(joined(round_id=A))
    with pytest.raises(ConfigurationError, match="the peer has not finished a round"):
        stores.read_receipt(kept.path)


def test_files_without_a_receipt_are_refused_with_the_reason(open_store, tmp_path):
    kept = open_store()
    kept.close()
    with pytest.raises(
        ConfigurationError, match=r"^--receipt: .* contains no receipt: the peer has not finished a round"
    ):
        stores.read_receipt(kept.path)
    for outcome in (Outcome.ABSTAINED, Outcome.FAILED):
        kept = open_store(outcome.value)
        kept(joined(round_id=A))
        kept(ended(outcome, b""))
        with pytest.raises(
            ConfigurationError, match=f"contains no receipt: the peer's last round ended as '{outcome.value}'"
        ):
            stores.read_receipt(kept.path)
    (tmp_path / "text").write_text("receipt " * 1000)
    (tmp_path / "empty").touch()
    for name in ("text", "empty", "nothing", "\0"):
        with pytest.raises(ConfigurationError, match=r"^--receipt: .* is not a state file"):
            stores.read_receipt(tmp_path / name)
    another = sqlite3.connect(tmp_path / "another")
    another.execute("CREATE TABLE log (kind, fact)")
    another.close()
    with pytest.raises(ConfigurationError, match="is not a state file"):
        stores.read_receipt(tmp_path / "another")


def test_a_database_of_another_program_is_refused_even_if_it_has_the_same_tables(open_store):
    store = open_store()
    store(joined())
    store(ended())
    store._db.execute("PRAGMA application_id=1")
    store.close()
    with pytest.raises(ConfigurationError, match="is not a state file"):
        stores.read_receipt(store.path)


def test_the_copy_of_a_receipt_has_neither_the_flipped_label_nor_the_peers_address(open_store, tmp_path):
    store = open_store()
    for event in (joined(host="the peer's host"), release(value=1), ended()):
        store(event)
    copy = tmp_path / "receipt"
    store.copy_receipt_to(copy)

    receipt = stores.read_receipt(copy)
    assert receipt == stores.read_receipt(store.path)
    assert receipt.ledger.flipped("label") == 0
    assert b"the peer's host" not in copy.read_bytes()
    assert has_mode(copy, 0o600)
