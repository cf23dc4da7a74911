"""Says what to do with texts in their usual numeric forms: a sparse matrix of words, or a column of embeddings.

Neither can be used as it is. A matrix of words should not simply be made dense either: clustering scales all columns
alike, so thousands of rare words would outweigh the few that matter.
"""

import re
from typing import Any

import numpy as np

SPLIT_VECTORS = "give each number of a vector its own column, in Python with numpy.stack(list(vectors))"
_MOST_DENSE_COLUMNS = 100  # a narrower matrix usually holds one-hot categories, not words
_EXAMINED_ROWS = 10
_NUMBER = r"[-+]?\d+(\.\d*)?([eE][-+]?\d+)?"
_IN_BRACKETS = re.compile(rf"(array|tensor)?[\[({{]+\s*({_NUMBER}[\s,;]+{_NUMBER}|np\.float)")
_WITHOUT_BRACKETS = re.compile(r"([-+]?\d+\.\d+([eE][-+]?\d+)?[\s,;]+){3}")  # whole numbers can be a phone number


def is_printed_vector(text: str) -> bool:
    """Returns whether a cell begins like a list of numbers, such as ``[0.1, -0.2]``."""
    return bool(_IN_BRACKETS.match(text) or _WITHOUT_BRACKETS.match(text))


def about_sparse(matrix: Any) -> str:
    """Returns the problem and its remedy for a sparse matrix."""
    columns = matrix.shape[-1]
    if columns <= _MOST_DENSE_COLUMNS:
        return "a sparse matrix given; use X.toarray()"
    return (
        f"a sparse matrix with {columns:,} columns given; reduce it to a few dense ones, for example with"
        " scikit-learn's TruncatedSVD(30), because rare words or categories spoil the clusters"
    )


def about_form(features: Any) -> str | None:
    """Returns the problem and its remedy if ``features`` are sparse, or have vectors in their cells. Quotes no cell."""
    if hasattr(features, "toarray"):
        return about_sparse(features)
    if hasattr(features, "__array__") and any(map(_is_vector, _first_cells(features))):
        return f"its cells hold vectors; {SPLIT_VECTORS}"
    return None


def _is_vector(cell: object) -> bool:
    if isinstance(cell, str):
        return is_printed_vector(cell)
    if isinstance(cell, list | tuple | np.ndarray) and getattr(cell, "ndim", 1) == 1:
        return not all(isinstance(item, str) for item in cell)  # words are ticked boxes
    return getattr(cell, "ndim", 0) > 0


def _first_cells(features: Any) -> list[object]:
    return list(np.atleast_1d(np.asarray(features))[:_EXAMINED_ROWS].flat)
