"""A text file with a header is read without guessing, or refused in one sentence."""

import re

import pytest
from support.inputs.table_formats import named

from p2p_labeldp.data.user_tables.files import csv_reader, file_kinds
from p2p_labeldp.data.user_tables.files.csv_reader import parse
from p2p_labeldp.errors import ConfigurationError

TABLE = "größe,note,label\n1.5,ü,yes\n2.5,é,no\n3.5,x,yes\n"


def read(path, *, encoding=None, separator=None):
    return parse(file_kinds.content(path).data, encoding=encoding, separator=separator)


def written(tmp_path, content):
    path = tmp_path / "table.csv"
    path.write_bytes(content if isinstance(content, bytes) else content.encode())
    return path


def refused(tmp_path, content, **said):
    with pytest.raises(ConfigurationError) as caught:
        read(written(tmp_path, content), **said)
    assert "\n" not in str(caught.value)
    return str(caught.value)


OTHER_ENCODINGS = ["utf-16", "utf-16-le", "utf-16-be", "utf-32", "cp1252", "cp1250", "mac_roman"]


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", *OTHER_ENCODINGS])
def test_a_given_encoding_gives_the_same_table(tmp_path, encoding):
    rows = read(written(tmp_path, TABLE.encode(encoding)), encoding=encoding)
    assert (rows.names, rows.columns[1], rows.notes) == (["größe", "note", "label"], ["ü", "é", "x"], [])


@pytest.mark.parametrize("given", [None, "UTF8"])
def test_the_byte_order_mark_of_utf_8_is_no_part_of_a_name(tmp_path, given):
    assert read(written(tmp_path, '"a",b\n1,x\n'.encode("utf-8-sig")), encoding=given).names == ["a", "b"]


@pytest.mark.parametrize("encoding", OTHER_ENCODINGS)
def test_no_encoding_is_guessed(tmp_path, encoding):
    message = refused(tmp_path, TABLE.encode(encoding))
    assert re.match(r"data.encoding: line 1 .*encoding is not UTF-8.*cp1252.*Excel.*utf-16.*PowerShell", message)


@pytest.mark.parametrize("given", [None, "utf-8", "cp1252"])
@pytest.mark.parametrize("encoding", ["utf-16-le", "utf-16-be", "utf-32-le"])
@pytest.mark.parametrize("title", ["", "\n", "имя\n"])
def test_utf_16_without_a_mark_is_not_taken_for_text_with_zero_bytes(tmp_path, title, encoding, given):
    assert "has a zero byte" in refused(tmp_path, f"{title}a,b\n1,x\n2,y\n".encode(encoding), encoding=given)


def test_stray_zero_bytes_are_ignored_once_the_encoding_is_named(tmp_path):
    assert re.search("line 2 has a zero byte.*--encoding utf-8", refused(tmp_path, "a,b\n1,x\0\n2,y\n"))
    assert read(tmp_path / "table.csv", encoding="utf-8").columns[1] == ["x", "y"]


@pytest.mark.parametrize("wrong", ["utf-8", "utf-16", "utf-16-be", "klingon", "hex", "idna", "undefined", "", "a\0"])
def test_a_wrong_encoding_is_named(tmp_path, wrong):
    data = "имя,label\nа,б\nв,г\n".encode("koi8-r")
    assert refused(tmp_path, data, encoding=wrong).startswith(f"data.encoding: {wrong!r}")


def test_a_long_file_keeps_its_lines_across_blocks(monkeypatch):
    monkeypatch.setattr(csv_reader, "_BLOCK", 7)
    rows = parse(("a,b\r\n" + "".join(f"{'1' * (i % 9)}1,x\r\n" for i in range(50))).encode())
    assert rows.lines == list(range(2, 52))


@pytest.mark.parametrize("separator", [",", ";", "\t", "|"])
@pytest.mark.parametrize("ending", ["\n", "\r\n", "\r"])
def test_separators_and_line_ends_are_detected(tmp_path, separator, ending):
    lines = [["a b", "c", "label"], ["1", '"x, y; z|"', "yes"], ["2", '"say ""hi"""', "no"], [], ["3", "w", " no "]]
    rows = read(written(tmp_path, ending.join(separator.join(line) for line in lines) + ending))
    assert rows.separator == separator
    assert rows.names == ["a b", "c", "label"]
    assert rows.columns == [["1", "2", "3"], ["x, y; z|", 'say "hi"', "w"], ["yes", "no", "no"]]


def test_a_decimal_comma_is_not_taken_for_a_separator(tmp_path):
    assert read(written(tmp_path, "a;b;label\n1,5;2,5;x\n3,5;4,5;y\n")).separator == ";"


