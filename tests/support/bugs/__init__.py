"""Mechanisms and state machines with planted bugs, which show that a check can fail."""
