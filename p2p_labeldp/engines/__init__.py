"""Engines run a whole round on one computer.

population.py       with NumPy arrays, without messages
population_pools.py who reports in such a round, if peers leave or a cluster is too small
virtual.py          as a deterministic simulation: the sans-I/O state machines on an in-memory network
link_faults.py      the faults of ``[conditions]``, for that network and for processes
processes/          with real processes and sockets
interface.py        the input and the result of the two engines that run real peers
placement.py        the process ids and addresses in such a result
failed_rounds.py    tells a round that has failed from one in which the peers chose not to report

``table`` lists the engines. ``population_source`` and ``peer_source`` run the many rounds that an audit needs, and
``opened_answers`` checks their calls and replies. ``tasks`` spreads work over processes or machines.

The default deadlines of a round are in ``phase_lengths``. ``phase_clock`` measures how long its phases really took.
``round_costs`` estimates the CPU time of real peers.
"""
