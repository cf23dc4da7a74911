"""Simulates small rounds with injected faults, and checks the protocol's invariants. A seed determines everything.

presets.py         draws the faults of a seed
memory_store.py    state files in memory
misbehaviour.py    what malicious peers and learners do
splitting.py       what a learner does to make the reports of a cluster draw from different members
false_pools.py     the pools and certificates that such a learner sends
made_up_members.py a learner that adds members of its own, and the enrolments that stop it
scenario.py        draws a round and its faults from a seed
scenario_run.py    runs one such round and checks it
pool_witness.py    records calls, endorsements and certificates for these checks
letter_run.py      runs a round with mail, whose faults letter_faults.py draws
visit_run.py       runs a round of hourly visits, whose faults visit_faults.py draws
turnout_run.py     runs a round with merged clusters or an early start, whose faults turnout_faults.py draws
sum_scenario.py    draws, runs and checks a round of masked counts
studies/           the same for studies among sites
node_faults.py     draws the faults of a seed for a user's own nodes
search.py          runs many rounds
shrinking.py       finds out which faults a failing run needs
"""
