"""The learner's side of a round of labels. Its state machine is ``collector.Collector``.

A round has four phases. Each may import those before it, but none of the later ones:

    discovery/          finds out who takes part
    rosters/            signs the list of members of each cluster, and sends it to them
    agreement/          helps the members of each roster to agree on a pool
    report_intake.py    checks and stores the reports, and signs their receipts

The other modules serve several phases:

    collector.py        leads the learner through the round, and connects the phases
    context.py          the round and the settings, which all parts read
    state.py            the states, and the messages that each one answers
    stragglers.py       limits the wait for the members of clusters that are too small
    leavers.py          knows the peers that have said that they leave
    outages.py          notices that the learner itself could not be reached for a while
    silence.py          measures a time without progress, also across restarts

``round_over`` is a second state machine, which answers the peers that have missed the end of the round.
"""
