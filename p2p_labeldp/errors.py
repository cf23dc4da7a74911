"""The package's hierarchy of exceptions, and the range checks of parameters.

LabelDPError
  ConfigurationError         impossible parameters; raised before anything runs
    InUse                      another process has locked a file or directory
  PrivacyError               going on would break the guarantee; never retried
    BudgetExhausted            the privacy budget of a peer is spent
    LabelAlreadyReleased       a label is released only once
    ClusterTooSmall            fewer members than the guarantee needs
    UnsupportedComposition     no accountant covers this combination of releases
  ProtocolError
    LocalProtocolError         this side used a state machine wrongly
    RemoteProtocolError        the other side broke a rule
      MalformedMessage           an invalid or oversized message
      AuthenticationFailed       invalid signature, key or recipient
      ReplayedMessage            a nonce that was used before
      RosterMismatch             a message about another roster
  TransportError             temporary; can be retried
    PeerUnreachable
    DeadlineExceeded

PrivacyWarning               a warning: the user has chosen a weak protection
"""

import copy
import json
import math
import os
import sys
import warnings
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from numbers import Integral
from types import FrameType
from typing import Any

from p2p_labeldp.user_io.remedies import for_python, worded, wordings_of

TOO_LARGE_FOR_PEERS = "too large for peers"
"""Code of a ``ConfigurationError`` for a size that the protocol cannot carry, but the population engine can."""
UNUSABLE_PATH = "unusable path"
"""Code of a ``ConfigurationError`` for a file or directory that the system refuses, or that does not exist."""
BACKSLASH_REMEDY = "in double quotes a backslash begins an escape, so write a path with /, or in TOML's single quotes"


class LabelDPError(Exception):
    """Base class of all exceptions that this package raises on purpose.

    Example:
        >>> from p2p_labeldp import LabelDPError, load
        >>> try:
        ...     load("no-such-name")
        ... except LabelDPError as error:
        ...     print(type(error).__name__)
        ConfigurationError
    """


class ConfigurationError(LabelDPError):
    """An argument or a setting is not allowed. The message is one line with the field, its value and what is allowed.

    Args:
        message: What is wrong, and what is allowed.
        field: Dotted name of the configuration key or parameter, if there is one.
        code: A name for programs that treat this cause specially, such as ``one class``; otherwise empty.

    Example:
        >>> from p2p_labeldp import ConfigurationError, plan
        >>> try:
        ...     plan(cluster_size=100, epsilon=-1.0)
        ... except ConfigurationError as error:
        ...     print(error.field)
        epsilon
    """

    def __init__(self, message: str, *, field: str | None = None, code: str = "") -> None:
        super().__init__(f"{field}: {message}" if field else str(message))
        self.message = str(message)
        self.field = field
        self.code = code
        self._wordings = wordings_of([message])

    @property
    def wording(self) -> str:
        """The message with its words for each reader, for the package's own use; see ``remedies``."""
        return worded(self.message, self._wordings)


class InUse(ConfigurationError):
    """Another process has locked a file or directory. The same command can succeed later."""


@contextmanager
def renaming_field(words: Mapping[str, str]) -> Iterator[None]:
    """Renames the field in configuration errors raised inside the block, such as a key to a command-line option.

    ``words`` has the new name of each field. Errors about other fields stay unchanged.
    """
    try:
        yield
    except ConfigurationError as exc:
        word = words.get(exc.field or "")
        if word is None:
            raise
        raise reworded(exc, exc.wording, field=word, code=exc.code) from exc


def reworded(error: ConfigurationError, message: str, *, field: str | None, code: str = "") -> ConfigurationError:
    """Returns an error in other words. It keeps its attributes, and one that is also a ``PrivacyError`` stays one."""
    new = copy.copy(error) if isinstance(error, PrivacyError) else ConfigurationError(message)
    vars(new).update(vars(error))
    ConfigurationError.__init__(new, message, field=field, code=code)
    return new


@contextmanager
def refusing_path(path: object, verb: str, *, field: str, if_missing: str = "") -> Iterator[None]:
    """Turns a failure to use a user's file or directory into the error "PATH can't be VERB: reason".

    ``if_missing`` is the remedy for a path that does not exist.
    """
    try:
        yield
    except (OSError, ValueError) as exc:  # ValueError: a null character in the path, for example
        reason = exc.strerror if isinstance(exc, OSError) else exc
        remedy = f"; {if_missing}" if if_missing and isinstance(exc, FileNotFoundError) else ""
        remedy = about_backslashes(str(path)) or remedy
        problem = f"{str(path)!r} can't be {verb}: {reason}{remedy}"
        raise ConfigurationError(problem, field=field, code=UNUSABLE_PATH) from exc


