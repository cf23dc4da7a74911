"""Loads and runs a mechanism that a user has written.

Only an argument of a command or function may lead here. The folders that read files and messages of other parties lie
below this one in the order of imports, so that no such input can run code.

- ``own_mechanism``: loads the mechanism, and names the user's line in its errors
- ``variants``: runs a class with ``sample`` on the clusters of a round
- ``own_files``: reads its files once, so that workers run the same text
- ``edited_code``: notices if a given class or function is older than its files
"""
