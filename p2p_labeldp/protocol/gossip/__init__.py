"""Gossip: how a peer finds the other members of its cluster without relying on the learner.

A new peer knows the number of its cluster and the addresses of a few bootstrap peers, which are usually in other
clusters. It needs the address and the key of every member of its own cluster. The learner could hand out that list, but
a peer could then not notice if the learner left members out. So the peers tell each other, and later compare the
learner's roster with what they have heard.

Each peer signs a *peer record* with its cluster, its address and its key. Suppose that peer A is in cluster 3, and
knows only peer B, which is in cluster 7:

1. Peer A asks B about cluster 3. B remembers A's address, and names C, a member of cluster 3 that asked earlier.
2. Peers A and C merge their records (anti-entropy), so that each has those of both. They are now a *group*.
3. One member of each group, its *root*, goes on asking for members. The others pass new records on to it.
4. When all groups have merged, the root broadcasts all records to the members, down a tree.

Any of these messages can be lost. So no step counts as done before a reply shows it, and a peer repeats a step at its
next tick instead of waiting for a timeout.

The modules, in the order in which to read them:

    dissemination.py     a peer's gossip: when it asks whom, and what it does if the root fails
    tree.py              how records travel up to the root in step 3, and down in step 4
    search.py            the requests of a root in steps 1 and 3
    exchanges.py         the anti-entropy messages with which two members merge their records
    directory.py         the peers that it knows, and its reply in step 1
    other_clusters.py    which peer of another cluster it asks in step 1
    rendezvous.py        the peers at which the members of a cluster meet
    record_set.py        a set of signed records, and the short ids by which two peers compare their sets
    pace.py              how often a peer gossips while it searches

Gossip carries only public data. It never carries a label, or anything that depends on one.
"""
