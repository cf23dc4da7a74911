"""Signatures of HTTP requests and responses: only one exact profile is accepted."""

import base64
import re
import string

import pytest
from hypothesis import given
from hypothesis import strategies as st
from support.inputs.damaged_bytes import altered
from support.inputs.signed_request import (
    ADA,
    BEN,
    CONTENT_TYPE,
    EVE,
    NOW,
    REQUEST,
    check_request,
    check_response,
    request_headers,
    response_headers,
)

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


def without_field(headers, name):
    return {field: value for field, value in headers.items() if field != name}


def copies_with_one_changed_character(text):
    for position in range(len(text)):
        yield altered(text.encode(), position).decode()


# Requests


def test_verified_request_names_its_sender():
    nonce = bytes(range(16))
    headers = request_headers(nonce=nonce)
    assert tuple(headers) == FIELDS
    assert claimed_sender(headers) == ADA.peer_id

    verified = check_request(headers)
    assert verified.public == ADA.public
    assert verified.peer_id == ADA.peer_id
    assert verified.nonce == nonce
    assert verified.created == NOW
    assert verified.expires == NOW + 60
    assert verified.signature == headers["signature"]


def test_port_443_may_be_left_out_but_cannot_be_added_to_another_port():
    check_request(request_headers(authority="ben:443"), authority="ben")
    check_request(request_headers(authority="ben"), authority="ben:443")
    with pytest.raises(AuthenticationFailed):
        check_request(request_headers(authority="ben:9000:443"), authority="ben:9000")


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
    check_request(request_headers())
    with pytest.raises(AuthenticationFailed) as caught:
        check_request(request_headers(), **change)
    assert str(caught.value) == "authentication failed"
    assert caught.value.detail
    check_request(request_headers(**change), **change)  # the control: signed and received with the same value


@pytest.mark.parametrize("name", FIELDS)
def test_request_with_any_changed_or_missing_field_is_refused(name):
    headers = request_headers()
    check_request(headers)
    other_headers = request_headers(
        key=EVE, recipient=EVE, nonce=b"\x01" * 16, body=b"other", content_type="text/plain"
    )

    with pytest.raises(AuthenticationFailed):
        check_request(headers | {name: other_headers[name]})
    with pytest.raises(AuthenticationFailed):
        check_request(without_field(headers, name))
    for changed_value in copies_with_one_changed_character(headers[name]):
        with pytest.raises(AuthenticationFailed):
            check_request(headers | {name: changed_value})


def test_digest_must_match_the_body_even_if_the_signature_is_valid():
    headers = request_headers(body=b"other")
    check_request(headers, body=b"other")
    with pytest.raises(AuthenticationFailed) as caught:
        check_request(headers)
    assert "content-digest" in caught.value.detail


PARAMS = (
    f';created={NOW};expires={NOW + 60};nonce="{"0" * 32}";keyid="{ADA.public.hex()}";alg="ed25519";tag="p2p-labeldp"'
)
VALUES = {
    '"@method"': "POST",
    '"@authority"': REQUEST["authority"],
    '"@path"': "/p2p/v1",
    '"content-digest"': content_digest(b"question"),
    '"content-type"': CONTENT_TYPE,
    '"p2p-recipient"': BEN.peer_id.hex(),
    '"@scheme"': "http",
}


def headers_signed_over(components=REQUEST_COMPONENTS, params=PARAMS):
    """Returns the fields of a request whose signature is valid by RFC 9421, but need not follow our profile."""
    signature_input = f"({' '.join(components)}){params}"
    values = [VALUES[component] for component in components]
    signature = ADA.sign(signature_base(components, values, signature_input))
    headers = request_headers()
    headers["signature-input"] = f"sig1={signature_input}"
    headers["signature"] = f"sig1=:{base64.b64encode(signature).decode()}:"
    return headers


def test_signature_in_our_profile_is_accepted():
    """This is the control of the next three tests."""
    check_request(headers_signed_over(REQUEST_COMPONENTS, PARAMS))


