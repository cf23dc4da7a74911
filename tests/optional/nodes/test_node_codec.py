"""Arrays and saved data come back as they were, and no bytes make the decoder allocate more than they contain."""

import struct
import tracemalloc
from collections import Counter, OrderedDict, defaultdict, namedtuple
from typing import Any

import numpy as np
import numpy.typing as npt
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from hypothesis.extra import numpy as hnp
from msgspec import msgpack

from p2p_labeldp import Message
from p2p_labeldp.errors import MalformedMessage
from p2p_labeldp.optional.nodes import node_arrays
from p2p_labeldp.optional.nodes.node_codec import NodeCodec
from p2p_labeldp.runtime import codec


class Plain(Message, tag=True):
    array: np.ndarray


class Typed(Message, tag=True):
    array: npt.NDArray[np.floating]
    number: float = 0.0
    more: list[np.ndarray] | None = None


class Loose(Message, tag=True):
    anything: Any


CODEC = NodeCodec(Plain | Typed | Loose)
FLOAT64 = node_arrays.TYPES.index(np.dtype("<f8"))
quick = settings(max_examples=100)
ARRAYS = hnp.arrays(
    st.sampled_from([kind.newbyteorder(order) for kind in node_arrays.TYPES for order in "<>"]),
    hnp.array_shapes(min_dims=0, max_dims=3, min_side=0, max_side=3),
)
LENGTHS = st.integers(0, 3) | st.sampled_from([1 << 16, 1 << 20, 1 << 31, (1 << 32) - 1])


def sent(message):
    return CODEC.decode(CODEC.encode(message))


def with_extension(data, code=1):
    return msgpack.encode(["Plain", msgpack.Ext(code, data)])


def head(code, shape):
    return struct.pack(f"<BB{len(shape)}I", code, len(shape), *shape)


@pytest.mark.slow
@quick
@given(ARRAYS, st.booleans())
def test_an_array_arrives_as_a_writable_copy_of_the_same_type_and_shape(array, transposed):
    array = array.T if transposed else array
    arrived = sent(Plain(array)).array
    np.testing.assert_array_equal(arrived, array.astype(array.dtype.newbyteorder("=")), strict=True)
    assert arrived.flags.writeable
    assert arrived.flags.aligned
    assert not np.shares_memory(arrived, array)


def test_the_bytes_of_an_array_are_as_documented():
    assert node_arrays.to_bytes(np.array([[1, 2]], ">i2")).hex(" ") == "02 02 01 00 00 00 02 00 00 00 01 00 02 00"


def assert_is_refused_or_small(data):
    tracemalloc.start()
    try:
        array = CODEC.decode(with_extension(data)).array
    except MalformedMessage:
        return
    finally:
        peak = tracemalloc.get_traced_memory()[1]
        tracemalloc.stop()
        assert peak < 100_000
    assert array.nbytes <= len(data)
    assert np.prod([max(length, 1) for length in array.shape], dtype=float) <= node_arrays.MAX_EMPTY_EXTENT
    assert array.dtype.kind in "biufc"


@pytest.mark.slow
@quick
@given(st.integers(0, 16), st.lists(LENGTHS, max_size=4), st.just(b"") | st.binary(max_size=16))
def test_any_claimed_shape_is_refused_or_fits_its_bytes(code, shape, content):
    assert_is_refused_or_small(head(code, shape) + content)


@pytest.mark.slow
@quick
@given(ARRAYS, st.integers(0, 15), st.binary(max_size=2), st.integers(0, 2))
def test_a_damaged_array_is_refused_or_fits_its_bytes(array, place, inserted, removed):
    data = node_arrays.to_bytes(array)
    assert_is_refused_or_small(data[:place] + inserted + data[place + removed :])


@pytest.mark.parametrize(
    ("data", "why"),
    [
        (with_extension(b""), "no valid type and shape"),
        (with_extension(head(len(node_arrays.TYPES), [0])), "no valid type and shape"),
        (with_extension(head(FLOAT64, [1, 1])[:-1]), "no valid type and shape"),
        (with_extension(head(FLOAT64, [1 << 30]) + bytes(8)), "cannot have 8 bytes"),
        (with_extension(head(FLOAT64, [1]) + bytes(16)), "cannot have 16 bytes"),
        (with_extension(head(FLOAT64, [0, 1 << 30])), "too large"),
        (with_extension(head(FLOAT64, [1] * 33) + bytes(8)), "too large"),
        (with_extension(msgpack.encode([1]), code=3), "extension 3"),
        (msgpack.encode(["Plain", [1.0]]), "Plain.array: Expected `.*ndarray`, got `list`"),
        (CODEC.encode(Typed(np.arange(2, dtype=np.int8))), "Typed.array: Expected an array of `floating`, got .*int8"),
    ],
)
def test_a_malformed_array_is_refused_with_the_reason(data, why):
    with pytest.raises(MalformedMessage, match=why):
        CODEC.decode(data)


