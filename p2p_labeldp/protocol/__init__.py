"""State machines and their messages, without I/O.

These modules know no particular protocol:

machine.py, effects.py     what all state machines share
outbox.py                  what a part of a state machine may do
codec.py                   the base of all messages, and their encoding
retries.py                 when a request is repeated
node.py                    a user's own protocol; node_*.py have its alarms, its checks and its encoding

The others are the label protocol, and the protocols that build on it:

peer/      state machine of a peer, one module for each phase, with its ledger and its limits
learner/   state machine of the learner
summing/   masked sums: another protocol for the members of a roster
gossip/    how peers find each other and exchange signed records

messages.py, wire.py       the messages, and their codec
manifest.py, roster.py     signed parameters of a round, and of a cluster
pool.py                    how the members of a roster agree on whose labels can be reported
report.py, admission.py    sealed reports, and enrolments of peers
parties.py                 finds the state machines of a round's mechanism
stored_events.py           events that a restart needs
"""
