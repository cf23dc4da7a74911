"""Writes the parts of the manual that the code knows best. Run these programs with ``docs/`` on Python's path.

``make generated`` writes the committed pages and pictures that ``__main__.py`` lists. ``make docs`` builds the site, to
which ``site.py`` adds the help of every command and the reference of the names in ``interface.py``.
"""
