"""Reads the options of a peer or learner, for the commands and for Python programs. Errors name the option.

``--help`` imports this module, so each function imports what it needs. All raise ``ConfigurationError``.
"""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Collection
from pathlib import Path
from typing import TYPE_CHECKING, Any

from p2p_labeldp.errors import ConfigurationError, refusing_path, renaming_field
from p2p_labeldp.user_io import decoding
from p2p_labeldp.user_io.presence import is_present
from p2p_labeldp.user_io.remedies import with_options
from p2p_labeldp.user_io.wording import as_typed

if TYPE_CHECKING:
    from p2p_labeldp.crypto.keys import Keys
    from p2p_labeldp.protocol.peer.checks.policy import Policy
    from p2p_labeldp.runtime.address import Address
    from p2p_labeldp.runtime.sockets.tls import Tls

SECRET_BYTES = 32
_MAX_KEY_FILE_BYTES = 1 << 16  # far more than a key and the blanks around it
_HTTPS = re.compile("(?:^|(?<=@))https://", re.IGNORECASE)
_PRINTED_ADDRESSES = {
    "--learner": 'copy the whole address that the learner prints after "the learner is"',
    "--contact": 'copy the whole address that the other peer prints after "this peer is"',
}


def bytes_of(text: str) -> bytes | None:
    """Returns the secret or id that a text of 64 hexadecimal digits stands for; None for any other text."""
    try:
        decoded = bytes.fromhex(text)
    except ValueError:
        return None
    return decoded if len(decoded) == SECRET_BYTES else None


def keys_of(file: str) -> tuple[bytes, str]:
    """Returns the secret in a key file, and the id (hex) that derives from it."""
    from p2p_labeldp.network import secret_or_id

    secret_or_id.check_name(file, field="--key")
    for_first_use = f"if you have no key yet, create one with `p2p-labeldp keygen {shlex.quote(str(file))}`"
    if_missing = "" if is_present(file, field="--key") else for_first_use
    with refusing_path(file, "read", field="--key", if_missing=if_missing), Path(file).open("rb") as opened:
        content = opened.read(_MAX_KEY_FILE_BYTES)
    try:
        secret = bytes_of(decoding.text_of(content).strip())
    except decoding.WrongEncoding as why:  # a new key would lose the ledger of this one
        problem = f"{file!r} is not a key file: {why}; if an editor has saved your key, {decoding.SAVE_AS_UTF8}"
        raise ConfigurationError(problem, field="--key") from None
    if secret is None:
        raise ConfigurationError(f"{file!r} is not a key file; create one with `p2p-labeldp keygen`", field="--key")
    secret_or_id.check_secret(secret, Path(file), field="--key")
    return secret, secret_or_id.derive_id(secret).hex()


def keys_in(file: str, *, role: str = "", ids: Collection[bytes] = ()) -> Keys:
    """Reads the keys from a key file. If ``role`` is given, raises an error unless their peer id is in ``ids``."""
    from p2p_labeldp.crypto.keys import Keys
    from p2p_labeldp.network import secret_or_id
    from p2p_labeldp.randomness import Secret

    secret = keys_of(file)[0]
    secret_or_id.check_secret_is_not_an_id(secret, ids)
    keys = Keys(Secret(secret).identity())
    if role and keys.peer_id not in ids:
        raise ConfigurationError(f"{file!r} given; the key of the invitation's {role} is needed", field="--key")
    return keys


def resolve_enrolment(given: str | bytes | None, *, expected_peer: bytes) -> tuple[bytes, bytes | None]:
    """Returns the enrolment of ``expected_peer`` and the id of its signer; an empty one and None if it has none.

    ``given`` is the name of a file, or the enrolment itself, as the file of a shard has it.
    """
    from p2p_labeldp.network import enrolment_files

    if given is None:
        return b"", None
    if isinstance(given, str):
        return read_enrolment(given, expected_peer=expected_peer)
    own = enrolment_files.find_own(given, peer=expected_peer, name="the enrolment of a peer", field="FILE")
    return own.envelope, own.signer


def read_enrolment(file: str, *, expected_peer: bytes) -> tuple[bytes, bytes]:
    """Returns the enrolment of ``expected_peer`` in a file of either form, and the id of the key that signed it."""
    from p2p_labeldp.network import enrolment_files

    if enrolment_files.find_all(os.fsencode(file)):
        problem = "the enrolment itself is given; save it in a file, and give the name of that file"
        raise ConfigurationError(problem, field="--enrolment")
    with refusing_path(file, "read", field="--enrolment"):
        content = enrolment_files.read(Path(file))
    own = enrolment_files.find_own(content, peer=expected_peer, name=repr(file), field="--enrolment")
    return own.envelope, own.signer


