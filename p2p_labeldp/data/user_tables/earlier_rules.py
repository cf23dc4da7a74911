"""The switches with which ``legacy.signed_rounds`` reads a table as earlier versions did."""

from contextvars import ContextVar

EARLIER_RULES: ContextVar[bool] = ContextVar("earlier rules for columns", default=False)
"""As up to 0.7.0: personal columns stay, all consecutive numbers are identifiers, and one column is not detected."""

EARLIER_SURVEY_RULES: ContextVar[bool] = ContextVar("earlier rules for surveys", default=False)
"""As up to 0.12.0: the named steps of a scale are texts, and a list of choices such as 2,5 is a number."""
