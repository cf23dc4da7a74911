"""Loads the data that a configuration names, and splits them into training rows and held-out rows.

Several steps before a round need the same table, for example to show its notes, to choose the number of clusters and
to prepare the run. So a user's table is cached, and read again only if its file or its options have changed.
"""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from functools import lru_cache, partial

import msgspec

from p2p_labeldp.config import Config, Data
from p2p_labeldp.config.table_preview import choices_of
from p2p_labeldp.data import datasets, row_order, user_tables
from p2p_labeldp.data.datasets import Split
from p2p_labeldp.data.user_tables import UserTable, kept_reading
from p2p_labeldp.experiment import shared_work
from p2p_labeldp.user_io import user_paths

PUBLIC_SEED = 0
"""Seed of public random choices: which rows are held out, and where KMeans starts."""


def own_table(config: Config) -> UserTable | None:
    """Reads and caches the user's table that a configuration names. Returns None for a built-in data set."""
    data = config.data
    if data.csv is None:
        return None
    try:
        status = os.stat(user_paths.resolved(data.csv, field="data.csv"))
        version = status.st_mtime_ns, status.st_size
    except OSError, ValueError:  # ``_read_table_cached`` then reports the error
        version = 0, 0
    return _read_table_cached(
        msgspec.structs.replace(data, test_share=0.5, peers=None), version, kept_reading.current()
    )


@lru_cache(maxsize=4)
def _read_table_cached(data: Data, version: tuple[int, int], kept: kept_reading.KeptReading | None) -> UserTable:
    """Reads a table. The last two arguments are for the cache's key, so that it is read again if they change."""
    assert data.csv is not None
    assert data.label is not None
    return user_tables.load(data.csv, label=data.label, choices=choices_of(data))


@contextmanager
def forgetting_tables() -> Iterator[None]:
    """Empties the cache of ``own_table`` when the block ends, so that a user's labels do not stay in the process."""
    try:
        yield
    finally:
        _read_table_cached.cache_clear()


def split_of(
    config: Config,
    *,
    seed: int | None,
    table: UserTable | None = None,
    data_directory: str | None = None,
    public_seed: int = PUBLIC_SEED,
) -> Split:
    """Splits the configured data, or a table, into training and held-out rows. The arguments are those of ``prepare``.

    Without a ``seed``, a user's table is sorted before it is shuffled; see ``row_order``. The labels of built-in data
    sets are public, so these need no sorting.
    """
    shuffle = public_seed if seed is None else seed
    arguments = config.data, table or own_table(config), data_directory, shuffle, seed is None
    return shared_work.split(arguments, partial(_load_split, *arguments))


def _load_split(data: Data, table: UserTable | None, directory: str | None, shuffle: int, is_sorted: bool) -> Split:
    if table is not None:
        rows = row_order.sorted_rows(table) if is_sorted else None
        return table.split(seed=shuffle, test_share=data.test_share, peers=data.peers, rows=rows)
    assert data.name is not None
    return datasets.load(
        data.name, seed=shuffle, test_share=data.test_share, peers=data.peers, directory=directory, verify=data.verify
    )