@pytest.mark.parametrize("label", [None, "ill"])
@pytest.mark.parametrize("separator", [";", "\t"])
@pytest.mark.parametrize("title", ["Study A, wave 2", "Study A, wave 2{0}{0}", "Outcome, ill\n", "A, b\nMiller, Ann"])
@pytest.mark.parametrize("weight", ["weight", "weight, kg"])
def test_a_title_with_a_comma_is_not_taken_for_the_header_of_decimal_commas(weight, title, separator, label):
    lines = [["age", weight, "ill"], *([f"{30 + i}", f"{60 + i},5", ["no", "yes"][i % 2]] for i in range(8))]
    text = "\n".join([title.format(separator), *map(separator.join, lines)])
    rows = parse(text.encode(), label=label)
    assert (rows.separator, rows.names, rows.columns[1][0], len(rows)) == (separator, lines[0], "60,5", 8)


@pytest.mark.parametrize("label", [None, "ill"])
@pytest.mark.parametrize("count", [6, 60])
def test_lists_with_semicolons_do_not_make_a_title_of_the_header(count, label):
    signs = ["cough", "fever", "pain", "rash", "chill"]
    lines = [f"{30 + i},{';'.join((signs * 2)[i % 5 :][:4])},{['no', 'yes'][i % 2]}" for i in range(count)]
    assert parse("\n".join(["age,signs,ill", *lines]).encode(), label=label).names == ["age", "signs", "ill"]


def test_a_quoted_field_may_hold_line_breaks(tmp_path):
    rows = read(written(tmp_path, 'a,"label\nof all"\n"x\ny",yes\n1,no\n'))
    assert rows.names == ["a", "label of all"]
    assert rows.columns == [["x\ny", "1"], ["yes", "no"]]


def test_excels_separator_line_and_trailing_separators_are_understood(tmp_path):
    rows = read(written(tmp_path, "sep=;\r\na;label;\r\n1;yes;\r\n2;no;\r\n"))
    assert (rows.names, rows.columns) == (["a", "label"], [["1", "2"], ["yes", "no"]])


@pytest.mark.parametrize(("head", "before"), [("", 0), ("sep=;\n", 1), ("\n\n", 2)])
def test_a_bad_cell_and_a_bad_line_are_counted_alike_as_lines_of_the_file(tmp_path, head, before):
    good = head + 'a;label\n1;"x\ny"\n\n'
    rows = read(written(tmp_path, good + "2;z\n"))
    assert rows.lines == [3 + before, 5 + before]
    assert [rows.place(row) for row in range(2)] == [f"line {3 + before}", f"line {5 + before}"]
    assert named(refused(tmp_path, good + "2\n3;z\n")) == {str(5 + before), "1", "2"}


@pytest.mark.parametrize(
    ("content", "cause", "names"),
    [
        (b"", "empty", set()),
        (b" \n\n", "empty", set()),
        (b"a,label\n", "no rows", set()),
        (b"alone\n1\n2\n3,4;5|6\t7\n", "semicolon", set()),
        (b"a,b,label\n1,2,x\n1,2,3,y\n", "quotes", {"3", "4"}),
        (b"a,label\n1,x\n2\n", "line 3", {"3", "1", "2"}),
        (b"5.1,3.5,0\n4.9,3.0,1\n", "header", {"5.1", "3.5", "0"}),
        (b'a,label\n"1,x\n2,y\n', "quotes", {"3"}),
        (b"PK\x03\x04rest", "damaged", {"table.csv"}),
        (b"\x1f\x8brest", "damaged", {"table.csv"}),
        (b"%PDF-1.7", "PDF", {"table.csv"}),
    ],
)
@pytest.mark.usefixtures("on_screen")
def test_a_file_without_a_table_is_refused_in_one_sentence_that_names_the_cause(tmp_path, content, cause, names):
    sentence = refused(tmp_path, content)
    assert (cause in sentence, named(sentence)) == (True, names)


def test_files_that_cannot_be_opened_are_refused(tmp_path):
    for path in (tmp_path / "none.csv", tmp_path, "with\0null"):
        with pytest.raises(ConfigurationError, match=r"^data.csv: '"):
            read(path)


def test_an_invalid_separator_is_refused(tmp_path):
    assert "data.separator: 'x' given" in refused(tmp_path, "axb\n1x2\n", separator="x")


@pytest.mark.parametrize("lines", [2, 3, 7])
def test_a_field_with_line_breaks_can_cross_the_end_of_the_sampled_lines(tmp_path, lines):
    field = "\n".join("x" * lines)
    rows = read(written(tmp_path, "a,b\n0,y\n" + f'1,"{field}"\n' * 150))
    assert len(rows) == 151


def test_an_unclosed_quote_in_a_long_file_is_refused(tmp_path):
    assert "quotes" in refused(tmp_path, 'a,b\n1,x\n2,"y\n' + "1,x\n" * 300)


def test_a_file_with_only_separators_is_empty(tmp_path):
    assert "empty" in refused(tmp_path, ",,\n,,\n")


def test_the_header_below_a_declared_separator_is_not_taken_for_a_row(tmp_path):
    rows = read(written(tmp_path, "sep=;\na;b\n1;2\n3;4\n"))
    assert (rows.lines, rows.notes) == ([3, 4], [])


def test_the_remedy_for_a_wrong_encoding_is_not_only_that_encoding(tmp_path):
    assert "name no encoding if the file is UTF-8" in refused(tmp_path, "Łódź,b\n1,x\n".encode(), encoding="cp1252")
