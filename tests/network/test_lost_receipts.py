"""A deployed learner does not leave while a peer still retries for a receipt that was lost."""

import asyncio
from collections import Counter

import pytest
from support.network import own_clock
from support.rounds import socket_round
from support.rounds.round_setup import REPORTED

from p2p_labeldp.errors import DeadlineExceeded
from p2p_labeldp.network.collector_host import LINGER_SECONDS
from p2p_labeldp.protocol import wire
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.messages import Report
from p2p_labeldp.runtime.sockets.http import HttpClient

LOST_RECEIPTS = 4  # the next attempt comes later than ``LINGER_SECONDS`` after the last report


@pytest.mark.slow
@own_clock.on_own_clock
async def test_after_a_repeated_receipt_the_learner_stays_for_further_retries(tmp_path, monkeypatch):
    """The first reporter loses its receipts. The second loses its first report, which keeps the round open."""
    usual_post = HttpClient.post
    attempts = Counter()

    async def post(client, key, to, body, *, timeout, **options):
        if not isinstance(wire.decode(body), Report):
            return await usual_post(client, key, to, body, timeout=timeout, **options)
        attempts[key] += 1
        reporter = list(attempts).index(key)
        loses_receipt = reporter == 0 and attempts[key] <= LOST_RECEIPTS
        loses_report = reporter == 1 and attempts[key] == 1
        request = body
        if loses_report:  # a request that the learner refuses takes its place
            request = wire.encode(Report(bytes(32), bytes(32), b""))
        reply = await usual_post(client, key, to, request, timeout=timeout, **options)
        if not (loses_receipt or loses_report):
            return reply
        await asyncio.sleep(timeout)
        raise DeadlineExceeded("it did not answer")

    monkeypatch.setattr(HttpClient, "post", post)
    terms = socket_round.terms(deadlines=Deadlines(join=5.0, exchange=9.0, closing=13.0, report=60.0))
    played = await socket_round.play(tmp_path, round_terms=terms, linger=LINGER_SECONDS)
    assert max(attempts.values()) == LOST_RECEIPTS + 1
    assert played.endings == [REPORTED] * 3
