"""The state machine of a peer, and the parts of which it consists.

Three folders follow its way through a round, whose states ``phase`` lists:

    joining/            finds the members of its cluster, and gets their roster
    checks/             decides whether the peer accepts that roster, by its owner's limits and its earlier releases
    rules/              leads from the accepted roster to the report, by the rule of the proof

Only one module uses the label, and it is the algorithm itself:

    resampling.py       applies randomized response to the label, and selects a member
    sealed_labels.py    seals the flipped label for it, and checks the sealed labels of others

Only ``Peer``, in ``peer``, knows all the parts. A part owns its state, and gets the few things that it needs as
arguments, so that you can read it alone. Most parts get an ``Outbox`` for alarms, messages and events, the read-only
``context``, and the deadlines (``timeouts``). Those that may change the peer's state also get its ``phase``, or a
function that ends the round.

``settings`` has what a peer brings to a round, and ``state`` what it holds there. After a crash, ``restart`` reads the
last round from the peer's log, and ``resumption`` continues it. ``public_events`` chooses what its program and its log
are told. ``replaced_flip`` serves programs that plant a fault to try an audit.
"""
