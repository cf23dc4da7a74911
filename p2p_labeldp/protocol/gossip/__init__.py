"""Gossip: peers find each other and spread signed records."""
