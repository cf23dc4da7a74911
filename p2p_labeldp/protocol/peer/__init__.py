"""The state machine of a peer, and the parts of which it consists.

Only ``Peer``, in ``peer``, knows all the parts. A part owns its state, and gets the few things that it needs as
arguments, so that you can read it alone. Most parts get an ``Outbox`` for timers, messages and events, the read-only
``context``, and the deadlines (``timeouts``). Those that may change the peer's state also get its ``phase``, or a
function that ends the round. Only ``resampling`` uses the label.

    sent_limits.py             tells the learner beforehand which flip probabilities the peer accepts
    round_check.py             keeps the peer out of a round in which it would refuse every roster
    own_cluster.py             finds the peer's cluster in the manifest
    joining.py                 connects the next five parts, which lead to a roster
    own_record.py              signs the record by which others know the peer
    join_phase.py              finds the members, and requests the roster
    roster_check.py            decides whether the peer accepts it, with ``policy`` and ``label_ledger``
    early_phases.py            takes an early roster, and earlier deadlines (a timetable)
    roster_watch.py            asks for a roster that the peer may have missed
    resampling.py              applies randomized response to the label, and selects a member
    malicious_learner_rule.py  leads from the roster to the outcome against a malicious learner, as in a real round
    curious_learner_rule.py    does so against an honest-but-curious learner, as in a simulation by default
    pool_rule.py               has what both rules share, with ``calls``, ``polls`` and ``report_delivery``
    rule.py                    is what the other parts can ask of any rule
    sealed_labels.py           seals a label in answer to a call, and checks the answers of others
    channel.py                 encrypts the calls between two members

If the learner relays messages, ``joining_by_mail`` gets the roster, and ``relayed_rule`` with ``correspondence``
carries the calls. ``curious_calls`` has the calls against a curious learner, and ``replaced_flip`` serves audits.

``limits`` is the one list of the limits that an owner can set. ``limit_declaration`` says what an entry of that list
consists of, and ``offers`` what its checks know of a round.

``state`` has what a peer holds in a round, and ``restart`` rebuilds that from its log after a crash. ``public_events``
chooses what its program and its log are told. Two modules serve other mechanisms: ``colluder_warning`` warns the owner
if the threshold of a masked sum cannot be relied on, and ``update_ledger`` keeps the budget of private updates.
"""
