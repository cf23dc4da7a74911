"""Shows which settings a command or a Python function would use, without running a round.

entries.py          the entry points, and how a call of each is written
workspace.py        the tables, saved runs and deployments that the calls name
stopped_calls.py    makes a call, and stops it just before its work
drawn_settings.py   random valid settings, for ``tests/config/test_every_route.py``
recorded_cases.py   the calls of the record
record.py           the text of ``tests/config/settings_record.txt``, and the program that writes it
"""
