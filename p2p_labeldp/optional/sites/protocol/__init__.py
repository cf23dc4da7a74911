"""One round of a study among sites, as sans-I/O state machines. The package ``sites`` runs them on a real network.

A site holds many rows, and sites distrust each other and the learner. So they use the rule of the agreed pool against a
malicious learner (``protocol.pool``), with one difference: sites call and vote on behalf of their rows, and the
reachable set (*reach*) and the pool are sets of sites.

1. A site gives each of its rows its roster. The row flips its label and selects a member of that roster.
2. The site sends every other site one call, and gets one sealed label for each of its own rows. Only the one from the
   site of the selected member is a real label, and the others are dummies.
3. The learner collects the reachable sets and proposes a pool.
4. The site votes once: for this pool, or against the round.
5. Votes for one pool by more than half of the sites are a quorum certificate. With it, the rows of the sites that took
   this pool report or abstain. Votes against the round by at least half abort it (the code says *void*), and the sites
   may try again in a new round.

``docs/reference/proof.md`` shows that the theorem for peers carries over, and that an aborted round reveals nothing.

    rosters.py      what all parties know about the round: its sites, rows and rosters
    votes.py        signed votes, quorum certificates, and proofs that a round is aborted
    rows.py         one row at its site
    calls.py        the calls between sites
    site.py         the state machine of a site
    collector.py    the state machine of the learner
"""
