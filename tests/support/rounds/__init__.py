"""Rounds that a test can run or drive step by step, from one state machine to real processes."""
