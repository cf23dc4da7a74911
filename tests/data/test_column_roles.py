"""The line that names the public columns."""

from p2p_labeldp.data.column_roles import ColumnRoles, line

WIDE = ColumnRoles(label="ill", public=[f"gene_{number}" for number in range(2000)], left_out=["id"])


def test_a_name_can_pass_neither_for_several_nor_for_another_role():
    roles = ColumnRoles(label="ill", public=["age", "a, b; left out: c", "\x1b[2K"], left_out=["id"])
    assert line(roles, "more") == r"public columns: age, 'a, b; left out: c', '\x1b[2K'; label: ill; left out: id"


def test_a_wide_table_gets_the_first_names_their_count_and_the_way_to_all():
    text = line(WIDE, "see there")
    assert text.startswith("public columns: gene_0, gene_1, ")
    assert text.endswith(", ... (2,000 in all); label: ill; left out: id; see there")
    assert len(text) < 3 * 78


def test_without_another_way_all_names_are_given():
    assert line(WIDE, None).count("gene_") == 2000
