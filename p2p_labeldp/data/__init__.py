"""Classes and examples, data sets, users' tables, clustering, and the initial peer graph.

- ``datasets/``: the built-in data sets; ``user_tables/``: reading a user's own table
- ``column_roles``: which columns of such a table become public, and the line that says so
- ``labels``: the list of classes, and one peer's example; ``class_lists`` has the list as a command takes it
- ``class_types``: the values of the classes, such as 10 for the name "10", which a saved model keeps
- ``far_values``: bounds the values that would upset the scale of their feature, for clusters, models and effects
- ``clustering``: the public rule that gives each peer its cluster; ``feature_scaling`` chooses its mean and scale
- ``kmeans_clusters``: a given number of clusters; ``given_clusters`` expresses those of a user in the same form
- ``sized_clusters``: clusters of a given size, whose ``centre_search`` uses ``equal_parts`` and ``borders``
- ``joined_rows``: the points of that search, and which rows count as equal
- ``thread_limit``: lets the numerical libraries compute with one thread, so that a seed gives one result
- ``copies``: divides a cluster of equal rows among several clusters with the same centre
- ``row_order``: sorts the rows, so that their position reveals no label
- ``topology``: which peers know each other at the start; ``edge_list`` reads such a graph from a file
"""
