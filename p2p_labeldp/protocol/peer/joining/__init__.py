"""A peer's first phase: it finds the members of its cluster, and gets their roster. No module here can read the label.

own_cluster.py      finds the peer's cluster in the manifest
joining.py          connects the parts below; begin here
own_record.py       signs the record by which others know the peer
join_phase.py       finds the members, requests the roster, and has ``checks`` decide on it
joining_by_mail.py  does so for an outbound-only peer, which talks only to the learner
early_phases.py     takes an early roster, and earlier deadlines (a timetable)
roster_watch.py     asks for a roster that the peer may have missed
"""
