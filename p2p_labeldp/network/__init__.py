"""Runs the state machines of ``protocol`` on a real network.

host.py                  connects one state machine to the network, the clock and the disk
peers.py, learner.py     run the peers of a process, or a learner
deployed_peers.py        sets up peers with keys and state files; options.py reads their options
manifest_request.py      asks the learner for the manifest, and for the names of its features
column_names.py          matches a peer's named features with those of the round
peer_causes.py           says why a peer did not report
http/                    sends messages as signed HTTP requests
store.py                 state files; key_state.py opens the one of a key
node_host.py             the host of a user's own node; node_state.py has its state file
tls.py, monitoring.py    optional TLS, health checks and metrics
"""
