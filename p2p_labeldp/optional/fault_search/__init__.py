"""Deterministic simulation with fault injection: runs small rounds, and checks the protocol's invariants.

A seed determines everything. In the names here, a *lie* is a Byzantine behaviour, and an *accident* is a fault from
which a party recovers, such as a restart.

presets.py         draws the faults of a seed
memory_store.py    state files in memory
accidents.py       crashes and restarts parties in a long round
pauses.py          suspends parties or cuts them off for minutes to hours, in a round with a grace period
misbehaviour.py    what Byzantine peers and learners do
splitting.py       what a learner does to make the reports of a cluster draw from different members
made_up_members.py a Sybil attack by the learner, and the enrolments that stop it
checks/            the invariants
scenario.py        draws a round and its faults from a seed
scenario_run.py    runs one such round and checks it
gossip_check.py    checks that gossip has finished, if it had the time
storms.py          notices if the parties keep each other sending
pool_witness.py    records calls, votes and certificates for these checks
letter_run.py      runs a round with relaying, whose faults letter_faults.py draws
visit_run.py       runs such a round of peers that connect hourly, which visit_faults.py draws
turnout_run.py     runs such a round with merged clusters or an early start, which turnout_faults.py draws
sum_scenario.py    draws, runs and checks a round of masked counts
studies/           the same for studies among sites
node_faults.py     draws the faults of a seed for a user's own nodes
search.py          runs many rounds
shrinking.py       finds out which faults a failing run needs
"""
