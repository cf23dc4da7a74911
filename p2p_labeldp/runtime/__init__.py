"""Runs state machines: it moves their signed messages, keeps their time and passes their events to a store.

It imports no protocol. A state machine may import the modules at this level, but none of the three folders of hosts.

machine.py, effects.py     what all state machines share
outbox.py                  what a part of a state machine may do
codec.py, address.py       the base of all messages, and their recipients
retries.py, waiting.py     when a request is repeated, and how often while a round waits
node.py                    a user's own protocol; node_*.py have its alarms, checks, own names and encoding

sockets/                   the real host
virtual/                   the simulated host
processes/                 starts many real hosts on one computer
"""
