"""The values of ``adversary`` by which a test chooses the rule of its round."""

RULE_OF_0_2_0 = None
"""A roster that names no adversary follows the rule of version 0.2.0, which the proof does not cover."""

ADVERSARIES = ("curious", "malicious")
"""Today's two threat models. Under both, the members agree on a pool before they report."""

RULES = (*ADVERSARIES, RULE_OF_0_2_0)
