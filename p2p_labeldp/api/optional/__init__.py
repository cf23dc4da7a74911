"""The Python functions of the optional parts: ``federation`` has ``federate``, and ``nodes`` runs a user's protocol."""
