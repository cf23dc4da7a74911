"""Gossip: how a peer finds the other members of its cluster without relying on the learner.

A new peer knows the number of its cluster and the addresses of a few other peers, which are usually in other clusters.
It needs the address and the key of every member of its own cluster. The learner could hand out that list, but a peer
could then not notice if the learner left members out. So the peers tell each other, and later compare the learner's
roster with what they have heard.

Each peer signs a *peer record* with its cluster, its address and its key. Suppose that peer A is in cluster 3, and
knows only peer B, which is in cluster 7:

1. Peer A asks B about cluster 3. B remembers A's address, and names C, a member of cluster 3 that asked earlier.
2. Peer A sends C a short list of the records that it has. C replies with the records that A lacks, and asks for those
   that it lacks itself.
3. Peer A repeats step 2 with other members, until nobody has anything new for it.

The modules, in the order in which to read them:

    dissemination.py     a peer's gossip: whom it asks next, and what it does with the reply
    directory.py         the peers that it knows, and its reply in step 1
    other_clusters.py    which peer of another cluster it asks in step 1
    rendezvous.py        the peers at which the members of a cluster meet
    record_set.py        how two peers compare and merge their records in step 2
    pace.py              how often it gossips

Gossip carries only public data. It never carries a label, or anything that depends on one.
"""
