"""The types of options and arguments that are not plain texts."""

import re
import reprlib
from typing import Any

import click

from p2p_labeldp.user_io import user_paths


class SeveralNumbers(click.BadParameter):
    """An option for one number has got what looks like a list of them."""


def _no_number(value: str, remedy: str, param: click.Parameter | None, ctx: click.Context | None) -> click.BadParameter:
    kind = SeveralNumbers if re.search(r"\d[,; ]+[\d.]", value) else click.BadParameter
    return kind(f"{reprlib.repr(value)} given; {remedy}", ctx, param)


class _WholeNumber(click.ParamType[int]):
    """Unlike Click's type, it also takes ``50.0``, which is how a script may write a number that it has computed."""

    name = "integer"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> int:
        try:
            return int(re.sub(r"\.0+$", "", str(value)))
        except ValueError:
            raise _no_number(value, "a whole number is needed", param, ctx) from None


class _Number(click.ParamType[float]):
    """Unlike Click's type, it explains what is wrong with ``0,5``."""

    name = "float"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> float:
        try:
            return float(value)
        except ValueError:
            point = "; the decimal sign is a point" if "," in value else ""
            raise _no_number(value, f"a number is needed{point}", param, ctx) from None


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

    def shell_complete(self, ctx: click.Context, param: click.Parameter, incomplete: str) -> list[Any]:
        return click.Path().shell_complete(ctx, param, incomplete)


WHOLE = _WholeNumber()
NUMBER = _Number()
PATH = _UserPath()
