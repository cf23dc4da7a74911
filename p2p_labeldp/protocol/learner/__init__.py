"""The learner's side of a round of labels. Its state machine is ``collector.Collector``.

    collector.py        leads the learner through the round, and connects the parts below
    state.py            the states, and the messages that each one answers
    joining.py          lets peers join, and decides when that is over
    roster_signer.py    signs the roster of each cluster
    cluster_phase.py    the states of each cluster from then on, and their transitions
    pools.py            has one of the next two for each cluster; ``cluster_pool`` has what they share
    certified_pool.py   fixes the pool and collects the votes, if the peers guard against a malicious learner
    ready_pool.py       fixes the pool of the ready members, if they trust the learner to be honest but curious
    report_intake.py    checks and stores the reports, and signs their receipts
    stragglers.py       limits the wait for the members of clusters that form no pool
    leavers.py          knows the peers that have said that they leave
    outlook.py          what a waiting cluster will do, for the operator

``round_over`` is a second state machine, which answers the peers that have missed the end of the round.

The other modules help those above. Until the rosters are signed:

    first_contacts.py   keeps the addresses that new peers get as bootstrap peers
    call_backs.py       calls a peer back, to test the address that it has announced
    peer_discovery.py   finds the peers of all clusters, whose records ``peer_records`` keeps
    confirmations.py    tells each peer again that its record has arrived, if messages are lost
    gossip_survey.py    finds out when gossip has finished
    early_start.py      lets the learner's operator end joining
    merging.py          joins the clusters that are then too small
    rule_choice.py      chooses the threat model of each roster
    cluster_roster.py   a signed roster, with the data that it was made from

Afterwards:

    early_endings.py    ends phases early, with the next two
    roster_delivery.py  sends the rosters, and then the timetable
    timetable_choice.py decides whether there is a timetable, and with which deadlines
    roster_replies.py   what the members have answered to their rosters, for the result
    pool_choice.py      decides who is in a pool
    calling_pauses.py   slows down the polls of members that are still calling each other
    silence.py          measures for how long a cluster has been inactive
    outages.py          notices that the learner itself could not be reached for a while

With relaying (``mail``):

    mailbox.py          keeps the messages between members until their recipient asks
    attendance.py       detects the outbound-only peers that drop out before the rosters
    mail_pool.py        does so afterwards
"""
