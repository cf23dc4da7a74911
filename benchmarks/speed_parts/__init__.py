"""The parts of ``speed.py``.

``commands`` and ``functions`` list what is measured, and ``floors`` has what it is compared with. ``inputs`` writes the
tables, and ``timing`` measures a process or a fork.
"""