@pytest.mark.parametrize("missing", REQUEST_COMPONENTS)
def test_signature_that_leaves_a_component_out_is_refused(missing):
    components = [component for component in REQUEST_COMPONENTS if component != missing]
    with pytest.raises(AuthenticationFailed):
        check_request(headers_signed_over(components))


@pytest.mark.parametrize(
    "components",
    [
        pytest.param((*REQUEST_COMPONENTS, '"@scheme"'), id="one more at the end"),
        pytest.param(('"@scheme"', *REQUEST_COMPONENTS), id="one more at the start"),
        pytest.param(REQUEST_COMPONENTS[::-1], id="reversed"),
        pytest.param((*REQUEST_COMPONENTS[1:], REQUEST_COMPONENTS[0]), id="rotated"),
        pytest.param((*REQUEST_COMPONENTS, REQUEST_COMPONENTS[0]), id="one twice"),
        pytest.param((), id="none"),
    ],
)
def test_signature_over_another_list_of_components_is_refused(components):
    with pytest.raises(AuthenticationFailed):
        check_request(headers_signed_over(components))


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
    headers = headers_signed_over(params=PARAMS.replace(old, new))
    with pytest.raises(AuthenticationFailed):
        check_request(headers)


@pytest.mark.parametrize("name", ["signature-input", "signature"])
def test_other_labels_second_signatures_and_other_spellings_are_refused(name):
    headers = request_headers()
    check_request(headers)
    value = headers[name]
    for other_spelling in (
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
            check_request(headers | {name: other_spelling})


def test_signature_has_only_one_accepted_spelling():
    """The last base64 digit of 64 bytes has four unused bits, which a decoder ignores."""
    headers = request_headers()
    check_request(headers)
    canonical = headers["signature"].removeprefix("sig1=:").removesuffix(":")
    leading_digits = canonical.removesuffix("==")[:-1]
    candidates = [f"{leading_digits}{last_digit}==" for last_digit in string.ascii_letters + string.digits + "+/"]
    spellings = {text for text in candidates if base64.b64decode(text) == base64.b64decode(canonical)}
    assert len(spellings) == 16

    for spelling in spellings - {canonical}:
        with pytest.raises(AuthenticationFailed):
            check_request(headers | {"signature": f"sig1=:{spelling}:"})


@pytest.mark.parametrize("field", ["method", "authority", "path"])
@pytest.mark.parametrize("character", ["\n", "\r", "\t", "\x00", "é", "\u2028"])
def test_line_break_in_a_covered_value_is_refused(field, character):
    printable = {field: "x"}
    check_request(request_headers(**printable), **printable)

    unprintable = {field: f"x{character}y"}
    with pytest.raises(AuthenticationFailed):
        request_headers(**unprintable)
    with pytest.raises(AuthenticationFailed):
        check_request(request_headers(), **unprintable)


# Clocks


@pytest.mark.parametrize("skew", [-1, 1, -6, 6, -30, 30])
def test_clock_within_the_allowed_difference_is_accepted(skew):
    check_request(request_headers(now=NOW + skew))


@pytest.mark.parametrize("skew", [-600, 600, 31, -91])
def test_clock_beyond_the_allowed_difference_has_its_own_error_with_both_times(skew):
    with pytest.raises(ClockSkew) as caught:
        check_request(request_headers(now=NOW + skew))
    assert caught.value.theirs == NOW + skew
    assert caught.value.ours == NOW
    assert caught.value.allowed_seconds == 30
    for text in (str(caught.value), caught.value.detail):
        assert re.search(rf"{NOW + skew}\b.*{NOW}\b.*\b30 s", text)


def test_caller_sets_the_allowed_difference():
    with pytest.raises(ClockSkew):
        check_request(request_headers(now=NOW + 600), allowed_skew=599)
    check_request(request_headers(now=NOW + 600), allowed_skew=600)
    check_request(request_headers(now=NOW - 660), allowed_skew=600)
    with pytest.raises(ClockSkew):
        check_request(request_headers(now=NOW - 661), allowed_skew=600)


def test_invalid_signature_is_never_reported_as_a_wrong_clock():
    headers = request_headers(now=NOW + 600)
    with pytest.raises(ClockSkew):
        check_request(headers)
    forged = headers | {"signature": request_headers(key=EVE, now=NOW + 600)["signature"]}
    with pytest.raises(AuthenticationFailed) as caught:
        check_request(forged)
    assert not isinstance(caught.value, ClockSkew)


# Responses


@pytest.mark.parametrize("status", [200, 400, 500])
def test_verified_response_names_its_sender(status):
    request = request_headers()
    headers = response_headers(request, status=status)
    assert tuple(headers) == FIELDS
    verified = check_response(headers, request, status=status)
    assert verified.public == BEN.public
    assert verified.peer_id == BEN.peer_id
    assert verified.created == NOW


@pytest.mark.parametrize(
    "change",
    [{"status": 201}, {"body": b"answes"}, {"recipient": EVE}, {"sender": EVE}],
    ids=lambda change: next(iter(change)),
)
def test_response_with_a_difference_after_signing_is_refused(change):
    request = request_headers()
    check_response(response_headers(request), request)
    with pytest.raises(AuthenticationFailed):
        check_response(response_headers(request), request, **change)


def test_response_to_another_request_is_refused():
    first = request_headers(nonce=bytes(16))
    second = request_headers(nonce=b"\x01" * 16)
    check_response(response_headers(first), first)
    check_response(response_headers(second), second)
    with pytest.raises(AuthenticationFailed):
        check_response(response_headers(first), second)


def test_response_of_another_peer_is_refused():
    request = request_headers()
    check_response(response_headers(request, key=EVE), request, sender=EVE)
    with pytest.raises(AuthenticationFailed):
        check_response(response_headers(request, key=EVE), request)


@pytest.mark.parametrize("name", FIELDS)
def test_response_with_any_changed_or_missing_field_is_refused(name):
    request = request_headers()
    headers = response_headers(request)
    check_response(headers, request)

    with pytest.raises(AuthenticationFailed):
        check_response(without_field(headers, name), request)
    for changed_value in copies_with_one_changed_character(headers[name]):
        with pytest.raises(AuthenticationFailed):
            check_response(headers | {name: changed_value}, request)


def test_neither_a_request_nor_an_unbound_refusal_passes_as_a_response():
    request = request_headers()
    check_response(response_headers(request), request)

    bens_request = request_headers(key=BEN, recipient=ADA, body=b"answer")
    bens_refusal = sign_refusal(BEN, status=200, content_type=CONTENT_TYPE, body=b"answer", now=NOW)
    for headers in (bens_request, bens_refusal):
        with pytest.raises(AuthenticationFailed):
            check_response(headers | {"p2p-recipient": ADA.peer_id.hex()}, request)


def test_a_response_does_not_pass_as_a_request():
    bens_request = request_headers(key=BEN, recipient=ADA)
    adas_response = response_headers(bens_request, key=ADA, recipient=BEN, body=b"question")
    with pytest.raises(AuthenticationFailed):
        check_request(adas_response)


# Arbitrary bytes

TEXT = st.text(st.characters(max_codepoint=255), max_size=300)


@pytest.mark.medium
@given(st.dictionaries(st.sampled_from(FIELDS), TEXT, min_size=1), st.booleans())
def test_arbitrary_fields_are_refused_with_the_right_error(arbitrary_fields, keeps_other_fields):
    request = request_headers()
    request_fields = request if keeps_other_fields else {}
    response_fields = response_headers(request) if keeps_other_fields else {}

    with pytest.raises(AuthenticationFailed):
        check_request(request_fields | arbitrary_fields)
    with pytest.raises(AuthenticationFailed):
        check_response(response_fields | arbitrary_fields, request)
    with pytest.raises(AuthenticationFailed):
        claimed_sender(arbitrary_fields)


@pytest.mark.medium
@given(st.data())
def test_arbitrary_parameters_are_refused_with_the_right_error(data):
    headers = request_headers()
    tokens = re.split(r"([=;\"]+)", headers["signature-input"])
    position = data.draw(st.integers(0, len(tokens) - 1))
    original = tokens[position]
    tokens[position] = data.draw(TEXT.filter(lambda text: text != original))
    with pytest.raises(AuthenticationFailed):
        check_request(headers | {"signature-input": "".join(tokens)})
