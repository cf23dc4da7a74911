"""The argument ``epsilons`` of ``compare``, with which that function returns ``Curves`` and not a ``Comparison``."""

from collections.abc import Callable, Iterable, Mapping
from typing import Any, ParamSpec, Protocol, cast, overload

from p2p_labeldp.api.arguments import dotted_settings, is_given
from p2p_labeldp.api.comparing import Comparison, Curves
from p2p_labeldp.api.comparing.trials import check_epsilons
from p2p_labeldp.common_settings import EPSILON
from p2p_labeldp.config import epsilon_list
from p2p_labeldp.errors import ConfigurationError

P = ParamSpec("P")


class _Compare(Protocol[P]):
    @overload
    def __call__(self, *args: Any, epsilons: Iterable[float], **kwargs: Any) -> Curves: ...  # type: ignore[overload-overlap]  # the first one wins
    @overload
    def __call__(self, *args: P.args, **kwargs: P.kwargs) -> Comparison: ...


def typed_by_epsilons(function: Callable[P, Comparison | Curves]) -> _Compare[P]:
    """Tells type checkers which result a call has, so that a caller needs no cast. It changes nothing at run time."""
    return cast("_Compare[P]", function)


def checked(epsilons: object, epsilon: float, settings: Mapping[str, Any] | None) -> list[float]:
    """Returns the distinct ``epsilons`` in increasing order; none if that argument was not given."""
    if epsilons is None:
        return []
    if is_given(epsilon) or dotted_settings(settings).get(EPSILON.key) is not None:
        other = "epsilon" if is_given(epsilon) else f"settings[{EPSILON.key!r}]"
        raise ConfigurationError(f"given together with {other}; give all values in epsilons", field="epsilons")
    distinct = epsilon_list.checked(epsilons)
    check_epsilons(distinct)
    return distinct
