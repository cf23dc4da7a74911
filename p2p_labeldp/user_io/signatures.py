"""Reads the signature of a function whose annotations may use names that do not exist while the program runs.

A user imports such a name under ``TYPE_CHECKING``, and a method can name its own class before that is complete.
``inspect.signature`` would raise a ``NameError`` for both.
"""

import inspect
from annotationlib import Format
from functools import partial

signature = partial(inspect.signature, annotation_format=Format.FORWARDREF)
