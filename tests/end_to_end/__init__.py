"""Whole deployed rounds: commands, killed processes, captured traffic, network namespaces and containers."""
