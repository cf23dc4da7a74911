"""What the simulations share. Nothing here can be run."""
