"""Decides whether a peer accepts a round and a roster. Nothing here depends on the label, so a refusal shows nothing.

    roster_check.py       decides on a roster, with the next two; begin here
    policy.py             applies the owner's limits to a round of labels
    label_ledger.py       knows the earlier releases of the label, and refuses a further one
    stated_guarantee.py   then tells the owner which guarantee the accepted roster gives
    round_check.py        keeps the peer out of a round in which it would refuse every roster
    sent_limits.py        tells the learner beforehand which flip probabilities the peer accepts

``limits`` is the one list of the limits that an owner can set. ``limit_declaration`` says what an entry of that list
consists of, and ``offers`` what its checks know of a round. ``default_limits`` has those of an owner who sets none.
Their refusals name the limits that a round needs, with ``user_io.objections``.

``update_ledger`` serves another mechanism: it keeps the budget of private updates.
"""