def about_backslashes(path: str) -> str:
    r"""Returns the end of the error for a missing file, if it seems to be a path of Windows in double quotes.

    TOML reads the ``\t`` of ``"data\train.csv"`` as a tab. An error prints that as ``\t`` again, so it looks right.
    """
    has_control_character = any(character in path for character in "\b\t\n\f\r\x1b")
    has_kept_quotes = path.startswith('"') and "\\" in path  # as an override does if it is not valid TOML
    exists_as_typed = os.path.lexists(json.dumps(path)[1:-1])  # data\u2024.csv gives an ordinary character
    is_misread = has_control_character or has_kept_quotes or exists_as_typed
    return f"; {BACKSLASH_REMEDY}" if is_misread and not os.path.lexists(path) else ""


class PrivacyError(LabelDPError):
    """The operation was refused because it would break the privacy guarantee. Trying it again does not help.

    Example:
        >>> from p2p_labeldp import plan
        >>> from p2p_labeldp.errors import PrivacyError
        >>> try:
        ...     plan(cluster_size=1, epsilon=1.0)
        ... except PrivacyError as error:
        ...     print(type(error).__name__)
        ClusterTooSmall
    """


class BudgetExhausted(PrivacyError):
    """A release would exceed the privacy budget, so nothing was released.

    Example:
        >>> from p2p_labeldp import Accountant
        >>> from p2p_labeldp.errors import BudgetExhausted
        >>> spent = Accountant(budget=(1.0, 1e-5))
        >>> try:
        ...     spent.labels(cluster_size=25, epsilon=2.0, adversary="malicious")
        ... except BudgetExhausted:
        ...     print("refused; releases so far:", len(spent.parts))
        refused; releases so far: 0
    """


class LabelAlreadyReleased(PrivacyError):
    """The label was released before, and a label is released only once."""


class ClusterTooSmall(PrivacyError):
    """The cluster has fewer members than the guarantee or the policy needs.

    Example:
        >>> from p2p_labeldp import plan_roster
        >>> from p2p_labeldp.errors import ClusterTooSmall
        >>> try:
        ...     plan_roster(1, target_epsilon=1.0, tolerated_loss=0.0, rule="malicious")
        ... except ClusterTooSmall:
        ...     print("a cluster needs at least two members")
        a cluster needs at least two members
    """


class UnsupportedComposition(PrivacyError):
    """The package has no method to compute the privacy of this combination of releases.

    Example:
        >>> from p2p_labeldp import Accountant
        >>> from p2p_labeldp.errors import UnsupportedComposition
        >>> try:
        ...     Accountant().labels(cluster_size=25, epsilon=1.0, fresh=False)
        ... except UnsupportedComposition:
        ...     print("there are no earlier flips to reuse")
        there are no earlier flips to reuse
    """


class PrivacyWarning(UserWarning):
    """An argument of the call gives little protection, such as a large epsilon or a seed.

    What would reveal labels without your choice raises a ``PrivacyError`` instead.

    Example:
        >>> import warnings
        >>> from sklearn.datasets import load_breast_cancer
        >>> from p2p_labeldp import release_labels
        >>> from p2p_labeldp.errors import PrivacyWarning
        >>> with warnings.catch_warnings(action="error", category=PrivacyWarning):
        ...     release_labels(*load_breast_cancer(return_X_y=True), epsilon=8.0)
        Traceback (most recent call last):
        p2p_labeldp.errors.PrivacyWarning: ...
    """


class ProtocolError(LabelDPError):
    """A rule of the protocol was broken."""


class LocalProtocolError(ProtocolError):
    """Local code asked a state machine for an illegal transition. The state is unchanged."""


class RemoteProtocolError(ProtocolError):
    """Another party broke a rule of the protocol."""


class MalformedMessage(RemoteProtocolError):
    """The bytes are not a valid protocol message, or exceed its size limit."""


class AuthenticationFailed(RemoteProtocolError):
    """A signature, key or recipient that does not verify.

    Args:
        detail: For the log only. What goes on the wire is always ``str(error)``, the same for every cause.
    """

    def __init__(self, detail: str = "") -> None:
        super().__init__("authentication failed")
        self.detail = detail


class ReplayedMessage(RemoteProtocolError):
    """The message repeats a nonce that has not expired yet."""


class RosterMismatch(RemoteProtocolError):
    """The message refers to a roster other than the accepted one."""


class TransportError(LabelDPError):
    """A message was not delivered. A retry can succeed."""


class PeerUnreachable(TransportError):
    """The connection could not be opened, or closed before the answer arrived."""


