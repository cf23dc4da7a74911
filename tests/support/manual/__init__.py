"""Reads the pages of the manual, runs their commands, and compares the output with what they show."""
