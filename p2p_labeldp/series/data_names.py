"""The name by which the tables and figures of a series refer to its data."""

from pathlib import PurePath

from p2p_labeldp.config import Config
from p2p_labeldp.data.user_tables import NAME
from p2p_labeldp.user_io.wording import shortened

_LONGEST = 40


def data_name(config: Config) -> str:
    """Returns the name of the data set, or that of a table's file. A figure gets shared, so it has no directory."""
    data = config.data
    if data.csv is not None:
        return shortened(PurePath(data.csv).name, _LONGEST)
    return "your data" if data.name in (None, NAME) else str(data.name)
