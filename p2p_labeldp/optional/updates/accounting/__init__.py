"""Privacy accounting for rounds of model updates."""