def test_every_byte_of_a_boolean_array_becomes_0_or_1():
    assert CODEC.decode(with_extension(head(0, [3]) + b"\0\1\xff")).array.tobytes() == b"\0\1\1"


@pytest.mark.parametrize(
    "array", [np.array([{}]), np.array(["text"]), np.zeros(1, "i4,i4"), np.zeros(1, "M8[s]"), np.ma.zeros(1)]
)
def test_only_plain_arrays_of_numbers_are_sent(array):
    with pytest.raises(TypeError, match=r"must hold numbers|not a plain array"):
        CODEC.encode(Plain(array))


def test_numpy_numbers_arrive_as_python_numbers():
    numbers = [np.float64(0.1), np.float32(0.5), np.int8(-1), np.uint64(2**63), np.True_, np.str_("a")]
    assert repr(sent(Loose(numbers)).anything) == repr([0.1, 0.5, -1, 2**63, True, "a"])
    arrived = sent(Typed(np.ones(1, np.float32), np.float64(2), [np.arange(2)]))
    assert (arrived.array.dtype, arrived.number, arrived.more[0].tolist()) == (np.float32, 2.0, [0, 1])


def test_the_codec_of_the_label_protocol_neither_sends_nor_accepts_an_array():
    for value in (np.zeros(1), np.int64(1)):
        with pytest.raises(TypeError):
            codec.Codec(Loose).encode(Loose(value))
    with pytest.raises(MalformedMessage):
        codec.Codec(Plain).decode(CODEC.encode(Plain(np.zeros(1))))


SCALARS = (
    st.none() | st.booleans() | st.integers(-(2**63), 2**64 - 1) | st.floats(allow_nan=False) | st.text(max_size=3)
)
KEYS = SCALARS | st.binary(max_size=3) | st.tuples(SCALARS, SCALARS) | st.frozensets(SCALARS, max_size=2)
DATA = st.recursive(
    KEYS | st.sets(KEYS, max_size=3) | st.builds(Loose, SCALARS),
    lambda inner: st.lists(inner, max_size=3) | st.tuples(inner, inner) | st.dictionaries(KEYS, inner, max_size=3),
    max_leaves=6,
)


@pytest.mark.slow
@quick
@given(DATA)
def test_saved_data_come_back_equal(data):
    loaded = CODEC.decode_state(CODEC.encode_state(data))
    assert (loaded, type(loaded)) == (data, type(data))


@pytest.mark.parametrize(
    "data",
    [Counter("aab"), OrderedDict(b=1, a=2), defaultdict(list, a=[Counter([(1, 2)])]), [np.float32(0.1), np.uint8(3)]],
    ids=repr,
)
def test_saved_data_keep_their_type(data):
    assert repr(CODEC.decode_state(CODEC.encode_state(data))) == repr(data)


@pytest.mark.parametrize("data", [defaultdict(lambda: 1, a=2), type("Log", (list,), {})([1])])
def test_a_type_that_load_cannot_restore_is_named(data):
    with pytest.warns(UserWarning, match=f"save got a {type(data).__name__}.* load returns a plain"):
        assert CODEC.decode_state(CODEC.encode_state(data)) == data


def endless():
    data = []
    data.append(data)
    return data


@pytest.mark.parametrize(
    ("data", "why"),
    [
        (namedtuple("Entry", "term")(1), "it contains the type Entry"),
        ([object()], "it contains the type object"),
        (1 << 64, "more than 64 bits"),
        (endless(), "contains itself"),
        (Plain("text"), "Plain.array"),
    ],
    ids=range(5),
)
def test_data_that_would_not_come_back_are_refused(data, why):
    with pytest.raises(TypeError, match=why):
        CODEC.encode_state(data)


def test_type_checkers_are_told_that_a_subclass_of_message_is_frozen():
    assert Message.__dataclass_transform__["frozen_default"]
