"""Tables that commands print.

``result_table`` prints the result of a run, ``comparison_table`` that of ``compare``, and ``answers`` those of
``account``, ``plan`` and ``audit``.
"""
