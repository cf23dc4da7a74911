"""Exact distributions of flipped and reported labels.

T is the number of reports with label 1. A and B, in code ``zero`` and ``one``, are its distributions if the victim's
*flipped* label is 0 and 1. P0 and P1 are those if its *true* label is 0 and 1 (see ``cluster``).
"""
