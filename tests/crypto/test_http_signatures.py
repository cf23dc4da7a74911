"""Signatures of HTTP requests and responses: only one exact profile is accepted."""

import base64
import re

import pytest
from hypothesis import given
from hypothesis import strategies as st
from support.inputs.signed_request import ADA, BEN, EVE, NOW, QUESTION, TYPE, answer, ask, check, check_answer

from p2p_labeldp.crypto.http_signatures import (
    FIELDS,
    REQUEST_COMPONENTS,
    ClockSkew,
    claimed_sender,
    content_digest,
    sign_refusal,
    signature_base,
)
from p2p_labeldp.errors import AuthenticationFailed

# Requests


def test_verified_request_names_its_sender():
    headers = ask(nonce=bytes(range(16)))
    assert tuple(headers) == FIELDS
    verified = check(headers)
    assert (verified.public, verified.peer_id) == (ADA.public, ADA.peer_id)
    assert (verified.nonce, verified.created, verified.expires) == (bytes(range(16)), NOW, NOW + 60)
    assert verified.signature == headers["signature"]
    assert claimed_sender(headers) == ADA.peer_id


@pytest.mark.parametrize(
    "change",
    [
        {"method": "PUT"},
        {"authority": "127.1.2.4:9000"},
        {"path": "/p2p/v2"},
        {"body": b"questiom"},
        {"recipient": EVE},
    ],
    ids=lambda change: next(iter(change)),
)
def test_request_with_a_difference_after_signing_is_refused(change):
    check(ask())
    with pytest.raises(AuthenticationFailed) as caught:
        check(ask(), **change)
    assert str(caught.value) == "authentication failed"
    assert caught.value.detail
    check(ask(**change), **change)  # the control: signed and received with the same value


@pytest.mark.parametrize("name", FIELDS)
def test_request_with_any_changed_or_missing_field_is_refused(name):
    headers = ask()
    check(headers)
    other = ask(key=EVE, recipient=EVE, nonce=b"\x01" * 16, body=b"other", content_type="text/plain")
    with pytest.raises(AuthenticationFailed):
        check(headers | {name: other[name]})
    with pytest.raises(AuthenticationFailed):
        check({field: value for field, value in headers.items() if field != name})
    for i in range(len(headers[name])):
        character = chr(ord(headers[name][i]) ^ 1)
        with pytest.raises(AuthenticationFailed):
            check(headers | {name: headers[name][:i] + character + headers[name][i + 1 :]})


def test_digest_must_match_the_body_even_if_the_signature_is_valid():
    headers = ask(body=b"other")
    check(headers, body=b"other")
    with pytest.raises(AuthenticationFailed) as caught:
        check(headers)
    assert "content-digest" in caught.value.detail


def resigned(components, params, values):
    """Returns a request with a valid signature over any given fields."""
    listed = f"({' '.join(components)})"
    headers = ask()
    params = listed + params
    base = signature_base(components, [values[component] for component in components], params)
    headers["signature-input"] = f"sig1={params}"
    headers["signature"] = f"sig1=:{base64.b64encode(ADA.sign(base)).decode()}:"
    return headers


PARAMS = (
    f';created={NOW};expires={NOW + 60};nonce="{"0" * 32}";keyid="{ADA.public.hex()}";alg="ed25519";tag="p2p-labeldp"'
)
VALUES = dict(
    zip(
        REQUEST_COMPONENTS,
        ("POST", QUESTION["authority"], "/p2p/v1", content_digest(b"question"), TYPE, BEN.peer_id.hex()),
        strict=True,
    )
) | {'"@scheme"': "http"}


