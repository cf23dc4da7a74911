"""The Python interface (``simulate``, ``Accountant``, the classifier), and comparisons and measurements."""
