"""Printing and writing shared by several commands."""
