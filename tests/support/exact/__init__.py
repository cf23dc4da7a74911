"""Reference values and computations that share no code with the package."""
