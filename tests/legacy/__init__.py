"""Tests of the rule of versions 0.1.0 and 0.2.0, which older peers and studies among sites still use."""
