"""The switch with which ``legacy.signed_rounds`` reads a table as versions up to 0.7.0 did."""

from contextvars import ContextVar

EARLIER_RULES: ContextVar[bool] = ContextVar("earlier rules for columns", default=False)
"""If true, personal columns stay, all consecutive numbers are identifiers, and a single column is not detected."""
