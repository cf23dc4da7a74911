"""The learner's side of a round of labels. Its state machine is ``collector.Collector``.

    roster_signer.py    lets peers join, and signs the roster of each cluster
    cluster_pool.py     fixes the pool of a cluster, and collects its certificate
    collector.py        accepts the reports, and connects these parts
    state.py            the states, and the messages that each one answers

The other modules are helpers of the first two. For example, ``pool_choice`` decides who is in a pool, and
``gossip_survey`` finds out when gossip has finished. With mail, ``attendance`` finds out who has stopped coming before
the rosters, and ``mail_pool`` does so afterwards. ``early_start`` lets the organiser end joining, and ``merging`` joins
the clusters that are then too small.
"""
