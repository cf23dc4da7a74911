"""The package exports the names of its modules."""

import pytest

import p2p_labeldp
from p2p_labeldp import config
from p2p_labeldp.experiment import run


def test_the_packages_names_are_those_of_its_modules():
    assert p2p_labeldp.run is run
    assert p2p_labeldp.load is config.load
    for name in p2p_labeldp.__all__:
        assert getattr(p2p_labeldp, name) is not None
        assert name in dir(p2p_labeldp)
    with pytest.raises(AttributeError, match="no attribute 'nosuch'"):
        _ = p2p_labeldp.nosuch
