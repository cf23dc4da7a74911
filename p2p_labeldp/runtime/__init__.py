"""Runs sans-I/O state machines: it transports their signed messages, runs their alarms and persists their events.

It imports no protocol. A *host* is the driver that performs the I/O for one state machine. A state machine may import
the modules at this level, but none of the three folders of hosts.

machine.py, effects.py     what all state machines share
transitions.py             the current phase of a state machine, and the last steps that led to it
outbox.py                  what a part of a state machine may do
codec.py, address.py       the base of all messages, and their recipients
outgoing.py                a request on its way through the send queue
retries.py, waiting.py     retransmission, and backoff while a round is stalled
garbage_collection.py      collects less often while a process runs many peers

sockets/                   the real host
virtual/                   the host for deterministic simulation
processes/                 starts many real hosts on one computer
"""