def test_signature_over_another_list_of_components_is_refused():
    check(resigned(REQUEST_COMPONENTS, PARAMS, VALUES))
    lists = [REQUEST_COMPONENTS[:i] + REQUEST_COMPONENTS[i + 1 :] for i in range(6)]  # each component missing once
    lists += [(*REQUEST_COMPONENTS, '"@scheme"'), ('"@scheme"', *REQUEST_COMPONENTS)]  # one too many
    lists += [REQUEST_COMPONENTS[::-1], (*REQUEST_COMPONENTS[1:], REQUEST_COMPONENTS[0])]  # another order
    lists += [(*REQUEST_COMPONENTS, REQUEST_COMPONENTS[0]), ()]  # one component twice; no component
    for components in lists:
        with pytest.raises(AuthenticationFailed):
            check(resigned(components, PARAMS, VALUES))


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ('alg="ed25519"', 'alg="hmac-sha256"'),
        (';alg="ed25519"', ""),
        ('tag="p2p-labeldp"', 'tag="other"'),
        (';tag="p2p-labeldp"', ""),
        (f';nonce="{"0" * 32}"', ""),
        (f';nonce="{"0" * 32}"', ';nonce=""'),
        (f";created={NOW}", ""),
        (f";created={NOW}", f";created=0{NOW}"),
        (f";created={NOW}", f";created={NOW}.0"),
        (f";created={NOW}", f";created=-{NOW}"),
        (f";expires={NOW + 60}", ""),
        (f";expires={NOW + 60}", f";expires={NOW + 61}"),  # valid for too long
        (f";expires={NOW + 60}", f";expires={NOW}"),
        (f";expires={NOW + 60}", f";expires={'9' * 15}"),
        (ADA.public.hex(), ADA.public.hex().upper()),
        (ADA.public.hex(), ADA.public.hex()[:-2]),
        ('tag="p2p-labeldp"', 'tag="p2p-labeldp";x=1'),
        (";created", " ;created"),
        (";created", "; created"),
    ],
)
def test_signature_with_other_parameters_is_refused(old, new):
    assert old in PARAMS
    check(resigned(REQUEST_COMPONENTS, PARAMS, VALUES))
    with pytest.raises(AuthenticationFailed):
        check(resigned(REQUEST_COMPONENTS, PARAMS.replace(old, new), VALUES))


@pytest.mark.parametrize("name", ["signature-input", "signature"])
def test_other_labels_second_signatures_and_other_spellings_are_refused(name):
    headers = ask()
    check(headers)
    value = headers[name]
    for bad in (
        value.replace("sig1=", "sig2="),
        value + ", " + value.replace("sig1=", "sig2="),
        value + ";x",
        value + " ",
        " " + value,
        value + "\n",
        "",
        value.replace("sig1=", "sig1 = "),
    ):
        with pytest.raises(AuthenticationFailed):
            check(headers | {name: bad})


def test_signature_has_only_one_accepted_spelling():
    # The last base64 digit of 64 bytes has four unused bits, which a decoder ignores.
    headers = ask()
    digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
    value = headers["signature"]
    same = [
        value[:-4] + digit + value[-3:]
        for digit in digits
        if base64.b64decode(value[6:-4] + digit + "==") == base64.b64decode(value[6:-1])
    ]
    assert len(same) == 16
    assert sum(_accepted(headers | {"signature": one}) for one in same) == 1


def _accepted(headers):
    try:
        check(headers)
    except AuthenticationFailed:
        return False
    return True


@pytest.mark.parametrize("field", ["method", "authority", "path"])
@pytest.mark.parametrize("character", ["\n", "\r", "\t", "\x00", "é", "\u2028"])
def test_line_break_in_a_covered_value_is_refused(field, character):
    check(ask(**{field: "x"}), **{field: "x"})
    with pytest.raises(AuthenticationFailed):
        ask(**{field: f"x{character}y"})
    with pytest.raises(AuthenticationFailed):
        check(ask(), **{field: f"x{character}y"})


# Clocks


@pytest.mark.parametrize("off", [-1, 1, -6, 6, -30, 30])
def test_clock_within_the_allowed_difference_is_accepted(off):
    check(ask(now=NOW + off))


@pytest.mark.parametrize("off", [-600, 600, 31, -91])
def test_clock_beyond_the_allowed_difference_has_its_own_error_with_both_times(off):
    with pytest.raises(ClockSkew) as caught:
        check(ask(now=NOW + off))
    assert (caught.value.theirs, caught.value.ours, caught.value.allowed_seconds) == (NOW + off, NOW, 30)
    for text in (str(caught.value), caught.value.detail):
        assert re.search(rf"{NOW + off}\b.*{NOW}\b.*\b30 s", text)


