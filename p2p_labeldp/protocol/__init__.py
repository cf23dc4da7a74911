"""The label protocol: state machines of peers and the learner, without I/O.

peer/      state machine of a peer, one module for each phase, with its ledger and its limits
learner/   state machine of the learner
summing/   masked sums: another protocol for the members of a roster
gossip/    how peers find each other and exchange signed records

messages.py, wire.py       messages and their encoding
manifest.py, roster.py     signed parameters of a round, and of a cluster
pool.py                    how the members of a roster agree on whose labels can be reported
report.py, admission.py    sealed reports, and enrolments of peers
machine.py, effects.py     what all state machines share
outbox.py                  what a part of a state machine may do
stored_events.py           events that a restart needs
"""
