"""A mistyped code is reported as such, and not as a forgery."""

import pytest

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.optional.sites import codes


@pytest.mark.parametrize("text", ["4TRK9-WX2P", "4TRK9-WX2PMM", "4TRK9-WX2PU"])
def test_a_code_needs_ten_characters_of_its_alphabet(text):
    with pytest.raises(ConfigurationError, match="ten characters"):
        codes.typed(text, field="--code")
