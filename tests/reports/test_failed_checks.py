"""Every check of an audit can be named in plain words."""

import re
from pathlib import Path

from p2p_labeldp import auditing
from p2p_labeldp.reports import failed_checks

_CHECK = re.compile(
    r"""(?:found\.add\(\s*|(?:clauses|found)\[|name = )"(\w+)"|"(\w+)": (?:p_values\.|IMPOSSIBLE|wrong_|1\.0 if)"""
)


def test_every_check_in_the_code_has_a_finding():
    sources = "".join(file.read_text(encoding="utf-8") for file in Path(auditing.__file__).parent.glob("*.py"))
    names = {first or second for first, second in _CHECK.findall(sources)}
    assert names | {"outputs", "epsilon", "report_order"} == set(failed_checks.FINDINGS)


def test_checks_with_the_same_finding_are_named_together_and_a_cause_comes_before_its_effects():
    failed = ["ones_at_size", "flip_rate", "ones_at_zero"]
    assert failed_checks.findings(failed) == [
        "peers do not flip with the stated probability (flip_rate)",
        "the number of reports with each label does not fit the stated flip probability (ones_at_zero, ones_at_size)",
    ]
    assert failed_checks.main_finding(failed) == "peers do not flip with the stated probability"
