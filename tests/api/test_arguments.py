"""``own_errors`` checks numbers whether or not a module defers its annotations. This module does not."""

from decimal import Decimal

import numpy as np
import pytest

from p2p_labeldp import ConfigurationError, federate
from p2p_labeldp.api.arguments import own_errors


@own_errors
def evaluated(*, count: int = 1, share: float | None = None):
    return count, share


@own_errors
def deferred(*, count: int = 1, share: float | None = None):
    return count, share


@pytest.mark.parametrize("function", [evaluated, deferred])
def test_both_kinds_of_annotation_are_checked_alike(function):
    assert function(count=np.int64(2), share=None) == (2, None)
    assert function(share=Decimal("0.1")) == (1, 0.1)
    with pytest.raises(ConfigurationError, match=r"count: 2\.5 given; one whole number is needed"):
        function(count=2.5)
    with pytest.raises(ConfigurationError, match="share: 'half' given; one number is needed"):
        function(share="half")


@pytest.mark.medium
def test_federate_takes_a_generator_as_its_seed():
    done = federate(seed=np.random.default_rng(0), settings={"updates.rounds": 2})
    assert done.result.seed == np.random.default_rng(0).integers(2**63)
