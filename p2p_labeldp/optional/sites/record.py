"""The base class of everything that the parties of a study send and sign."""

import msgspec


class Record(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=True):
    """Base class of messages and signed records. The name of a class is part of its format."""
