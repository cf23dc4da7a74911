"""Runs the peers and the learner of ``protocol`` over real sockets (``runtime.sockets``), with their state files.

peers.py                 runs the peers of a process
collector_host.py        runs the ``Collector`` of a real or a local learner, which receives the reports
label_peer.py            runs one peer of labels; update_peer.py runs one of private updates
process_context.py       what both get from their process
deployed_peers.py        sets up peers with keys and state files; options.py reads their options
peer_inputs.py           what an owner gives such a peer, for labels or updates
peer_setup.py            all that a peer of labels needs to join; polling_peer.py has that for one of updates
reachability.py          lets a peer join only after a request of the learner has reached it
leaving.py               takes a peer out of its round at its owner's request
manifest_request.py      asks the learner for the manifest, and for the description of its columns
manifest_wait.py         how long a peer asks; scout.py limits how many peers ask at once
simulated_faults.py      what a peer of a local run does on a bad network
secret_or_id.py          notices an id that is given as a key, and a key that is given as an id
enrolment_files.py       finds a peer's enrolment in a file
own_features.py          converts or checks the row of a peer's owner with that description
peer_causes.py           says why a peer did not report; visits.py says when it must come back
earlier_flips.py         warns that a peer will send a label that it has flipped before
earlier_questions.py     keeps an answer out of the round of another question
next_round.py            takes a peer that has missed its round on to a repeat of the question
exits.py                 the exit statuses of a party
changed_settings.py      names the settings in which a learner's plan differs from its signed manifest
stored_question.py       keeps a learner's question with its round, and refuses another one
kept_round.py            what a learner's state file says about its round: who has joined, and when it expires
doubtful_date.py         keeps the round of a restarted learner whose clock may be wrong
store.py                 state files; key_state.py opens the one of a key
locked_database.py       keeps a second process out of a state file
monitoring.py            health checks and metrics
round_metrics.py         the metrics that show how far a learner's round is
"""
