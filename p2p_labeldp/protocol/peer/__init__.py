"""The peer's side of a round."""
