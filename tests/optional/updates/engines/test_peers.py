"""Peers on real connections refuse a run that they cannot take part in."""

import asyncio

import msgspec
import pytest
from support.inputs.twelve_peers import TERMS, local_run

from p2p_labeldp.crypto.keys import Keys
from p2p_labeldp.events import Ended, Outcome, Reason, Rejected
from p2p_labeldp.network import manifest_wait
from p2p_labeldp.optional.updates.engines.interface import specs_of
from p2p_labeldp.optional.updates.peer import run_contributors
from p2p_labeldp.optional.updates.protocol.manifest import sign_manifest
from p2p_labeldp.protocol.messages import ManifestReply
from p2p_labeldp.runtime.address import Address

LEARNER, RUN = Keys(b"L" * 32), Keys(b"R" * 32)


async def shown(monkeypatch, **changes):
    """Returns the events of a peer whose learner opens such a run and then disappears."""
    manifest = msgspec.structs.replace(TERMS.manifest(run_key=RUN.sealing_public, opened=0.0), **changes)

    async def fetched(*_args, **_options):
        return ManifestReply(sign_manifest(manifest, LEARNER), 0.0)

    monkeypatch.setattr(manifest_wait, "fetch_manifest", fetched)
    recorded, stopped = [], asyncio.Event()
    specs = specs_of(local_run(), learner=Address(LEARNER.peer_id, "127.0.0.1", 1), ordinals=[0])
    await asyncio.wait_for(run_contributors(specs, recorded.append, stopped=stopped), 300.0)
    return recorded


@pytest.mark.parametrize(
    ("changes", "about"),
    [
        ({"dimension": 5}, "dimension: 5 given"),
        ({"model": "oracle"}, "model: 'oracle' given"),
        ({"epsilon_direction": 1e3}, "above 6"),
        ({"sigma": -1.0}, "policy: manifest"),
    ],
)
async def test_a_peer_refuses_a_run_that_it_cannot_take_part_in(monkeypatch, changes, about):
    recorded = await shown(monkeypatch, **changes)
    (ended,) = [event for event in recorded if isinstance(event, Ended)]
    assert (ended.outcome, ended.reason) == (Outcome.REFUSED, Reason.POLICY)
    (rejected,) = [event for event in recorded if isinstance(event, Rejected)]
    assert about in rejected.about
