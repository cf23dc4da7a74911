"""Simulates studies among sites with injected faults, and checks their invariants (``checks.site_invariants``).

The state machines of ``sites.protocol`` run on the in-memory network. A few lines stand in for the lobby: they open a
round with the sites that are waiting, and a further one after an aborted round.

scenario.py    draws the sites, their rows and the faults from a seed
rounds.py      signs the manifest and the rosters of a round
lies.py        what a Byzantine learner or relay does
witness.py     records what the sites store and send
run.py         runs one study twice, with other labels and selections, and checks it
"""
