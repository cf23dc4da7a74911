"""Tables, messages, events and other inputs, both valid and damaged."""