class DeadlineExceeded(TransportError):
    """The answer did not arrive before the deadline."""


def cause(error: Exception) -> str:
    """Returns the text of an error for the local log. It says why an authentication failed, so it must not be sent
    to a party whose own signature has not been verified."""
    return getattr(error, "detail", "") or str(error)


def check_choice(value: str, field: str, choices: Collection[str]) -> None:
    """Refuses a name that is not among the ``choices``."""
    if value not in choices:
        raise ConfigurationError(f"{value!r} given; it must be one of {', '.join(choices)}", field=field)


def check_number(
    value: float,
    field: str,
    *,
    least: float | None = None,
    above: float | None = None,
    most: float | None = None,
    below: float | None = None,
) -> float:
    """Returns ``value`` if it is a finite number within the given limits. NaN and bools are refused."""
    if (
        isinstance(value, bool)
        or not hasattr(value, "__float__")
        or not math.isfinite(value)
        or (least is not None and value < least)
        or (above is not None and value <= above)
        or (most is not None and value > most)
        or (below is not None and value >= below)
    ):
        limits = {"at least": least, "above": above, "at most": most, "below": below}
        given = [f"{words} {limit:g}" for words, limit in limits.items() if limit is not None]
        kind = "a finite number" if least is None and most is None else "a finite number of"
        allowed = " and ".join(given) if len(given) == 2 else " ".join([kind, *given])
        raise ConfigurationError(f"{value} given; it must be {allowed}", field=field)
    return float(value)


def check_integer(value: int, field: str, *, least: int, most: int | None = None) -> int:
    """Returns ``value`` if it is an integer within the given limits. Bools are refused."""
    is_integer = isinstance(value, Integral) and not isinstance(value, bool)
    if not is_integer or value < least or (most is not None and value > most):
        allowed = f"of at least {least}" if most is None else f"from {least} to {most}"
        raise ConfigurationError(f"{value} given; it must be an integer {allowed}", field=field)
    return int(value)


_print_warning: ContextVar[Callable[[str], None] | None] = ContextVar("print_warning", default=None)


@contextmanager
def printing_warnings(say: Callable[[str], None]) -> Iterator[None]:
    """Gives the sentences of ``warn_caller`` to ``say`` inside the block, because a command has no caller to warn."""
    token = _print_warning.set(say)
    try:
        yield
    finally:
        _print_warning.reset(token)


_remembered_caller: ContextVar[tuple[dict[str, Any], str, int] | None] = ContextVar("remembered_caller", default=None)
"""The globals, the file and the line of the call that ``remembering_caller`` has noted."""


@contextmanager
def remembering_caller() -> Iterator[None]:
    """Notes which line has awaited the coroutine that enters the block, for the warnings of the tasks that it starts.

    The stack of a task ends in the event loop, so it does not show that line. If the coroutine is a task itself, no
    line awaits it, and its own line is noted.
    """
    own_frame = sys._getframe(2)  # between it and this function is that of `contextlib`
    caller, _ = find_caller(own_frame)
    frame = caller or own_frame
    token = _remembered_caller.set((frame.f_globals, frame.f_code.co_filename, frame.f_lineno))
    try:
        yield
    finally:
        with suppress(ValueError):  # a coroutine that is closed by the garbage collector is in another context
            _remembered_caller.reset(token)


def warn_caller(sentences: Iterable[str], category: type[Warning]) -> None:
    """Issues a warning for each sentence, at the line that called this package."""
    print_warning = _print_warning.get()
    if print_warning is not None:
        for sentence in sentences:
            print_warning(sentence)
        return
    caller, distance = find_caller(sys._getframe())  # importing `inspect` would slow the start of every peer
    remembered = _remembered_caller.get()
    for sentence in map(for_python, sentences):
        if caller is None and remembered is not None:
            names, file, line = remembered
            registry = names.setdefault("__warningregistry__", {})
            warnings.warn_explicit(sentence, category, file, line, names.get("__name__", "<string>"), registry)
        else:
            warnings.warn(sentence, category, stacklevel=distance + 1 if caller else distance)


def find_caller(frame: FrameType | None) -> tuple[FrameType | None, int]:
    """Returns the first frame outside this package, and its distance. The frame is None if it is an event loop's."""
    distance = 0
    while frame is not None:
        module = frame.f_globals.get("__name__", "")
        package = module.partition(".")[0]
        # The last two stand between our function and a `with` statement, or the caller of `asyncio.wait_for`.
        if package not in ("p2p_labeldp", "contextlib") and module != "asyncio.tasks":
            return (None if package == "asyncio" else frame), distance
        frame = frame.f_back
        distance += 1
    return None, distance