def policy_of(*, enrolment_key: str | None = None, updates: bool = False, **given: Any) -> Policy:
    """Builds a peer's policy from its options: the limits that a round must meet for it to take part.

    The limits are ``given`` under the names of their options, such as ``max_epsilon``. ``default_limits`` completes
    them, and explains ``updates``.
    """
    from p2p_labeldp.protocol.peer.checks import default_limits
    from p2p_labeldp.protocol.peer.checks.limits import OF_OPTIONS, PeerLimits
    from p2p_labeldp.protocol.peer.checks.policy import Policy

    values = {limit.name: given.pop(limit.argument, limit.default) for limit in OF_OPTIONS}
    if given:
        raise TypeError(f"policy_of() got an unexpected keyword argument {next(iter(given))!r}")
    pinned = None if enrolment_key is None else peer_id(enrolment_key, field="--enrolment-key")
    defaults = default_limits.for_owner(PeerLimits(**values), updates=updates)
    defaulted = frozenset(name for name, value in defaults.items() if value is not None)
    with renaming_field({limit.name: limit.option for limit in OF_OPTIONS}):
        return Policy(**values | defaults, enrolment_key=pinned, defaulted=defaulted)


def tls_of(certificate: str | None, key: str | None, authority: str | None) -> Tls | None:
    """Loads the TLS certificate, its key and the CA certificate. Returns None if no file is given."""
    if certificate is None and key is None and authority is None:
        return None
    if certificate is None or key is None or authority is None:
        problem = "works only together with {} and {}; give all three or none"
        raise ConfigurationError(with_options(problem, "--tls-key", "--tls-authority"), field="--tls-certificate")
    from p2p_labeldp.runtime.sockets import tls

    return tls.load(certificate=certificate, key=key, authority=authority)


def parse_learner_address(text: str, field: str) -> tuple[Address, bool]:
    """Parses ``id@host:port`` or ``id@https://host[:port]``. Returns the address, and whether it asks for TLS."""
    typed = as_typed(text)
    if advice := explain_learner_url(typed):
        raise ConfigurationError(f"{typed[:200]!r} given; {advice}", field=field)
    plain, schemes = _HTTPS.subn("", typed, count=1)
    if schemes:
        plain = plain.removesuffix("/")
        plain += "" if re.search(":[0-9]+$", plain) else ":443"
    return address_of(plain, field, typed=typed), bool(schemes)


def explain_learner_url(text: str) -> str:
    """Says what to change in a learner's address that is written like a URL. It is empty if that is not the fault."""
    from p2p_labeldp.runtime.address import explain_url_parts

    if "@" not in text:
        return ""
    if text.lower().startswith("https://"):
        return "the id comes first, as in ID@https://HOST"
    plain, schemes = _HTTPS.subn("", text, count=1)
    advice = explain_url_parts(plain.removesuffix("/") if schemes else plain)
    return advice and f"{advice}; write ID@HOST:PORT, or ID@https://HOST for a learner with TLS"


def load_peer_tls(
    certificate: str | None, key: str | None, authority: str | None, *, has_port: bool, is_secure: bool
) -> Tls | None:
    """Like ``tls_of``, for a peer. ``is_secure`` says that the learner's address begins with ``https://``.

    An outbound-only peer needs no certificate of its own. It needs no CA file either if the system trusts the learner's
    certificate authority.
    """
    if not has_port and certificate is None and key is None and (is_secure or authority is not None):
        from p2p_labeldp.runtime.sockets import tls

        return tls.load_client_only(authority)
    tls_settings = tls_of(certificate, key, authority)
    if is_secure and tls_settings is None:
        problem = "missing; with an https:// learner, a peer with a port needs its own certificate; or leave out {}"
        raise ConfigurationError(with_options(problem, "--listen"), field="--tls-certificate")
    return tls_settings


def bind_of(address: str | None) -> str | None:
    """Returns the option ``--bind``, which must be a host name or an IP address."""
    if address is None:
        return None
    from p2p_labeldp.runtime.address import parse_host

    with renaming_field({"address": "--bind"}):
        return parse_host(address)


def peer_id(text: str, *, field: str) -> bytes:
    """Parses a peer id, or the id in ``id@host:port``."""
    from p2p_labeldp.network import secret_or_id

    text = as_typed(text)
    peer_id = bytes_of(text.partition("@")[0])
    if peer_id is None:
        problem = f"{text[:200]!r} given; an id of 64 hexadecimal digits is needed"
        raise ConfigurationError(problem + decoding.about_argument(text), field=field)
    secret_or_id.check_id(peer_id, field=field)
    return peer_id


def address_of(text: str, field: str, *, typed: str = "") -> Address:
    """Parses an option of the form ``id@host:port``. An error quotes ``typed``, if the text was made from that."""
    from p2p_labeldp.network import secret_or_id
    from p2p_labeldp.runtime.address import Address, parse_address

    try:
        address = Address(*parse_address(text, typed=typed))
    except ConfigurationError as exc:
        lacks_id = bytes_of(as_typed(text).rpartition("@")[0]) is None
        source = f"; {_PRINTED_ADDRESSES[field]}" if lacks_id and field in _PRINTED_ADDRESSES else ""
        raise ConfigurationError(exc.message + source, field=field) from exc
    if field != "FILE":  # `deploy` has written the thousands of addresses in the file of a shard
        secret_or_id.check_id(address.peer_id, field=field)
    return address
