"""The report page of one or several runs, and the page of ``look``. Their HTML and style are in ``templates/``."""
