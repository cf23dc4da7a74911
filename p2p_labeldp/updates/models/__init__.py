"""Models that are trained by updates."""
