"""Messages and state machines for rounds of updates."""
