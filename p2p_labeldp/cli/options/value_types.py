"""The types of options and arguments that are not plain texts."""

import re
import reprlib
from typing import Any

import click

from p2p_labeldp.user_io import user_paths


class _WholeNumber(click.ParamType[int]):
    """Unlike Click's type, it also takes ``50.0``, which is how a script may write a number that it has computed."""

    name = "integer"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> int:
        try:
            return int(re.sub(r"\.0+$", "", str(value)))
        except ValueError:
            self.fail(f"{reprlib.repr(value)} given; a whole number is needed", param, ctx)


class _Number(click.ParamType[float]):
    """Unlike Click's type, it explains what is wrong with ``0,5``."""

    name = "float"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> float:
        try:
            return float(value)
        except ValueError:
            point = "; the decimal sign is a point" if "," in value else ""
            self.fail(f"{reprlib.repr(value)} given; a number is needed{point}", param, ctx)


class _UserPath(click.ParamType[str]):
    """A path as ``user_paths`` resolves it, so that it means the same in a command and in Python."""

    name = "path"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> str:
        assert param is not None
        field = param.opts[0] if isinstance(param, click.Option) else param.human_readable_name.strip("[].")
        path: str = user_paths.resolved(value, field=field)
        if (field, param.metavar) == ("--out", "DIR"):
            user_paths.check_directory_name(path, field=field)
        return path


WHOLE = _WholeNumber()
NUMBER = _Number()
PATH = _UserPath()