def test_caller_sets_the_allowed_difference():
    with pytest.raises(ClockSkew):
        check(ask(now=NOW + 600), allowed=599)
    check(ask(now=NOW + 600), allowed=600)
    check(ask(now=NOW - 660), allowed=600)
    with pytest.raises(ClockSkew):
        check(ask(now=NOW - 661), allowed=600)


def test_invalid_signature_is_never_reported_as_a_wrong_clock():
    headers = ask(now=NOW + 600)
    with pytest.raises(ClockSkew):
        check(headers)
    forged = headers | {"signature": ask(key=EVE, now=NOW + 600)["signature"]}
    with pytest.raises(AuthenticationFailed) as caught:
        check(forged)
    assert not isinstance(caught.value, ClockSkew)


# Responses


@pytest.mark.parametrize("status", [200, 400, 500])
def test_verified_response_names_its_sender(status):
    request = ask()
    headers = answer(request, status=status)
    assert tuple(headers) == FIELDS
    verified = check_answer(headers, request, status=status)
    assert (verified.public, verified.peer_id, verified.created) == (BEN.public, BEN.peer_id, NOW)


@pytest.mark.parametrize(
    "change",
    [{"status": 201}, {"body": b"answes"}, {"recipient": EVE}, {"sender": EVE}],
    ids=lambda change: next(iter(change)),
)
def test_response_with_a_difference_after_signing_is_refused(change):
    request = ask()
    check_answer(answer(request), request)
    with pytest.raises(AuthenticationFailed):
        check_answer(answer(request), request, **change)


def test_response_to_another_request_is_refused():
    first, second = ask(nonce=bytes(16)), ask(nonce=b"\x01" * 16)
    check_answer(answer(first), first)
    check_answer(answer(second), second)
    with pytest.raises(AuthenticationFailed):
        check_answer(answer(first), second)


def test_response_of_another_peer_is_refused():
    request = ask()
    check_answer(answer(request, key=EVE), request, sender=EVE)
    with pytest.raises(AuthenticationFailed):
        check_answer(answer(request, key=EVE), request)


@pytest.mark.parametrize("name", FIELDS)
def test_response_with_any_changed_or_missing_field_is_refused(name):
    request = ask()
    headers = answer(request)
    check_answer(headers, request)
    with pytest.raises(AuthenticationFailed):
        check_answer({field: value for field, value in headers.items() if field != name}, request)
    for i in range(len(headers[name])):
        character = chr(ord(headers[name][i]) ^ 1)
        with pytest.raises(AuthenticationFailed):
            check_answer(headers | {name: headers[name][:i] + character + headers[name][i + 1 :]}, request)


def test_request_and_refusal_are_no_responses_and_a_response_is_no_request():
    request = ask()
    headers = answer(request)
    check_answer(headers, request)
    for other in (
        ask(key=BEN, recipient=ADA, body=b"answer"),
        sign_refusal(BEN, status=200, content_type=TYPE, body=b"answer", now=NOW),
    ):
        with pytest.raises(AuthenticationFailed):
            check_answer(other | {"p2p-recipient": ADA.peer_id.hex()}, request)
    with pytest.raises(AuthenticationFailed):
        check(answer(ask(key=BEN, recipient=ADA), key=ADA, recipient=BEN, body=b"question"))


# Arbitrary bytes

TEXT = st.text(st.characters(max_codepoint=255), max_size=300)


@given(st.dictionaries(st.sampled_from(FIELDS), TEXT), st.booleans())
def test_arbitrary_fields_are_refused_with_the_right_error(changes, only):
    if not changes:
        return
    request = ask()
    for check_it, good in ((check, request), (lambda h: check_answer(h, request), answer(request))):
        with pytest.raises(AuthenticationFailed):
            check_it(changes if only else good | changes)
    with pytest.raises(AuthenticationFailed):
        claimed_sender(changes)


@given(st.data())
def test_arbitrary_parameters_are_refused_with_the_right_error(data):
    headers = ask()
    fields = re.split(r"([=;\"]+)", headers["signature-input"])
    i = data.draw(st.integers(0, len(fields) - 1))
    value = data.draw(TEXT.filter(lambda text: text != fields[i]))
    with pytest.raises(AuthenticationFailed):
        check(headers | {"signature-input": "".join([*fields[:i], value, *fields[i + 1 :]])})
