"""Privacy accounting for rounds of model updates."""

from __future__ import annotations
