"""The learner's side of a round of labels. Its state machine is ``collector.Collector``.

    collector.py        leads the learner through the round, and connects the parts below
    state.py            the states, and the messages that each one answers
    joining.py          lets peers join, and decides when that is over
    roster_signer.py    signs the roster of each cluster
    pools.py            has one of the next two for each cluster; ``cluster_pool`` has what they share
    certified_pool.py   fixes the pool and collects the votes, if the peers guard against a malicious learner
    ready_pool.py       fixes the pool of the ready members, if they trust the learner to be honest but curious
    report_intake.py    checks and stores the reports, and signs their receipts
    stragglers.py       limits the wait for the members of clusters that form no pool
    leavers.py          knows the peers that have said that they leave
    outlook.py          what a waiting cluster will do, for the operator

``round_over`` is a second state machine, which answers the peers that have missed the end of the round.

The other modules are helpers of ``joining``, ``roster_signer`` and ``pools``. For example, ``pool_choice`` decides who
is in a pool, and ``gossip_survey`` finds out when gossip has finished. With relaying (``mail``), ``attendance`` detects
the outbound-only peers that drop out before the rosters, and ``mail_pool`` does so afterwards. ``early_start`` lets the
learner's operator end joining, and ``merging`` joins the clusters that are then too small.
"""
