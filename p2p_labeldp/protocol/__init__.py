"""The label protocol: state machines and their messages, without I/O.

peer/      state machine of a peer, one module for each phase, with its ledger and its limits
learner/   state machine of the learner
summing/   masked sums: another protocol for the members of a roster
gossip/    how peers find each other and exchange signed records

messages.py, wire.py       the messages, and their codec; letters.py has the calls that the learner carries
manifest.py, roster.py     signed parameters of a round, and of a cluster
flip_limits.py             lets the learner choose flips that all members of a roster accept
pool.py                    how the members of a roster agree on whose labels can be reported
report.py, admission.py    sealed reports, and enrolments of peers
parties.py                 finds the state machines of a round's mechanism
stored_events.py           events that a restart needs
"""
