"""The learner's side of a round."""
