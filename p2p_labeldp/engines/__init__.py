"""Engines run a whole round on one computer.

population.py       with NumPy arrays, without messages
virtual.py          with the state machines on an in-memory network
virtual_network.py  that network; faults.py has the faults that it can inject
virtual_nodes.py    a user's own nodes on that network
processes/          with real processes and sockets, on the clock of local_round_clock.py
fault_simulation/   on the same network with injected faults, to check the protocol

``table`` lists the engines. ``population_source`` and ``peer_source`` run the many rounds that an audit needs.
``tasks`` spreads work over processes or machines.

The default deadlines of a round are in ``phase_lengths``.
"""
