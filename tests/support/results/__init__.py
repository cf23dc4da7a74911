"""Saved runs, checks of their files, and a browser for their pages."""
