"""The rule of versions 0.1.0 and 0.2.0, by which each peer decided alone which members count.

Its epsilon holds only against a learner that follows the protocol: by telling peers different times, a learner can make
them count different members. The agreed pool (``protocol.pool``) replaces it. The code here runs only for a roster
without ``adversary``: if a learner or some members are of an earlier version, and in their studies (``sites/``).

earlier_rule.py         connects the following modules to a peer
exchange_phase.py       answers label requests, and signs the ready record
probes.py               sends the label request and the probes
ready_records.py        the records from which a peer counts the members
report_phase.py         decides whether the peer reports
roster_comparison.py    detects a learner that signs two rosters
part.py                 the data that these share

cut_off.py              the part of delta for peers that a learner cuts off
leaving.py              predicts the share of reports if members leave
earlier_events.py       events of this rule, for programs that read seeded runs of the agreed pool
"""
