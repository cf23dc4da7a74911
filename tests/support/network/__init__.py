"""Ports, clocks, certificates, raw HTTP and networks that lose packets."""
