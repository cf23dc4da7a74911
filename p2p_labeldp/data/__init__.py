"""Classes and examples, data sets, users' tables, clustering, and the initial peer graph."""
